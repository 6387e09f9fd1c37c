// The parsers that are fuzzed, each with valid inputs to start from.
#ifndef TESTS_FUZZ_TARGETS_H_
#define TESTS_FUZZ_TARGETS_H_

#include <string>
#include <string_view>
#include <vector>

namespace vlog::testing {

struct FuzzTarget {
  std::string name;
  std::vector<std::string> (*corpus)();
  // Returns whether the input was accepted. Crashes if it breaks a property of the parser.
  bool (*parse)(std::string_view bytes);
};

const std::vector<FuzzTarget>& FuzzTargets();

}  // namespace vlog::testing

#endif  // TESTS_FUZZ_TARGETS_H_

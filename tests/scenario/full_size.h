// Tests that take minutes run a sample in CI. The parts of tools/test that set VLOG_FULL_SIZE run
// them in full.
#ifndef VLOG_TESTS_SCENARIO_FULL_SIZE_H_
#define VLOG_TESTS_SCENARIO_FULL_SIZE_H_

#include <cstdlib>

namespace vlog::testing {

inline bool AtFullSize() { return std::getenv("VLOG_FULL_SIZE") != nullptr; }

}  // namespace vlog::testing

#endif  // VLOG_TESTS_SCENARIO_FULL_SIZE_H_

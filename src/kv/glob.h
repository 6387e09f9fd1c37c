// Patterns of KEYS, SCAN and PSUBSCRIBE: * ? [a-z] [^a-z] and \ before a character that is meant.
#ifndef VLOG_KV_GLOB_H_
#define VLOG_KV_GLOB_H_

#include <cstdint>
#include <string_view>

namespace vlog::kv {

// Takes |pattern| * |text| steps at most.
bool GlobMatches(std::string_view pattern, std::string_view text, bool ignore_case = false);

struct GlobSteps {
  uint64_t most = UINT64_MAX;
  uint64_t taken = 0;
};
// False too once the steps are exceeded.
bool GlobMatches(std::string_view pattern, std::string_view text, GlobSteps& steps,
                 bool ignore_case = false);

}  // namespace vlog::kv

#endif  // VLOG_KV_GLOB_H_

// Versions of what records do. One in a log has to do the same on each server and at each start, so
// what would make it do something else counts from a place in the log on (smr::Replica::Enable).
#ifndef VLOG_KV_RULES_H_
#define VLOG_KV_RULES_H_

#include <cstdint>

namespace vlog::kv {

inline constexpr uint32_t kRulesWithMessagePack =
    1;  // scripts have cmsgpack, and a stricter sandbox
inline constexpr uint32_t kNewestRules = kRulesWithMessagePack;

}  // namespace vlog::kv

#endif  // VLOG_KV_RULES_H_

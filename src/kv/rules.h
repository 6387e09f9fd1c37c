// Versions of what records do. One in a log has to do the same on each server and at each start, so
// what would make it do something else counts from a place in the log on (smr::Replica::Enable).
#ifndef VLOG_KV_RULES_H_
#define VLOG_KV_RULES_H_

#include <cstdint>

namespace vlog::kv {

inline constexpr uint32_t kRulesWithMessagePack =
    1;  // scripts have cmsgpack, and a stricter sandbox
// Work and memory budgets, `maxmemory`, and scripts in a reused Lua state.
inline constexpr uint32_t kRulesWithBudgets = 2;
inline constexpr uint32_t kNewestRules = kRulesWithBudgets;

}  // namespace vlog::kv

#endif  // VLOG_KV_RULES_H_

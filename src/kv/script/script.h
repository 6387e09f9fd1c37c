// Runs a Lua 5.1 script. It sees nothing but its arguments and what the host does for it: no clock,
// no files, no addresses, and no trace of other scripts. So it does the same on every replica.
#ifndef VLOG_KV_SCRIPT_SCRIPT_H_
#define VLOG_KV_SCRIPT_SCRIPT_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "kv/budget.h"
#include "kv/keyed_hash.h"
#include "kv/rules.h"

namespace vlog::kv {

// Of one run, and so of each text that is made for it.
inline constexpr size_t kMostScriptBytes = 256 << 20;

class ScriptHost {
 public:
  virtual ~ScriptHost() = default;
  // Runs a command; its neutral answer (reply.h).
  virtual std::string Run(const std::vector<std::string_view>& args) = 0;
  virtual Random& draws() = 0;
  virtual Budget& budget() = 0;
};

struct Script {
  std::string_view name;  // the SHA-1 of its source
  std::string_view body;
  std::vector<std::string_view> keys;
  std::vector<std::string_view> args;
  uint32_t rules = kNewestRules;
};

// The neutral answer. A script that takes too many steps or too much memory ends with an error;
// what it did before stays done. Throws std::bad_alloc if this process runs out of memory.
std::string RunScript(const Script& script, ScriptHost& host);
// "": it can be compiled.
std::string CheckScript(std::string_view body, uint32_t rules);

}  // namespace vlog::kv

#endif  // VLOG_KV_SCRIPT_SCRIPT_H_

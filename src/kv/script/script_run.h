// What the C functions of one script need. They find it through the allocator's argument.
#ifndef VLOG_KV_SCRIPT_SCRIPT_RUN_H_
#define VLOG_KV_SCRIPT_SCRIPT_RUN_H_

#include <lua.hpp>

#include "kv/reply.h"
#include "kv/script/script.h"

namespace vlog::kv {

class Arena;

struct ScriptRun {
  ScriptHost* host = nullptr;
  Protocol protocol = Protocol::kResp2;
  // This process has failed, for example to allocate. The script must not produce a result.
  bool broken = false;

  // Rules 2. Without a budget nothing is charged.
  Arena* arena = nullptr;
  Budget* budget = nullptr;

  // Earlier rules.
  size_t memory = 0;
  int steps = 0;
};

inline ScriptRun& RunOf(lua_State* lua) {
  void* data = nullptr;
  lua_getallocf(lua, &data);
  return *static_cast<ScriptRun*>(data);
}

}  // namespace vlog::kv

#endif  // VLOG_KV_SCRIPT_SCRIPT_RUN_H_

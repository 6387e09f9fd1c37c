// Counts the work of a script's library calls under rules 2. Every cost here is part of the rules.
#ifndef VLOG_KV_SCRIPT_CHARGED_H_
#define VLOG_KV_SCRIPT_CHARGED_H_

#include <cstdint>

#include "kv/budget.h"
#include "kv/script/script_run.h"

namespace vlog::kv {

// Raises a Lua error that no pcall() can keep from ending the script.
[[noreturn]] void RaiseExhausted(lua_State* lua);

// Does nothing under earlier rules.
inline void Charge(lua_State* lua, uint64_t units) {
  Budget* budget = RunOf(lua).budget;
  if (budget == nullptr) return;
  budget->Spend(units);
  if (budget->left() == 0) RaiseExhausted(lua);
}

// For a value that is encoded or decoded.
inline constexpr uint64_t kValueUnits = 20;
inline void ChargeValue(lua_State* lua, int index) {
  size_t bytes = lua_type(lua, index) == LUA_TSTRING ? lua_objlen(lua, index) : 0;
  Charge(lua, kValueUnits + bytes / kBytesPerUnit);
}

// From now on instructions are counted.
void ChargeInstructions(lua_State* lua);
// Replaces the library functions whose work depends on their arguments, and those that could show
// an address or hide a failure of this process.
void ChargeLibraries(lua_State* lua);

}  // namespace vlog::kv

#endif  // VLOG_KV_SCRIPT_CHARGED_H_

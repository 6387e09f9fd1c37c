// Answers of commands as Lua values, and back.
#ifndef VLOG_KV_SCRIPT_LUA_VALUES_H_
#define VLOG_KV_SCRIPT_LUA_VALUES_H_

#include <lua.hpp>
#include <string>
#include <string_view>

#include "kv/reply.h"
#include "kv/script/script.h"

namespace vlog::kv {

// A Lua error if a text of this size cannot be given to the script.
void CheckTextSize(lua_State* lua, size_t bytes);
// A Lua error if the order of the table at `index` (from the bottom) depends on addresses, which
// differ between servers.
void CheckOrdered(lua_State* lua, int index);

// Takes the first element off `neutral` and pushes it, as scripts see it that chose this protocol.
void PushAnswer(lua_State* lua, std::string_view* neutral, Protocol protocol);
// What the value on top of the stack says to the client; pops it. A Lua error if it is too
// large, as tables are that hold themselves twice.
void TellValue(lua_State* lua, Reply& reply);
void PushText(lua_State* lua, std::string_view text);
// The string at `index`, which stays there.
std::string_view TextAt(lua_State* lua, int index);

}  // namespace vlog::kv

#endif  // VLOG_KV_SCRIPT_LUA_VALUES_H_

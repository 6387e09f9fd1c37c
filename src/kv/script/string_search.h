// string.find, match, gmatch and gsub on the matcher of pattern.h.
#ifndef VLOG_KV_SCRIPT_STRING_SEARCH_H_
#define VLOG_KV_SCRIPT_STRING_SEARCH_H_

#include <lua.hpp>

namespace vlog::kv {

int StringFind(lua_State* lua);
int StringMatch(lua_State* lua);
int StringGMatch(lua_State* lua);
int StringGSub(lua_State* lua);

}  // namespace vlog::kv

#endif  // VLOG_KV_SCRIPT_STRING_SEARCH_H_

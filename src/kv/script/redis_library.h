// The C functions of the `redis` table. The sandbox adds the others.
#ifndef VLOG_KV_SCRIPT_REDIS_LIBRARY_H_
#define VLOG_KV_SCRIPT_REDIS_LIBRARY_H_

#include <lua.hpp>

namespace vlog::kv {

void OpenRedis(lua_State* lua);

}  // namespace vlog::kv

#endif  // VLOG_KV_SCRIPT_REDIS_LIBRARY_H_

// `cmsgpack` for scripts: values to MessagePack and back.
#ifndef VLOG_KV_SCRIPT_MESSAGE_PACK_H_
#define VLOG_KV_SCRIPT_MESSAGE_PACK_H_

#include <lua.hpp>

namespace vlog::kv {

void OpenMessagePack(lua_State* lua);

}  // namespace vlog::kv

#endif  // VLOG_KV_SCRIPT_MESSAGE_PACK_H_

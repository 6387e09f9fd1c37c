#include "kv/script/redis_library.h"

#include <cstdio>
#include <utility>

#include "kv/script/charged.h"
#include "kv/script/lua_values.h"
#include "kv/script/sha1.h"

namespace vlog::kv {
namespace {

// {err = text, line = "on @user_script:3."}
void PushError(lua_State* lua, std::string_view text) {
  lua_createtable(lua, 0, 2);
  PushText(lua, text);
  lua_setfield(lua, -2, "err");
  lua_Debug where;
  if (lua_getstack(lua, 1, &where) == 0) return;
  lua_getinfo(lua, "Sl", &where);
  lua_pushfstring(lua, "on %s:%d.", "@user_script", where.currentline);
  lua_setfield(lua, -2, "line");
}

// The arguments of redis.call(). Numbers are written so that none loses a digit.
bool ReadWords(lua_State* lua, std::vector<std::string>* words) {
  for (int i = 1; i <= lua_gettop(lua); ++i) {
    if (lua_type(lua, i) == LUA_TNUMBER) {
      char text[64];
      std::snprintf(text, sizeof text, "%.17g", lua_tonumber(lua, i));
      words->emplace_back(text);
    } else if (lua_type(lua, i) == LUA_TSTRING) {
      // So that many copies of one text cannot fill the memory.
      Charge(lua, TextAt(lua, i).size() / kBytesPerUnit);
      words->emplace_back(TextAt(lua, i));
    } else {
      return false;
    }
  }
  return true;
}

// False: what is on the stack now is an error.
bool CallHost(lua_State* lua) {
  std::vector<std::string> words;
  bool valid = ReadWords(lua, &words);
  if (!valid || words.empty()) {
    PushError(lua, valid ? "ERR Please specify at least one argument for this redis.call() call"
                         : "ERR Lua redis lib command arguments must be strings or integers");
    return false;
  }
  std::vector<std::string_view> args(words.begin(), words.end());
  Charge(lua, kCallUnits + (args.size() - 1) * kValueUnits);
  ScriptRun& run = RunOf(lua);
  // Stays set if the command throws, which Lua would turn into an error of the script.
  if (std::exchange(run.broken, true)) luaL_error(lua, "this server has failed");
  std::string answer = run.host->Run(args);
  run.broken = false;
  if (answer.starts_with('-')) {
    PushError(lua, std::string_view(answer).substr(1, answer.size() - 3));
    return false;
  }
  std::string_view rest = answer;
  PushAnswer(lua, &rest, RunOf(lua).protocol);
  return true;
}

// C++ objects must be gone before Lua jumps.
int RedisCall(lua_State* lua) { return CallHost(lua) ? 1 : lua_error(lua); }
int RedisPCall(lua_State* lua) {
  CallHost(lua);
  return 1;
}

int SetResp(lua_State* lua) {
  lua_Number version = luaL_checknumber(lua, 1);
  if (version != 2 && version != 3) return luaL_error(lua, "RESP version must be 2 or 3.");
  RunOf(lua).protocol = version == 3 ? Protocol::kResp3 : Protocol::kResp2;
  return 0;
}

void PushSha1(lua_State* lua) { PushText(lua, Sha1(TextAt(lua, 1))); }
int RedisSha1(lua_State* lua) {
  if (lua_gettop(lua) != 1) return luaL_error(lua, "wrong number of arguments");
  PushSha1(lua);
  return 1;
}

// In [0, 1).
int DrawNumber(lua_State* lua) {
  lua_pushnumber(lua, static_cast<double>(RunOf(lua).host->draws().Next() >> 11) * 0x1p-53);
  return 1;
}

int Ordered(lua_State* lua) {
  luaL_checktype(lua, 1, LUA_TTABLE);
  CheckOrdered(lua, 1);
  return 0;
}

constexpr luaL_Reg kFunctions[] = {
    {"call", RedisCall},  {"pcall", RedisPCall}, {"setresp", SetResp}, {"sha1hex", RedisSha1},
    {"draw", DrawNumber}, {"ordered", Ordered},  {nullptr, nullptr}};

}  // namespace

void OpenRedis(lua_State* lua) {
  luaL_register(lua, "redis", kFunctions);
  lua_pop(lua, 1);
}

}  // namespace vlog::kv

#include "kv/script/script.h"

#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <lua.hpp>
#include <memory>

#include "kv/numbers.h"
#include "kv/script/json.h"
#include "kv/script/lua_values.h"
#include "kv/script/message_pack.h"
#include "kv/script/sandbox.h"
#include "kv/script/sha1.h"

namespace vlog::kv {
namespace {

constexpr int kStepsAtOnce = 1'000'000;
constexpr int kMostSteps = 200;  // times kStepsAtOnce

// What the C functions of one run need; they find it by the allocator's argument.
struct ScriptRun {
  ScriptHost* host = nullptr;
  size_t memory = 0;
  int steps = 0;
  Protocol protocol = Protocol::kResp2;
};

void* Allocate(void* data, void* old, size_t old_size, size_t size) {
  auto* run = static_cast<ScriptRun*>(data);
  size_t after = run->memory - old_size + size;
  if (size > old_size && after > kMostScriptBytes) return nullptr;
  run->memory = after;
  if (size > 0) return std::realloc(old, size);
  std::free(old);
  return nullptr;
}

ScriptRun& RunOf(lua_State* lua) {
  void* data = nullptr;
  lua_getallocf(lua, &data);
  return *static_cast<ScriptRun*>(data);
}

// Each step behind the limit fails, so no pcall() goes on for long.
void CountSteps(lua_State* lua, lua_Debug*) {
  if (++RunOf(lua).steps < kMostSteps) return;
  lua_sethook(lua, CountSteps, LUA_MASKCOUNT, 1);
  luaL_error(lua, "the script takes too many steps");
}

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
  std::string answer = RunOf(lua).host->Run(args);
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

void SetList(lua_State* lua, const char* name, const std::vector<std::string_view>& texts) {
  lua_createtable(lua, static_cast<int>(texts.size()), 0);
  for (size_t i = 0; i < texts.size(); ++i) {
    PushText(lua, texts[i]);
    lua_rawseti(lua, -2, static_cast<int>(i) + 1);
  }
  lua_setglobal(lua, name);
}

// Runs inside lua_cpcall(), for whatever lacks memory jumps.
struct Start {
  const Script* script;
  std::string name;  // of the script, for messages
  Reply answer = {};
};
int Prepare(lua_State* lua) {
  auto* start = static_cast<Start*>(lua_touserdata(lua, 1));
  luaL_openlibs(lua);
  luaL_register(lua, "redis", kFunctions);
  lua_pop(lua, 1);
  OpenJson(lua);
  OpenBits(lua);
  if (start->script->rules >= kRulesWithMessagePack) OpenMessagePack(lua);
  SetList(lua, "KEYS", start->script->keys);
  SetList(lua, "ARGV", start->script->args);
  if (luaL_loadbuffer(lua, kSandbox, std::strlen(kSandbox), "=sandbox") != 0) lua_error(lua);
  lua_pushboolean(lua, start->script->rules >= kRulesWithMessagePack ? 1 : 0);
  lua_call(lua, 1, 0);
  return 0;
}

struct CloseLua {
  void operator()(lua_State* lua) const { lua_close(lua); }
};
using LuaPointer = std::unique_ptr<lua_State, CloseLua>;

// Text only: what is compiled already could do anything.
bool Compile(lua_State* lua, std::string_view body) {
  if (body.starts_with('\x1b')) {
    PushText(lua, "compiled code is not taken");
    return false;
  }
  return luaL_loadbuffer(lua, body.data(), body.size(), "@user_script") == 0;
}

std::string CompileError(lua_State* lua) {
  return "ERR Error compiling script (new function): " + std::string(TextAt(lua, -1));
}

// Of the error on top of the stack.
std::string ErrorText(lua_State* lua, const std::string& name) {
  std::string text, line;
  if (lua_type(lua, -1) == LUA_TTABLE) {
    lua_pushliteral(lua, "err");
    lua_rawget(lua, -2);
    if (lua_isstring(lua, -1) != 0) text = std::string(TextAt(lua, -1));
    lua_pushliteral(lua, "line");
    lua_rawget(lua, -3);
    if (lua_isstring(lua, -1) != 0) line = std::string(TextAt(lua, -1));
    lua_pop(lua, 2);
  } else if (lua_isstring(lua, -1) != 0) {
    text = "ERR " + std::string(TextAt(lua, -1));
  }
  if (text.empty()) text = "ERR the script failed";
  return text + " script: " + name + (line.empty() ? "" : ", " + line);
}

// Runs inside lua_cpcall() as well: an error outside of one ends the process, of every server and
// at every start.
int RunAndTell(lua_State* lua) {
  auto* start = static_cast<Start*>(lua_touserdata(lua, 1));
  if (!Compile(lua, start->script->body)) {
    start->answer.Error(CompileError(lua));
    return 0;
  }
  lua_sethook(lua, CountSteps, LUA_MASKCOUNT, kStepsAtOnce);
  bool failed = lua_pcall(lua, 0, 1, 0) != 0;
  lua_sethook(lua, nullptr, 0, 0);
  failed ? start->answer.Error(ErrorText(lua, start->name)) : TellValue(lua, start->answer);
  return 0;
}

}  // namespace

std::string CheckScript(std::string_view body) {
  LuaPointer lua(luaL_newstate());
  if (Compile(lua.get(), body)) return "";
  return CompileError(lua.get());
}

std::string RunScript(const Script& script, ScriptHost& host) {
  Reply reply;
  ScriptRun run;
  run.host = &host;
  LuaPointer owner(lua_newstate(Allocate, &run));
  lua_State* lua = owner.get();
  Start start{&script, Sha1(script.body)};
  if (lua_cpcall(lua, Prepare, &start) != 0) {
    reply.Error("ERR the script cannot start: " + std::string(TextAt(lua, -1)));
    return reply.Take();
  }
  if (lua_cpcall(lua, RunAndTell, &start) == 0) return start.answer.Take();
  reply.Error("ERR " + std::string(TextAt(lua, -1)) + " script: " + start.name);
  return reply.Take();
}

}  // namespace vlog::kv

#include "kv/script/script.h"

#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <lua.hpp>
#include <memory>

#include <new>
#include "absl/container/flat_hash_map.h"
#include "kv/numbers.h"
#include "kv/script/arena.h"
#include "kv/script/charged.h"
#include "kv/script/json.h"
#include "kv/script/lua_values.h"
#include "kv/script/message_pack.h"
#include "kv/script/redis_library.h"
#include "kv/script/sandbox.h"
#include "kv/script/sha1.h"

namespace vlog::kv {
namespace {

constexpr int kStepsAtOnce = 1'000'000;
constexpr int kMostSteps = 200;  // times kStepsAtOnce

void* Allocate(void* data, void* old, size_t old_size, size_t size) {
  auto* run = static_cast<ScriptRun*>(data);
  size_t after = run->memory - old_size + size;
  if (size > old_size && after > kMostScriptBytes) return nullptr;
  run->memory = after;
  if (size == 0) std::free(old);
  void* resized = size == 0 ? nullptr : std::realloc(old, size);
  if (size > 0 && resized == nullptr) run->broken = true;
  return resized;
}

void* AllocateInArena(void* data, void* old, size_t old_size, size_t size) {
  auto* run = static_cast<ScriptRun*>(data);
  void* resized = run->arena->Resize(old, size);
  if (run->arena->refused()) run->broken = true;
  if (resized != nullptr && size > old_size && run->budget != nullptr) {
    run->budget->Spend(size / kBytesPerUnit);
  }
  return resized;
}

// Each step behind the limit fails, so no pcall() goes on for long.
void CountSteps(lua_State* lua, lua_Debug*) {
  if (++RunOf(lua).steps < kMostSteps) return;
  lua_sethook(lua, CountSteps, LUA_MASKCOUNT, 1);
  luaL_error(lua, "the script takes too many steps");
}

void PushList(lua_State* lua, const std::vector<std::string_view>& texts) {
  lua_createtable(lua, static_cast<int>(texts.size()), 0);
  for (size_t i = 0; i < texts.size(); ++i) {
    PushText(lua, texts[i]);
    lua_rawseti(lua, -2, static_cast<int>(i) + 1);
  }
}

void OpenLibraries(lua_State* lua, uint32_t rules) {
  luaL_openlibs(lua);
  OpenRedis(lua);
  OpenJson(lua);
  OpenBits(lua);
  if (rules >= kRulesWithMessagePack) OpenMessagePack(lua);
}

// Runs inside lua_cpcall(), for whatever lacks memory jumps.
struct Start {
  const Script* script;
  std::string name;  // of the script, for messages
  Reply answer = {};
  std::string_view bytecode = {};  // rules 2
};
int Prepare(lua_State* lua) {
  auto* start = static_cast<Start*>(lua_touserdata(lua, 1));
  OpenLibraries(lua, start->script->rules);
  PushList(lua, start->script->keys);
  lua_setglobal(lua, "KEYS");
  PushList(lua, start->script->args);
  lua_setglobal(lua, "ARGV");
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

// Of the function on top of the stack.
int CallAndTell(lua_State* lua, Start* start) {
  int status = lua_pcall(lua, 0, 1, 0);
  lua_sethook(lua, nullptr, 0, 0);
  if (status < 0) RunOf(lua).broken = true;  // a C++ exception
  status != 0 ? start->answer.Error(ErrorText(lua, start->name)) : TellValue(lua, start->answer);
  return 0;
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
  return CallAndTell(lua, start);
}

std::string AnswerOf(lua_State* lua, lua_CFunction run, Start* start) {
  int status = lua_cpcall(lua, run, start);
  if (status < 0 || RunOf(lua).broken) throw std::bad_alloc();
  if (status == 0) return start->answer.Take();
  Reply reply;
  reply.Error("ERR " + std::string(TextAt(lua, -1)) + " script: " + start->name);
  return reply.Take();
}

// Rules 0 and 1.
std::string RunInFreshState(const Script& script, ScriptHost& host) {
  ScriptRun run;
  run.host = &host;
  LuaPointer owner(lua_newstate(Allocate, &run));
  lua_State* lua = owner.get();
  Start start{&script, Sha1(script.body)};
  bool prepared = lua != nullptr && lua_cpcall(lua, Prepare, &start) == 0;
  if (run.broken) throw std::bad_alloc();
  if (prepared) return AnswerOf(lua, RunAndTell, &start);
  Reply reply;
  reply.Error("ERR the script cannot start: " + std::string(TextAt(lua, -1)));
  return reply.Take();
}

// Rules 2: one state for all scripts of a thread, reset to its pristine bytes before each.
class ReusedState {
 public:
  static ReusedState& OfThisThread() {
    thread_local ReusedState state;  // lint: allow(determinism-thread): reset before every use
    return state;
  }

  // "": `bytecode` is set. The state is left invalid.
  std::string CompileAlone(std::string_view body, std::string* bytecode) {
    Reset();
    std::string error = Compile(lua_, body) ? "" : CompileError(lua_);
    if (error.empty()) *bytecode = Dump(lua_);
    arena_.Shrink();
    if (run_.broken) throw std::bad_alloc();
    return error;
  }

  // A script that is in the cache runs exactly as one that is not.
  std::string Run(const Script& script, ScriptHost& host) {
    Start start{&script, std::string(script.name)};
    host.budget().Spend(kCallUnits + script.body.size());
    auto cached = cache_.find(start.name);
    if (cached == cache_.end()) {
      std::string bytecode;
      std::string error = CompileAlone(script.body, &bytecode);
      if (!error.empty()) {
        start.answer.Error(error);
        return start.answer.Take();
      }
      if (cached_bytes_ > kMostCachedBytes) {
        cache_.clear();
        cached_bytes_ = 0;
      }
      cached_bytes_ += bytecode.size();
      cached = cache_.emplace(start.name, std::move(bytecode)).first;
    }
    start.bytecode = cached->second;
    Reset();
    run_.host = &host;
    run_.budget = &host.budget();
    std::string answer = AnswerOf(lua_, RunBytecode, &start);
    arena_.Shrink();
    return answer;
  }

 private:
  static constexpr size_t kMostCachedBytes = 32 << 20;
  static constexpr char kGlobals[] = "globals";

  // The prelude is compiled apart, so that the compiler's garbage is not copied for every script.
  ReusedState() {
    NewState();
    luaL_loadbuffer(lua_, kSandbox, std::strlen(kSandbox), "=sandbox");
    std::string prelude = Dump(lua_);
    NewState();
    if (lua_cpcall(lua_, Build, &prelude) != 0) throw std::bad_alloc();
    lua_gc(lua_, LUA_GCCOLLECT, 0);
    arena_.KeepPristine();
  }

  void Reset() {
    arena_.Reset();
    run_ = ScriptRun();
    run_.arena = &arena_;
  }

  void NewState() {
    Reset();
    lua_ = lua_newstate(AllocateInArena, &run_);
  }

  static std::string Dump(lua_State* lua) {
    std::string bytecode;
    auto write = [](lua_State*, const void* piece, size_t size, void* out) {
      static_cast<std::string*>(out)->append(static_cast<const char*>(piece), size);
      return 0;
    };
    lua_dump(lua, write, &bytecode);
    return bytecode;
  }

  static int Build(lua_State* lua) {
    const auto& prelude = *static_cast<const std::string*>(lua_touserdata(lua, 1));
    OpenLibraries(lua, kRulesWithBudgets);
    ChargeLibraries(lua);
    // Table order no longer depends on the server, so these need no guard.
    constexpr const char* kStock[] = {"next", "pairs", "tostring"};
    for (const char* name : kStock) lua_getglobal(lua, name);
    if (luaL_loadbuffer(lua, prelude.data(), prelude.size(), "=sandbox") != 0) lua_error(lua);
    lua_pushboolean(lua, 1);
    lua_call(lua, 1, 0);
    // The real globals are the first upvalue of the read-only table's __index.
    luaL_getmetafield(lua, LUA_GLOBALSINDEX, "__index");
    lua_getupvalue(lua, -1, 1);
    for (int i = 0; i < static_cast<int>(std::size(kStock)); ++i) {
      lua_pushvalue(lua, 2 + i);
      lua_setfield(lua, -2, kStock[i]);
    }
    SetArguments(lua, Script());
    lua_setfield(lua, LUA_REGISTRYINDEX, kGlobals);
    return 0;
  }

  // In the table on top of the stack.
  static void SetArguments(lua_State* lua, const Script& script) {
    PushList(lua, script.keys);
    lua_setfield(lua, -2, "KEYS");
    PushList(lua, script.args);
    lua_setfield(lua, -2, "ARGV");
  }

  static int RunBytecode(lua_State* lua) {
    auto* start = static_cast<Start*>(lua_touserdata(lua, 1));
    lua_getfield(lua, LUA_REGISTRYINDEX, kGlobals);
    SetArguments(lua, *start->script);
    std::string_view code = start->bytecode;
    if (luaL_loadbuffer(lua, code.data(), code.size(), "@user_script") != 0) lua_error(lua);
    ChargeInstructions(lua);
    return CallAndTell(lua, start);
  }

  Arena arena_;
  ScriptRun run_;
  lua_State* lua_ = nullptr;  // never closed: it owns nothing outside the arena
  absl::flat_hash_map<std::string, std::string> cache_;  // bytecode by SHA-1
  size_t cached_bytes_ = 0;
};

}  // namespace

std::string CheckScript(std::string_view body, uint32_t rules) {
  std::string unused;
  if (rules >= kRulesWithBudgets) return ReusedState::OfThisThread().CompileAlone(body, &unused);
  LuaPointer lua(luaL_newstate());
  if (Compile(lua.get(), body)) return "";
  return CompileError(lua.get());
}

std::string RunScript(const Script& script, ScriptHost& host) {
  if (script.rules < kRulesWithBudgets) return RunInFreshState(script, host);
  return ReusedState::OfThisThread().Run(script, host);
}

}  // namespace vlog::kv

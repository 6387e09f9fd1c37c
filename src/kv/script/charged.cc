#include "kv/script/charged.h"

#include <algorithm>
#include <bit>
#include <cstdlib>

#include "kv/script/string_search.h"

namespace vlog::kv {
namespace {

constexpr int kInstructionsAtOnce = 1000;
constexpr uint64_t kLibraryCallUnits = 5;
constexpr uint64_t kCaughtErrorUnits = 500;
constexpr uint64_t kComparisonUnits = 4;

void CountInstructions(lua_State* lua, lua_Debug* /*where*/) { Charge(lua, kInstructionsAtOnce); }

// Of the values from `first` to the top of the stack.
uint64_t CostOfValues(lua_State* lua, int first) {
  uint64_t units = 0;
  for (int i = first; i <= lua_gettop(lua); ++i) {
    units += 1 + (lua_type(lua, i) == LUA_TSTRING ? lua_objlen(lua, i) / kBytesPerUnit : 0);
  }
  return units;
}

// ---- what a function costs besides its results, by its arguments ----

uint64_t ByResults(lua_State* /*lua*/) { return 0; }
uint64_t ByArguments(lua_State* lua) { return CostOfValues(lua, 1); }
uint64_t ByCompiling(lua_State* lua) { return 16 * ByArguments(lua); }

int64_t IntegerAt(lua_State* lua, int index) { return static_cast<int>(lua_tointeger(lua, index)); }
uint64_t Positive(int64_t number) { return static_cast<uint64_t>(std::max<int64_t>(0, number)); }
uint64_t ByRepeats(lua_State* lua) { return Positive(IntegerAt(lua, 2)) / kBytesPerUnit; }

uint64_t ByLength(lua_State* lua) { return lua_istable(lua, 1) ? lua_objlen(lua, 1) : 0; }
uint64_t BySorting(lua_State* lua) {
  return ByLength(lua) * std::bit_width(ByLength(lua)) * kComparisonUnits;
}
// The elements from the place in argument 2 on are moved, or visited.
uint64_t ByRest(lua_State* lua) {
  return Positive(static_cast<int64_t>(ByLength(lua)) - IntegerAt(lua, 2));
}
uint64_t ByInserting(lua_State* lua) { return lua_gettop(lua) > 2 ? ByRest(lua) : 0; }
uint64_t ByRemoving(lua_State* lua) { return lua_isnoneornil(lua, 2) ? 0 : ByRest(lua); }
uint64_t ByJoining(lua_State* lua) {
  int64_t first = lua_isnoneornil(lua, 3) ? 1 : IntegerAt(lua, 3);
  auto last = lua_isnoneornil(lua, 4) ? static_cast<int64_t>(ByLength(lua)) : IntegerAt(lua, 4);
  return Positive(last - first);
}

uint64_t ByKeys(lua_State* lua) {
  uint64_t keys = 0;
  if (!lua_istable(lua, 1)) return 0;
  for (lua_pushnil(lua); lua_next(lua, 1) != 0; lua_pop(lua, 1)) ++keys;
  return keys * kComparisonUnits;
}

// The stock function is the upvalue. It has none of its own, so it can run in this frame.
template <uint64_t (*Cost)(lua_State*)>
int Charged(lua_State* lua) {
  Charge(lua, kLibraryCallUnits + Cost(lua));
  int results = lua_tocfunction(lua, lua_upvalueindex(1))(lua);
  Charge(lua, CostOfValues(lua, lua_gettop(lua) - results + 1));
  return results;
}

// The same for a function that returns what exists already, and copies no text.
template <uint64_t (*Cost)(lua_State*)>
int ChargedMove(lua_State* lua) {
  Charge(lua, kLibraryCallUnits + Cost(lua));
  int results = lua_tocfunction(lua, lua_upvalueindex(1))(lua);
  Charge(lua, static_cast<uint64_t>(results));
  return results;
}

int ProtectedCall(lua_State* lua) {
  luaL_checkany(lua, 1);
  int status = lua_pcall(lua, lua_gettop(lua) - 1, LUA_MULTRET, 0);
  if (status < 0) {  // a C++ exception
    RunOf(lua).broken = true;
    RaiseExhausted(lua);
  }
  if (status != 0) Charge(lua, kCaughtErrorUnits);
  lua_pushboolean(lua, status == 0 ? 1 : 0);
  lua_insert(lua, 1);
  return lua_gettop(lua);
}

int ToString(lua_State* lua) {
  luaL_checkany(lua, 1);
  if (luaL_callmeta(lua, 1, "__tostring") != 0) return 1;
  int type = lua_type(lua, 1);
  if (type == LUA_TNUMBER || type == LUA_TSTRING) {
    lua_pushvalue(lua, 1);
    lua_tolstring(lua, -1, nullptr);
  } else if (type == LUA_TBOOLEAN) {
    lua_pushstring(lua, lua_toboolean(lua, 1) != 0 ? "true" : "false");
  } else {
    lua_pushstring(lua, lua_typename(lua, type));
  }
  return 1;
}

struct Replacement {
  const char* library;
  const char* name;
  lua_CFunction function;
};

constexpr Replacement kReplacements[] = {
    {"_G", "loadstring", Charged<ByCompiling>},   {"_G", "pcall", ProtectedCall},
    {"_G", "tonumber", Charged<ByArguments>},     {"_G", "tostring", ToString},
    {"_G", "unpack", ChargedMove<ByResults>},     {"redis", "sha1hex", Charged<ByArguments>},
    {"string", "byte", Charged<ByResults>},       {"string", "char", Charged<ByResults>},
    {"string", "dump", Charged<ByResults>},       {"string", "find", StringFind},
    {"string", "format", Charged<ByArguments>},   {"string", "gfind", StringGMatch},
    {"string", "gmatch", StringGMatch},           {"string", "gsub", StringGSub},
    {"string", "lower", Charged<ByResults>},      {"string", "match", StringMatch},
    {"string", "rep", Charged<ByRepeats>},        {"string", "reverse", Charged<ByResults>},
    {"string", "sub", Charged<ByResults>},        {"string", "upper", Charged<ByResults>},
    {"table", "concat", Charged<ByJoining>},      {"table", "foreach", ChargedMove<ByKeys>},
    {"table", "foreachi", ChargedMove<ByLength>}, {"table", "insert", ChargedMove<ByInserting>},
    {"table", "maxn", ChargedMove<ByKeys>},       {"table", "remove", ChargedMove<ByRemoving>},
    {"table", "sort", ChargedMove<BySorting>},
};

}  // namespace

// Every further instruction raises it again.
void RaiseExhausted(lua_State* lua) {
  if (Budget* budget = RunOf(lua).budget) budget->Spend(budget->left());
  lua_sethook(lua, CountInstructions, LUA_MASKCOUNT, 1);
  luaL_error(lua, "the script takes too many steps");
  std::abort();  // luaL_error() does not return
}

void ChargeInstructions(lua_State* lua) {
  lua_sethook(lua, CountInstructions, LUA_MASKCOUNT, kInstructionsAtOnce);
}

void ChargeLibraries(lua_State* lua) {
  for (const Replacement& each : kReplacements) {
    lua_getglobal(lua, each.library);
    lua_getfield(lua, -1, each.name);
    lua_pushcclosure(lua, each.function, 1);
    lua_setfield(lua, -2, each.name);
    lua_pop(lua, 1);
  }
}

}  // namespace vlog::kv

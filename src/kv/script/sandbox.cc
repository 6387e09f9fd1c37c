#include "kv/script/sandbox.h"

#include <bit>
#include <cmath>
#include <cstdint>

namespace vlog::kv {
namespace {

// Modulo 2^32, whatever its sign.
uint32_t Bits(lua_State* lua, int index) {
  double number = std::fmod(std::trunc(luaL_checknumber(lua, index)), 4294967296.0);
  return static_cast<uint32_t>(static_cast<int64_t>(number));
}

int Give(lua_State* lua, uint32_t bits) {
  lua_pushnumber(lua, static_cast<int32_t>(bits));
  return 1;
}

template <typename Join>
int JoinAll(lua_State* lua, Join join) {
  uint32_t bits = Bits(lua, 1);
  for (int i = 2; i <= lua_gettop(lua); ++i) bits = join(bits, Bits(lua, i));
  return Give(lua, bits);
}

int ToBit(lua_State* lua) { return Give(lua, Bits(lua, 1)); }
int Not(lua_State* lua) { return Give(lua, ~Bits(lua, 1)); }
int And(lua_State* lua) {
  return JoinAll(lua, [](uint32_t a, uint32_t b) { return a & b; });
}
int Or(lua_State* lua) {
  return JoinAll(lua, [](uint32_t a, uint32_t b) { return a | b; });
}
int Xor(lua_State* lua) {
  return JoinAll(lua, [](uint32_t a, uint32_t b) { return a ^ b; });
}
int Left(lua_State* lua) { return Give(lua, Bits(lua, 1) << (Bits(lua, 2) & 31)); }
int Right(lua_State* lua) { return Give(lua, Bits(lua, 1) >> (Bits(lua, 2) & 31)); }
int SignedRight(lua_State* lua) {
  return Give(lua,
              static_cast<uint32_t>(static_cast<int32_t>(Bits(lua, 1)) >> (Bits(lua, 2) & 31)));
}
int RotateLeft(lua_State* lua) {
  return Give(lua, std::rotl(Bits(lua, 1), static_cast<int>(Bits(lua, 2) & 31)));
}
int RotateRight(lua_State* lua) {
  return Give(lua, std::rotr(Bits(lua, 1), static_cast<int>(Bits(lua, 2) & 31)));
}
int Swap(lua_State* lua) { return Give(lua, __builtin_bswap32(Bits(lua, 1))); }

// A negative number of digits asks for capital letters.
int ToHex(lua_State* lua) {
  uint32_t bits = Bits(lua, 1);
  int digits = lua_isnoneornil(lua, 2) ? 8 : static_cast<int32_t>(Bits(lua, 2));
  const char* letters = digits < 0 ? "0123456789ABCDEF" : "0123456789abcdef";
  if (digits < 0) digits = -digits;
  if (digits > 8 || digits < 0) digits = 8;
  char text[8];
  for (int i = digits - 1; i >= 0; --i, bits >>= 4) text[i] = letters[bits & 15];
  lua_pushlstring(lua, text, static_cast<size_t>(digits));
  return 1;
}

constexpr luaL_Reg kBits[] = {
    {"tobit", ToBit},    {"bnot", Not},        {"band", And},     {"bor", Or},
    {"bxor", Xor},       {"lshift", Left},     {"rshift", Right}, {"arshift", SignedRight},
    {"rol", RotateLeft}, {"ror", RotateRight}, {"bswap", Swap},   {"tohex", ToHex},
    {nullptr, nullptr}};

}  // namespace

void OpenBits(lua_State* lua) {
  luaL_register(lua, "bit", kBits);
  lua_pop(lua, 1);
}

const char kSandbox[] = R"lua(
local stricter = ...
local redis, draw, ordered, floor = redis, redis.draw, redis.ordered, math.floor
local type, error, next_, rawset_, setmetatable_ = type, error, next, rawset, setmetatable
local getmetatable_, tostring_, pairs_ = getmetatable, tostring, pairs

redis.draw, redis.ordered = nil, nil
redis.error_reply = function(text)
  if type(text) ~= "string" then error("wrong number or type of arguments", 0) end
  if text:sub(1, 1) == "-" then text = text:sub(2) end
  if text == "" then text = "ERR" end
  if not text:find(" ", 1, true) and text ~= "ERR" then text = "ERR " .. text end
  return {err = text}
end
redis.status_reply = function(text)
  if type(text) ~= "string" then error("wrong number or type of arguments", 0) end
  return {ok = text}
end
redis.replicate_commands = function() return true end
redis.set_repl = function() end
redis.log = function() end
redis.breakpoint = function() return false end
redis.debug = function() end
redis.LOG_DEBUG, redis.LOG_VERBOSE, redis.LOG_NOTICE, redis.LOG_WARNING = 0, 1, 2, 3
redis.REPL_NONE, redis.REPL_SLAVE, redis.REPL_REPLICA, redis.REPL_AOF, redis.REPL_ALL = 0, 1, 1, 2, 3
redis.REDIS_VERSION, redis.REDIS_VERSION_NUM = "7.2.0", 0x00070200

-- Numbers that the log decides.
local state
local function random()
  if not state then return draw() end
  state = (state * 16807) % 2147483647
  return state / 2147483647
end
math.randomseed = function(seed) state = floor(seed) % 2147483646 + 1 end
math.random = function(low, high)
  if not low then return random() end
  if not high then low, high = 1, low end
  if low > high then error("bad argument to 'random' (interval is empty)", 2) end
  return floor(random() * (high - low + 1)) + low
end

-- Addresses differ between servers.
local shown = {["nil"] = true, number = true, string = true, boolean = true}
tostring = function(value)
  local meta = type(value) == "table" and getmetatable_(value)
  if shown[type(value)] or (meta and meta.__tostring) then return tostring_(value) end
  return type(value)
end
next = function(all, key)
  local found, value = next_(all, key)
  if not shown[type(found)] then
    error("tables with keys that are no text, number or boolean have no order", 2)
  end
  return found, value
end
pairs = function(all) return next, all, nil end

if stricter then
  -- Refused before the first key: what is written until then would stay.
  local foreach_ = table.foreach
  table.foreach = function(all, visit)
    ordered(all)
    return foreach_(all, visit)
  end
  pairs = function(all)
    ordered(all)
    return next, all, nil
  end

  -- Lua's own would call the handler where no steps are counted.
  local pcall, select = pcall, select
  local function handled(handler, ok, ...)
    if ok then return true, ... end
    return false, (select(2, pcall(handler, ...)))
  end
  xpcall = function(call, handler) return handled(handler, pcall(call)) end
end

local world = _G
for _, name in pairs_({"os", "io", "debug", "package", "require", "module", "dofile", "loadfile",
                       "print", "newproxy", "collectgarbage", "gcinfo", "coroutine"}) do
  world[name] = nil
end
local load_ = loadstring
loadstring = function(text, name)
  if type(text) ~= "string" or text:byte(1) == 27 then return nil, "compiled code is not taken" end
  return load_(text, name)
end
load = nil

-- What is left can be read only.
local function refuse() error("Attempt to modify a readonly table", 2) end
local kept = {}
local function keep(all)
  local shield = setmetatable_({}, {__index = all, __newindex = refuse, __metatable = false})
  kept[shield] = true
  return shield
end
for name, value in pairs_(world) do
  if type(value) == "table" and name ~= "_G" and name ~= "KEYS" and name ~= "ARGV" then
    world[name] = keep(value)
  end
end
setmetatable = function(all, meta)
  if kept[all] then refuse() end
  return setmetatable_(all, meta)
end
rawset = function(all, key, value)
  if kept[all] then refuse() end
  return rawset_(all, key, value)
end
getmetatable_("").__metatable = false
local globals = {}
for name, value in pairs_(world) do globals[name] = value end
for name in pairs_(globals) do world[name] = nil end
kept[world] = true
globals._G = world
local meta = {
  __index = function(_, name)
    local value = globals[name]
    if value == nil then
      error("Script attempted to access nonexistent global variable '" .. tostring_(name) .. "'", 2)
    end
    return value
  end,
  __newindex = refuse,
}
meta.__metatable = setmetatable_({}, {__index = meta, __newindex = refuse, __metatable = false})
setmetatable_(world, meta)
)lua";

}  // namespace vlog::kv

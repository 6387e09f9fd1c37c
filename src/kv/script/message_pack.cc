#include "kv/script/message_pack.h"

#include <algorithm>
#include <bit>
#include <cfloat>
#include <cmath>
#include <cstdint>
#include <optional>

#include "kv/script/charged.h"
#include "kv/script/lua_values.h"

namespace vlog::kv {
namespace {

// Deeper tables are written as nil, which ends those that hold themselves.
constexpr int kDeepestWritten = 16;

// First bytes. Behind those with a width in their name follow those of twice the width, and so on.
enum Tag : uint8_t {
  kShortMap = 0x80,
  kShortArray = 0x90,
  kShortText = 0xa0,
  kNil = 0xc0,
  kFalse = 0xc2,
  kTrue = 0xc3,
  kBinary8 = 0xc4,
  kFloat = 0xca,
  kDouble = 0xcb,
  kUnsigned8 = 0xcc,
  kSigned8 = 0xd0,
  kText8 = 0xd9,
  kArray16 = 0xdc,
  kMap16 = 0xde,
  kShortNegative = 0xe0,
};

// ---- to bytes ----

void Put(uint64_t tag, uint64_t value, int bytes, std::string* out) {
  out->push_back(static_cast<char>(tag));
  while (bytes-- > 0) out->push_back(static_cast<char>(value >> (8 * bytes)));
}

// In the narrowest form that holds `bits`; that of `tag` has `bytes`.
void PutNarrow(uint64_t tag, int bytes, uint64_t value, uint64_t bits, std::string* out) {
  for (; bytes < 8 && bits >> (8 * bytes) != 0; bytes *= 2) ++tag;
  Put(tag, value, bytes, out);
}

void PackNumber(double number, std::string* out) {
  if (number >= -0x1p63 && number < 0x1p63 && number == std::floor(number)) {
    auto bits = static_cast<uint64_t>(static_cast<int64_t>(number));
    if (number >= -32 && number < 128) return Put(bits, 0, 0, out);
    if (number < 0) return PutNarrow(kSigned8, 1, bits, ~bits << 1, out);
    return PutNarrow(kUnsigned8, 1, bits, bits, out);
  }
  bool in_range = std::isinf(number) || std::abs(number) <= FLT_MAX;
  if (in_range && static_cast<float>(number) == number) {
    return Put(kFloat, std::bit_cast<uint32_t>(static_cast<float>(number)), 4, out);
  }
  Put(kDouble, std::bit_cast<uint64_t>(number), 8, out);
}

void PackText(std::string_view text, std::string* out) {
  size_t size = text.size();
  size < 32 ? Put(kShortText + size, 0, 0, out) : PutNarrow(kText8, 1, size, size, out);
  out->append(text);
}

void PackValue(lua_State* lua, int depth, std::string* out);

void PackTable(lua_State* lua, int depth, std::string* out) {
  luaL_checkstack(lua, 8, "a table that deep");
  CheckOrdered(lua, lua_gettop(lua));
  size_t count = 0;
  double highest = 0;
  for (lua_pushnil(lua); lua_next(lua, -2) != 0; lua_pop(lua, 1), ++count) {
    double key = lua_type(lua, -2) == LUA_TNUMBER ? lua_tonumber(lua, -2) : 0;
    highest = std::max(highest, key >= 1 && key == std::floor(key) ? key : HUGE_VAL);
  }
  bool array = highest == static_cast<double>(count);
  if (count < 16) {
    Put((array ? kShortArray : kShortMap) + count, 0, 0, out);
  } else {
    PutNarrow(array ? kArray16 : kMap16, 2, count, count, out);
  }
  if (array) {
    for (size_t i = 1; i <= count; ++i) {
      lua_rawgeti(lua, -1, static_cast<int>(i));
      PackValue(lua, depth, out);
    }
    return;
  }
  for (lua_pushnil(lua); lua_next(lua, -2) != 0;) {
    lua_pushvalue(lua, -2);
    PackValue(lua, depth, out);
    PackValue(lua, depth, out);
  }
}

// What stands on top of the stack; pops it.
void PackValue(lua_State* lua, int depth, std::string* out) {
  CheckTextSize(lua, out->size());
  ChargeValue(lua, -1);
  int type = lua_type(lua, -1);
  if (type == LUA_TSTRING) {
    PackText(TextAt(lua, -1), out);
  } else if (type == LUA_TNUMBER) {
    PackNumber(lua_tonumber(lua, -1), out);
  } else if (type == LUA_TBOOLEAN) {
    Put(lua_toboolean(lua, -1) != 0 ? kTrue : kFalse, 0, 0, out);
  } else if (type == LUA_TTABLE && depth < kDeepestWritten) {
    PackTable(lua, depth + 1, out);
  } else {
    Put(kNil, 0, 0, out);
  }
  lua_pop(lua, 1);
}

int Pack(lua_State* lua) {
  luaL_checkany(lua, 1);
  std::string bytes;
  for (int i = 1; i <= lua_gettop(lua); ++i) {
    lua_pushvalue(lua, i);
    PackValue(lua, 0, &bytes);
  }
  PushText(lua, bytes);
  return 1;
}

// ---- from bytes ----

class Unpacker {
 public:
  Unpacker(lua_State* lua, std::string_view bytes) : lua_(lua), rest_(bytes) {}
  size_t left() const { return rest_.size(); }

  // Pushes up to so many values; how many.
  int ReadValues(lua_Integer most) {
    int count = 0;
    for (; count < most && !rest_.empty(); ++count) ReadValue();
    return count;
  }

 private:
  std::string_view Take(uint64_t bytes) {
    Charge(lua_, std::min<uint64_t>(bytes, rest_.size()) / kBytesPerUnit);
    if (bytes > rest_.size()) luaL_error(lua_, "Missing bytes in input.");
    std::string_view taken = rest_.substr(0, bytes);
    rest_.remove_prefix(bytes);
    return taken;
  }
  uint64_t Number(uint64_t bytes) {
    uint64_t value = 0;
    for (char byte : Take(bytes)) value = value << 8 | static_cast<uint8_t>(byte);
    return value;
  }
  // What follows `tag`, if that is one of the `forms` that begin with `first`, which has `bytes`.
  std::optional<uint64_t> Behind(uint64_t tag, uint64_t first, uint64_t forms, uint64_t bytes) {
    if (tag < first || tag >= first + forms) return std::nullopt;
    return Number(bytes << (tag - first));
  }
  void Push(auto number) { lua_pushnumber(lua_, static_cast<double>(number)); }

  void ReadValue() {
    luaL_checkstack(lua_, 8, "so many values, or so deep ones");
    Charge(lua_, kValueUnits);
    uint64_t tag = Number(1);
    if (tag < kShortMap || tag >= kShortNegative) return Push(static_cast<int8_t>(tag));
    if (tag < kShortArray) return ReadTable(tag - kShortMap, true);
    if (tag < kShortText) return ReadTable(tag - kShortArray, false);
    if (tag < kNil) return PushText(lua_, Take(tag - kShortText));
    if (tag == kNil) return lua_pushnil(lua_);
    if (tag == kFalse || tag == kTrue) return lua_pushboolean(lua_, tag == kTrue ? 1 : 0);
    if (tag == kFloat) return Push(std::bit_cast<float>(static_cast<uint32_t>(Number(4))));
    if (tag == kDouble) return Push(std::bit_cast<double>(Number(8)));
    if (auto bits = Behind(tag, kUnsigned8, 4, 1)) return Push(*bits);
    if (auto bits = Behind(tag, kSigned8, 4, 1)) {
      int unused = 64 - (8 << (tag - kSigned8));
      return Push(static_cast<int64_t>(*bits << unused) >> unused);
    }
    if (auto size = Behind(tag, kText8, 3, 1)) return PushText(lua_, Take(*size));
    if (auto size = Behind(tag, kBinary8, 3, 1)) return PushText(lua_, Take(*size));
    if (auto count = Behind(tag, kArray16, 2, 2)) return ReadTable(*count, false);
    if (auto count = Behind(tag, kMap16, 2, 2)) return ReadTable(*count, true);
    luaL_error(lua_, "Bad data format in input.");
  }

  void ReadTable(uint64_t count, bool with_keys) {
    lua_newtable(lua_);
    for (uint64_t i = 1; i <= count; ++i) {
      with_keys ? ReadValue() : Push(i);
      ReadValue();
      lua_rawset(lua_, -3);
    }
  }

  lua_State* lua_;
  std::string_view rest_;
};

int Unpack(lua_State* lua) {
  luaL_checkstring(lua, 1);
  return Unpacker(lua, TextAt(lua, 1)).ReadValues(INT32_MAX);
}

// Returns where the rest begins, or -1 at the end, and then the values.
int UnpackSome(lua_State* lua, lua_Integer most, lua_Integer from) {
  luaL_checkstring(lua, 1);
  std::string_view bytes = TextAt(lua, 1);
  if (most < 0 || from < 0 || static_cast<size_t>(from) > bytes.size()) {
    return luaL_error(lua, "the limit is negative, or the offset is outside of the input");
  }
  Unpacker reader(lua, bytes.substr(static_cast<size_t>(from)));
  int count = reader.ReadValues(most);
  lua_pushnumber(lua, reader.left() == 0 ? -1 : static_cast<double>(bytes.size() - reader.left()));
  lua_insert(lua, -count - 1);
  return count + 1;
}

int UnpackOne(lua_State* lua) { return UnpackSome(lua, 1, luaL_optinteger(lua, 2, 0)); }
int UnpackLimit(lua_State* lua) {
  lua_Integer most = luaL_checkinteger(lua, 2);
  return UnpackSome(lua, most, luaL_optinteger(lua, 3, 0));
}

constexpr luaL_Reg kPackFunctions[] = {{"pack", Pack},
                                       {"unpack", Unpack},
                                       {"unpack_one", UnpackOne},
                                       {"unpack_limit", UnpackLimit},
                                       {nullptr, nullptr}};

}  // namespace

void OpenMessagePack(lua_State* lua) {
  luaL_register(lua, "cmsgpack", kPackFunctions);
  lua_pop(lua, 1);
}

}  // namespace vlog::kv

#include "kv/script/lua_values.h"

#include <cstdlib>

#include "kv/numbers.h"
#include "kv/script/charged.h"

namespace vlog::kv {
namespace {

void SetField(lua_State* lua, const char* name, std::string_view text) {
  PushText(lua, text);
  lua_setfield(lua, -2, name);
}

void PushNamed(lua_State* lua, const char* name, std::string_view text) {
  lua_createtable(lua, 0, 1);
  SetField(lua, name, text);
}

// The marks before pairs, see reply.h.
void SkipMark(std::string_view* neutral) {
  if (neutral->starts_with('&') || neutral->starts_with('|')) neutral->remove_prefix(3);
}

// `count` elements as an array.
void PushArray(lua_State* lua, std::string_view* neutral, size_t count, Protocol protocol) {
  luaL_checkstack(lua, 8, "an answer that deep");
  lua_createtable(lua, static_cast<int>(count), 0);
  for (size_t i = 1; i <= count; ++i) {
    SkipMark(neutral);
    PushAnswer(lua, neutral, protocol);
    lua_rawseti(lua, -2, static_cast<int>(i));
  }
}

// `count` arrays of two.
void PushPairs(lua_State* lua, std::string_view* neutral, size_t count, Protocol protocol) {
  lua_createtable(lua, static_cast<int>(count), 0);
  for (size_t i = 1; i <= count; ++i) {
    PushArray(lua, neutral, 2, protocol);
    lua_rawseti(lua, -2, static_cast<int>(i));
  }
}

// {map = {key = value}} or {set = {member = true}}.
void PushTable(lua_State* lua, std::string_view* neutral, size_t count, bool map) {
  luaL_checkstack(lua, 8, "an answer that deep");
  lua_createtable(lua, 0, 1);
  lua_createtable(lua, 0, static_cast<int>(count));
  for (size_t i = 0; i < count; ++i) {
    SkipMark(neutral);
    PushAnswer(lua, neutral, Protocol::kResp3);
    map ? PushAnswer(lua, neutral, Protocol::kResp3) : lua_pushboolean(lua, 1);
    lua_rawset(lua, -3);
  }
  lua_setfield(lua, -2, map ? "map" : "set");
}

// The field of the table on top, if it is a string.
bool TextField(lua_State* lua, const char* name, std::string* text) {
  lua_pushstring(lua, name);
  lua_rawget(lua, -2);
  bool found = lua_type(lua, -1) == LUA_TSTRING;
  if (found) *text = std::string(TextAt(lua, -1));
  lua_pop(lua, 1);
  return found;
}

// What an answer may still cost, in bytes that are copied.
class AnswerRoom {
 public:
  void Spend(lua_State* lua, size_t bytes) {
    if (bytes > left_) luaL_error(lua, "the answer is too large");
    left_ -= bytes;
    Charge(lua, bytes / kBytesPerUnit);
  }

 private:
  size_t left_ = 4 * kMostScriptBytes;
};
constexpr size_t kValueCost = 32;

void Tell(lua_State* lua, AnswerRoom& room, Reply& reply);

// {map = ...} and {set = ...}. False: it is neither.
bool TellTable(lua_State* lua, const char* name, AnswerRoom& room, Reply& reply) {
  lua_pushstring(lua, name);
  lua_rawget(lua, -2);
  bool map = name == std::string_view("map");
  if (lua_type(lua, -1) != LUA_TTABLE) {
    lua_pop(lua, 1);
    return false;
  }
  Reply items;
  size_t count = 0;
  lua_pushnil(lua);
  while (lua_next(lua, -2) != 0) {
    lua_pushvalue(lua, -2);
    Tell(lua, room, items);
    map ? Tell(lua, room, items) : lua_pop(lua, 1);
    ++count;
  }
  lua_pop(lua, 1);
  map ? reply.Map(count) : reply.Set(count);
  reply.Append(items.text());
  return true;
}

void TellArray(lua_State* lua, AnswerRoom& room, Reply& reply) {
  Reply items;
  size_t count = 0;
  for (int i = 1;; ++i) {
    lua_rawgeti(lua, -1, i);
    if (lua_isnil(lua, -1)) {
      lua_pop(lua, 1);
      break;
    }
    Tell(lua, room, items);
    ++count;
  }
  reply.Array(count);
  reply.Append(items.text());
}

void TellTableValue(lua_State* lua, AnswerRoom& room, Reply& reply) {
  std::string text;
  if (TextField(lua, "err", &text)) return reply.Error(text);
  if (TextField(lua, "ok", &text)) return reply.Simple(text);
  lua_pushstring(lua, "double");
  lua_rawget(lua, -2);
  bool number = lua_type(lua, -1) == LUA_TNUMBER;
  double value = lua_tonumber(lua, -1);
  lua_pop(lua, 1);
  if (number) return reply.Double(value);
  if (TellTable(lua, "map", room, reply) || TellTable(lua, "set", room, reply)) return;
  TellArray(lua, room, reply);
}

void Tell(lua_State* lua, AnswerRoom& room, Reply& reply) {
  if (lua_checkstack(lua, 8) == 0) {
    lua_pop(lua, 1);
    return reply.Error("ERR reached lua stack limit");
  }
  size_t before = reply.text().size();
  switch (lua_type(lua, -1)) {
    case LUA_TSTRING:
      reply.Bulk(TextAt(lua, -1));
      break;
    case LUA_TBOOLEAN:
      lua_toboolean(lua, -1) != 0 ? reply.Integer(1) : reply.Null();
      break;
    case LUA_TNUMBER:
      reply.Integer(static_cast<int64_t>(lua_tonumber(lua, -1)));
      break;
    case LUA_TTABLE:
      TellTableValue(lua, room, reply);
      break;
    default:
      reply.Null();
  }
  room.Spend(lua, kValueCost + reply.text().size() - before);
  lua_pop(lua, 1);
}

}  // namespace

void CheckTextSize(lua_State* lua, size_t bytes) {
  if (bytes > kMostScriptBytes) luaL_error(lua, "not enough memory");
}

void CheckOrdered(lua_State* lua, int index) {
  for (lua_pushnil(lua); lua_next(lua, index) != 0; lua_pop(lua, 1)) {
    Charge(lua, 1);
    if (lua_isstring(lua, -2) != 0 || lua_isboolean(lua, -2)) continue;
    luaL_error(lua, "tables with keys that are no text, number or boolean have no order");
  }
}

void PushText(lua_State* lua, std::string_view text) {
  lua_pushlstring(lua, text.data(), text.size());
}

std::string_view TextAt(lua_State* lua, int index) {
  size_t size = 0;
  const char* text = lua_tolstring(lua, index, &size);
  return {text, size};
}

void PushAnswer(lua_State* lua, std::string_view* neutral, Protocol protocol) {
  std::string_view first = neutral->substr(0, FirstElement(*neutral));
  neutral->remove_prefix(first.size());
  char type = first[0];
  size_t end = first.find('\r');
  std::string line(first.substr(1, end - 1));
  std::string_view rest = first.substr(end + 2);
  bool old = protocol == Protocol::kResp2;
  auto count = static_cast<size_t>(std::strtoull(line.c_str(), nullptr, 10));
  switch (type) {
    case '+':
      return PushNamed(lua, "ok", line);
    case '-':
      return PushNamed(lua, "err", line);
    case ':':
      return lua_pushnumber(lua, static_cast<double>(std::strtoll(line.c_str(), nullptr, 10)));
    case '$':
      return PushText(lua, rest.substr(0, count));
    case '=':
      return PushText(lua, rest.substr(4, count - 4));
    case ',': {
      if (old) return PushText(lua, line);
      lua_createtable(lua, 0, 1);
      lua_pushnumber(lua, ParseDouble(line).value_or(0));
      return lua_setfield(lua, -2, "double");
    }
    case '#':
      return old ? lua_pushnumber(lua, line == "t" ? 1 : 0) : lua_pushboolean(lua, line == "t");
    case '_':
    case '!':
      return old ? lua_pushboolean(lua, 0) : lua_pushnil(lua);
    default:
      break;
  }
  bool named = type == '%' || type == '^' || type == '~';
  if (!old && named) return PushTable(lua, &rest, count, type != '~');
  bool pairs = type == (old ? '^' : '@');
  if (pairs) return PushPairs(lua, &rest, count, protocol);
  bool flat = type == '%' || type == '@';
  PushArray(lua, &rest, flat ? 2 * count : count, protocol);
}

void TellValue(lua_State* lua, Reply& reply) {
  AnswerRoom room;
  Tell(lua, room, reply);
}

}  // namespace vlog::kv

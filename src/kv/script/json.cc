#include "kv/script/json.h"

#include <cmath>
#include <cstdio>
#include <cstdlib>
#include <string>
#include <string_view>

#include "absl/strings/ascii.h"
#include "absl/strings/str_format.h"
#include "kv/script/charged.h"
#include "kv/script/lua_values.h"

namespace vlog::kv {
namespace {

// What cjson.encode_max_depth() and its kin set; one for each run.
struct Limits {
  int encode_depth = 1000;
  int decode_depth = 1000;
  bool odd_numbers = false;  // inf and nan are written
};

Limits& LimitsOf(lua_State* lua) {
  return *static_cast<Limits*>(lua_touserdata(lua, lua_upvalueindex(1)));
}

// ---- to text ----

void WriteText(std::string_view text, std::string* out) {
  out->push_back('"');
  for (char c : text) {
    constexpr std::string_view kPlain = "\"\\/\b\f\n\r\t", kNames = "\"\\/bfnrt";
    size_t known = kPlain.find(c);
    if (known != std::string_view::npos) {
      out->push_back('\\');
      out->push_back(kNames[known]);
    } else if (static_cast<unsigned char>(c) < 0x20 || c == 0x7f) {
      absl::StrAppendFormat(out, "\\u%04x", c);
    } else {
      out->push_back(c);
    }
  }
  out->push_back('"');
}

void WriteNumber(lua_State* lua, double number, std::string* out) {
  if (!std::isfinite(number) && !LimitsOf(lua).odd_numbers) {
    luaL_error(lua, "Cannot serialise number: must not be NaN or Inf");
  }
  char text[32];
  std::snprintf(text, sizeof text, "%.14g", number);
  out->append(text);
}

// The length of the array on top of the stack; -1: it is none.
int ArrayLength(lua_State* lua) {
  int highest = 0, count = 0;
  lua_pushnil(lua);
  while (lua_next(lua, -2) != 0) {
    Charge(lua, 1);
    lua_pop(lua, 1);
    double key = lua_type(lua, -1) == LUA_TNUMBER ? lua_tonumber(lua, -1) : 0;
    if (key < 1 || key != std::floor(key) || key > 1e9) {
      lua_pop(lua, 1);
      return -1;
    }
    highest = std::max(highest, static_cast<int>(key));
    ++count;
  }
  if (highest > 10 && highest > 2 * count) {
    luaL_error(lua, "Cannot serialise table: excessively sparse array");
  }
  return count == 0 ? -1 : highest;
}

void Write(lua_State* lua, int depth, std::string* out);

void WriteKey(lua_State* lua, int index, std::string* out) {
  ChargeValue(lua, index);
  int type = lua_type(lua, index);
  if (type == LUA_TNUMBER) {
    out->push_back('"');
    WriteNumber(lua, lua_tonumber(lua, index), out);
    out->push_back('"');
  } else if (type == LUA_TSTRING) {
    WriteText(TextAt(lua, index), out);
  } else {
    luaL_error(lua, "Cannot serialise table: table key must be a number or string");
  }
}

void WriteTable(lua_State* lua, int depth, std::string* out) {
  if (depth > LimitsOf(lua).encode_depth || lua_checkstack(lua, 8) == 0) {
    luaL_error(lua, "Cannot serialise, excessive depth (%d)", depth);
  }
  int length = ArrayLength(lua);
  char separator = length < 0 ? '{' : '[';
  if (length >= 0) {
    for (int i = 1; i <= length; ++i, separator = ',') {
      out->push_back(separator);
      lua_rawgeti(lua, -1, i);
      Write(lua, depth, out);
    }
    return out->push_back(']');
  }
  lua_pushnil(lua);
  for (; lua_next(lua, -2) != 0; separator = ',') {
    out->push_back(separator);
    WriteKey(lua, -2, out);
    out->push_back(':');
    Write(lua, depth, out);
  }
  out->append(separator == '{' ? "{}" : "}");
}

// What stands on top of the stack; pops it.
void Write(lua_State* lua, int depth, std::string* out) {
  CheckTextSize(lua, out->size());
  ChargeValue(lua, -1);
  switch (lua_type(lua, -1)) {
    case LUA_TSTRING:
      WriteText(TextAt(lua, -1), out);
      break;
    case LUA_TNUMBER:
      WriteNumber(lua, lua_tonumber(lua, -1), out);
      break;
    case LUA_TBOOLEAN:
      out->append(lua_toboolean(lua, -1) != 0 ? "true" : "false");
      break;
    case LUA_TTABLE:
      WriteTable(lua, depth + 1, out);
      break;
    case LUA_TNIL:
    case LUA_TLIGHTUSERDATA:
      out->append("null");
      break;
    default:
      luaL_error(lua, "Cannot serialise %s: type not supported", luaL_typename(lua, -1));
  }
  lua_pop(lua, 1);
}

int Encode(lua_State* lua) {
  luaL_argcheck(lua, lua_gettop(lua) == 1, 1, "expected 1 argument");
  std::string text;
  Write(lua, 0, &text);
  PushText(lua, text);
  return 1;
}

// ---- from text ----

class Reader {
 public:
  Reader(lua_State* lua, std::string_view text) : lua_(lua), text_(text) {}

  void ReadAll() {
    ReadValue(0);
    if (Next() != 0) Fail("the end");
  }

 private:
  [[noreturn]] void Fail(const char* expected) {
    luaL_error(lua_, "Expected %s but found invalid token at character %d", expected,
               static_cast<int>(at_) + 1);
    std::abort();  // luaL_error() does not return
  }
  // The next character that is no space; 0: there is none.
  char Next() {
    while (at_ < text_.size() && absl::ascii_isspace(text_[at_])) ++at_;
    return at_ < text_.size() ? text_[at_] : '\0';
  }
  bool Take(char c) {
    if (Next() != c) return false;
    ++at_;
    return true;
  }

  void ReadValue(int depth) {
    if (depth > LimitsOf(lua_).decode_depth || lua_checkstack(lua_, 8) == 0) {
      luaL_error(lua_, "Found too many nested data structures (%d)", depth);
    }
    char first = Next();
    if (first == '{') return ReadObject(depth + 1);
    if (first == '[') return ReadArray(depth + 1);
    if (first == '"') return PushText(lua_, ReadText());
    constexpr std::string_view kWords[] = {"true", "false", "null"};
    for (std::string_view word : kWords) {
      if (text_.substr(at_, word.size()) != word) continue;
      at_ += word.size();
      return word == "null" ? lua_pushlightuserdata(lua_, nullptr)
                            : lua_pushboolean(lua_, word == "true" ? 1 : 0);
    }
    ReadNumber();
  }

  void ReadNumber() {
    size_t end = text_.find_first_not_of("+-.0123456789eExXabcdfABCDF", at_);
    std::string digits(text_.substr(at_, end - at_));
    char* rest = nullptr;
    double number = std::strtod(digits.c_str(), &rest);
    if (rest == digits.c_str()) Fail("value");
    at_ += static_cast<size_t>(rest - digits.c_str());
    lua_pushnumber(lua_, number);
  }

  void ReadArray(int depth) {
    ++at_;
    lua_newtable(lua_);
    if (Take(']')) return;
    for (int i = 1;; ++i) {
      ReadValue(depth);
      lua_rawseti(lua_, -2, i);
      if (Take(']')) return;
      if (!Take(',')) Fail("comma or array end");
    }
  }

  void ReadObject(int depth) {
    ++at_;
    lua_newtable(lua_);
    if (Take('}')) return;
    for (;;) {
      if (Next() != '"') Fail("object key string");
      PushText(lua_, ReadText());
      if (!Take(':')) Fail("colon");
      ReadValue(depth);
      lua_rawset(lua_, -3);
      if (Take('}')) return;
      if (!Take(',')) Fail("comma or object end");
    }
  }

  std::string ReadText() {
    std::string text;
    for (++at_; at_ < text_.size() && text_[at_] != '"'; ++at_) {
      if (text_[at_] != '\\') {
        text.push_back(text_[at_]);
        continue;
      }
      char name = ++at_ < text_.size() ? text_[at_] : '\0';
      constexpr std::string_view kNames = "\"\\/bfnrt", kPlain = "\"\\/\b\f\n\r\t";
      size_t known = kNames.find(name);
      if (name == 'u') {
        ReadCodePoint(&text);
      } else if (known != std::string_view::npos) {
        text.push_back(kPlain[known]);
      } else {
        Fail("escape code");
      }
    }
    if (at_ == text_.size()) Fail("string end");
    ++at_;
    return text;
  }

  uint32_t ReadHex() {  // behind "\u"; stays on its last digit
    std::string digits(text_.substr(at_ + 1, 4));
    char* end = nullptr;
    auto value = static_cast<uint32_t>(std::strtoul(digits.c_str(), &end, 16));
    if (digits.size() != 4 || *end != '\0') Fail("unicode escape");
    at_ += 4;
    return value;
  }

  void ReadCodePoint(std::string* text) {
    uint32_t code = ReadHex();
    if (code >= 0xd800 && code < 0xdc00 && text_.substr(at_ + 1, 2) == "\\u") {
      at_ += 2;
      code = 0x10000 + ((code - 0xd800) << 10) + (ReadHex() - 0xdc00);
    }
    auto push = [&](uint32_t byte) { text->push_back(static_cast<char>(byte)); };
    if (code < 0x80) return push(code);
    if (code < 0x800) {
      push(0xc0 | code >> 6);
    } else if (code < 0x10000) {
      push(0xe0 | code >> 12);
      push(0x80 | (code >> 6 & 63));
    } else {
      push(0xf0 | code >> 18);
      push(0x80 | (code >> 12 & 63));
      push(0x80 | (code >> 6 & 63));
    }
    push(0x80 | (code & 63));
  }

  lua_State* lua_;
  std::string_view text_;
  size_t at_ = 0;
};

int Decode(lua_State* lua) {
  luaL_argcheck(lua, lua_gettop(lua) == 1, 1, "expected 1 argument");
  luaL_checkstring(lua, 1);
  Charge(lua, TextAt(lua, 1).size());
  Reader(lua, TextAt(lua, 1)).ReadAll();
  return 1;
}

int EncodeDepth(lua_State* lua) {
  LimitsOf(lua).encode_depth = static_cast<int>(luaL_checkinteger(lua, 1));
  return 0;
}
int DecodeDepth(lua_State* lua) {
  LimitsOf(lua).decode_depth = static_cast<int>(luaL_checkinteger(lua, 1));
  return 0;
}
int OddNumbers(lua_State* lua) {
  LimitsOf(lua).odd_numbers = lua_toboolean(lua, 1) != 0;
  return 0;
}
int Ignore(lua_State*) { return 0; }

constexpr luaL_Reg kJsonFunctions[] = {{"encode", Encode},
                                       {"decode", Decode},
                                       {"encode_max_depth", EncodeDepth},
                                       {"decode_max_depth", DecodeDepth},
                                       {"encode_invalid_numbers", OddNumbers},
                                       {"decode_invalid_numbers", Ignore},
                                       {"encode_keep_buffer", Ignore},
                                       {"encode_sparse_array", Ignore},
                                       {"encode_number_precision", Ignore},
                                       {nullptr, nullptr}};

}  // namespace

void OpenJson(lua_State* lua) {
  lua_newtable(lua);
  new (lua_newuserdata(lua, sizeof(Limits))) Limits();
  for (const luaL_Reg* each = kJsonFunctions; each->name != nullptr; ++each) {
    lua_pushvalue(lua, -1);
    lua_pushcclosure(lua, each->func, 1);
    lua_setfield(lua, -3, each->name);
  }
  lua_pop(lua, 1);
  lua_pushlightuserdata(lua, nullptr);
  lua_setfield(lua, -2, "null");
  lua_setglobal(lua, "cjson");
}

}  // namespace vlog::kv

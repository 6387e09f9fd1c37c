#include "kv/script/string_search.h"

#include <algorithm>
#include <cstring>

#include "kv/script/charged.h"
#include "kv/script/lua_values.h"
#include "kv/script/pattern.h"

namespace vlog::kv {
namespace {

std::string_view CheckedText(lua_State* lua, int index) {
  luaL_checkstring(lua, index);
  return TextAt(lua, index);
}

int PushRange(lua_State* lua, size_t begin, size_t end) {
  lua_pushinteger(lua, static_cast<lua_Integer>(begin + 1));
  lua_pushinteger(lua, static_cast<lua_Integer>(end));
  return 2;
}

int NotFound(lua_State* lua) {
  lua_pushnil(lua);
  return 1;
}

// memmem() takes linear time.
int FindPlainText(lua_State* lua, std::string_view text, std::string_view wanted, size_t from) {
  const void* found = memmem(text.data() + from, text.size() - from, wanted.data(), wanted.size());
  size_t begin = text.size();
  if (found != nullptr) begin = static_cast<size_t>(static_cast<const char*>(found) - text.data());
  Charge(lua, (begin - from + wanted.size()) / kBytesPerUnit);
  return found == nullptr ? NotFound(lua) : PushRange(lua, begin, begin + wanted.size());
}

int SearchText(lua_State* lua, bool tells_range) {
  std::string_view text = CheckedText(lua, 1);
  std::string_view wanted = CheckedText(lua, 2);
  auto size = static_cast<lua_Integer>(text.size());
  lua_Integer given = luaL_optinteger(lua, 3, 1);
  auto from =
      static_cast<size_t>(std::clamp<lua_Integer>(given < 0 ? given + size : given - 1, 0, size));
  // Lua's strings end with a zero byte.
  if (tells_range && (lua_toboolean(lua, 4) != 0 ||
                      std::strpbrk(wanted.data(), "^$*+?.([%-") ==
                          nullptr)) {  // NOLINT(bugprone-suspicious-stringview-data-usage)
    return FindPlainText(lua, text, wanted, from);
  }
  Pattern pattern(lua, text, wanted);
  size_t last = pattern.TakeAnchor() ? from : text.size();
  for (size_t begin = from; begin <= last; ++begin) {
    std::optional<size_t> end = pattern.MatchAt(begin);
    if (!end) continue;
    if (!tells_range) return pattern.PushCaptures(begin, *end);
    int results = PushRange(lua, begin, *end);
    return results + (pattern.captures() == 0 ? 0 : pattern.PushCaptures(begin, *end));
  }
  return NotFound(lua);
}

// Its upvalues are the text, the pattern and where to go on.
int NextMatch(lua_State* lua) {
  std::string_view text = TextAt(lua, lua_upvalueindex(1));
  Pattern pattern(lua, text, TextAt(lua, lua_upvalueindex(2)));
  auto begin = static_cast<size_t>(lua_tointeger(lua, lua_upvalueindex(3)));
  for (; begin <= text.size(); ++begin) {
    std::optional<size_t> end = pattern.MatchAt(begin);
    if (!end) continue;
    lua_pushinteger(lua, static_cast<lua_Integer>(std::max(*end, begin + 1)));
    lua_replace(lua, lua_upvalueindex(3));
    return pattern.PushCaptures(begin, *end);
  }
  return 0;
}

// Builds the result of gsub(), whose replacement is argument 3.
class Substitution {
 public:
  Substitution(lua_State* lua, std::string_view text, Pattern& pattern)
      : lua_(lua), text_(text), pattern_(pattern) {}

  void Add(std::string_view piece) {
    CheckTextSize(lua_, result_.size() + piece.size());
    Charge(lua_, 1 + piece.size() / kBytesPerUnit);
    result_.append(piece);
  }

  void Replace(size_t begin, size_t end) {
    if (lua_isstring(lua_, 3) != 0) return Expand(begin, end);
    if (lua_isfunction(lua_, 3)) {
      lua_pushvalue(lua_, 3);
      lua_call(lua_, pattern_.PushCaptures(begin, end), 1);
    } else {
      pattern_.PushCapture(0, begin, end);
      lua_gettable(lua_, 3);
    }
    bool keeps = lua_toboolean(lua_, -1) == 0;
    if (!keeps && lua_isstring(lua_, -1) == 0) {
      luaL_error(lua_, "invalid replacement value (a %s)", luaL_typename(lua_, -1));
    }
    Add(keeps ? text_.substr(begin, end - begin) : TextAt(lua_, -1));
    lua_pop(lua_, 1);
  }

  [[nodiscard]] const std::string& result() const { return result_; }

 private:
  void Expand(size_t begin, size_t end) {
    std::string_view rest = TextAt(lua_, 3);
    for (size_t mark = 0; (mark = rest.find('%')) != std::string_view::npos;) {
      Add(rest.substr(0, mark));
      char next = mark + 1 < rest.size() ? rest[mark + 1] : '\0';
      rest.remove_prefix(std::min(rest.size(), mark + 2));
      if (next == '0') {
        Add(text_.substr(begin, end - begin));
      } else if (next >= '1' && next <= '9') {
        pattern_.PushCapture(static_cast<size_t>(next - '1'), begin, end);
        Add(TextAt(lua_, -1));
        lua_pop(lua_, 1);
      } else {
        Add(std::string_view(&next, 1));
      }
    }
    Add(rest);
  }

  lua_State* lua_;
  std::string_view text_;
  Pattern& pattern_;
  std::string result_;
};

}  // namespace

int StringFind(lua_State* lua) { return SearchText(lua, /*tells_range=*/true); }
int StringMatch(lua_State* lua) { return SearchText(lua, /*tells_range=*/false); }

int StringGMatch(lua_State* lua) {
  CheckedText(lua, 1);
  CheckedText(lua, 2);
  lua_settop(lua, 2);
  lua_pushinteger(lua, 0);
  lua_pushcclosure(lua, NextMatch, 3);
  return 1;
}

int StringGSub(lua_State* lua) {
  std::string_view text = CheckedText(lua, 1);
  Pattern pattern(lua, text, CheckedText(lua, 2));
  int most = luaL_optint(lua, 4, static_cast<int>(text.size()) + 1);
  bool valid = lua_isstring(lua, 3) != 0 || lua_isfunction(lua, 3) || lua_istable(lua, 3);
  luaL_argcheck(lua, valid, 3, "string/function/table expected");
  size_t last = pattern.TakeAnchor() ? 0 : text.size();
  Substitution substitution(lua, text, pattern);
  int count = 0;
  size_t copied = 0;
  for (size_t begin = 0; begin <= last && count < most;) {
    std::optional<size_t> end = pattern.MatchAt(begin);
    if (end) {
      ++count;
      substitution.Add(text.substr(copied, begin - copied));
      substitution.Replace(begin, *end);
      copied = *end;
    }
    begin = std::max(copied, begin + 1);
  }
  substitution.Add(text.substr(copied));
  PushText(lua, substitution.result());
  lua_pushinteger(lua, count);
  return 2;
}

}  // namespace vlog::kv

#include "kv/script/pattern.h"

#include "absl/strings/ascii.h"
#include "kv/script/charged.h"
#include "kv/script/lua_values.h"

namespace vlog::kv {
namespace {

constexpr int kDeepestMatch = 200;

// %a, %D and so on; any other character stands for itself.
bool InClass(unsigned char c, unsigned char name) {
  constexpr std::string_view kNames = "acdlpsuwxz";
  constexpr bool (*kTests[])(unsigned char) = {
      absl::ascii_isalpha,  absl::ascii_iscntrl,
      absl::ascii_isdigit,  absl::ascii_islower,
      absl::ascii_ispunct,  absl::ascii_isspace,
      absl::ascii_isupper,  absl::ascii_isalnum,
      absl::ascii_isxdigit, [](unsigned char each) { return each == 0; }};
  size_t known = kNames.find(absl::ascii_tolower(name));
  if (known == std::string_view::npos) return c == name;
  return kTests[known](c) == absl::ascii_islower(name);
}

unsigned char Unsigned(char c) { return static_cast<unsigned char>(c); }

}  // namespace

Pattern::Pattern(lua_State* lua, std::string_view text, std::string_view pattern)
    : lua_(lua),
      budget_(*RunOf(lua).budget),
      text_(text),
      pattern_(pattern.substr(0, pattern.find('\0'))) {
  Step(pattern_.size() / kBytesPerUnit);
}

void Pattern::Step(uint64_t steps) {
  budget_.Spend(steps);
  if (budget_.left() == 0) RaiseExhausted(lua_);
}

bool Pattern::TakeAnchor() {
  bool anchored = pattern_.starts_with('^');
  if (anchored) pattern_.remove_prefix(1);
  return anchored;
}

std::optional<size_t> Pattern::MatchAt(size_t begin) {
  count_ = 0;
  return Match(begin, 0);
}

size_t Pattern::EndOfClass(size_t item) {
  size_t next = item + 1;
  if (pattern_[item] == '%') {
    if (next == pattern_.size()) luaL_error(lua_, "malformed pattern (ends with '%%')");
    return next + 1;
  }
  if (pattern_[item] != '[') return next;
  if (PatternAt(next) == '^') ++next;
  // The first character of a set may be a ']'.
  for (bool first = true; first || PatternAt(next) != ']'; first = false) {
    if (next >= pattern_.size()) luaL_error(lua_, "malformed pattern (missing ']')");
    next += pattern_[next] == '%' ? 2U : 1U;
  }
  Step(next - item);
  return next + 1;
}

bool Pattern::InSet(unsigned char c, size_t item, size_t next) const {
  bool negated = pattern_[item + 1] == '^';
  const size_t end = next - 1;
  for (size_t i = item + (negated ? 2 : 1); i < end; ++i) {
    unsigned char low = Unsigned(pattern_[i]);
    bool found = c == low;
    if (low == '%') {
      found = InClass(c, Unsigned(pattern_[++i]));
    } else if (i + 2 < end && pattern_[i + 1] == '-') {
      i += 2;
      found = low <= c && c <= Unsigned(pattern_[i]);
    }
    if (found) return !negated;
  }
  return negated;
}

bool Pattern::Accepts(size_t at, size_t item, size_t next) {
  Step(next - item);
  if (at >= text_.size()) return false;
  unsigned char c = Unsigned(text_[at]);
  char first = pattern_[item];
  if (first == '%') return InClass(c, Unsigned(pattern_[item + 1]));
  if (first == '[') return InSet(c, item, next);
  return first == '.' || first == text_[at];
}

Pattern::End Pattern::Longest(size_t at, size_t item, size_t next) {
  size_t reach = at;
  while (Accepts(reach, item, next)) ++reach;
  for (;; --reach) {
    End end = Match(reach, next + 1);
    if (end || reach == at) return end;
  }
}

Pattern::End Pattern::Shortest(size_t at, size_t item, size_t next) {
  for (;; ++at) {
    End end = Match(at, next + 1);
    if (end || !Accepts(at, item, next)) return end;
  }
}

Pattern::End Pattern::Open(size_t at, size_t next, size_t kind) {
  if (count_ == captures_.size()) luaL_error(lua_, "too many captures");
  captures_[count_++] = {at, kind};
  End end = Match(at, next);
  if (!end) --count_;
  return end;
}

Pattern::End Pattern::Close(size_t at, size_t next) {
  size_t behind = count_;
  while (behind > 0 && captures_[behind - 1].size != kOpen) --behind;
  if (behind == 0) luaL_error(lua_, "invalid pattern capture");
  Capture& capture = captures_[behind - 1];
  capture.size = at - capture.begin;
  End end = Match(at, next);
  if (!end) capture.size = kOpen;
  return end;
}

Pattern::End Pattern::MatchBalanced(size_t at, char open, char close) {
  if (at >= text_.size() || text_[at] != open) return std::nullopt;
  for (size_t unclosed = 1; ++at < text_.size();) {
    Step(1);
    if (text_[at] == close) {
      if (--unclosed == 0) return at + 1;
    } else if (text_[at] == open) {
      ++unclosed;
    }
  }
  return std::nullopt;
}

Pattern::End Pattern::MatchEscape(size_t at, size_t* item) {
  char kind = pattern_[*item + 1];
  size_t rest = *item += 2;
  if (kind == 'b') {
    *item += 2;
    if (*item > pattern_.size()) luaL_error(lua_, "unbalanced pattern");
    return MatchBalanced(at, pattern_[rest], pattern_[rest + 1]);
  }
  if (kind == 'f') {
    if (PatternAt(rest) != '[') luaL_error(lua_, "missing '[' after '%%f' in pattern");
    *item = EndOfClass(rest);
    bool before = InSet(at == 0 ? 0 : Unsigned(text_[at - 1]), rest, *item);
    bool after = InSet(at == text_.size() ? 0 : Unsigned(text_[at]), rest, *item);
    return !before && after ? End(at) : std::nullopt;
  }
  auto index = static_cast<size_t>(kind - '1');
  if (index >= count_ || captures_[index].size == kOpen) luaL_error(lua_, "invalid capture index");
  const Capture& capture = captures_[index];
  if (capture.size > text_.size() - at) return std::nullopt;
  Step(capture.size / kBytesPerUnit);
  bool same = text_.substr(at, capture.size) == text_.substr(capture.begin, capture.size);
  return same ? End(at + capture.size) : std::nullopt;
}

Pattern::End Pattern::Match(size_t at, size_t item) {
  if (++depth_ > kDeepestMatch) luaL_error(lua_, "pattern too complex");
  End end = MatchSequence(at, item);
  --depth_;
  return end;
}

// Recurses only where the match may have to go back.
Pattern::End Pattern::MatchSequence(size_t at, size_t item) {
  for (Step(1); item < pattern_.size(); Step(1)) {
    char first = pattern_[item];
    char second = PatternAt(item + 1);
    if (first == '(') {
      return second == ')' ? Open(at, item + 2, kPosition) : Open(at, item + 1, kOpen);
    }
    if (first == ')') return Close(at, item + 1);
    if (first == '$' && second == '\0') return at == text_.size() ? End(at) : std::nullopt;
    if (first == '%' && (second == 'b' || second == 'f' || absl::ascii_isdigit(Unsigned(second)))) {
      End end = MatchEscape(at, &item);
      if (!end) return end;
      at = *end;
      continue;
    }
    size_t next = EndOfClass(item);
    char repeat = PatternAt(next);
    if (repeat == '*') return Longest(at, item, next);
    if (repeat == '-') return Shortest(at, item, next);
    bool accepted = Accepts(at, item, next);
    if (repeat == '?') {
      if (End end = accepted ? Match(at + 1, next + 1) : std::nullopt) return end;
      item = next + 1;
      continue;
    }
    if (!accepted) return std::nullopt;
    if (repeat == '+') return Longest(at + 1, item, next);
    ++at;
    item = next;
  }
  return at;
}

void Pattern::PushCapture(size_t index, size_t begin, size_t end) {
  if (index >= count_ && index != 0) luaL_error(lua_, "invalid capture index");
  Capture capture = count_ == 0 ? Capture{begin, end - begin} : captures_[index];
  if (capture.size == kOpen) luaL_error(lua_, "unfinished capture");
  if (capture.size == kPosition)
    return lua_pushinteger(lua_, static_cast<lua_Integer>(capture.begin + 1));
  Step(capture.size / kBytesPerUnit);
  PushText(lua_, text_.substr(capture.begin, capture.size));
}

int Pattern::PushCaptures(size_t begin, size_t end) {
  size_t count = std::max<size_t>(1, count_);
  luaL_checkstack(lua_, static_cast<int>(count), "too many captures");
  for (size_t i = 0; i < count; ++i) PushCapture(i, begin, end);
  return static_cast<int>(count);
}

}  // namespace vlog::kv

// Lua 5.1's patterns, with counted steps and a limit on the depth of recursion.
#ifndef VLOG_KV_SCRIPT_PATTERN_H_
#define VLOG_KV_SCRIPT_PATTERN_H_

#include <array>
#include <lua.hpp>
#include <optional>
#include <string_view>

#include "kv/budget.h"

namespace vlog::kv {

// Errors are raised in Lua. Text and pattern outlive it.
class Pattern {
 public:
  // As in Lua 5.1, a zero byte ends the pattern.
  Pattern(lua_State* lua, std::string_view text, std::string_view pattern);

  // Takes a leading ^ off the pattern, and says whether there was one.
  bool TakeAnchor();
  // The end of a match that begins at `begin`.
  std::optional<size_t> MatchAt(size_t begin);

  // Of the last match, which is [begin, end). Without captures, capture 0 is the whole match.
  void PushCapture(size_t index, size_t begin, size_t end);
  int PushCaptures(size_t begin, size_t end);
  [[nodiscard]] size_t captures() const { return count_; }

 private:
  using End = std::optional<size_t>;
  static constexpr size_t kOpen = SIZE_MAX;
  static constexpr size_t kPosition = SIZE_MAX - 1;
  struct Capture {
    size_t begin;
    size_t size;  // or one of the two above
  };

  // `at` is a place in the text, `item` and `next` are places in the pattern.
  End Match(size_t at, size_t item);
  End MatchSequence(size_t at, size_t item);
  End Open(size_t at, size_t next, size_t kind);
  End Close(size_t at, size_t next);
  End Longest(size_t at, size_t item, size_t next);
  End Shortest(size_t at, size_t item, size_t next);
  // %b, %f and %1 to %9. Advances `item`.
  End MatchEscape(size_t at, size_t* item);
  End MatchBalanced(size_t at, char open, char close);
  size_t EndOfClass(size_t item);
  bool Accepts(size_t at, size_t item, size_t next);
  [[nodiscard]] bool InSet(unsigned char c, size_t item, size_t next) const;
  [[nodiscard]] char PatternAt(size_t item) const {
    return item < pattern_.size() ? pattern_[item] : '\0';
  }
  void Step(uint64_t steps);

  lua_State* lua_;
  Budget& budget_;
  std::string_view text_;
  std::string_view pattern_;
  int depth_ = 0;
  size_t count_ = 0;
  std::array<Capture, LUA_MAXCAPTURES> captures_{};
};

}  // namespace vlog::kv

#endif  // VLOG_KV_SCRIPT_PATTERN_H_

#include "kv/glob.h"

#include <utility>

#include "absl/strings/ascii.h"

namespace vlog::kv {
namespace {

char Fold(char c, bool ignore_case) { return ignore_case ? absl::ascii_tolower(c) : c; }

// Takes one element of the pattern that is no star, and says whether it stands for `c`.
bool TakesOne(std::string_view* pattern, char c, bool ignore_case) {
  char first = pattern->front();
  pattern->remove_prefix(1);
  if (first == '?') return true;
  if (first == '\\' && !pattern->empty()) {
    first = pattern->front();
    pattern->remove_prefix(1);
  } else if (first == '[') {
    bool found = false;
    bool negated = pattern->starts_with('^');
    if (negated) pattern->remove_prefix(1);
    auto take = [&] {
      if (pattern->size() > 1 && pattern->front() == '\\') pattern->remove_prefix(1);
      char taken = Fold(pattern->front(), ignore_case);
      pattern->remove_prefix(1);
      return taken;
    };
    while (!pattern->empty() && pattern->front() != ']') {
      char low = take(), high = low;
      if (pattern->size() > 1 && pattern->front() == '-') {
        pattern->remove_prefix(1);
        high = take();
      }
      if (low > high) std::swap(low, high);
      found = found || (Fold(c, ignore_case) >= low && Fold(c, ignore_case) <= high);
    }
    if (!pattern->empty()) pattern->remove_prefix(1);
    return found != negated;
  }
  return Fold(first, ignore_case) == Fold(c, ignore_case);
}

}  // namespace

bool GlobMatches(std::string_view pattern, std::string_view text, bool ignore_case) {
  GlobSteps unlimited;
  return GlobMatches(pattern, text, unlimited, ignore_case);
}

bool GlobMatches(std::string_view pattern, std::string_view text, GlobSteps& steps,
                 bool ignore_case) {
  // Where to go on if what follows the last star does not match: the star takes one more.
  std::string_view after_star, text_after_star;
  bool star = false;
  for (;;) {
    if (++steps.taken > steps.most) return false;
    if (pattern.starts_with('*')) {
      pattern.remove_prefix(1);
      if (pattern.empty()) return true;
      star = true;
      after_star = pattern;
      text_after_star = text;
      continue;
    }
    if (text.empty() && pattern.empty()) return true;
    size_t before = pattern.size();
    bool same = !text.empty() && !pattern.empty() && TakesOne(&pattern, text.front(), ignore_case);
    steps.taken += before - pattern.size();
    if (same) {
      text.remove_prefix(1);
      continue;
    }
    if (!star || text_after_star.empty()) return false;
    text_after_star.remove_prefix(1);
    text = text_after_star;
    pattern = after_star;
  }
}

}  // namespace vlog::kv

#include "sim/scenario/line_reader.h"

#include <algorithm>
#include <array>
#include <utility>

#include "absl/strings/str_join.h"
#include "base/check.h"
#include "base/json_text.h"
#include "base/near_words.h"

namespace vlog::scenario {
namespace {

bool IsDigit(char c) { return c >= '0' && c <= '9'; }
bool IsLetter(char c) { return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z'); }
bool IsInName(char c) { return IsLetter(c) || IsDigit(c) || c == '_' || c == '-'; }

size_t DigitsAt(std::string_view text, size_t at) {
  size_t end = at;
  while (end < text.size() && IsDigit(text[end])) ++end;
  return end - at;
}

// How many bytes of blanks `text` begins with. What is copied from a web page has others too.
size_t BlankLength(std::string_view text) {
  constexpr std::string_view kNoBreakSpace = "\xC2\xA0";
  if (text.starts_with(kNoBreakSpace)) return kNoBreakSpace.size();
  return std::string_view(" \t\r\n\v\f").find(text[0]) != std::string_view::npos ? 1 : 0;
}

// How many bytes the word, number or sign has that `text` begins with. REQUIRES: no blank.
size_t WordLength(std::string_view text) {
  if (IsLetter(text[0])) return NameLength(text);
  if (IsDigit(text[0])) {
    size_t whole = DigitsAt(text, 0);
    size_t decimals = text.substr(whole).starts_with('.') ? DigitsAt(text, whole + 1) : 0;
    return decimals > 0 ? whole + 1 + decimals : whole;
  }
  for (std::string_view sign : {"..", "<=", ">="}) {
    if (text.starts_with(sign)) return sign.size();
  }
  return std::max<size_t>(CodePointLength(text), 1);
}

// They stand between names, so they are none.
constexpr std::array<std::string_view, 7> kSmallWords = {"by",  "for", "in", "is",
                                                         "led", "on",  "to"};
bool IsSmallWord(std::string_view word) {
  return std::find(kSmallWords.begin(), kSmallWords.end(), word) != kSmallWords.end();
}

// A sign alone is easily taken for a part of the message.
std::string Listed(const std::string& allowed) {
  return IsLetter(allowed[0]) || IsDigit(allowed[0]) ? allowed : Quoted(allowed);
}

}  // namespace

size_t NameLength(std::string_view text) {
  if (text.empty() || !IsLetter(text[0])) return 0;
  auto end = std::find_if_not(text.begin(), text.end(), IsInName);
  return static_cast<size_t>(end - text.begin());
}

std::string Quoted(std::string_view text) {
  constexpr size_t kMost = 60;
  if (text.size() <= kMost) return JsonString(text);
  size_t end = kMost;
  while (end > 0 && (static_cast<unsigned char>(text[end]) & 0xC0) == 0x80) --end;
  return JsonString(std::string(text.substr(0, end)) + "...");
}

LineReader::LineReader(std::string_view line, std::vector<ProcessKind> kinds)
    : kinds_(std::move(kinds)) {
  while (!line.empty()) {
    size_t length = BlankLength(line);
    if (length == 0) {
      length = WordLength(line);
      words_.push_back(line.substr(0, length));
    }
    line.remove_prefix(length);
  }
}

void LineReader::Take() {
  ++next_;
  allowed_.clear();
}

void LineReader::Allow(std::string what) {
  if (failed()) return;
  if (std::find(allowed_.begin(), allowed_.end(), what) == allowed_.end()) {
    allowed_.push_back(std::move(what));
  }
}

bool LineReader::Accept(std::string_view word) {
  if (!AtEnd() && words_[next_] == word) {
    Take();
    return true;
  }
  Allow(std::string(word));
  return false;
}

void LineReader::Expect(std::string_view word) {
  if (!Accept(word)) Wrong();
}

std::string LineReader::AcceptName(std::string_view what) {
  if (AtEnd() || !IsLetter(words_[next_][0]) || IsSmallWord(words_[next_])) {
    Allow(std::string(what));
    return "";
  }
  std::string name(words_[next_]);
  Take();
  return name;
}

std::string LineReader::ExpectName(std::string_view what) {
  std::string name = AcceptName(what);
  if (name.empty()) Wrong();
  return name;
}

std::string_view LineReader::AcceptNumber(std::string_view what) {
  if (AtEnd() || !IsDigit(words_[next_][0])) {
    Allow(std::string(what));
    return "";
  }
  std::string_view number = words_[next_];
  Take();
  return number;
}

std::string LineReader::AcceptText(std::string_view what) {
  if (AtEnd()) {
    Allow(std::string(what));
    return "";
  }
  size_t start = next_;
  do {
    Take();
  } while (!AtEnd() && !IsApart(next_));
  return Shown(start, next_);
}

bool LineReader::IsApart(size_t word) const {
  return words_[word].data() != words_[word - 1].data() + words_[word - 1].size();
}

std::string LineReader::Shown(size_t from, size_t to) const {
  std::string shown;
  for (size_t i = from; i < to; ++i) {
    if (i > from && IsApart(i)) shown += ' ';
    shown += words_[i];
  }
  return shown;
}

std::string LineReader::After(size_t word) const {
  if (word == 0) return "";
  size_t from = word - std::min<size_t>(word, 3);
  while (from > 0 && !IsApart(from)) --from;  // of `10s` not only the `s`
  return " after " + Quoted(Shown(from, word));
}

void LineReader::Wrong() {
  if (failed()) return;
  std::string found = AtEnd() ? "found nothing" : "found " + Quoted(words_[next_]);
  std::string why = found + After(next_);
  std::vector<std::string> near;
  if (!AtEnd()) near = NearWords(std::string(words_[next_]), allowed_);
  if (!near.empty()) why += "; did you mean " + absl::StrJoin(near, " or ") + "?";
  if (near.size() < allowed_.size()) {
    std::vector<std::string> listed;
    std::transform(allowed_.begin(), allowed_.end(), std::back_inserter(listed), Listed);
    why += (near.empty() ? "; allowed: " : " Allowed: ") + absl::StrJoin(listed, ", ");
  }
  Fail(why);
}

void LineReader::WrongSince(size_t start, std::string_view allowed) {
  if (failed()) return;
  Fail("found " + Quoted(Shown(start, next_)) + After(start) +
       "; allowed: " + std::string(allowed));
}

void LineReader::Fail(const std::string& why) {
  if (failed()) return;
  status_ = absl::InvalidArgumentError(why);
  next_ = words_.size();
}

void LineReader::GoBack(size_t place) {
  VLOG_CHECK(place <= next_, "a reader goes back, not forth");
  if (failed()) return;
  next_ = place;
  allowed_.clear();
}

Status LineReader::Finish() {
  if (!failed() && !AtEnd()) {
    Allow("the end of the line");
    Wrong();
  }
  return status_;
}

}  // namespace vlog::scenario

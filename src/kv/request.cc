#include "kv/request.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "base/status.h"
#include "kv/numbers.h"

namespace vlog::kv {
namespace {

int HexDigit(char c) {
  if (absl::ascii_isdigit(c)) return c - '0';
  return absl::ascii_isxdigit(c) ? absl::ascii_tolower(c) - 'a' + 10 : -1;
}

// What follows a backslash inside double quotes.
char Escaped(std::string_view line, size_t* at) {
  char c = line[*at];
  if (c == 'x' && *at + 2 < line.size()) {
    int high = HexDigit(line[*at + 1]), low = HexDigit(line[*at + 2]);
    if (high >= 0 && low >= 0) {
      *at += 2;
      return static_cast<char>(high * 16 + low);
    }
  }
  constexpr std::string_view kNames = "nrtba", kMeant = "\n\r\t\b\a";
  size_t known = kNames.find(c);
  return known == std::string_view::npos ? c : kMeant[known];
}

// One word from `*at` on, behind which stands a space or nothing.
bool TakeWord(std::string_view line, size_t* at, std::string* word) {
  char quote = 0;
  for (; *at < line.size(); ++*at) {
    char c = line[*at];
    if (quote == 0) {
      if (absl::ascii_isspace(c)) return true;
      if (c == '"' || c == '\'') {
        quote = c;
      } else {
        word->push_back(c);
      }
      continue;
    }
    bool escapes = c == '\\' && *at + 1 < line.size() && (quote == '"' || line[*at + 1] == '\'');
    if (escapes) {
      ++*at;
      word->push_back(quote == '"' ? Escaped(line, at) : '\'');
    } else if (c == quote) {
      ++*at;
      return *at == line.size() || absl::ascii_isspace(line[*at]);
    } else {
      word->push_back(c);
    }
  }
  return quote == 0;
}

}  // namespace

bool SplitLine(std::string_view line, Words* words) {
  size_t at = 0;
  for (;;) {
    while (at < line.size() && absl::ascii_isspace(line[at])) ++at;
    if (at == line.size()) return true;
    std::string word;
    if (!TakeWord(line, &at, &word)) return false;
    words->push_back(std::move(word));
  }
}

RequestParser::Found RequestParser::Fail(std::string why) {
  error_ = "ERR Protocol error: " + std::move(why);
  return Found::kError;
}

// A line that is too long is never taken, however its bytes arrive.
bool RequestParser::TakeLine(std::string_view* input, size_t limit, std::string_view* line) {
  size_t end = input->find('\n');
  if (end == std::string_view::npos || end > limit) return false;
  *line = input->substr(0, end);
  if (line->ends_with('\r')) line->remove_suffix(1);
  input->remove_prefix(end + 1);
  return true;
}

RequestParser::Found RequestParser::Typed(std::string_view line) {
  if (!SplitLine(line, &words_)) return Fail("unbalanced quotes in request");
  if (words_.empty()) return Found::kNothing;
  // A web page can make a browser send a request whose body has commands.
  const std::string first = absl::AsciiStrToLower(words_.front());
  if (first == "post" || first.starts_with("host:")) return Fail("this is not an HTTP server");
  return Found::kRequest;
}

void RequestParser::Keep(std::string_view bytes, size_t limit) {
  // What fits is kept, so that the name of the command does not depend on how the bytes arrive.
  if (!too_large_) words_.back().append(bytes.substr(0, limit - std::min(limit, size_)));
  size_ += bytes.size();
  if (size_ > limit) too_large_ = true;
}

RequestParser::Found RequestParser::ReadWords(std::string_view* input,
                                              const RequestLimits& limits) {
  while (left_ > 0) {
    if (word_left_ < 0) {
      std::string_view line;
      if (!input->empty() && input->front() != '$') {
        return Fail("expected '$', got '" + std::string(1, input->front()) + "'");
      }
      if (!TakeLine(input, limits.line_bytes, &line)) {
        return input->size() > limits.line_bytes ? Fail("too big bulk count string")
                                                 : Found::kNothing;
      }
      std::optional<int64_t> length = ParseInteger(line.substr(1));
      if (!length || *length < 0 || static_cast<size_t>(*length) > limits.word_bytes) {
        return Fail(limits.words < 100 && length && *length > 0 ? "unauthenticated bulk length"
                                                                : "invalid bulk length");
      }
      word_left_ = *length + 2;
      if (!too_large_) words_.emplace_back();
      if (!too_large_ && size_ + static_cast<size_t>(*length) <= limits.bytes) {
        words_.back().reserve(static_cast<size_t>(*length));
      }
      size_ += 8;  // what it costs to send it on
    }
    size_t some = std::min(input->size(), static_cast<size_t>(word_left_));
    size_t of_word =
        std::min<size_t>(some, static_cast<size_t>(std::max<int64_t>(0, word_left_ - 2)));
    Keep(input->substr(0, of_word), limits.bytes);
    input->remove_prefix(some);
    word_left_ -= static_cast<int64_t>(some);
    if (word_left_ > 0) return Found::kNothing;
    word_left_ = -1;
    --left_;
  }
  began_ = false;
  if (!too_large_) return Found::kRequest;
  words_.resize(1);
  return Found::kTooLarge;
}

RequestParser::Found RequestParser::Next(std::string_view* input, const RequestLimits& limits) {
  while (!began_) {
    words_.clear();
    if (input->empty()) return Found::kNothing;
    bool array = input->front() == '*';
    std::string_view line;
    if (!TakeLine(input, limits.line_bytes, &line)) {
      if (input->size() <= limits.line_bytes) return Found::kNothing;
      return Fail(array ? "too big mbulk count string" : "too big inline request");
    }
    if (!array) {
      Found found = Typed(line);
      if (found != Found::kNothing) return found;
      continue;
    }
    std::optional<int64_t> count = ParseInteger(line.substr(1));
    if (!count || *count > static_cast<int64_t>(1 << 30)) return Fail("invalid multibulk length");
    if (*count > static_cast<int64_t>(limits.words)) {
      return Fail(limits.words < 100 ? "unauthenticated multibulk length"
                                     : "invalid multibulk length");
    }
    if (*count <= 0) continue;
    left_ = *count;
    size_ = 0;
    too_large_ = false;
    began_ = true;
  }
  return ReadWords(input, limits);
}

}  // namespace vlog::kv

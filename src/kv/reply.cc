#include "kv/reply.h"

#include <algorithm>
#include <charconv>
#include <utility>

#include "kv/budget.h"
#include "kv/numbers.h"

namespace vlog::kv {
namespace {

constexpr std::string_view kEnd = "\r\n";

void AppendNumber(int64_t value, std::string* out) {
  char digits[24];
  out->append(digits, std::to_chars(digits, digits + sizeof digits, value).ptr);
}

size_t ToCount(std::string_view digits) {
  size_t count = 0;
  std::from_chars(digits.data(), digits.data() + digits.size(), count);
  return count;
}

// One token: a line, and the bytes behind it if it has some.
struct Token {
  char type;
  std::string_view line;  // without type and end
  std::string_view whole;
  size_t count() const { return ToCount(line); }
};

Token TakeToken(std::string_view* input) {
  size_t end = input->find('\r');
  Token token{(*input)[0], input->substr(1, end - 1), {}};
  size_t size = end + 2;
  if (token.type == '$' || token.type == '=') size += token.count() + 2;
  token.whole = input->substr(0, size);
  input->remove_prefix(size);
  return token;
}

void AppendHeader(char type, size_t count, std::string* out) {
  out->push_back(type);
  AppendNumber(static_cast<int64_t>(count), out);
  out->append(kEnd);
}

void AppendBulk(std::string_view bytes, std::string* out) {
  AppendHeader('$', bytes.size(), out);
  out->append(bytes);
  out->append(kEnd);
}

void RenderOld(const Token& token, std::string* out) {
  switch (token.type) {
    case '_':
      out->append("$-1\r\n");
      return;
    case '!':
      out->append("*-1\r\n");
      return;
    case ',':
      AppendBulk(token.line, out);
      return;
    case '#':
      out->append(token.line == "t" ? ":1\r\n" : ":0\r\n");
      return;
    case '~':
    case '>':
      AppendHeader('*', token.count(), out);
      return;
    case '%':
    case '@':
      AppendHeader('*', 2 * token.count(), out);
      return;
    case '^':
      AppendHeader('*', token.count(), out);
      return;
    case '|':
      out->append("*2\r\n");
      return;
    case '&':
      return;
    case '=': {  // "txt:" stands before the text
      size_t length = token.count();
      AppendBulk(token.whole.substr(token.whole.size() - 2 - length + 4, length - 4), out);
      return;
    }
    default:
      out->append(token.whole);
  }
}

void RenderNew(const Token& token, std::string* out) {
  switch (token.type) {
    case '!':
      out->append("_\r\n");
      return;
    case '@':
      AppendHeader('*', token.count(), out);
      return;
    case '&':
      out->append("*2\r\n");
      return;
    case '^':
      AppendHeader('%', token.count(), out);
      return;
    case '|':
      return;
    default:
      out->append(token.whole);
  }
}

}  // namespace

void Reply::Line(char type, std::string_view text) {
  out_.push_back(type);
  out_.append(text);
  out_.append(kEnd);
}

void Reply::Header(char type, size_t count) { AppendHeader(type, count, &out_); }

void Reply::OneLine(char type, std::string_view text) {
  size_t begin = out_.size() + 1;
  Line(type, text);
  std::replace_if(
      out_.begin() + static_cast<ptrdiff_t>(begin), out_.end() - 2,
      [](char c) { return c == '\r' || c == '\n'; }, ' ');
}

void Reply::Integer(int64_t value) {
  out_.push_back(':');
  AppendNumber(value, &out_);
  out_.append(kEnd);
}

void Reply::Double(double value) { Line(',', FormatDouble(value)); }

void Reply::Bulk(std::string_view bytes) {
  units_ += kElementUnits + bytes.size() / kBytesPerUnit;
  if (out_.size() < most_) AppendBulk(bytes, &out_);
}

void Reply::Append(std::string_view neutral) {
  units_ += neutral.size() / kBytesPerUnit;
  if (out_.size() < most_) out_.append(neutral);
}

bool Reply::EndLimit(size_t begin) {
  bool whole = out_.size() < std::exchange(most_, SIZE_MAX);
  if (!whole) out_.resize(begin);
  return whole;
}

void Reply::Verbatim(std::string_view text) {
  AppendHeader('=', text.size() + 4, &out_);
  out_.append("txt:");
  out_.append(text);
  out_.append(kEnd);
}

void Render(std::string_view neutral, Protocol protocol, std::string* out) {
  while (!neutral.empty()) {
    Token token = TakeToken(&neutral);
    protocol == Protocol::kResp2 ? RenderOld(token, out) : RenderNew(token, out);
  }
}

size_t FirstElement(std::string_view neutral) {
  std::string_view rest = neutral;
  for (size_t open = 1; open > 0; --open) {
    Token token = TakeToken(&rest);
    bool flat = token.type == '*' || token.type == '~' || token.type == '>';
    if (flat) open += token.count();
    if (token.type == '%') open += 2 * token.count();
    bool marked = token.type == '@' || token.type == '^';
    if (marked) open += 3 * token.count();  // each & and | counts as well
  }
  return neutral.size() - rest.size();
}

std::vector<std::string> Leaves(std::string_view neutral) {
  std::vector<std::string> leaves;
  while (!neutral.empty()) {
    Token token = TakeToken(&neutral);
    if (token.type == '$') {
      leaves.emplace_back(
          token.whole.substr(token.whole.size() - 2 - token.count(), token.count()));
    } else if (std::string_view("+-:,").find(token.type) != std::string_view::npos) {
      leaves.emplace_back(token.line);
    }
  }
  return leaves;
}

}  // namespace vlog::kv

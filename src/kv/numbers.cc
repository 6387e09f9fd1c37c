#include "kv/numbers.h"

#include <charconv>
#include <cmath>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"

namespace vlog::kv {
namespace {

template <typename T>
std::optional<T> ParseFloating(std::string_view text) {
  if (text.starts_with('+')) {
    text.remove_prefix(1);
    if (text.starts_with('-')) return std::nullopt;
  }
  T value = 0;
  auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  bool whole = error == std::errc() && end == text.data() + text.size();
  if (!whole || std::isnan(value)) return std::nullopt;
  return value;
}

}  // namespace

std::optional<int64_t> ParseInteger(std::string_view text) {
  std::string_view digits = text;
  if (digits.starts_with('-')) digits.remove_prefix(1);
  if (digits.empty() || (digits[0] == '0' && text.size() > 1)) return std::nullopt;
  int64_t value = 0;
  auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  if (error != std::errc() || end != text.data() + text.size()) return std::nullopt;
  return value;
}

std::optional<double> ParseDouble(std::string_view text) { return ParseFloating<double>(text); }

std::optional<long double> ParseLongDouble(std::string_view text) {
  return ParseFloating<long double>(text);
}

std::string FormatDouble(double value) {
  if (std::isinf(value)) return value > 0 ? "inf" : "-inf";
  if (value == 0) return std::signbit(value) ? "-0" : "0";
  char text[64];
  if (std::fabs(value) < 1e17 && value == std::trunc(value)) {
    auto end = std::to_chars(text, text + sizeof text, static_cast<int64_t>(value)).ptr;
    return std::string(text, end);
  }
  // As many digits as are needed, in the layout of %g with so many.
  auto end = std::to_chars(text, text + sizeof text, value, std::chars_format::scientific).ptr;
  int digits = 0;
  for (const char* c = text; c != end && *c != 'e'; ++c) digits += absl::ascii_isdigit(*c) ? 1 : 0;
  end = std::to_chars(text, text + sizeof text, value, std::chars_format::general,
                      digits > 15 ? digits : 17)
            .ptr;
  std::string general(text, end);
  if (digits > 15) return general;
  // %.17g may show more digits than needed; its choice of an exponent is what clients know.
  bool exponent = general.find('e') != std::string::npos;
  end = std::to_chars(text, text + sizeof text, value,
                      exponent ? std::chars_format::scientific : std::chars_format::fixed)
            .ptr;
  return std::string(text, end);
}

std::string FormatLongDouble(long double value) {
  char text[5200];  // the largest has 4,933 digits before the point
  auto end = std::to_chars(text, text + sizeof text, value, std::chars_format::fixed, 17).ptr;
  while (end[-1] == '0') --end;
  if (end[-1] == '.') --end;
  std::string shown(text, end);
  return shown == "-0" ? "0" : shown;
}

bool EqualsIgnoreCase(std::string_view a, std::string_view b) {
  return absl::EqualsIgnoreCase(absl::string_view(a.data(), a.size()),
                                absl::string_view(b.data(), b.size()));
}

std::string Lower(std::string_view text) {
  return absl::AsciiStrToLower({text.data(), text.size()});
}

}  // namespace vlog::kv

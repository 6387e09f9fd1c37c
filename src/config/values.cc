#include "config/values.h"

#include <algorithm>
#include <array>
#include <cctype>
#include <charconv>

#include "base/near_words.h"

namespace vlog::server {
namespace {

using units::kSizeUnits;
using units::kTimeUnits;
using units::Unit;

// The number at the front of `text`, which it is removed from.
std::optional<uint64_t> TakeNumber(std::string_view& text) {
  uint64_t number = 0;
  auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), number);
  if (error != std::errc()) return std::nullopt;
  text.remove_prefix(static_cast<size_t>(end - text.data()));
  return number;
}

template <size_t n>
std::string TextWithUnit(uint64_t value, const std::array<Unit, n>& units) {
  size_t best = 0;
  for (size_t i = 0; i < n; ++i) {
    if (value != 0 && value % units[i].value == 0) best = i;
  }
  return std::to_string(value / units[best].value) + std::string(units[best].name);
}

bool IsHostCharacter(char c) {
  return std::isalnum(static_cast<unsigned char>(c)) != 0 || c == '.' || c == '-' || c == '_' ||
         c == ':' || c == '%';
}

}  // namespace

std::string DurationText(Duration duration) {
  if (duration == Duration(0)) return "0s";
  return TextWithUnit(static_cast<uint64_t>(duration.count()), kTimeUnits);
}

std::string SizeText(uint64_t bytes) { return TextWithUnit(bytes, kSizeUnits); }

StatusOr<uint64_t> ParseInteger(std::string_view text) {
  std::string_view rest = text;
  std::optional<uint64_t> number = TakeNumber(rest);
  if (!number || !rest.empty()) return absl::InvalidArgumentError("is not a whole number");
  return *number;
}

StatusOr<uint64_t> ParseHexId(std::string_view text) {
  uint64_t id = 0;
  auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), id, 16);
  if (text.size() != 16 || error != std::errc() || end != text.data() + text.size()) {
    return absl::InvalidArgumentError("is not a valid ID: use 16 hexadecimal digits");
  }
  return id;
}

std::string HexIdText(uint64_t id) { return absl::StrFormat("%016x", id); }

StatusOr<env::Address> ParseAddress(std::string_view text) {
  StatusOr<env::Address> address = env::Address::Parse(std::string(text));
  if (address.ok() && std::all_of(address->host.begin(), address->host.end(), IsHostCharacter)) {
    return address;
  }
  return absl::InvalidArgumentError(
      "is not an address: HOST:PORT or [IPV6]:PORT, with a port from 0 to 65535");
}

bool IsWildcard(const env::Address& address) {
  return address.host == "0.0.0.0" || address.host.find_first_not_of("0:") == std::string::npos;
}

bool IsLoopback(const env::Address& address) {
  const std::string& host = address.host;
  return host == "localhost" || host == "::1" ||
         (host.starts_with("127.") && host.find_first_not_of("0123456789.") == std::string::npos);
}

namespace {

// '-' for '_' and another case are no reason to miss what was meant.
std::string Folded(std::string_view word) {
  std::string folded(word);
  for (char& c : folded) {
    c = c == '-' ? '_' : static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
  }
  return folded;
}

}  // namespace

std::optional<std::string> ClosestName(std::string_view word,
                                       const std::vector<std::string>& candidates) {
  constexpr size_t kLongestWord = 64;  // nothing longer was mistyped by one or two keys
  if (word.size() > kLongestWord) return std::nullopt;
  std::optional<std::string> best;
  if (word.size() >= 3) {
    // What was cut short: "warn" for "warning".
    for (const std::string& candidate : candidates) {
      if (Folded(candidate).rfind(Folded(word), 0) == 0) return candidate;
    }
  }
  size_t best_distance = std::max<size_t>(1, word.size() / 3) + 1;
  for (const std::string& candidate : candidates) {
    size_t distance = EditDistance(Folded(word), Folded(candidate));
    if (distance >= best_distance) continue;
    best_distance = distance;
    best = candidate;
  }
  return best;
}

}  // namespace vlog::server

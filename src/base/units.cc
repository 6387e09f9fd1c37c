#include "base/units.h"

#include <algorithm>

namespace vlog::units {
namespace {

constexpr std::string_view kDigits = "0123456789";

std::string_view Take(std::string_view& text, size_t count) {
  std::string_view front = text.substr(0, count);
  text.remove_prefix(front.size());
  return front;
}

struct Term {
  std::string_view number;  // empty if it is malformed
  std::string_view unit;
};

Term TakeTerm(std::string_view& text) {
  std::string_view number = Take(text, text.find_first_not_of("0123456789."));
  if (number.starts_with('.') || std::count(number.begin(), number.end(), '.') > 1) number = {};
  if (text.starts_with(' ')) text.remove_prefix(1);
  return {number, Take(text, text.find_first_of(kDigits))};
}

std::optional<uint64_t> Multiply(std::string_view number, uint64_t unit, uint64_t most,
                                 bool exact) {
  uint64_t whole = 0;
  for (char digit : Take(number, number.find('.'))) {
    const auto added = static_cast<uint64_t>(digit - '0');
    if (whole > (UINT64_MAX - added) / 10) return std::nullopt;
    whole = whole * 10 + added;
  }
  uint64_t part = 0;
  for (; number.size() > 1; number.remove_suffix(1)) {
    part += unit * static_cast<uint64_t>(number.back() - '0');
    if (exact && part % 10 != 0) return std::nullopt;
    part /= 10;
  }
  if (whole > most / unit || part > most - whole * unit) return std::nullopt;
  return whole * unit + part;
}

Status Malformed(const Term& term, const char* expected) {
  const bool bare = !term.number.empty() && term.unit.empty();
  return absl::InvalidArgumentError(
      absl::StrCat("is not ", expected, bare ? " (the unit is missing)" : ""));
}

Status OutOfRange(const Term& term) {
  return absl::InvalidArgumentError(term.number.find('.') == std::string_view::npos
                                        ? "is too large"
                                        : "is too large or has too many decimals");
}

}  // namespace

uint64_t TimeUnit(std::string_view name) {
  for (const Unit& unit : kTimeUnits) {
    if (name == unit.name) return unit.value;
  }
  return name == "d" ? 24 * kTimeUnits.back().value : 0;
}

uint64_t SizeUnit(std::string_view name) {
  uint64_t decimal = 1;
  for (const Unit& unit : kSizeUnits) {
    if (name == unit.name || name == unit.name.substr(0, 1)) return unit.value;
    if (decimal > 1 && name.size() == 2 && name[0] == unit.name[0] && name[1] == 'B')
      return decimal;
    decimal *= 1000;
  }
  return name == "kB" ? 1000 : 0;
}

std::optional<uint64_t> Scaled(std::string_view number, uint64_t unit, uint64_t most) {
  return Multiply(number, unit, most, /*exact=*/true);
}

std::optional<uint64_t> ScaledSize(std::string_view number, uint64_t unit, uint64_t most) {
  return Multiply(number, unit, most, /*exact=*/unit == 1);
}

StatusOr<Duration> ParseDuration(std::string_view text) {
  Duration total(0);
  if (text == "0") return total;
  do {
    const Term term = TakeTerm(text);
    // Only in "1m30s" can an m not mean months.
    if (term.unit == "m" && text.empty()) {
      return absl::InvalidArgumentError(
          "is not a duration: write minutes as min, and months in days");
    }
    const uint64_t unit = TimeUnit(term.unit == "m" ? "min" : term.unit);
    if (term.number.empty() || unit == 0) {
      return Malformed(term,
                       "a duration like \"500ms\": a number and one of ns, us, ms, s, min, h, d");
    }
    auto time = Scaled(term.number, unit, static_cast<uint64_t>((Duration::max() - total).count()));
    if (!time) return OutOfRange(term);
    total += Duration(*time);
  } while (!text.empty());
  return total;
}

StatusOr<Duration> ParseDuration(std::string_view text, std::string_view bare_unit) {
  if (text.empty() || text.find_first_not_of("0123456789.") != std::string_view::npos)
    return ParseDuration(text);
  return ParseDuration(std::string("0").append(text).append(bare_unit));
}

StatusOr<uint64_t> ParseSize(std::string_view text) {
  if (text == "0") return 0;
  const Term term = TakeTerm(text);
  const uint64_t unit = SizeUnit(term.unit);
  if (term.number.empty() || unit == 0 || !text.empty()) {
    return Malformed(
        term, "a size like \"64MiB\": a number and one of B, KiB, MiB, GiB, TiB, kB, MB, GB, TB");
  }
  std::optional<uint64_t> bytes = ScaledSize(term.number, unit, UINT64_MAX);
  if (!bytes) return OutOfRange(term);
  return *bytes;
}

}  // namespace vlog::units

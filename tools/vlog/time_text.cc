#include "time_text.h"

#include "absl/strings/str_replace.h"
#include "absl/time/clock.h"
#include "base/units.h"
#include "virtuallog/chain_keeping.h"

namespace vlog::cli {
namespace {

constexpr absl::Duration kDay = absl::Hours(24);
constexpr absl::Duration kLongestSpan = absl::Hours(100 * 365 * 24);

}  // namespace

StatusOr<Duration> ParseSpan(const std::string& text) {
  if (text == "forever") return virtuallog::kForever;
  StatusOr<Duration> span = units::ParseDuration(text);
  if (span.ok() && absl::FromChrono(*span) <= kLongestSpan) return span;
  return absl::InvalidArgumentError(
      "'" + text + "' " +
      (span.ok() ? "is not a duration of up to 100 years" : Message(span.status())));
}

std::string SpanText(Duration span) {
  if (span == virtuallog::kForever) return "forever";
  absl::Duration time = absl::FromChrono(span);
  if (time >= kDay && time % kDay == absl::ZeroDuration()) return absl::StrCat(time / kDay, "d");
  std::string text = span == Duration(0) ? "0s" : absl::FormatDuration(time);
  return text.ends_with('m') ? text + "in" : text;
}

StatusOr<WallTime> ParseMoment(const std::string& text) {
  StatusOr<Duration> ago = ParseSpan(text);
  if (ago.ok() && *ago != virtuallog::kForever) {
    return WallTime{absl::ToUnixMillis(absl::Now() - absl::FromChrono(*ago))};
  }
  absl::Time time;
  std::string error;
  bool dated = !text.empty() && text.front() >= '0' && text.front() <= '9';
  if (dated &&
      absl::ParseTime(absl::RFC3339_full, absl::StrReplaceAll(text, {{" ", "T"}}), &time, &error)) {
    return WallTime{absl::ToUnixMillis(time)};
  }
  return absl::InvalidArgumentError(
      "'" + text +
      "' is neither a duration such as 10min or 2h, nor a time with its zone "
      "such as 2026-01-31T09:30:00Z");
}

}  // namespace vlog::cli

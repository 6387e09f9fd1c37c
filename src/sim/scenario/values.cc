#include "sim/scenario/values.h"

#include <algorithm>
#include <array>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"

namespace vlog::scenario {
namespace {

using units::Unit;
constexpr const auto& kUnits = units::kTimeUnits;

// What follows the first number of a duration, such as "ms" or "h30min"; "" if nothing does.
std::string_view AcceptUnit(LineReader& in) {
  std::string_view word = in.Peek();
  if (NameLength(word) > 0 && units::ParseDuration(std::string("0").append(word)).ok() &&
      in.Accept(word))
    return word;
  for (const Unit& unit : kUnits) in.Allow(std::string(unit.name));
  in.Allow("d");
  return {};
}

Duration ToTime(LineReader& in, size_t start, std::string_view number, std::string_view unit,
                Duration least) {
  StatusOr<Duration> time = units::ParseDuration(std::string(number).append(unit));
  if (time.ok() && *time >= least && *time <= kLongestTime) return *time;
  in.WrongSince(start, absl::StrCat("a time from ", scenario::Text(least), " to ",
                                    scenario::Text(kLongestTime), ", in whole ns"));
  return least;
}

constexpr char kATime[] = "a time such as 1.5s";

// `value` parts of which a whole has so many; without decimals where there are none.
std::string WithDecimals(uint64_t value, uint64_t whole) {
  std::string text = std::to_string(value / whole);
  if (value % whole == 0) return text;
  std::string decimals = std::to_string(whole + value % whole).substr(1);  // 10^n has n zeros
  decimals.erase(decimals.find_last_not_of('0') + 1);
  return text + "." + decimals;
}

}  // namespace

uint64_t AcceptSizeUnit(LineReader& in) {
  const uint64_t unit = units::SizeUnit(in.Peek());
  if (unit != 0 && in.Accept(in.Peek())) return unit;
  for (const char* usual : {"B", "KiB", "MiB"}) in.Allow(usual);
  return 0;
}

uint64_t ReadWhole(LineReader& in, Limits limits) {
  size_t start = in.place();
  std::string_view number = in.AcceptNumber(limits.text);
  if (number.empty()) {
    in.Wrong();
    return limits.least;
  }
  std::optional<uint64_t> value = Scaled(number, 1, limits.most);
  if (value && *value >= limits.least) return *value;
  in.WrongSince(start, limits.text);
  return limits.least;
}

Decimal ReadDecimal(LineReader& in, Limits limits) {
  size_t start = in.place();
  std::string_view number = in.AcceptNumber(limits.text);
  if (number.empty()) {
    in.Wrong();
    return {limits.least};
  }
  std::optional<uint64_t> value = Scaled(number, 1000, limits.most);
  if (value && *value >= limits.least) return {*value};
  in.WrongSince(start, limits.text);
  return {limits.least};
}

NodeId ReadNode(LineReader& in) {
  return NodeId(ReadWhole(in, {1, UINT32_MAX, "the number of a node, from 1"}));
}

std::vector<NodeId> ReadNodes(LineReader& in) {
  std::vector<NodeId> nodes = {ReadNode(in)};
  for (;;) {
    size_t start = in.place();
    if (in.AcceptNumber("another node").empty()) return nodes;
    in.GoBack(start);
    NodeId node = ReadNode(in);
    bool twice = std::find(nodes.begin(), nodes.end(), node) != nodes.end();
    if (twice) in.WrongSince(start, "each node once");
    nodes.push_back(node);
  }
}

Duration ReadTime(LineReader& in, Duration least) {
  size_t start = in.place();
  std::string_view number = in.AcceptNumber(kATime);
  std::string_view unit = number.empty() ? "" : AcceptUnit(in);
  if (!unit.empty()) return ToTime(in, start, number, unit, least);
  in.Wrong();
  return least;
}

Span ReadSpan(LineReader& in, Duration least) {
  size_t start = in.place();
  std::string_view number = in.AcceptNumber(kATime);
  if (number.empty()) {
    in.Wrong();
    return {least, least};
  }
  std::string_view unit = AcceptUnit(in);
  if (!in.Accept("..")) {
    if (unit.empty()) in.Wrong();
    Duration time = unit.empty() ? least : ToTime(in, start, number, unit, least);
    return {time, time};
  }
  size_t second = in.place();
  std::string_view most = in.AcceptNumber(kATime);
  std::string_view last = most.empty() ? "" : AcceptUnit(in);
  if (last.empty()) {
    in.Wrong();
    return {least, least};
  }
  // In `10..300ms` the unit is that of both.
  Span span{ToTime(in, start, number, unit.empty() ? last : unit, least),
            ToTime(in, second, most, last, least)};
  if (span.least > span.most) in.WrongSince(start, "the shorter time first");
  return span;
}

std::optional<Span> ReadLasts(LineReader& in) {
  if (!in.Accept("for")) return std::nullopt;
  return ReadSpan(in, Duration(1));
}

std::string Text(Duration time) {
  auto value = static_cast<uint64_t>(time.count());
  if (value == 0) return "0s";
  size_t best = 0;
  for (size_t i = 0; i < kUnits.size(); ++i) {
    if (value % kUnits[i].value == 0) best = i;
  }
  // 1500ms is better read as 1.5s.
  constexpr size_t kSeconds = 3;
  while (best < kSeconds && value >= kUnits[best + 1].value) ++best;
  const Unit& unit = kUnits[best];
  return WithDecimals(value, unit.value) + std::string(unit.name);
}

std::string Text(const Span& span) {
  std::string least = Text(span.least);
  std::string most = Text(span.most);
  if (least == most) return most;
  auto unit_at = [](const std::string& text) { return text.find_first_not_of("0123456789."); };
  bool same = least.substr(unit_at(least)) == most.substr(unit_at(most));
  return (same ? least.substr(0, unit_at(least)) : least) + ".." + most;
}

std::string Text(Decimal decimal) { return WithDecimals(decimal.thousandths, 1000); }

std::string Text(const std::vector<NodeId>& nodes) {
  return absl::StrJoin(nodes, " ",
                       [](std::string* out, NodeId id) { *out += std::to_string(id.value()); });
}

}  // namespace vlog::scenario

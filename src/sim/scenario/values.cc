#include "sim/scenario/values.h"

#include <algorithm>
#include <array>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"

namespace vlog::scenario {
namespace {

struct Unit {
  std::string_view name;
  uint64_t nanoseconds;
};
// From the smallest to the largest; each is a multiple of the one before.
constexpr std::array<Unit, 6> kUnits{{{"ns", 1},
                                      {"us", 1'000},
                                      {"ms", 1'000'000},
                                      {"s", 1'000'000'000},
                                      {"min", 60'000'000'000},
                                      {"h", 3'600'000'000'000}}};

// nullptr: no unit comes next.
const Unit* AcceptUnit(LineReader& in) {
  auto unit = std::find_if(kUnits.begin(), kUnits.end(),
                           [&](const Unit& each) { return in.Accept(each.name); });
  return unit == kUnits.end() ? nullptr : &*unit;
}

Duration ToTime(LineReader& in, size_t start, std::string_view number, const Unit& unit,
                Duration least) {
  auto most = static_cast<uint64_t>(kLongestTime.count());
  std::optional<uint64_t> time = Scaled(number, unit.nanoseconds, most);
  if (time && Duration(*time) >= least) return Duration(*time);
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

std::optional<uint64_t> Scaled(std::string_view number, uint64_t unit, uint64_t most) {
  std::string_view whole = number.substr(0, number.find('.'));
  std::string_view decimals = number.substr(std::min(whole.size() + 1, number.size()));
  uint64_t value = 0;
  for (char digit : whole) {
    value = value * 10 + static_cast<uint64_t>(digit - '0');
    if (value > most / unit) return std::nullopt;
  }
  value *= unit;
  for (char digit : decimals) {
    bool too_fine = unit == 0 || unit % 10 != 0;
    if (digit != '0' && too_fine) return std::nullopt;
    unit /= 10;
    value += unit * static_cast<uint64_t>(digit - '0');
  }
  return value <= most ? std::optional(value) : std::nullopt;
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
  const Unit* unit = number.empty() ? nullptr : AcceptUnit(in);
  if (unit != nullptr) return ToTime(in, start, number, *unit, least);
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
  const Unit* unit = AcceptUnit(in);
  if (!in.Accept("..")) {
    if (unit == nullptr) in.Wrong();
    Duration time = unit == nullptr ? least : ToTime(in, start, number, *unit, least);
    return {time, time};
  }
  size_t second = in.place();
  std::string_view most = in.AcceptNumber(kATime);
  const Unit* last = most.empty() ? nullptr : AcceptUnit(in);
  if (last == nullptr) {
    in.Wrong();
    return {least, least};
  }
  // In `10..300ms` the unit is that of both.
  Span span{ToTime(in, start, number, unit == nullptr ? *last : *unit, least),
            ToTime(in, second, most, *last, least)};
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
    if (value % kUnits[i].nanoseconds == 0) best = i;
  }
  // 1500ms is better read as 1.5s.
  constexpr size_t kSeconds = 3;
  while (best < kSeconds && value >= kUnits[best + 1].nanoseconds) ++best;
  const Unit& unit = kUnits[best];
  return WithDecimals(value, unit.nanoseconds) + std::string(unit.name);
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

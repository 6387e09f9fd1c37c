// The values in a scenario's lines: times, numbers, nodes. Each is read within its limits, and
// printed so that it is read back as the same one.
#ifndef VLOG_SIM_SCENARIO_VALUES_H_
#define VLOG_SIM_SCENARIO_VALUES_H_

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "base/units.h"
#include "sim/scenario/event.h"
#include "sim/scenario/line_reader.h"

namespace vlog::scenario {

// Far from where sums of times no longer fit.
inline constexpr Duration kLongestTime = std::chrono::hours(100'000);

// Both ends are included; `text` says them in messages.
struct Limits {
  uint64_t least = 0;
  uint64_t most = 0;
  std::string_view text;
};

using units::Scaled;

// In bytes; 0: no unit comes next.
uint64_t AcceptSizeUnit(LineReader& in);

uint64_t ReadWhole(LineReader& in, Limits limits);
// `limits` are in thousandths.
Decimal ReadDecimal(LineReader& in, Limits limits);
NodeId ReadNode(LineReader& in);
// `1 2 3`: at least one, none twice.
std::vector<NodeId> ReadNodes(LineReader& in);

// `1.5s`, from `least` to kLongestTime.
Duration ReadTime(LineReader& in, Duration least = Duration(0));
// `10..300ms`, `100us..1ms` or `1s`.
Span ReadSpan(LineReader& in, Duration least = Duration(0));
// `[for T]`
std::optional<Span> ReadLasts(LineReader& in);

std::string Text(Duration time);
std::string Text(const Span& span);
std::string Text(Decimal decimal);
std::string Text(const std::vector<NodeId>& nodes);

}  // namespace vlog::scenario

#endif  // VLOG_SIM_SCENARIO_VALUES_H_

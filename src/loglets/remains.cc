#include "loglets/remains.h"

#include <algorithm>

namespace vlog::loglets {
namespace {

Holdings HoldingsOfStream(const Remains& remains, const storage::RangeSet& corrupt_positions) {
  Holdings held;
  for (Offset at = remains.trim; at < remains.tail;) {
    Remains::Place place = remains.find(at, remains.tail);
    if (place.from >= place.to) {
      at = std::max(place.next, at + 1);
      continue;
    }
    auto offset_of = [&](uint64_t position) {
      return at.value() + (std::clamp(position, place.from, place.to) - place.from);
    };
    held.intact.Add(at.value(), offset_of(place.to));
    for (const auto& [from, to] : corrupt_positions.ranges()) {
      held.corrupt.Add(offset_of(from), offset_of(to));
    }
    at = Offset(offset_of(place.to));
  }
  held.intact.Remove(held.corrupt);
  return held;
}

}  // namespace

Holdings HoldingsOf(const storage::StreamTable& streams, const std::vector<Remains>& all) {
  Holdings held;
  storage::RangeSet covered;
  for (const Remains& remains : all) {
    Holdings own = HoldingsOfStream(remains, streams.Find(remains.stream)->corrupt);
    held.intact.Add(own.intact);
    held.corrupt.Add(own.corrupt);
    covered.Add(0, remains.trim.value());
    // A voter's own stream may hold undecided records, so it stands in for no other.
    if (!remains.rank) covered.Add(own.intact);
  }
  held.corrupt.Remove(covered);
  return held;
}

}  // namespace vlog::loglets

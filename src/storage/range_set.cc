#include "storage/range_set.h"

#include <algorithm>
#include <iterator>

namespace vlog::storage {

void RangeSet::Add(uint64_t from, uint64_t to) {
  if (from >= to) return;
  auto it = ranges_.upper_bound(from);
  if (it != ranges_.begin() && std::prev(it)->second >= from) --it;
  while (it != ranges_.end() && it->first <= to) {
    from = std::min(from, it->first);
    to = std::max(to, it->second);
    it = ranges_.erase(it);
  }
  ranges_[from] = to;
}

void RangeSet::Remove(uint64_t from, uint64_t to) {
  if (from >= to) return;
  auto it = ranges_.upper_bound(from);
  if (it != ranges_.begin() && std::prev(it)->second > from) --it;
  while (it != ranges_.end() && it->first < to) {
    auto [begin, end] = *it;
    it = ranges_.erase(it);
    if (begin < from) ranges_[begin] = from;
    if (end > to) ranges_[to] = end;
  }
}

void RangeSet::Add(const RangeSet& other) {
  for (const auto& [from, to] : other.ranges_) Add(from, to);
}

void RangeSet::Remove(const RangeSet& other) {
  for (const auto& [from, to] : other.ranges_) Remove(from, to);
}

void RangeSet::Coarsen(size_t most) {
  auto gap_after = [](auto it) { return std::next(it)->first - it->second; };
  while (ranges_.size() > most) {
    auto narrowest = ranges_.begin();
    for (auto it = narrowest; std::next(it) != ranges_.end(); ++it) {
      if (gap_after(it) < gap_after(narrowest)) narrowest = it;
    }
    Add(narrowest->second, std::next(narrowest)->first);
  }
}

uint64_t RangeSet::NextInside(uint64_t from) const {
  if (NextOutside(from) > from) return from;
  auto above = ranges_.upper_bound(from);
  return above == ranges_.end() ? UINT64_MAX : above->first;
}

uint64_t RangeSet::NextOutside(uint64_t from) const {
  auto above = ranges_.upper_bound(from);
  return above == ranges_.begin() ? from : std::max(from, std::prev(above)->second);
}

}  // namespace vlog::storage

// Members with scores, in the order of (score, name) and by name.
#ifndef VLOG_KV_SORTED_SET_H_
#define VLOG_KV_SORTED_SET_H_

#include <algorithm>
#include <cstdint>
#include <string_view>
#include <vector>

#include "kv/dense_map.h"

namespace vlog::kv {

class SortedSet {
 public:
  struct Element {
    std::string_view name;  // valid until the next change
    double score;
  };

  SortedSet() = default;
  // Only members() may be used.
  SortedSet(const SortedSet& other, Frozen frozen) : members_(other.members_, frozen) {}

  size_t size() const { return members_.size(); }
  bool empty() const { return members_.empty(); }
  // In the order of DenseMap, for scans and draws.
  const DenseMap<double>& members() const { return members_; }
  const double* Score(std::string_view name) const { return members_.Find(name); }

  // True: it was not there. REQUIRES: `score` is a number.
  bool Set(std::string_view name, double score);
  bool Erase(std::string_view name);

  // Rank 0 has the lowest score. REQUIRES: name is a member, rank < size().
  size_t Rank(std::string_view name) const;
  Element At(size_t rank) const;
  // The first rank for which `before` is false; size() if it always is true. REQUIRES: it is true
  // for some first ranks and false for all others.
  template <typename Before>
  size_t FirstNot(Before before) const {
    const auto is_before = [&](const Ref& ref) { return before(Show(ref)); };
    const auto block = std::partition_point(
        blocks_.begin(), blocks_.end(), [&](const Block& each) { return is_before(each.back()); });
    size_t rank = 0;
    for (auto each = blocks_.begin(); each != block; ++each) rank += each->size();
    if (block == blocks_.end()) return rank;
    const auto first = std::partition_point(block->begin(), block->end(), is_before);
    return rank + static_cast<size_t>(first - block->begin());
  }
  // Calls see(Element) for the ranks [first, first + count), the highest first if `reverse`.
  // REQUIRES: first + count <= size(); `see` changes nothing.
  template <typename See>
  void Visit(size_t first, size_t count, bool reverse, See see) const {
    if (count == 0) return;
    Spot spot = Find(reverse ? first + count - 1 : first);
    for (;;) {
      see(Show(blocks_[spot.block][spot.index]));
      if (--count == 0) return;
      if (reverse) {
        if (spot.index-- > 0) continue;
        spot.index = blocks_[--spot.block].size() - 1;
      } else if (++spot.index == blocks_[spot.block].size()) {
        ++spot.block;
        spot.index = 0;
      }
    }
  }

 private:
  // Names are looked up only among equal scores.
  struct Ref {
    double score;
    uint32_t place;  // in members_
  };
  using Block = std::vector<Ref>;  // never empty
  struct Spot {
    size_t block;
    size_t index;
  };

  Element Show(const Ref& ref) const { return {members_.at(ref.place).name, ref.score}; }
  bool Less(const Ref& ref, const Element& element) const {
    if (ref.score != element.score) return ref.score < element.score;
    return members_.at(ref.place).name < element.name;
  }
  Spot Find(size_t rank) const;
  // Of the first element that is not less; behind the end of a block only if it is the last one.
  Spot FindSpot(const Element& element) const;
  void Insert(const Element& element, uint32_t place);
  void Remove(const Element& element);

  DenseMap<double> members_;
  std::vector<Block> blocks_;
};

}  // namespace vlog::kv

#endif  // VLOG_KV_SORTED_SET_H_

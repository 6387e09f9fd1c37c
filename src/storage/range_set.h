// A set of positions, kept as half-open ranges that do not touch. Pure.
#ifndef VLOG_STORAGE_RANGE_SET_H_
#define VLOG_STORAGE_RANGE_SET_H_

#include <cstddef>
#include <cstdint>
#include <map>

namespace vlog::storage {

class RangeSet {
 public:
  // Empty ranges are ignored.
  void Add(uint64_t from, uint64_t to);
  void Remove(uint64_t from, uint64_t to);
  void Add(const RangeSet& other);
  void Remove(const RangeSet& other);
  // Fills the narrowest gaps until at most `most` ranges are left. REQUIRES: most > 0.
  void Coarsen(size_t most);

  // The first position at or above `from` that is in the set; UINT64_MAX if there is none.
  uint64_t NextInside(uint64_t from) const;
  // The first position at or above `from` that is not in the set.
  uint64_t NextOutside(uint64_t from) const;

  bool empty() const { return ranges_.empty(); }
  // Maps the begin of each range to its end.
  const std::map<uint64_t, uint64_t>& ranges() const { return ranges_; }
  friend bool operator==(const RangeSet&, const RangeSet&) = default;

 private:
  std::map<uint64_t, uint64_t> ranges_;
};

}  // namespace vlog::storage

#endif  // VLOG_STORAGE_RANGE_SET_H_

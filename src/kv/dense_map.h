// Members of a hash, set or sorted set: without gaps in an array, so that one can be drawn at
// random, found again by their names. The order follows from what was done alone, and an image
// keeps it: it may be seen.
//
// Scans go from the end to the front. What is erased is replaced by the last member, so a member
// that stays is met at least once, whatever happens between two steps.
#ifndef VLOG_KV_DENSE_MAP_H_
#define VLOG_KV_DENSE_MAP_H_

#include <cstdint>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

#include "absl/container/flat_hash_set.h"
#include "absl/hash/hash.h"
#include "kv/chunked.h"

namespace vlog::kv {

// Asks for a copy that shares the members and has no index. It is good only for saving.
struct Frozen {};

template <typename V>
class DenseMap {
 public:
  struct Item {
    std::string name;
    [[no_unique_address]] V value;
  };
  static constexpr size_t kNowhere = SIZE_MAX;

  DenseMap() : places_(0, Hasher{&items_}, Same{&items_}) {}
  DenseMap(const DenseMap& other, Frozen)
      : items_(other.items_), bytes_(other.bytes_), places_(0, Hasher{&items_}, Same{&items_}) {}
  DenseMap(const DenseMap&) = delete;
  DenseMap& operator=(const DenseMap&) = delete;

  size_t size() const { return items_.size(); }
  bool empty() const { return items_.empty(); }
  const Item& at(size_t place) const { return items_[place]; }
  uint64_t bytes() const { return bytes_; }  // of all names, and of values that are strings
  void Replace(size_t place, V value) {
    V& old = items_.Change(place).value;
    bytes_ += BytesOf(value) - BytesOf(old);
    old = std::move(value);
  }
  auto begin() const { return items_.begin(); }
  auto end() const { return items_.end(); }

  size_t Place(std::string_view name) const {
    if (!places_.empty()) {
      auto found = places_.find(name);
      return found == places_.end() ? kNowhere : *found;
    }
    for (size_t i = 0; i < items_.size(); ++i) {
      if (items_[i].name == name) return i;
    }
    return kNowhere;
  }
  bool Has(std::string_view name) const { return Place(name) != kNowhere; }
  const V* Find(std::string_view name) const {
    size_t place = Place(name);
    return place == kNowhere ? nullptr : &items_[place].value;
  }
  // True: it was not there.
  bool Set(std::string_view name, V value) {
    size_t place = Place(name);
    if (place != kNowhere) {
      Replace(place, std::move(value));
      return false;
    }
    bytes_ += name.size() + BytesOf(value);
    items_.PushBack({std::string(name), std::move(value)});
    auto last = static_cast<uint32_t>(items_.size() - 1);
    if (!places_.empty()) {
      places_.insert(last);
    } else if (items_.size() > kSearched) {
      for (uint32_t i = 0; i <= last; ++i) places_.insert(i);
    }
    return true;
  }
  // The last item takes the place of the one that goes.
  void EraseAt(size_t place) {
    auto last = static_cast<uint32_t>(items_.size() - 1);
    if (!places_.empty()) {
      places_.erase(static_cast<uint32_t>(place));
      if (place != last) places_.erase(last);
    }
    bytes_ -= items_[place].name.size() + BytesOf(items_[place].value);
    Item moved = items_.PopBack();
    if (place != last) items_.Change(place) = std::move(moved);
    if (items_.size() <= kSearched) {
      places_.clear();
    } else if (place != last) {
      places_.insert(static_cast<uint32_t>(place));
    }
  }
  bool Erase(std::string_view name) {
    size_t place = Place(name);
    if (place != kNowhere) EraseAt(place);
    return place != kNowhere;
  }

 private:
  // Up to so many it is as quick to look at each.
  static constexpr size_t kSearched = 12;

  using Items = Chunked<Item>;

  static size_t BytesOf([[maybe_unused]] const V& value) {
    if constexpr (std::is_same_v<V, std::string>) return value.size();
    return 0;
  }
  struct Hasher {
    using is_transparent = void;
    const Items* items;
    size_t operator()(std::string_view name) const {
      return absl::Hash<absl::string_view>()(absl::string_view(name.data(), name.size()));
    }
    size_t operator()(uint32_t place) const { return (*this)((*items)[place].name); }
  };
  struct Same {
    using is_transparent = void;
    const Items* items;
    bool operator()(uint32_t a, uint32_t b) const { return a == b; }
    bool operator()(uint32_t a, std::string_view b) const { return (*items)[a].name == b; }
    bool operator()(std::string_view a, uint32_t b) const { return (*items)[b].name == a; }
  };

  Items items_;
  uint64_t bytes_ = 0;
  // Never looped over: its order differs in every process.
  absl::flat_hash_set<uint32_t, Hasher, Same> places_;
};

}  // namespace vlog::kv

#endif  // VLOG_KV_DENSE_MAP_H_

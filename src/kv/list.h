// The elements of a list.
#ifndef VLOG_KV_LIST_H_
#define VLOG_KV_LIST_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "kv/chunked.h"

namespace vlog::kv {

class List {
 public:
  [[nodiscard]] size_t size() const { return items_.size(); }
  [[nodiscard]] bool empty() const { return items_.empty(); }
  [[nodiscard]] uint64_t bytes() const { return bytes_; }  // of all elements
  const std::string& operator[](size_t place) const { return items_[place]; }
  [[nodiscard]] auto begin() const { return items_.begin(); }
  [[nodiscard]] auto end() const { return items_.end(); }

  void Push(bool front, std::string item);
  // REQUIRES: !empty().
  std::string Pop(bool front);
  void Replace(size_t place, std::string item);
  // These two cost as much as the search for the place, however long the list is.
  void Insert(size_t place, std::string item);
  // Removes up to `most` elements that equal `item`, and returns how many. `visited` is set.
  size_t Remove(bool from_front, std::string_view item, uint64_t most, size_t* visited);

 private:
  Chunked<std::string> items_;
  uint64_t bytes_ = 0;
};

}  // namespace vlog::kv

#endif  // VLOG_KV_LIST_H_

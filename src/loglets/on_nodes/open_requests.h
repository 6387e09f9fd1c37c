// The requests of one loglet that have no answer yet, by a number that only grows. Pure.
#ifndef VLOG_LOGLETS_ON_NODES_OPEN_REQUESTS_H_
#define VLOG_LOGLETS_ON_NODES_OPEN_REQUESTS_H_

#include <algorithm>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

namespace vlog::loglets::on_nodes {

// They lie in one array, so a request needs no allocation. Adding or taking one invalidates the
// references to all others.
template <typename Request>
class OpenRequests {
 public:
  struct Slot {
    uint64_t number = 0;
    std::optional<Request> request;  // none: it was taken
  };

  [[nodiscard]] bool empty() const { return open_ == 0; }
  [[nodiscard]] const std::vector<Slot>& slots() const { return slots_; }

  // REQUIRES: `number` is above all earlier ones.
  Request& Add(uint64_t number, Request request = Request()) {
    ++open_;
    return *slots_.emplace_back(Slot{number, std::move(request)}).request;
  }

  // An open request whose number is the highest up to `number`, or null. It may be null also if
  // there is such a request, but a later one up to `number` was taken.
  Slot* AtOrBelow(uint64_t number) {
    const auto above = std::ranges::upper_bound(slots_, number, {}, &Slot::number);
    return above != slots_.begin() && std::prev(above)->request ? &*std::prev(above) : nullptr;
  }

  // Null if it is not open.
  Request* Find(uint64_t number) {
    Slot* slot = AtOrBelow(number);
    return slot != nullptr && slot->number == number ? &*slot->request : nullptr;
  }

  // Slots are freed in bulk, so that requests can be answered in any order in linear time.
  std::optional<Request> Take(uint64_t number) {
    Slot* slot = AtOrBelow(number);
    if (slot == nullptr || slot->number != number) return std::nullopt;
    std::optional<Request> request = std::exchange(slot->request, std::nullopt);
    if (2 * --open_ < slots_.size())
      std::erase_if(slots_, [](const Slot& each) { return !each.request; });
    if (empty() && slots_.capacity() > kKept) slots_ = std::vector<Slot>();
    return request;
  }

  // The oldest first.
  std::vector<Request> TakeAll() {
    std::vector<Request> all;
    for (Slot& slot : std::exchange(slots_, {})) {
      if (slot.request) all.push_back(*std::move(slot.request));
    }
    open_ = 0;
    return all;
  }

 private:
  static constexpr size_t kKept = 4;  // slots of an idle loglet

  std::vector<Slot> slots_;
  size_t open_ = 0;
};

}  // namespace vlog::loglets::on_nodes

#endif  // VLOG_LOGLETS_ON_NODES_OPEN_REQUESTS_H_

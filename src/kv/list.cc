#include "kv/list.h"

namespace vlog::kv {

void List::Push(bool front, std::string item) {
  bytes_ += item.size();
  front ? items_.PushFront(std::move(item)) : items_.PushBack(std::move(item));
}

std::string List::Pop(bool front) {
  std::string item = front ? items_.PopFront() : items_.PopBack();
  bytes_ -= item.size();
  return item;
}

void List::Replace(size_t place, std::string item) {
  std::string& old = items_.Change(place);
  bytes_ += item.size() - old.size();
  old = std::move(item);
}

void List::Insert(size_t place, std::string item) {
  Push(/*front=*/true, std::move(item));
  for (size_t i = 0; i < place; ++i) items_.Change(i).swap(items_.Change(i + 1));
}

size_t List::Remove(bool from_front, std::string_view item, uint64_t most, size_t* visited) {
  const size_t all = size();
  auto place = [&](size_t step) { return from_front ? step : all - 1 - step; };
  size_t found = 0;
  size_t reach = 0;  // the step after the last one that is removed
  for (*visited = 0; *visited < all && found < most;) {
    if (items_[place((*visited)++)] != item) continue;
    ++found;
    reach = *visited;
  }
  // What stays moves inwards, and what goes gathers at the end.
  for (size_t step = reach, free = reach; step-- > 0;) {
    if (items_[place(step)] == item) continue;
    items_.Change(place(step)).swap(items_.Change(place(--free)));
  }
  for (size_t i = 0; i < found; ++i) Pop(from_front);
  return found;
}

}  // namespace vlog::kv

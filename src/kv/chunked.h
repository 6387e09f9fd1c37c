// A double-ended queue whose copies share their elements in chunks until one of them changes, so a
// snapshot can keep a large value without doubling it.
#ifndef VLOG_KV_CHUNKED_H_
#define VLOG_KV_CHUNKED_H_

#include <cstddef>
#include <deque>
#include <memory>
#include <utility>
#include <vector>

namespace vlog::kv {

template <typename T>
class Chunked {
 public:
  class Iterator {
   public:
    Iterator(const Chunked* all, size_t place) : all_(all), place_(place) {}
    const T& operator*() const { return (*all_)[place_]; }
    void operator++() { ++place_; }
    bool operator==(const Iterator&) const = default;

   private:
    const Chunked* all_;
    size_t place_;
  };

  Chunked() = default;
  Chunked(const Chunked& other)
      : head_(other.head_), rest_(other.rest_ ? std::make_unique<Chunks>(*other.rest_) : nullptr) {}
  Chunked& operator=(const Chunked&) = delete;

  [[nodiscard]] bool empty() const { return head_.empty(); }
  [[nodiscard]] size_t size() const {
    return head_.size() + (rest_ ? (rest_->size() - 1) * kChunk + rest_->back()->size() : 0);
  }
  [[nodiscard]] Iterator begin() const { return {this, 0}; }
  [[nodiscard]] Iterator end() const { return {this, size()}; }

  const T& operator[](size_t place) const {
    if (place < head_.size()) return head_[place];
    place -= head_.size();
    return (*(*rest_)[place / kChunk])[place % kChunk];
  }
  T& Change(size_t place) {
    if (place < head_.size()) return head_[place];
    place -= head_.size();
    return Own((*rest_)[place / kChunk])[place % kChunk];
  }

  void PushBack(T item) {
    if (!rest_ && head_.size() < kChunk) return head_.push_back(std::move(item));
    if (!rest_ || rest_->back()->size() == kChunk) Rest().push_back(std::make_shared<Chunk>());
    Own(rest_->back()).push_back(std::move(item));
  }
  void PushFront(T item) {
    if (head_.size() == kChunk) {
      Rest().push_front(std::make_shared<Chunk>(std::exchange(head_, {})));
    }
    head_.insert(head_.begin(), std::move(item));
  }

  // REQUIRES: !empty().
  T PopBack() {
    Chunk& last = rest_ ? Own(rest_->back()) : head_;
    T item = std::move(last.back());
    last.pop_back();
    if (rest_ && last.empty()) rest_->pop_back();
    if (rest_ && rest_->empty()) rest_ = nullptr;
    return item;
  }
  T PopFront() {
    T item = std::move(head_.front());
    head_.erase(head_.begin());
    if (head_.empty() && rest_) {
      head_ = std::move(Own(rest_->front()));
      rest_->pop_front();
      if (rest_->empty()) rest_ = nullptr;
    }
    return item;
  }

 private:
  static constexpr size_t kChunk = 64;
  using Chunk = std::vector<T>;
  using Chunks = std::deque<std::shared_ptr<Chunk>>;

  static Chunk& Own(std::shared_ptr<Chunk>& chunk) {
    if (chunk.use_count() > 1) chunk = std::make_shared<Chunk>(*chunk);
    return *chunk;
  }
  Chunks& Rest() {
    if (!rest_) rest_ = std::make_unique<Chunks>();
    return *rest_;
  }

  Chunk head_;                    // empty only if all is
  std::unique_ptr<Chunks> rest_;  // null or not empty; all chunks but the last are full
};

}  // namespace vlog::kv

#endif  // VLOG_KV_CHUNKED_H_

// One limit for the committed records that all loglets of a node keep for lagging replicas. Pure.
#ifndef VLOG_LOGLETS_CACHE_BUDGET_H_
#define VLOG_LOGLETS_CACHE_BUDGET_H_

#include <functional>
#include <list>
#include <memory>
#include <utility>

namespace vlog::loglets {

struct CacheBudget {
  // A cached record may pin a larger receive buffer, so the memory is up to twice this.
  static constexpr size_t kBytes = size_t{32} << 20;

  class Account;
  size_t bytes = 0;
  std::list<Account*> users;  // the one whose cache changed longest ago comes first
};

// The share of one loglet. `evict` empties its cache, and does nothing else.
class CacheBudget::Account {
 public:
  Account(std::shared_ptr<CacheBudget> budget, std::function<void()> evict)
      : budget_(std::move(budget)), evict_(std::move(evict)) {}
  Account(const Account&) = delete;
  Account& operator=(const Account&) = delete;
  ~Account() { Clear(); }

  // The cache now has this size. Evicts other caches as needed.
  void Set(size_t bytes) {
    if (bytes == bytes_) return;
    Clear();
    if (bytes == 0) return;
    while (!budget_->users.empty() && budget_->bytes + bytes > kBytes) {
      budget_->users.front()->evict_();
      budget_->users.front()->Clear();
    }
    budget_->bytes += bytes_ = bytes;
    place_ = budget_->users.insert(budget_->users.end(), this);
  }

 private:
  void Clear() {
    if (bytes_ > 0) budget_->users.erase(place_);
    budget_->bytes -= std::exchange(bytes_, 0);
  }

  const std::shared_ptr<CacheBudget> budget_;
  const std::function<void()> evict_;
  size_t bytes_ = 0;
  std::list<Account*>::iterator place_;
};

}  // namespace vlog::loglets

#endif  // VLOG_LOGLETS_CACHE_BUDGET_H_

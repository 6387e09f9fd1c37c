// Delays the records of one connection, in one direction, to the rate limit of its client.
#ifndef VLOG_RPC_PACER_H_
#define VLOG_RPC_PACER_H_

#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <optional>

#include "async/scheduler.h"
#include "rpc/name_use.h"

namespace vlog::rpc {

// Work passes in the order of the calls. Thread rule: the scheduler's executor, which outlives it.
class Pacer : public std::enable_shared_from_this<Pacer> {
 public:
  // `delayed` is called at short intervals while work waits.
  Pacer(async::Scheduler& scheduler, std::shared_ptr<RateBucket> bucket,
        std::function<void()> delayed);

  // Whether work would have to go through Add().
  bool limits() const { return bucket_->rate() > 0 || !waiting_.empty(); }
  // Runs `work` once its bytes are paid for, which may be at once. Once `owner` has
  // expired, it costs nothing.
  using Owner = std::optional<std::weak_ptr<void>>;
  void Add(size_t bytes, async::Work work, Owner owner = std::nullopt);
  // Runs all work now.
  void Flush();
  size_t waiting_bytes() const { return waiting_bytes_; }

 private:
  struct Waiting {
    size_t bytes = 0;
    async::Work work;
    Owner owner;
  };
  struct Reservation {
    Instant due;
    uint64_t rate = 0;
  };

  void RunDue();
  void RunFirst();

  async::Scheduler& scheduler_;
  const std::shared_ptr<RateBucket> bucket_;
  const std::function<void()> delayed_;
  std::deque<Waiting> waiting_;
  size_t waiting_bytes_ = 0;
  std::optional<Reservation> reserved_;  // for the first that waits
  bool busy_ = false;                    // RunDue() runs, or its timer is set
};

}  // namespace vlog::rpc

#endif  // VLOG_RPC_PACER_H_

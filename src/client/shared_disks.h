// One question about full disks for all appenders of a client.
#ifndef VLOG_CLIENT_SHARED_DISKS_H_
#define VLOG_CLIENT_SHARED_DISKS_H_

#include <memory>

#include "async/event.h"
#include "loglets/log_services.h"

namespace vlog::client {

// For a node to say whether its disk is full.
inline constexpr Duration kDiskAnswer = std::chrono::seconds(1);

// The appenders of all logs share one question about full disks, and its answer for a while.
struct SharedDisks {
  explicit SharedDisks(async::Scheduler& scheduler) : scheduler(scheduler), answered(scheduler) {}

  static Task<loglets::FullDisks> Get(std::shared_ptr<SharedDisks> self,
                                      Task<loglets::FullDisks> ask) {
    if (self->holds_until == Instant::Max()) {
      (void)co_await self->answered.Wait();
    } else if (self->scheduler.Now() >= self->holds_until) {
      self->holds_until = Instant::Max();
      self->full = co_await std::move(ask);
      self->holds_until = self->scheduler.Now() + kDiskAnswer / 2;
      self->answered.NotifyAll();
    }
    co_return self->full;
  }

  async::Scheduler& scheduler;
  async::Event answered;
  Instant holds_until;
  loglets::FullDisks full;
};

}  // namespace vlog::client

#endif  // VLOG_CLIENT_SHARED_DISKS_H_

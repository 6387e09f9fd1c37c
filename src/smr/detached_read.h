// A read of a replica that its caller can cancel; see async/cancellation.h.
#ifndef VLOG_SMR_DETACHED_READ_H_
#define VLOG_SMR_DETACHED_READ_H_

#include <atomic>
#include <functional>
#include <memory>
#include <utility>

#include "async/cancellation.h"
#include "smr/replica.h"

namespace vlog::smr {

// Stands between the read and the caller's two callbacks, so that neither runs after the caller has
// left. A StoredMachine is visited on its own thread, and a visit that has begun is awaited.
class DetachedRead {
 public:
  using Visit = absl::AnyInvocable<void(Lsn)>;

  // `make(visit, limit)` returns the read.
  template <typename Make>
  static Task<Status> Run(virtuallog::SharedLog& log, Visit visit, CallLimit limit, Make make) {
    const auto self = std::make_shared<DetachedRead>();
    self->visit_ = std::move(visit);
    self->cancelled_ = [read = self.get(), callers = limit.cancelled] {
      return read->state_ == State::kLeft || (callers != nullptr && (*callers)());
    };
    Visit guarded = [self](Lsn next) {
      if (self->Enter(State::kVisited)) self->visit_(next);
    };
    limit.cancelled = &self->cancelled_;
    return async::Detach(&log.tasks(), Keep(self, make(std::move(guarded), limit)), [self] {
      if (!self->Enter(State::kLeft)) return absl::OkStatus();
      self->visit_ = nullptr;
      return async::CallCancelled();
    });
  }

  static Visit WithoutLsn(absl::AnyInvocable<void()> visit) {
    return [visit = std::move(visit)](Lsn) mutable { visit(); };
  }
  static absl::AnyInvocable<void()> WithLsn(Visit visit) {
    return [visit = std::move(visit)]() mutable { visit(Lsn()); };
  }

 private:
  enum class State { kWaiting, kVisited, kLeft };

  static Task<Status> Keep(std::shared_ptr<DetachedRead> /*self*/, Task<Status> read) {
    co_return co_await std::move(read);
  }
  bool Enter(State next) {
    State waiting = State::kWaiting;
    return state_.compare_exchange_strong(waiting, next);
  }

  std::atomic<State> state_ = State::kWaiting;
  Visit visit_;
  std::function<bool()> cancelled_;
};

}  // namespace vlog::smr

#endif  // VLOG_SMR_DETACHED_READ_H_

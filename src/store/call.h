// One call on a store: its timeout, its retries during an outage, and the context of its errors.
#ifndef VLOG_STORE_CALL_H_
#define VLOG_STORE_CALL_H_

#include <memory>
#include <string>

#include "async/scheduler.h"
#include "base/effect_gate.h"
#include "store/log_session.h"

namespace vlog::blocking {

class StoreLoop;

// Without a timeout of the store, this bounds retries and the wait for handlers.
inline constexpr Duration kDefaultWait = std::chrono::seconds(30);

// What happens to a call at the store's timeout.
enum class Late {
  kFailed,      // it has no effects: it is retried until then, and fails
  kWait,        // it has none and retries by itself: it fails after its own wait and the timeout
  kUnknown,     // it has effects: it ends in kUnknown, and what it has sent goes on
  kRepeatable,  // the same, but it is retried during an outage, since its attempts are conditional
  kOnce,        // the same, but only while it certainly had no effect
  kWrite,       // it has effects, and keeps its own deadline
  kNever,       // it is awaited however long it takes
};

struct Op {
  // Errors begin with `doing` and the quoted `name`, as in "trimming log 'a'".
  Op(Late late, const char* doing = nullptr, std::string name = "",
     Duration wait = Duration(0))  // NOLINT(google-explicit-constructor)
      : late(late), doing(doing), name(std::move(name)), wait(wait) {}

  // A read that waits for new records.
  static Op Read(const LogSession& session, Duration wait) {
    return Op(wait > Duration(0) ? Late::kWait : Late::kFailed, "reading log", "", wait)
        .On(session);
  }

  // An administrative call, whose gate closes when it ends. With Late::kFailed, it is a read that
  // becomes a write if it passes the gate.
  static Op Gated(Late late, const char* doing, std::string name = "") {
    Op op(late, doing, std::move(name));
    op.gate = std::make_shared<EffectGate>();
    return op;
  }

  // Names the session's log, and keeps it from being freed until the call and its attempts end.
  [[nodiscard]] Op On(const LogSession& session) && {
    name = session.log.name();
    log = session.Hold();
    return std::move(*this);
  }

  [[nodiscard]] bool writes() const {
    return late == Late::kUnknown || late == Late::kRepeatable || late == Late::kOnce ||
           late == Late::kWrite;
  }
  [[nodiscard]] bool retries() const {
    return late == Late::kFailed || late == Late::kRepeatable || late == Late::kOnce;
  }
  [[nodiscard]] bool times_out() const { return late != Late::kWrite && late != Late::kNever; }
  [[nodiscard]] Status TimedOut() const;
  // Adds the operation to an error whose cause lies in the cluster or the disk.
  [[nodiscard]] Status Explain(const Status& error) const;

  Late late;
  const char* doing;
  std::string name;
  Duration wait;
  std::optional<Duration> timeout;  // instead of the store's
  SharedGate gate;
  virtuallog::HeldLog log;
};

// Thread rule: the loop's.
class StoreCall {
 public:
  // At the timeout the call ends, and `timed_out` gets its error.
  static std::shared_ptr<StoreCall> Begin(StoreLoop& loop, Op op,
                                          absl::AnyInvocable<void(Status)> timed_out);
  StoreCall(StoreLoop& loop, Op op);  // for Begin()

  // The task that `make()` returns, repeated as Op::late says. `cancel` may be null.
  template <typename R, typename Make>
  static Task<R> Attempt(std::shared_ptr<StoreCall> call, Make make, CancelFlag cancel) {
    if (!call->op_.retries()) return make();
    return Repeat<R>(std::move(call), std::move(make), std::move(cancel));
  }
  // Returns the error to report. Only the first call has an effect.
  Status End(const Status& result);
  [[nodiscard]] Instant deadline() const { return deadline_; }
  [[nodiscard]] bool ended() const { return ended_; }

 private:
  template <typename R, typename Make>
  static Task<R> Repeat(std::shared_ptr<StoreCall> call, Make make, CancelFlag cancel) {
    for (;;) {
      Task<R> task = make();
      R result = co_await std::move(task);
      // A wait that has ended without news is an answer.
      const Status error = internal::ToStatus(result);
      if (!env::IsTransient(error) || absl::IsDeadlineExceeded(error)) co_return result;
      bool again = co_await call->Pause(error);
      if (!again || (cancel != nullptr && *cancel)) co_return result;
    }
  }
  // False: no further attempt follows.
  Task<bool> Pause(Status error);

  StoreLoop& loop_;
  const Op op_;
  Instant deadline_ = Instant::Max();
  Instant retry_until_;
  async::TimerId timer_ = 0;
  Status last_error_;
  std::shared_ptr<void> epoch_;  // of a write
  std::optional<env::Retry> retry_;
  bool pausing_ = false;
  bool maybe_done_ = false;  // by an earlier attempt
  bool refused_ = false;     // the last attempt failed although the cluster was available
  bool ended_ = false;
};

}  // namespace vlog::blocking

#endif  // VLOG_STORE_CALL_H_

// The attempts of one trim during an outage.
#ifndef VLOG_STORE_REPEATED_TRIM_H_
#define VLOG_STORE_REPEATED_TRIM_H_

#include <memory>
#include <string>

#include "store/call.h"
#include "virtuallog/shared_log.h"

namespace vlog::blocking {

// All attempts have the limit that the first one has found, so none reaches a record that was
// appended after the call has ended.
class RepeatedTrim {
 public:
  RepeatedTrim(const std::string& log, Lsn to, bool force)
      : state_(std::make_shared<State>(
            State{Op::Gated(Late::kRepeatable, "trimming log", log), to, force})) {}

  [[nodiscard]] const Op& op() const { return state_->op; }

  // Copies share their state. `log` outlives the task.
  Task<StatusOr<Lsn>> operator()(virtuallog::SharedLog& log) const { return Attempt(state_, &log); }

 private:
  struct State {
    Op op;
    Lsn to;
    bool force = false;
    bool lost = false;  // an attempt has ended in kUnknown
  };

  static Task<StatusOr<Lsn>> Attempt(std::shared_ptr<State> state, virtuallog::SharedLog* log) {
    const StatusOr<Lsn> limit = co_await log->LimitTrim(state->to);
    VLOG_CO_RETURN_IF_ERROR(limit);
    const Status wanted = PassGate(state->op.gate);
    VLOG_CO_RETURN_IF_ERROR(wanted);
    state->to = *limit;
    Task<StatusOr<Lsn>> trim = state->force ? log->ForceTrim(*limit) : log->Trim(*limit);
    const StatusOr<Lsn> point = co_await std::move(trim);
    state->lost = state->lost || absl::IsUnknown(point.status());
    co_return point.ok() && state->lost ? virtuallog::AfterLostTrim(*limit, *point) : point;
  }

  std::shared_ptr<State> state_;
};

}  // namespace vlog::blocking

#endif  // VLOG_STORE_REPEATED_TRIM_H_

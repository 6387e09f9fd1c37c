// The attempts of one trim during an outage.
#ifndef VLOG_STORE_REPEATED_TRIM_H_
#define VLOG_STORE_REPEATED_TRIM_H_

#include <memory>

#include "virtuallog/shared_log.h"

namespace vlog::blocking {

// All attempts have the limit that the first one has found, so none reaches a record that was
// appended after the call began to trim.
class RepeatedTrim {
 public:
  RepeatedTrim(Lsn to, bool force) : state_(std::make_shared<State>(State{to, force})) {}

  // Copies share their state. `log` outlives the task.
  Task<StatusOr<Lsn>> operator()(virtuallog::SharedLog& log) const { return Attempt(state_, &log); }

 private:
  struct State {
    Lsn to;
    bool force = false;
    bool lost = false;  // an attempt has ended in kUnknown
  };

  static Task<StatusOr<Lsn>> Attempt(std::shared_ptr<State> state, virtuallog::SharedLog* log) {
    const StatusOr<Lsn> limit = co_await log->LimitTrim(state->to);
    VLOG_CO_RETURN_IF_ERROR(limit);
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

// Durable workflows for programs without coroutines. Store::OpenWorkflows() opens them.
#ifndef VLOG_STORE_WORKFLOWS_H_
#define VLOG_STORE_WORKFLOWS_H_

#include <atomic>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "flow/run_state.h"

namespace vlog {

namespace blocking {
class StoreLoop;
}  // namespace blocking

namespace flow {

struct Answer;
struct Call;

// From a workflow: it has failed, and its undos are to run. From a step: no more tries.
Status Failed(const std::string& reason);
// Also true of the error of a step that has no tries left.
bool IsFailed(const Status& status);

struct StepOptions {
  // Gets the step's key if the run fails or is cancelled, and must accept that the step did
  // nothing. It is called after the workflow function has returned, so capture by value.
  std::function<Status(const std::string& key)> undo;
  uint32_t tries = 0;                  // 0: no limit
  Duration timeout = kDefaultTimeout;  // of each try
};

// What a workflow function gets. The function is called again and again, and has to make the same
// calls in the same order each time. It returns at once any error of these calls other than
// IsFailed(): that unwinds the function, and all later calls fail too. One thread at a time.
class Run {
 public:
  // Any duration of std::chrono. One that Duration cannot hold, such as hours::max(), is forever.
  struct Span {
    template <typename Rep, typename Period>
    Span(std::chrono::duration<Rep, Period> time)  // NOLINT(google-explicit-constructor)
        : value(std::chrono::duration<double>(time) >= Duration::max()
                    ? Duration::max()
                    : std::chrono::duration_cast<Duration>(time)) {}
    Duration value;
  };
  using StepFunction = std::function<StatusOr<std::string>(const std::string& key)>;

  // The journaled result. If there is none, it calls `step` with an idempotency key; an error or
  // an exception is a failed try.
  StatusOr<std::string> Step(const std::string& name, const StepFunction& step,
                             StepOptions options = {});
  Status Sleep(Span time);
  // The value of the oldest signal of this name, or none after the timeout.
  StatusOr<std::optional<std::string>> Wait(const std::string& signal,
                                            Span timeout = Duration::max());
  [[nodiscard]] const std::string& id() const { return id_; }

 private:
  friend class Executor;
  Run(std::string id, std::function<Answer(Call)> ask) : id_(std::move(id)), ask_(std::move(ask)) {}

  const std::string id_;
  const std::function<Answer(Call)> ask_;
  uint32_t calls_ = 0;
  std::map<uint32_t, std::function<Status(const std::string&)>> undos_;  // by call
};

// Any error other than Failed(), and any exception, parks the run.
using Function = std::function<StatusOr<std::string>(Run& run, const std::string& input)>;

}  // namespace flow

// Safe to call from any thread, except Define(). Errors are those of flow::Client: kNotFound for
// an unknown run, and kFailedPrecondition for one that has finished.
class Workflows {
 public:
  Workflows(std::shared_ptr<blocking::StoreLoop> loop, uint64_t id);
  Workflows(const Workflows&) = delete;
  Workflows& operator=(const Workflows&) = delete;
  // REQUIRES: Work() has returned.
  ~Workflows();

  // Before Work(). kAlreadyExists: the name is defined.
  Status Define(const std::string& name, flow::Function function);
  // Executes runs of the defined workflows. OK after Stop(), or when the store is closed.
  Status Work(flow::WorkOptions options = {});
  // Makes Work() return once the steps in progress have ended, also if it is called later. Other
  // workers continue the runs.
  void Stop();

  // False: a run with this ID existed, and nothing was changed.
  StatusOr<bool> Start(const std::string& workflow, const std::string& id,
                       const std::string& input = "", flow::StartOptions options = {});
  // A signal with the name and the `signal_id` of an earlier one is dropped.
  Status Signal(const std::string& id, const std::string& name, const std::string& value = "",
                const std::string& signal_id = "");
  // `force` ends the run at once, without its undos.
  Status Cancel(const std::string& id, bool force = false);
  // Resumes a parked run, or ends a backoff. False: there was neither.
  StatusOr<bool> Retry(const std::string& id);

  // Waits for the run's result. IsFailed(): it has failed or was cancelled. kFailedPrecondition:
  // it is parked. kDeadlineExceeded: it has not finished within `wait`.
  StatusOr<std::string> Result(const std::string& id, Duration wait = Duration::max());
  StatusOr<flow::RunInfo> Describe(const std::string& id);
  // Oldest first, without their values and journals.
  StatusOr<std::vector<flow::RunInfo>> List(std::optional<flow::RunStatus> status = std::nullopt);

 private:
  template <typename R, typename Call>
  R With(Call call);

  const std::shared_ptr<blocking::StoreLoop> loop_;
  const uint64_t id_;
  std::map<std::string, flow::Function> functions_;
  std::atomic<bool> stopped_ = false;
};

}  // namespace vlog

#endif  // VLOG_STORE_WORKFLOWS_H_

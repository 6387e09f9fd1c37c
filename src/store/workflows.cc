#include "store/workflows.h"

#include <thread>  // lint: allow(determinism-thread): see UserThread

#include "absl/cleanup/cleanup.h"
#include "base/payload.h"
#include "smr/catch_all.h"
#include "store/flow_handles.h"
#include "store/handles.h"
#include "store/local_replays.h"

namespace vlog {

namespace flow {
namespace {

using Op = Call::Op;
using What = Answer::What;

constexpr char kFailedPayload[] = "vlog/flow-failed";

Status Unwinding() {
  return absl::CancelledError(
      "the workflow run is suspended; return this status from the workflow");
}

// Calls a step or an undo, and says how it ended.
template <typename Code>
Call Attempt(const Code& code) {
  StatusOr<std::string> result;
  Status threw = smr::CatchAll("it", [&] { result = code(); });
  if (threw.ok() && result.ok()) return {Op::kStepDone, "", *std::move(result)};
  Status error = threw.ok() ? result.status() : threw;
  return {IsFailed(error) ? Op::kStepFailed : Op::kStepError, "", Message(error)};
}

}  // namespace

Status Failed(const std::string& reason) {
  return WithPayload(absl::AbortedError(reason), kFailedPayload);
}

bool IsFailed(const Status& status) { return status.GetPayload(kFailedPayload).has_value(); }

StatusOr<std::string> Run::Step(const std::string& name, const StepFunction& step,
                                StepOptions options) {
  Op op = options.undo ? Op::kStepWithUndo : Op::kStep;
  if (options.undo) undos_[calls_] = std::move(options.undo);
  ++calls_;
  Answer answer = ask_({op, name, "", options.tries, options.timeout});
  if (answer.what == What::kExecute) answer = ask_(Attempt([&] { return step(answer.text); }));
  if (answer.what == What::kValue) return std::move(answer.text);
  if (answer.what == What::kFailed) return Failed("the step '" + name + "' failed: " + answer.text);
  return Unwinding();
}

Status Run::Sleep(Span time) {
  ++calls_;
  return ask_({.op = Op::kSleep, .time = time.value}).what == What::kNothing ? Status()
                                                                             : Unwinding();
}

StatusOr<std::optional<std::string>> Run::Wait(const std::string& signal, Span timeout) {
  ++calls_;
  Answer answer = ask_({.op = Op::kWait, .name = signal, .time = timeout.value});
  if (answer.what == What::kValue) return std::optional(std::move(answer.text));
  if (answer.what == What::kNothing) return std::optional<std::string>();
  return Unwinding();
}

// One thread of a worker.
class Executor {
 public:
  Executor(blocking::StoreLoop& loop, blocking::HandleId worker) : loop_(loop), worker_(worker) {}

  Status Work(const std::map<std::string, Function>& functions) {
    for (;;) {
      auto next = loop_.Run<StatusOr<Assignment>>(Late::kNever, [this, thread = env::ThisThread()] {
        return store::WorkerHandle::Next(&loop_, worker_, Duration::max(), nullptr, thread);
      });
      if (absl::IsCancelled(next.status())) return absl::OkStatus();
      if (!next.ok() || next->ticket == 0) return next.status();
      replays_.Begin(*next);
      Execute(functions.at(next->workflow), *next);
    }
  }

 private:
  using Late = blocking::StoreLoop::Late;

  Answer Ask(uint64_t ticket, Call call) {
    std::vector<Call> replayed;
    if (auto answer = replays_.Answer(ticket, call, &replayed)) return *std::move(answer);
    auto ask = [&] {
      return store::WorkerHandle::Ask(&loop_, worker_, ticket, std::move(replayed),
                                      std::move(call));
    };
    return loop_.Run<StatusOr<Answer>>(Late::kNever, ask).value_or(Answer());
  }

  void Execute(const Function& function, const Assignment& task) {
    Run run(task.id, [this, &task](Call call) { return Ask(task.ticket, std::move(call)); });
    StatusOr<std::string> result;
    Status threw = smr::CatchAll("the workflow", [&] { result = function(run, task.input); });
    Call end{Op::kThrow, "", threw.ok() ? result.status().ToString() : Message(threw)};
    if (result.ok()) {
      end = {Op::kReturn, "", *std::move(result)};
    } else if (IsFailed(result.status())) {
      end = {Op::kFail, "", Message(result.status())};
    }
    for (Answer answer = Ask(task.ticket, std::move(end)); answer.what == What::kUndo;) {
      auto undo = [&]() -> StatusOr<std::string> {
        Status undone = run.undos_.at(answer.index)(answer.text);
        VLOG_RETURN_IF_ERROR(undone);
        return "";
      };
      answer = Ask(task.ticket, Attempt(undo));
    }
  }

  blocking::StoreLoop& loop_;
  const blocking::HandleId worker_;
  store::LocalReplays replays_;
};

}  // namespace flow

using UserThread = std::jthread;  // lint: allow(determinism-thread): steps block, outside the loop

Workflows::Workflows(std::shared_ptr<blocking::StoreLoop> loop, uint64_t id)
    : loop_(std::move(loop)), id_(id) {}

Workflows::~Workflows() { store::ReleaseHandle(*loop_, id_); }

template <typename R, typename Call>
R Workflows::With(Call call) {
  return loop_->Run<R>(store::FlowsHandle::OpOf<R>(),
                       [&] { return store::FlowsHandle::With<R>(loop_.get(), id_, call); });
}

Status Workflows::Define(const std::string& name, flow::Function function) {
  Status valid = flow::CheckName("the name of a workflow", name);
  VLOG_RETURN_IF_ERROR(valid);
  if (functions_.emplace(name, std::move(function)).second) return absl::OkStatus();
  return absl::AlreadyExistsError("the workflow '" + name + "' is already defined");
}

Status Workflows::Work(flow::WorkOptions options) {
  std::vector<std::string> names;
  names.reserve(functions_.size());
  for (const auto& [name, function] : functions_) names.push_back(name);
  auto worker = loop_->Run<StatusOr<blocking::HandleId>>(blocking::StoreLoop::Late::kNever, [&] {
    return store::WorkerHandle::Open(loop_.get(), id_, names, options);
  });
  VLOG_RETURN_IF_ERROR(worker);
  if (stopped_) Stop();
  std::vector<Status> results(options.threads);
  Status started = smr::CatchAll("starting a thread", [&] {
    std::vector<UserThread> threads;  // which are joined here
    auto stop_on_error = absl::MakeCleanup([&] {
      if (threads.size() < results.size()) Stop();
    });
    for (Status& result : results) {
      threads.emplace_back([&] { result = flow::Executor(*loop_, *worker).Work(functions_); });
    }
  });
  store::ReleaseHandle(*loop_, *worker);
  for (const Status& result : results) started.Update(result);
  return started;
}

void Workflows::Stop() {
  stopped_ = true;
  loop_->Post([loop = loop_.get(), id = id_] {
    auto handle = loop->Find<store::FlowsHandle>(id);
    if (handle == nullptr) return;
    for (const std::weak_ptr<flow::Worker>& weak : handle->workers) {
      if (std::shared_ptr<flow::Worker> worker = weak.lock()) worker->Stop();
    }
  });
}

StatusOr<bool> Workflows::Start(const std::string& workflow, const std::string& id,
                                const std::string& input, flow::StartOptions options) {
  return With<StatusOr<bool>>([&](flow::Client& client, Instant deadline) {
    return client.Start({id, workflow, input, 0, options.keep}, deadline);
  });
}

Status Workflows::Signal(const std::string& id, const std::string& name, const std::string& value,
                         const std::string& signal_id) {
  return With<Status>([&](flow::Client& client, Instant deadline) {
    return client.Send({id, {name, value}, signal_id}, deadline);
  });
}

Status Workflows::Cancel(const std::string& id, bool force) {
  return With<Status>([&](flow::Client& client, Instant deadline) {
    return client.Cancel({id, force}, deadline);
  });
}

StatusOr<bool> Workflows::Retry(const std::string& id) {
  return With<StatusOr<bool>>(
      [&](flow::Client& client, Instant deadline) { return client.Retry(id, deadline); });
}

StatusOr<std::string> Workflows::Result(const std::string& id, Duration wait) {
  auto run = loop_->Run<StatusOr<flow::RunInfo>>(blocking::StoreLoop::Late::kNever, [&] {
    return store::FlowsHandle::Await(loop_.get(), id_, id, wait, nullptr);
  });
  VLOG_RETURN_IF_ERROR(run);
  if (run->state.status == flow::RunStatus::kDone) return std::move(run->state.result);
  if (run->state.finished()) return flow::Failed(run->reason);
  return absl::FailedPreconditionError("the workflow run '" + id + "' is parked: " + run->reason);
}

StatusOr<flow::RunInfo> Workflows::Describe(const std::string& id) {
  return With<StatusOr<flow::RunInfo>>(
      [&](flow::Client& client, Instant deadline) { return client.Describe(id, deadline); });
}

StatusOr<std::vector<flow::RunInfo>> Workflows::List(std::optional<flow::RunStatus> status) {
  return With<StatusOr<std::vector<flow::RunInfo>>>(
      [&](flow::Client& client, Instant deadline) { return client.List(status, deadline); });
}

}  // namespace vlog

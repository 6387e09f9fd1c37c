// The operations on workflows and their workers.
#include "c/op.h"
#include "c/vlog_flow.h"
#include "store/flow_handles.h"
#include "store/local_replays.h"

struct vlog_flows : vlog::c::OnLoop {};
struct vlog_worker : vlog::c::OnLoop {
  std::shared_ptr<vlog::store::LocalReplays> replays =
      std::make_shared<vlog::store::LocalReplays>();
};

namespace vlog::c {
namespace {

using store::FlowsHandle;
using store::WorkerHandle;

static_assert(VLOG_THROW == static_cast<int>(flow::Call::Op::kThrow));
static_assert(VLOG_UNWIND == static_cast<int>(flow::Answer::What::kUnwind));

Duration FlowTime(uint64_t millis) {
  constexpr uint64_t kLongest = Duration::max() / std::chrono::milliseconds(1);
  return millis >= kLongest ? Duration::max() : std::chrono::milliseconds(millis);
}

// Runs `call(flow::Client&, Instant deadline)`, which returns a Task<StatusOr<T>>.
template <typename T, typename Call, typename Convert>
StatusOr<vlog_op*> BeginOnFlows(vlog_flows* flows, Call call, Convert convert) {
  if (flows == nullptr) return Missing("flows");
  auto make = [loop = flows->loop.get(), id = flows->id, call](const auto&) {
    return FlowsHandle::With<StatusOr<T>>(loop, id, call);
  };
  return BeginTask<T>(flows->loop, FlowsHandle::OpOf<StatusOr<T>>(), std::move(make), convert);
}

// The same for a Task<Status>.
template <typename Call>
StatusOr<vlog_op*> BeginOnFlows(vlog_flows* flows, Call call) {
  if (flows == nullptr) return Missing("flows");
  return BeginTask(flows->loop, FlowsHandle::OpOf<Status>(),
                   [loop = flows->loop.get(), id = flows->id, call] {
                     return FlowsHandle::With<Status>(loop, id, call);
                   });
}

Outcome OutcomeOfFlag(bool flag) { return {.what = flag ? 1 : 0}; }

Outcome OutcomeOfEnd(flow::RunInfo run) {
  Outcome outcome{.text = flow::NameOf(run.state.status)};
  bool done = run.state.status == flow::RunStatus::kDone;
  outcome.records.data = std::move(done ? run.state.result : run.reason);
  return outcome;
}

Outcome OutcomeOfAnswer(flow::Answer answer) {
  Outcome outcome{.lsn = Lsn(answer.index), .what = static_cast<int>(answer.what)};
  outcome.records.data = std::move(answer.text);
  return outcome;
}

}  // namespace

// C linkage makes these the functions of the header, whatever the namespace.
extern "C" {

vlog_op* vlog_flows_open(vlog_log* log) {
  return Guarded([=]() -> StatusOr<vlog_op*> {
    if (log == nullptr) return Missing("log");
    StoreLoop* loop = log->log->loop().get();
    auto make = [loop, session = log->log->session()](const auto&) {
      return FlowsHandle::Open(loop, session);
    };
    return BeginTask<HandleId>(log->log->loop(),
                               OnLog(Late::kFailed, "opening the workflows of log", log), make,
                               [loop](HandleId id) { return KeptAs<vlog_flows>(loop, id); });
  });
}

vlog_op* vlog_flows_start(vlog_flows* flows, const char* workflow, const char* id,
                          const void* input, size_t size, uint64_t keep_ms) {
  return Guarded([=]() -> StatusOr<vlog_op*> {
    StatusOr<std::string> bytes = TakeBytes(input, size);
    VLOG_RETURN_IF_ERROR(bytes);
    flow::StartRun start{TextOr(id), TextOr(workflow), *std::move(bytes), 0,
                         keep_ms == 0 ? flow::StartOptions().keep : FlowTime(keep_ms)};
    auto call = [start](flow::Client& client, Instant end) { return client.Start(start, end); };
    return BeginOnFlows<bool>(flows, std::move(call), OutcomeOfFlag);
  });
}

vlog_op* vlog_flows_signal(vlog_flows* flows, const char* id, const char* name, const void* value,
                           size_t size, const char* signal_id) {
  return Guarded([=]() -> StatusOr<vlog_op*> {
    StatusOr<std::string> bytes = TakeBytes(value, size);
    VLOG_RETURN_IF_ERROR(bytes);
    flow::SignalRun signal{TextOr(id), {TextOr(name), *std::move(bytes)}, TextOr(signal_id)};
    return BeginOnFlows(
        flows, [signal](flow::Client& client, Instant end) { return client.Send(signal, end); });
  });
}

vlog_op* vlog_flows_cancel(vlog_flows* flows, const char* id, int force) {
  return Guarded([=] {
    flow::CancelRun cancel{TextOr(id), force != 0};
    return BeginOnFlows(
        flows, [cancel](flow::Client& client, Instant end) { return client.Cancel(cancel, end); });
  });
}

vlog_op* vlog_flows_retry(vlog_flows* flows, const char* id) {
  return Guarded([=] {
    auto call = [run = TextOr(id)](flow::Client& client, Instant end) {
      return client.Retry(run, end);
    };
    return BeginOnFlows<bool>(flows, call, OutcomeOfFlag);
  });
}

vlog_op* vlog_flows_result(vlog_flows* flows, const char* id, uint32_t wait_ms) {
  return Guarded([=]() -> StatusOr<vlog_op*> {
    if (flows == nullptr) return Missing("flows");
    auto make = [loop = flows->loop.get(), handle = flows->id, run = TextOr(id),
                 wait_ms](const blocking::CancelFlag& cancel) {
      return FlowsHandle::Await(loop, handle, run, WaitOf(wait_ms), cancel);
    };
    return BeginTask<flow::RunInfo>(flows->loop, Late::kNever, make, OutcomeOfEnd);
  });
}

vlog_op* vlog_flows_describe(vlog_flows* flows, const char* id) {
  return Guarded([=] {
    auto call = [run = TextOr(id)](flow::Client& client, Instant end) {
      return client.Describe(run, end);
    };
    return BeginOnFlows<flow::RunInfo>(flows, call, [](const flow::RunInfo& run) {
      return Outcome{.text = flow::RunJson(run, /*details=*/true)};
    });
  });
}

vlog_op* vlog_flows_list(vlog_flows* flows, const char* status) {
  return Guarded([=]() -> StatusOr<vlog_op*> {
    std::optional<flow::RunStatus> only;
    if (status != nullptr) {
      StatusOr<flow::RunStatus> parsed = flow::ParseRunStatus(status);
      VLOG_RETURN_IF_ERROR(parsed);
      only = *parsed;
    }
    using Runs = std::vector<flow::RunInfo>;
    auto call = [only](flow::Client& client, Instant end) { return client.List(only, end); };
    return BeginOnFlows<Runs>(
        flows, call, [](const Runs& runs) { return Outcome{.text = flow::RunsJson(runs)}; });
  });
}

vlog_op* vlog_flows_close(vlog_flows* flows) { return CloseKept(flows); }

void vlog_flows_free(vlog_flows* flows) { FreeKept(flows); }

vlog_op* vlog_worker_open(vlog_flows* flows, const void* names, const size_t* sizes, size_t count,
                          uint32_t threads, uint32_t lease_ms) {
  return Guarded([=]() -> StatusOr<vlog_op*> {
    if (flows == nullptr) return Missing("flows");
    StatusOr<Records> workflows = ViewRecords(names, sizes, count);
    VLOG_RETURN_IF_ERROR(workflows);
    flow::WorkOptions options{.threads = threads};
    if (lease_ms != 0) options.lease = WaitOf(lease_ms);
    StoreLoop* loop = flows->loop.get();
    auto make = [loop, id = flows->id, served = ToStrings(*workflows), options](const auto&) {
      return WorkerHandle::Open(loop, id, served, options);
    };
    return BeginTask<HandleId>(flows->loop, Late::kNever, make,
                               [loop](HandleId id) { return KeptAs<vlog_worker>(loop, id); });
  });
}

vlog_op* vlog_worker_next(vlog_worker* worker, uint32_t wait_ms) {
  return Guarded([=]() -> StatusOr<vlog_op*> {
    if (worker == nullptr) return Missing("worker");
    StoreLoop* loop = worker->loop.get();
    HandleId id = worker->id;
    auto make = [=, thread = env::ThisThread()](const blocking::CancelFlag& cancel) {
      return WorkerHandle::Next(loop, id, WaitOf(wait_ms), cancel, thread);
    };
    auto convert = [loop, id, replays = worker->replays](const flow::Assignment& task) {
      Outcome outcome = ToOutcome(Lsn(task.ticket));
      if (task.ticket == 0) return outcome;
      for (const std::string* each : {&task.workflow, &task.id, &task.input}) {
        outcome.records.Add(*each);
      }
      replays->Begin(task);
      outcome.undo = [loop, id, replays, ticket = task.ticket] {
        replays->Forget(ticket);
        if (auto handle = loop->Find<WorkerHandle>(id)) handle->worker->Return(ticket);
      };
      return outcome;
    };
    return BeginTask<flow::Assignment>(worker->loop, Late::kNever, make, convert);
  });
}

vlog_op* vlog_worker_call(vlog_worker* worker, uint64_t ticket, int call, const char* name,
                          const void* value, size_t size, uint32_t tries, uint64_t ms) {
  return Guarded([=]() -> StatusOr<vlog_op*> {
    if (worker == nullptr) return Missing("worker");
    if (call < VLOG_STEP || call > VLOG_THROW) {
      return absl::InvalidArgumentError(
          "vlog_worker_call: the argument 'call' must be a value from VLOG_STEP to VLOG_THROW");
    }
    StatusOr<std::string> bytes = TakeBytes(value, size);
    VLOG_RETURN_IF_ERROR(bytes);
    flow::Call asked{static_cast<flow::Call::Op>(call), TextOr(name), *std::move(bytes), tries,
                     ms == 0 && call <= VLOG_STEP_WITH_UNDO ? flow::kDefaultTimeout : FlowTime(ms)};
    std::vector<flow::Call> replayed;
    if (auto answer = worker->replays->Answer(ticket, asked, &replayed))
      return EndedOp(OutcomeOfAnswer(*std::move(answer)));
    auto make = [loop = worker->loop.get(), id = worker->id, ticket, replayed = std::move(replayed),
                 asked = std::move(asked)](const auto&) mutable {
      return WorkerHandle::Ask(loop, id, ticket, std::move(replayed), std::move(asked));
    };
    return BeginTask<flow::Answer>(worker->loop, Late::kNever, std::move(make), OutcomeOfAnswer);
  });
}

vlog_op* vlog_worker_stop(vlog_worker* worker) {
  return Guarded([=]() -> StatusOr<vlog_op*> {
    if (worker == nullptr) return Missing("worker");
    return BeginTask(worker->loop, Late::kNever, [loop = worker->loop.get(), id = worker->id] {
      return WorkerHandle::Stop(loop, id);
    });
  });
}

vlog_op* vlog_worker_close(vlog_worker* worker) { return CloseKept(worker, /*at_once=*/true); }

void vlog_worker_free(vlog_worker* worker) { FreeKept(worker); }

}  // extern "C"

}  // namespace vlog::c

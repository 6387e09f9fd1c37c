#include "flow/client.h"

#include <algorithm>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"

namespace vlog::flow {
namespace {

constexpr Duration kLookAgain = std::chrono::milliseconds(500);  // at the replica and the caller
// A wait that has no time left still gets this long to see the current state.
constexpr Duration kLeastSync = std::chrono::seconds(2);

Status ClientClosed() { return absl::CancelledError("the workflow client is closed"); }

bool IsHeartbeat(std::string_view bytes) {
  std::optional<Command> command = DecodeCommand(bytes);
  return command && std::holds_alternative<Heartbeat>(*command);
}

bool SnapshotIsDue(const smr::ReplicaStatus& status) {
  return !status.differs && status.commands_to_replay > status.image_due_after;
}

}  // namespace

smr::ReplicaOptions Client::DefaultOptions() {
  return {.image_every_bytes = 4 << 20,
          .image_grace = std::chrono::seconds(1),
          .passive = true,
          .is_urgent = IsHeartbeat};
}

Client::Client(virtuallog::SharedLog& log, bool reads_only)
    : log_(log),
      env_(log.env()),
      scheduler_(log.env().scheduler()),
      reads_only_(reads_only),
      assigned_(scheduler_) {
  machine_.on_change = [this](const RunState* run) { OnChange(run); };
}

Task<StatusOr<std::shared_ptr<Client>>> Client::Open(virtuallog::SharedLog& log,
                                                     smr::ReplicaOptions options) {
  auto client = std::make_shared<Client>(log, options.only_reads || log.read_only());
  auto replica = co_await smr::Replica::Start(log, client->machine_, options);
  VLOG_CO_RETURN_IF_ERROR(replica);
  client->replica_ = *std::move(replica);
  co_return client;
}

Task<StatusOr<bool>> Client::Start(StartRun start, Instant deadline) {
  Status valid = CheckName("the name of a workflow", start.workflow);
  valid.Update(CheckName("the ID of a run", start.id));
  valid.Update(CheckValue("the input", start.input));
  if (start.keep < std::chrono::seconds(1)) {
    valid.Update(absl::InvalidArgumentError(
        "'keep' must be at least one second; it is how long a finished workflow run is retained"));
  }
  VLOG_CO_RETURN_IF_ERROR(valid);
  start.nonce = log_.env().RandomId();
  Command command(std::move(start));
  StatusOr<std::string> result = co_await Propose(std::move(command), deadline);
  VLOG_CO_RETURN_IF_ERROR(result);
  co_return !result->empty();
}

Task<Status> Client::Send(SignalRun signal, Instant deadline) {
  if (signal.signal_id.empty()) signal.signal_id = absl::StrCat(absl::Hex(log_.env().RandomId()));
  Status valid = CheckName("the ID of a run", signal.id);
  valid.Update(CheckName("the name of a signal", signal.signal.name));
  valid.Update(CheckName("the ID of a signal", signal.signal_id));
  valid.Update(CheckValue("the signal", signal.signal.value));
  VLOG_CO_RETURN_IF_ERROR(valid);
  // Signals of different names may share an ID.
  signal.signal_id += '\n' + signal.signal.name;
  Command command(std::move(signal));
  StatusOr<std::string> result = co_await Propose(std::move(command), deadline);
  co_return result.status();
}

Task<Status> Client::Cancel(CancelRun cancel, Instant deadline) {
  Status valid = CheckName("the ID of a run", cancel.id);
  VLOG_CO_RETURN_IF_ERROR(valid);
  std::shared_ptr<Client> self = shared_from_this();
  Command command(cancel);
  StatusOr<std::string> result = co_await Propose(std::move(command), deadline);
  VLOG_CO_RETURN_IF_ERROR(result);
  // The command has no effect on a run that was parked during its compensation.
  const RunState* run = machine_.Find(cancel.id);
  if (run == nullptr || run->status != RunStatus::kParked) co_return absl::OkStatus();
  StatusOr<bool> resumed = co_await Retry(cancel.id, deadline);
  run = machine_.Find(cancel.id);
  co_return run != nullptr && run->finished() ? absl::OkStatus() : resumed.status();
}

Task<StatusOr<bool>> Client::Retry(std::string id, Instant deadline) {
  Status valid = CheckName("the ID of a run", id);
  VLOG_CO_RETURN_IF_ERROR(valid);
  Command command(RetryRun{std::move(id)});
  StatusOr<std::string> result = co_await Propose(std::move(command), deadline);
  VLOG_CO_RETURN_IF_ERROR(result);
  co_return !result->empty();
}

Task<StatusOr<RunInfo>> Client::Await(std::string id, Wait wait) {
  std::shared_ptr<Client> self = shared_from_this();
  std::shared_ptr<async::Event> ended = awaited_[id].lock();
  if (ended == nullptr) awaited_[id] = ended = std::make_shared<async::Event>(scheduler_);
  auto forget = absl::MakeCleanup([&] {
    if (ended.use_count() == 1) awaited_.erase(id);
  });
  // A run that is seen to finish needs no Sync(). Any other verdict may be out of date.
  bool synced = false, seen_unfinished = false;
  for (;;) {
    const RunState* run = machine_.Find(id);
    bool rests = run == nullptr || run->finished() || run->status == RunStatus::kParked;
    if (rests && (synced || (seen_unfinished && run != nullptr && run->finished()))) {
      if (run == nullptr) co_return NoSuchRun(id);
      co_return machine_.Describe(*run, /*details=*/true);
    }
    if (!rests && health().ok() && log_.known_chain()->ended() &&
        replica_->status().position >= log_.known_chain()->last().base) {
      co_return absl::FailedPreconditionError("the log is permanently sealed, so the run '" + id +
                                              "' cannot finish");
    }
    synced = rests || (!synced && scheduler_.Now() >= wait.deadline && !seen_unfinished);
    seen_unfinished = seen_unfinished || !rests;
    Status waited;
    if (synced) {
      waited = co_await Sync(std::max(wait.deadline, scheduler_.Now() + kLeastSync));
    } else {
      waited = co_await WaitFor(ended.get(), wait);
    }
    if (!synced && absl::IsDeadlineExceeded(waited)) {
      run = machine_.Find(id);
      std::string why = run == nullptr ? "" : machine_.Describe(*run, /*details=*/false).reason;
      co_return absl::DeadlineExceededError(
          absl::StrCat("the run '", id, "' has not finished yet", why.empty() ? "" : ": ", why));
    }
    VLOG_CO_RETURN_IF_ERROR(waited);
  }
}

Task<StatusOr<RunInfo>> Client::Describe(std::string id, Instant deadline) {
  std::shared_ptr<Client> self = shared_from_this();
  Status synced = co_await Sync(deadline);
  VLOG_CO_RETURN_IF_ERROR(synced);
  const RunState* run = machine_.Find(id);
  if (run == nullptr) co_return NoSuchRun(id);
  co_return machine_.Describe(*run, /*details=*/true);
}

Task<StatusOr<std::vector<RunInfo>>> Client::List(std::optional<RunStatus> status,
                                                  Instant deadline) {
  std::shared_ptr<Client> self = shared_from_this();
  Status synced = co_await Sync(deadline);
  VLOG_CO_RETURN_IF_ERROR(synced);
  std::map<Lsn, const RunState*> chosen;
  for (const auto& [id, run] : machine_.runs()) {
    if (!status || run->status == *status) chosen[run->start] = run.get();
  }
  std::vector<RunInfo> runs;
  runs.reserve(chosen.size());
  for (const auto& [start, run] : chosen) runs.push_back(machine_.Describe(*run, false));
  co_return runs;
}

Task<void> Client::Close(Instant deadline) {
  constexpr Duration kFinishSnapshot = std::chrono::seconds(30);
  std::shared_ptr<Client> self = shared_from_this();
  if (std::exchange(closing_, true)) co_return;
  OnChange(nullptr);
  co_await replica_->FinishImage(std::min(deadline, scheduler_.Now() + kFinishSnapshot));
  replica_.reset();
}

Task<StatusOr<std::string>> Client::Propose(Command command, Instant deadline) {
  std::shared_ptr<Client> self = shared_from_this();
  std::string bytes = EncodeCommand(command);
  bool of_worker = command.index() >= Command(Heartbeat()).index();
  env::Retry retry(env_);
  for (bool unknown = false;;) {
    StatusOr<std::string> result = ClientClosed();
    if (!closing_) result = co_await replica_->Propose(bytes, deadline);
    if (result.ok()) co_return DecodeResult(*result);
    Status error = result.status();
    unknown = unknown || absl::IsUnknown(error);
    bool passes = env::IsTransient(error);
    if (absl::IsResourceExhausted(error)) {
      passes = of_worker || closing_ || SnapshotIsDue(replica_->status());
    }
    Status slept = error;
    if (passes && scheduler_.Now() < deadline) slept = co_await retry.Pause(deadline);
    if (slept.ok()) continue;
    co_return unknown ? absl::UnknownError(error.message()) : error;
  }
}

Task<Status> Client::WaitFor(async::Event* event, Wait wait) {
  if (Status healthy = health(); !healthy.ok()) co_return healthy;
  if (scheduler_.Now() >= wait.deadline)
    co_return absl::DeadlineExceededError("timed out waiting for workflow activity");
  Status waited = co_await event->Wait(std::min(wait.deadline, scheduler_.Now() + kLookAgain));
  if (wait.abandoned != nullptr && *wait.abandoned) {
    co_return absl::CancelledError("the caller cancelled the wait");
  }
  co_return absl::IsDeadlineExceeded(waited) ? absl::OkStatus() : waited;
}

Status Client::health() const {
  if (closing_ || log_.closing()) return ClientClosed();
  return replica_->ended();
}

void Client::OnChange(const RunState* run) {
  auto notify = [](const std::weak_ptr<async::Event>& weak) {
    if (auto event = weak.lock()) event->NotifyAll();
  };
  if (run == nullptr || run->owner != 0) assigned_.NotifyAll();
  if (run == nullptr) {
    for (const auto& [id, event] : awaited_) notify(event);
  } else if (auto it = awaited_.find(run->id); it != awaited_.end()) {
    if (run->status >= RunStatus::kParked) notify(it->second);
  }
}

// A replica that only reads has applied what the log held when it started.
Task<Status> Client::Sync(Instant deadline) {
  if (closing_ || reads_only_) co_return health();
  co_return co_await replica_->Sync(deadline);
}

}  // namespace vlog::flow

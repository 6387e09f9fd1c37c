#include "flow/worker.h"

#include <algorithm>

namespace vlog::flow {
namespace {

constexpr uint32_t kMostThreads = 4096;
constexpr size_t kMostWorkflows = 1000;
constexpr Duration kLeaveTimeout = std::chrono::seconds(2);

}  // namespace

StatusOr<std::shared_ptr<Worker>> Worker::Start(std::shared_ptr<Client> client,
                                                std::vector<std::string> workflows,
                                                WorkOptions options) {
  Status valid = client->health();
  if (workflows.empty() || workflows.size() > kMostWorkflows) {
    valid.Update(absl::InvalidArgumentError("define 1 to 1000 workflows before a worker starts"));
  }
  if (options.threads == 0 || options.threads > kMostThreads) {
    valid.Update(absl::InvalidArgumentError("a worker must have 1 to 4096 threads"));
  }
  if (options.lease < std::chrono::milliseconds(100) || options.lease > std::chrono::hours(1)) {
    valid.Update(absl::InvalidArgumentError("a worker's lease must be from 100 ms to one hour"));
  }
  for (const std::string& name : workflows) valid.Update(CheckName("the name of a workflow", name));
  VLOG_RETURN_IF_ERROR(valid);
  virtuallog::SharedLog& log = client->log();
  client->replica()->Activate();
  Heartbeat heartbeat{log.env().RandomId(), log.env().ProcessName(), std::move(workflows),
                      options.threads, options.lease};
  auto worker = std::make_shared<Worker>(std::move(client), std::move(heartbeat));
  log.Spawn(KeepLease(worker));
  return worker;
}

Worker::Worker(std::shared_ptr<Client> client, Heartbeat heartbeat)
    : client_(std::move(client)),
      scheduler_(client_->log().env().scheduler()),
      heartbeat_(std::move(heartbeat)),
      slots_changed_(scheduler_),
      answered_(scheduler_) {}

Task<StatusOr<Assignment>> Worker::Next(Wait wait) {
  std::shared_ptr<Worker> self = shared_from_this();
  while (!stopping_) {
    VLOG_CO_RETURN_IF_ERROR(error_);
    if (const auto* state = client_->machine().FindWorker(heartbeat_.worker)) {
      for (const auto& [epoch, id] : state->runs) {
        if (executions_.contains(epoch) || given_up_.contains(epoch)) continue;
        auto execution = std::make_shared<Execution>(Execution{id, Replay(epoch)});
        Watch(epoch, *(executions_[epoch] = std::move(execution)));
        const RunState& run = *client_->machine().Find(id);
        Assignment task{epoch, run.workflow, id, run.input};
        if (!run.journal.empty()) task.run = std::make_shared<RunState>(run);
        co_return task;
      }
    }
    Status waited = co_await client_->WaitFor(&client_->assigned(), wait);
    if (!stopping_) VLOG_CO_RETURN_IF_ERROR(waited);
  }
  co_return Assignment();
}

void Worker::Return(uint64_t ticket) {
  Forget(ticket);
  client_->assigned().NotifyAll();
}

Task<Answer> Worker::Ask(uint64_t ticket, Call call) {
  return AskAfter(ticket, std::vector<Call>(), std::move(call));
}

Task<Answer> Worker::AskAfter(uint64_t ticket, std::vector<Call> replayed, Call call) {
  std::shared_ptr<Worker> self = shared_from_this();
  // Threads that share a run take turns, and the replay parks it if their steps overlap.
  while (executions_.contains(ticket) && executions_.at(ticket)->asking) {
    Status waited = co_await answered_.Wait();
    if (!waited.ok()) co_return Answer();
  }
  if (!executions_.contains(ticket)) co_return Answer();
  std::shared_ptr<Execution> execution = executions_.at(ticket);
  Replay& replay = execution->replay;
  execution->asking = true;
  scheduler_.CancelTimer(std::exchange(execution->watchdog, 0));
  for (size_t next = 0;;) {
    const RunState* run = nullptr;
    if (!closed_ && error_.ok()) run = client_->machine().Find(execution->id);
    const bool last = next == replayed.size();
    Replay::Decision decision = replay.Decide(last ? call : replayed[next], run, stopping_);
    if (Advance* command = std::get_if<Advance>(&decision)) {
      co_await Report(self, std::move(*command));
      continue;
    }
    if (next++ < replayed.size()) continue;
    Answer answer = std::get<Answer>(std::move(decision));
    execution->asking = false;
    answered_.NotifyAll();
    if (replay.function_ended() && answer.what != Answer::What::kUndo) {
      Forget(ticket);
    } else {
      Watch(ticket, *execution);
    }
    co_return answer;
  }
}

bool Worker::busy() const {
  auto runs = [](const auto& each) { return each.second->watchdog != 0 || each.second->asking; };
  return !closed_ && std::ranges::any_of(executions_, runs);
}

void Worker::Stop() {
  stopping_ = true;
  slots_changed_.NotifyAll();
  client_->assigned().NotifyAll();
}

Task<void> Worker::Close() {
  std::shared_ptr<Worker> self = shared_from_this();
  if (std::exchange(closed_, true)) {
    for (Status waited; !left_ && waited.ok();) waited = co_await slots_changed_.Wait();
    co_return;
  }
  Stop();
  for (auto& [ticket, execution] : executions_) scheduler_.CancelTimer(execution->watchdog);
  co_await SendLeave();
  left_ = true;
  slots_changed_.NotifyAll();
}

// If it fails, the lease expires.
Task<void> Worker::SendLeave() {
  Command leave(Leave{heartbeat_.worker});
  (void)co_await client_->Propose(std::move(leave), scheduler_.Now() + kLeaveTimeout);
}

Task<void> Worker::KeepLease(std::shared_ptr<Worker> self) {
  Instant due;
  while (!self->closed_ && self->error_.ok()) {
    if (self->scheduler_.Now() < due && self->announced_ == self->Slots()) {
      Wait wait{due};
      Status waited = co_await self->client_->WaitFor(&self->slots_changed_, wait);
      if (!absl::IsDeadlineExceeded(waited)) self->error_.Update(waited);
      continue;
    }
    due = self->scheduler_.Now() + self->heartbeat_.lease / 3;
    Heartbeat heartbeat = self->heartbeat_;
    heartbeat.slots = self->announced_ = self->Slots();
    Command command(std::move(heartbeat));
    auto renewed = co_await self->client_->Propose(std::move(command), Instant::Max());
    self->error_.Update(renewed.status());
    // A heartbeat that was repeated may have followed the Leave.
    if (self->closed_) co_await self->SendLeave();
    if (renewed.ok() && !self->closed_) self->ReleaseSurplus();
  }
  self->client_->assigned().NotifyAll();
}

Task<void> Worker::Report(std::shared_ptr<Worker> self, Advance command) {
  if (command.what == Advance::What::kPark || command.what == Advance::What::kParkInStep) {
    virtuallog::SharedLog& log = self->client_->log();
    log.env().Warn("log " + log.name() + ": parking the run '" + command.id +
                   "': " + command.entry.value);
  }
  uint64_t epoch = command.epoch;
  Command report(std::move(command));
  auto applied = co_await self->client_->Propose(std::move(report), Instant::Max());
  self->error_.Update(applied.status());
  self->given_up_.erase(epoch);
}

void Worker::ReleaseSurplus() {
  const Machine& machine = client_->machine();
  const Machine::WorkerState* state = machine.FindWorker(heartbeat_.worker);
  if (state == nullptr) return;
  std::vector<Advance> releases;
  size_t kept = state->runs.size();
  for (const auto& [epoch, id] : state->runs) {
    if (kept <= state->last.slots || executions_.contains(epoch)) continue;
    --kept;
    auto index = static_cast<uint32_t>(machine.Find(id)->journal.size());
    if (given_up_.insert(epoch).second)
      releases.push_back({id, epoch, index, Advance::What::kRelease});
  }
  for (Advance& each : releases) client_->log().Spawn(Report(shared_from_this(), std::move(each)));
}

uint32_t Worker::Slots() const {
  if (stopping_) return 0;
  auto stuck = [this](const auto& each) {
    const Execution& execution = *each.second;
    return execution.watchdog == 0
               ? !execution.asking
               : execution.replay.in_step() &&
                     !execution.replay.Owns(client_->machine().Find(execution.id));
  };
  auto count = static_cast<uint32_t>(std::count_if(executions_.begin(), executions_.end(), stuck));
  return heartbeat_.slots - std::min(heartbeat_.slots, count);
}

void Worker::Watch(uint64_t ticket, Execution& execution) {
  if (closed_) return;
  Instant deadline = scheduler_.Now() + execution.replay.timeout();
  execution.watchdog = scheduler_.StartTimer(deadline, [weak = weak_from_this(), ticket] {
    if (std::shared_ptr<Worker> self = weak.lock()) self->Expire(ticket);
  });
}

void Worker::Expire(uint64_t ticket) {
  Execution& execution = *executions_.at(ticket);
  execution.watchdog = 0;
  slots_changed_.NotifyAll();
  const RunState* run = client_->machine().Find(execution.id);
  if (!execution.replay.Owns(run) || !client_->health().ok()) return;
  client_->log().env().Warn("log " + client_->log().name() + ": the run '" + execution.id +
                            "' has timed out, and its thread stays blocked until the code returns");
  given_up_.insert(ticket);
  client_->log().Spawn(Report(shared_from_this(), execution.replay.Expire(*run)));
}

void Worker::Forget(uint64_t ticket) {
  auto it = executions_.find(ticket);
  if (it == executions_.end()) return;
  scheduler_.CancelTimer(it->second->watchdog);
  executions_.erase(it);
  if (announced_ != heartbeat_.slots) slots_changed_.NotifyAll();
}

}  // namespace vlog::flow

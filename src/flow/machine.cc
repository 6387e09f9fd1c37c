#include "flow/machine.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "base/backoff.h"
#include "base/user_text.h"

namespace vlog::flow {
namespace {

// What a run, and an entry or a signal, take in memory besides their texts.
constexpr uint64_t kRunOverhead = 600;
constexpr uint64_t kEntryOverhead = 80;
constexpr Duration kFirstBackoff = std::chrono::milliseconds(100);
constexpr Duration kLongestBackoff = std::chrono::seconds(30);

Duration Backoff(uint32_t tries) {
  return vlog::Backoff{kFirstBackoff, kLongestBackoff}.After(int64_t{tries - 1} + 1);
}

Status HasFinished(const RunState& run) {
  return absl::FailedPreconditionError(
      absl::StrCat("the run '", run.id, "' has finished; its status is ", NameOf(run.status)));
}

Status StateIsFull() {
  return absl::ResourceExhaustedError(
      absl::StrCat("the runs of this log take more than ", kMaxStateBytes >> 20,
                   " MiB; wait until some finish, start runs with a shorter 'keep', or use "
                   "another log"));
}

}  // namespace

Status NoSuchRun(std::string_view id) {
  return absl::NotFoundError("there is no run '" + Printable(id) +
                             "': it was never started, or it finished and has expired");
}

std::string Machine::Apply(const smr::Entry& entry) {
  now_ = entry;
  std::optional<Command> command = DecodeCommand(entry.command);
  if (!command) return EncodeResult(absl::InvalidArgumentError("not a command for workflows"));
  Result result = std::visit([this](auto& each) { return Do(each); }, *command);
  Assign();
  return EncodeResult(result);
}

WallTime Machine::wakes() const {
  WallTime first = timers_.empty() ? kNever : timers_.begin()->first;
  for (const auto& [id, worker] : workers_) first = std::min(first, worker.expiry);
  return first;
}

void Machine::Tick(const smr::Entry& entry) {
  now_ = entry;
  for (auto it = workers_.begin(); it != workers_.end();) {
    auto worker = it++;
    if (worker->second.expiry <= entry.time) Dismiss(worker->first, /*lost=*/true);
  }
  while (!timers_.empty() && timers_.begin()->first <= entry.time) {
    Wake(std::string(timers_.begin()->second));
  }
  Assign();
}

void Machine::Rebased(Duration delta) {
  int64_t millis = delta / std::chrono::milliseconds(1);
  for (auto& [id, worker] : workers_) worker.expiry.unix_millis -= millis;
  for (const auto& [wake, id] : std::exchange(timers_, {})) {
    timers_.emplace(Edit(id)->wake = {wake.unix_millis - millis}, id);
  }
}

// ---- commands ----

Machine::Result Machine::Do(StartRun& command) {
  if (const RunState* run = Find(command.id)) {
    if (run->workflow == command.workflow) return run->nonce == command.nonce ? "new" : "";
    return absl::AlreadyExistsError(absl::StrCat("the ID '", run->id,
                                                 "' belongs to a run of the workflow '",
                                                 run->workflow, "'; choose another ID"));
  }
  if (bytes_ > kMaxStateBytes) return StateIsFull();
  RunState& run = *(runs_[command.id] = std::make_shared<RunState>());
  run.id = std::move(command.id);
  run.workflow = std::move(command.workflow);
  run.input = std::move(command.input);
  run.start = now_.lsn;
  run.nonce = command.nonce;
  run.started = now_.time;
  run.keep = command.keep;
  Resize(run, kRunOverhead + 3 * run.id.size() + run.workflow.size() + run.input.size());
  Index(run);
  return "new";
}

Machine::Result Machine::Do(SignalRun& command) {
  RunState* run = Edit(command.id);
  if (run == nullptr) return NoSuchRun(command.id);
  std::vector<std::string>& ids = run->signal_ids;
  auto place = std::lower_bound(ids.begin(), ids.end(), command.signal_id);
  if (place != ids.end() && *place == command.signal_id) return "";
  if (run->finished()) return HasFinished(*run);
  Signal& signal = command.signal;
  // A signal that is awaited lets a run advance, and so frees memory.
  bool awaited = run->status == RunStatus::kWaiting && run->open.name == signal.name;
  if (!awaited && bytes_ > kMaxStateBytes) return StateIsFull();
  if (!awaited && (ids.size() >= kMaxRunEntries || run->bytes > kMaxRunBytes / 2)) {
    return absl::ResourceExhaustedError("the run '" + run->id + "' has too many signals");
  }
  uint64_t bytes = run->bytes + kEntryOverhead + command.signal_id.size();
  ids.insert(place, std::move(command.signal_id));
  Resize(*run, awaited ? bytes : bytes + signal.name.size() + signal.value.size());
  if (!awaited) {
    run->inbox.push_back(std::move(signal));
    return "";
  }
  Append(*run, {EntryKind::kSignal, std::move(signal.name), std::move(signal.value)});
  Move(*run, RunStatus::kReady);
  return "";
}

Machine::Result Machine::Do(CancelRun& command) {
  RunState* run = Edit(command.id);
  if (run == nullptr) return NoSuchRun(command.id);
  if (run->status == RunStatus::kCancelled) return "";
  if (run->finished()) return HasFinished(*run);
  if (command.force || run->epoch == 0) {
    run->result = run->epoch == 0 ? "cancelled before it began" : "cancelled without its undos";
    Finish(*run, RunStatus::kCancelled);
  } else if (run->compensates()) {
    return "";
  } else if (run->status == RunStatus::kRunning) {
    run->cancel_wanted = true;
  } else {
    JournalCancel(*run);
    Move(*run, RunStatus::kReady);
  }
  return "";
}

Machine::Result Machine::Do(RetryRun& command) {
  RunState* run = Edit(command.id);
  if (run == nullptr) return NoSuchRun(command.id);
  if (run->finished()) return HasFinished(*run);
  if (run->status != RunStatus::kParked && run->status != RunStatus::kRetrying) return "";
  run->open.losses = 0;
  if (run->status == RunStatus::kParked) run->open.error.clear();
  Move(*run, RunStatus::kReady);
  return "retried";
}

Machine::Result Machine::Do(Heartbeat& command) {
  if (command.worker == 0) return absl::InvalidArgumentError("a worker's ID is not 0");
  WorkerState& worker = workers_[command.worker];
  worker.expiry = After(command.lease);
  worker.last = std::move(command);
  return "";
}

Machine::Result Machine::Do(Leave& command) {
  if (workers_.contains(command.worker)) Dismiss(command.worker, /*lost=*/false);
  return "";
}

Machine::Result Machine::Do(Advance& command) {
  using What = Advance::What;
  RunState* run = Edit(command.id);
  bool owns = run != nullptr && run->status == RunStatus::kRunning && run->epoch == command.epoch;
  if (!owns || run->journal.size() != command.index) return "";
  OpenEntry& open = run->open;
  Begun begun = command.entry.has_undo ? Begun::kStepWithUndo : Begun::kStep;
  switch (command.what) {
    case What::kRecord:
    case What::kRecordAndRelease:
      Append(*run, std::move(command.entry));
      if (command.what == What::kRecordAndRelease) Release(*run, RunStatus::kReady);
      break;
    case What::kSleep:
    case What::kWait:
      Suspend(*run, command);
      break;
    case What::kBackOff:
      open = {std::move(command.entry.name), begun, std::max(open.tries + 1, open.tries), 0,
              std::move(command.entry.value)};
      Release(*run, RunStatus::kRetrying, After(Backoff(open.tries)));
      break;
    case What::kPark:
    case What::kParkInStep:
      if (command.what == What::kParkInStep) open.begun = begun;
      if (!command.entry.name.empty()) open.name = std::move(command.entry.name);
      open.error = std::move(command.entry.value);
      Release(*run, RunStatus::kParked);
      break;
    case What::kRelease:
      Release(*run, RunStatus::kReady);
      break;
    case What::kFinish:
      if (run->cancel_wanted) {
        JournalCancel(*run);
        break;
      }
      if (!run->compensates()) run->result = std::move(command.entry.value);
      Finish(*run, run->ends_as);
      break;
  }
  return "";
}

// ---- runs ----

RunState* Machine::Edit(std::string_view id) {
  auto it = runs_.find(id);
  if (it == runs_.end()) return nullptr;
  if (it->second.use_count() > 1) it->second = std::make_shared<RunState>(*it->second);
  return it->second.get();
}

void Machine::Resize(RunState& run, uint64_t bytes) {
  bytes_ += bytes - std::exchange(run.bytes, bytes);
}

void Machine::Append(RunState& run, JournalEntry entry) {
  if (entry.kind == EntryKind::kFail || entry.kind == EntryKind::kCancel) {
    bool failed = entry.kind == EntryKind::kFail;
    run.ends_as = failed ? RunStatus::kFailed : RunStatus::kCancelled;
    run.result = failed ? entry.value : "cancelled";
    run.cancel_wanted = false;
  }
  Resize(run, run.bytes + kEntryOverhead + entry.name.size() + entry.value.size());
  run.journal.push_back(std::move(entry));
  run.open = {};
  // The owner sees both entries at once, so it begins no other step.
  if (run.cancel_wanted) JournalCancel(run);
}

void Machine::JournalCancel(RunState& run) {
  Append(run, {EntryKind::kCancel, run.open.name, run.open.begun == Begun::kNo ? "" : "begun",
               run.open.begun == Begun::kStepWithUndo});
}

void Machine::Suspend(RunState& run, Advance& command) {
  if (run.cancel_wanted) return JournalCancel(run);
  run.open = {.name = std::move(command.entry.name)};
  if (command.what == Advance::What::kSleep) {
    return Move(run, RunStatus::kSleeping, After(command.time));
  }
  auto named = [&run](const Signal& signal) { return signal.name == run.open.name; };
  auto first = std::find_if(run.inbox.begin(), run.inbox.end(), named);
  if (first == run.inbox.end()) return Move(run, RunStatus::kWaiting, After(command.time));
  Signal signal = std::move(*first);
  run.inbox.erase(first);
  Resize(run, run.bytes - signal.name.size() - signal.value.size());
  Append(run, {EntryKind::kSignal, std::move(signal.name), std::move(signal.value)});
}

void Machine::Release(RunState& run, RunStatus status, WallTime wake) {
  if (!run.cancel_wanted) return Move(run, status, wake);
  JournalCancel(run);
  Move(run, RunStatus::kReady);
}

void Machine::Finish(RunState& run, RunStatus status) {
  std::string().swap(run.input);
  run.journal = std::vector<JournalEntry>();
  run.inbox = std::vector<Signal>();
  run.open = {};
  run.cancel_wanted = false;
  uint64_t bytes = kRunOverhead + 3 * run.id.size() + run.workflow.size() + run.result.size();
  for (const std::string& id : run.signal_ids) bytes += kEntryOverhead + id.size();
  Resize(run, bytes);
  // At whole seconds, so that few records are needed to tell the time.
  WallTime expiry = After(run.keep);
  if (expiry != kNever) expiry.unix_millis += 1000 - expiry.unix_millis % 1000;
  Move(run, status, expiry);
}

void Machine::Dismiss(uint64_t worker, bool lost) {
  for (const auto& [epoch, id] : std::exchange(workers_.at(worker).runs, {})) {
    RunState& run = *Edit(id);
    run.open.begun = std::max(run.open.begun, Begun::kStep);
    bool parks = lost && ++run.open.losses >= kMostLosses;
    if (parks) {
      run.open.error = absl::StrCat(kMostLosses, " workers died or stalled at journal index ",
                                    run.journal.size(), "; this run may be what kills them");
    }
    Release(run, parks ? RunStatus::kParked : RunStatus::kReady);
  }
  workers_.erase(worker);
}

void Machine::Wake(const std::string& id) {
  RunState& run = *Edit(id);
  if (run.finished()) {
    Unindex(run);
    Resize(run, 0);
    runs_.erase(id);
    return;
  }
  if (run.status == RunStatus::kSleeping) Append(run, {EntryKind::kTimer, "", ""});
  if (run.status == RunStatus::kWaiting) Append(run, {EntryKind::kTimeout, run.open.name, ""});
  Move(run, RunStatus::kReady);
}

void Machine::Move(RunState& run, RunStatus status, WallTime wake, uint64_t owner) {
  Unindex(run);
  run.status = status;
  run.wake = wake;
  run.owner = owner;
  if (owner != 0) run.epoch = ++last_epoch_;
  Index(run);
  on_change(&run);
}

void Machine::Index(const RunState& run) {
  if (run.status == RunStatus::kReady) ready_[run.workflow][run.start] = run.id;
  if (run.owner != 0) workers_.at(run.owner).runs[run.epoch] = run.id;
  if (run.wake != kNever) timers_.emplace(run.wake, run.id);
}

void Machine::Unindex(const RunState& run) {
  if (run.status == RunStatus::kReady) {
    auto queue = ready_.find(run.workflow);
    queue->second.erase(run.start);
    if (queue->second.empty()) ready_.erase(queue);
  }
  if (run.owner != 0) workers_.at(run.owner).runs.erase(run.epoch);
  if (run.wake != kNever) timers_.erase({run.wake, run.id});
}

const std::string* Machine::OldestReady(const WorkerState& worker) const {
  const std::pair<const Lsn, std::string>* oldest = nullptr;
  for (const std::string& workflow : worker.last.workflows) {
    auto queue = ready_.find(workflow);
    if (queue == ready_.end()) continue;
    const auto& first = *queue->second.begin();
    if (oldest == nullptr || first.first < oldest->first) oldest = &first;
  }
  return oldest == nullptr ? nullptr : &oldest->second;
}

// The worker with the most free slots gets the oldest run that it serves.
void Machine::Assign() {
  while (!ready_.empty()) {
    uint64_t chosen = 0;
    size_t most_free = 0;
    for (const auto& [id, worker] : workers_) {
      bool more = worker.last.slots > worker.runs.size() + most_free;
      if (!more || OldestReady(worker) == nullptr) continue;
      chosen = id;
      most_free = worker.last.slots - worker.runs.size();
    }
    if (chosen == 0) return;
    Move(*Edit(*OldestReady(workers_.at(chosen))), RunStatus::kRunning, kNever, chosen);
  }
}

WallTime Machine::After(Duration time) const {
  if (time == Duration::max()) return kNever;
  auto millis = std::chrono::ceil<std::chrono::milliseconds>(
      std::clamp<Duration>(time, Duration(0), Duration::max() / 2));
  return {now_.time.unix_millis + millis.count()};
}

}  // namespace vlog::flow

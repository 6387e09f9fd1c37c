#include "sim/workloads/replica_mistakes.h"

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "smr/repairs.h"

namespace vlog::testing {
namespace {

// The default skew, and the longest round trip that the check of a clock accepts.
constexpr int64_t kClockToleranceMillis = 5000;
constexpr int kTurnsUntilResolve = 10;

// A wall clock that is wrong by seconds, hours or days, in either direction.
Duration RandomClockError(env::SimWorld& world) {
  constexpr uint64_t kLongest[] = {5, 60, 3600, uint64_t{30} * 86400};
  Duration error = std::chrono::seconds(1 + world.RandomBelow(kLongest[world.RandomBelow(4)]));
  return world.Chance(0.5) ? error : -error;
}

void Ignore(const StatusOr<std::string>& /*result*/) {}

}  // namespace

MachineQuirks ReplicaMistakes::QuirksOf(size_t number) {
  MachineQuirks quirks;
  if (number == 1) quirks.noise = 1;
  quirks.throws = number == 1 || nodes_.world.Chance(0.6);
  return quirks;
}

// Only replica 0 has a wrong clock.
void ReplicaMistakes::OnStart(size_t number) {
  if (number != 0 || processes_[0].expired() || !ChecksClocks() || !nodes_.world.Chance(0.7))
    return;
  processes_[0].lock()->env().SetWallClockError(RandomClockError(nodes_.world));
  nodes_.world.TellFault("wrong clock");
}

bool ReplicaMistakes::Excuses(const ReplicaProcess& process, const Status& why) {
  std::optional<Lsn> entry = process.machine().threw_at();
  if (!entry) return absl::StrContains(Message(why), "the log has no snapshot: start it again");
  if (!absl::StrContains(Message(why), absl::StrCat("at entry ", entry->value(), " ")))
    return false;
  if (!skipped_.contains(*entry) && !poison_) poison_ = entry;
  return true;
}

void ReplicaMistakes::Observe(const smr::ReplicaStatus& status) {
  if (ChecksClocks() &&
      status.time.unix_millis > operator_->env().WallNow().unix_millis + kClockToleranceMillis) {
    workload_.Fail("one host's incorrect clock advanced the log's clock");
  }
  if (status.differs && !proposed_noise_)
    workload_.Fail("replicas with equal states have different snapshots");
  if (status.differs && (!diverged_at_ || status.position < *diverged_at_)) {
    diverged_at_ = status.position;
  }
  if (!resolving_ && diverged_at_ && status.position >= *diverged_at_ && !status.differs) {
    workload_.Fail("a divergence was cleared although no operator resolved it");
  }
}

ReplicaProcess* ReplicaMistakes::AnyStarted() {
  ReplicaProcess* process = processes_[nodes_.world.RandomBelow(processes_.size())].lock().get();
  return process != nullptr && process->started() ? process : nullptr;
}

void ReplicaMistakes::Turn() {
  if (!calm_) MakeMistake();
  if (command_ == nullptr || command_->has_value()) Repair();
}

void ReplicaMistakes::MakeMistake() {
  env::SimWorld& world = nodes_.world;
  if (world.Chance(0.05)) OnStart(0);
  ReplicaProcess* process = AnyStarted();
  if (process == nullptr) return;
  if (world.Chance(0.05) && !(diverges_ && resolving_)) {
    proposed_noise_ = diverges_;
    process->replica().Propose(diverges_ ? kNondeterministicCommand : kPoisonCommand, Ignore);
    nodes_.world.TellFault(diverges_ ? "nondeterministic replica" : "throwing entry");
  }
  bool idle = stranger_ == nullptr || stranger_->has_value();
  if (idle && process->status().owner && world.Chance(0.05))
    stranger_ = StartTask(operator_->env(), TryStranger());
}

Task<Status> ReplicaMistakes::TryStranger() {
  ReplicaProgram program{"stranger", std::make_unique<MachineInMemory>(stranger_judge_, UINT32_MAX),
                         nullptr, ChecksClocks()};
  program.machine->set_quirks({"stranger"});
  ReplicaProcess* stranger =
      operator_->Keep<ReplicaProcess>(workload_, *operator_, stranger_judge_, std::move(program))
          .lock()
          .get();
  Status started = co_await stranger->Start();
  if (started.ok() || stranger_judge_.commands() > 0 || stranger->machine().loaded() > 0)
    workload_.Fail(
        "a machine with another name has used the log, which must admit only the state machine "
        "that owns it");
  if (absl::IsFailedPrecondition(started)) nodes_.world.TellFault("second machine refused");
  co_return started;
}

void ReplicaMistakes::Repair() {
  ReplicaProcess* process = AnyStarted();
  bool diverged = process != nullptr && process->status().differs;
  if (poison_) {
    command_ = StartTask(operator_->env(), SkipPoison(*poison_));
  } else if (diverged && (calm_ || ++diverged_turns_ > kTurnsUntilResolve)) {
    resolving_ = true;
    command_ = StartTask(operator_->env(), Resolve(smr::ReplicaId(process->status().id)));
  } else if (calm_) {
    return Compare();
  } else if (nodes_.world.Chance(0.1)) {
    command_ = StartTask(operator_->env(), Trim(/*force=*/false));
  }
  agreed_ = 0;
  compares_from_.reset();
}

// Their workers go on, so images keep coming.
void ReplicaMistakes::Compare() {
  std::set<uint64_t> states;
  Lsn newest;
  Lsn oldest(UINT64_MAX);
  for (const auto& each : processes_) {
    std::shared_ptr<ReplicaProcess> process = each.lock();
    if (process == nullptr || !process->started() || process->status().differs ||
        !process->status().stopped.ok())
      return;
    states.insert(process->machine().state().unjudged);
    newest = std::max(newest, process->status().position);
    oldest = std::min(oldest, process->status().image.value_or(Lsn()));
  }
  if (!compares_from_) compares_from_ = newest;
  if (oldest < *compares_from_) return;
  compares_from_ = newest;
  agreed_ = states.size() == 1 ? agreed_ + 1 : 0;
}

Task<Status> ReplicaMistakes::Trim(bool force) {
  virtuallog::SharedLog& log = operator_->log();
  StatusOr<Lsn> to = co_await log.CheckTail();
  VLOG_CO_RETURN_IF_ERROR(to);
  Task<StatusOr<Lsn>> trim = force ? log.ForceTrim(*to) : log.Trim(*to);
  StatusOr<Lsn> trimmed = co_await std::move(trim);
  if (trimmed.ok()) nodes_.world.TellFault(force ? "forced trim" : "manual trim");
  co_return trimmed.status();
}

Task<Status> ReplicaMistakes::SkipPoison(Lsn entry) {
  StatusOr<bool> kept = co_await smr::AwaitSurvivor(operator_->log(), entry, /*alone=*/false);
  Status skipped = kept.status();
  if (kept.ok()) skipped = co_await smr::Skip(operator_->log(), entry);
  // An image has covered it, and it is trimmed.
  if (!skipped.ok() && !absl::IsInvalidArgument(skipped)) co_return skipped;
  skipped_.insert(entry);
  poison_.reset();
  if (skipped.ok()) nodes_.world.TellFault("entry skipped");
  co_return skipped;
}

Task<Status> ReplicaMistakes::Resolve(smr::ReplicaId replica) {
  Status resolved = co_await smr::Resolve(operator_->log(), replica);
  if (resolved.ok()) nodes_.world.TellFault("divergence resolved");
  co_return resolved;
}

Task<Status> ReplicaMistakes::ForceTrim() {
  Status done = co_await Trim(/*force=*/true);
  if (done.ok()) done = co_await operator_->env().scheduler().Sleep(std::chrono::minutes(1));
  co_return Annotate(done, "the forced trim");
}

}  // namespace vlog::testing

#include "testing/replica_mistakes.h"

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "smr/repairs.h"
#include "testing/cluster_faults.h"

namespace vlog::testing {
namespace {

constexpr uint64_t kOperatorSeeds = 3;
// The default skew, and the longest round trip that the check of a clock accepts.
constexpr int64_t kClockToleranceMillis = 5000;
constexpr int kTurnsUntilResolve = 10;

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
  if (number != 0 || !nodes_.world.Chance(0.7)) return;
  processes_[0]->env->SetWallClockError(RandomClockError(nodes_.world));
  ++verdict_.faults["wrong clock"];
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
  if (operator_ != nullptr &&
      status.time.unix_millis > operator_->env->WallNow().unix_millis + kClockToleranceMillis) {
    verdict_.Fail("one wrong clock has moved the log's clock");
  }
  if (status.differs && !proposed_noise_) verdict_.Fail("equal states have different images");
  if (status.differs && (!diverged_at_ || status.position < *diverged_at_)) {
    diverged_at_ = status.position;
  }
  if (!resolving_ && diverged_at_ && status.position >= *diverged_at_ && !status.differs) {
    verdict_.Fail("a divergence is forgotten without a resolve");
  }
}

ReplicaProcess* ReplicaMistakes::AnyStarted() {
  ReplicaProcess* process = processes_[nodes_.world.RandomBelow(processes_.size())].get();
  return process->started() ? process : nullptr;
}

void ReplicaMistakes::Turn() {
  if (operator_ == nullptr || (operator_->opened->has_value() && !(*operator_->opened)->ok())) {
    operator_ = nullptr;
    operator_ = std::make_unique<LogProcess>(nodes_, absl::StrCat("operator", nodes_.world.steps()),
                                             kOperatorSeeds, kMachineLog);
  }
  WatchStranger();
  if (!calm_) MakeMistake();
  if (operator_->log != nullptr && (command_ == nullptr || command_->has_value())) Repair();
}

void ReplicaMistakes::Calm() {
  calm_ = true;
  stranger_ = nullptr;
}

void ReplicaMistakes::MakeMistake() {
  env::SimWorld& world = nodes_.world;
  if (world.Chance(0.05)) OnStart(0);
  ReplicaProcess* process = AnyStarted();
  if (process == nullptr) return;
  if (world.Chance(0.05) && !(diverges_ && resolving_)) {
    proposed_noise_ = diverges_;
    process->replica().Propose(diverges_ ? kNondeterministicCommand : kPoisonCommand, Ignore);
    ++verdict_.faults[diverges_ ? "nondeterministic replica" : "throwing entry"];
  }
  if (stranger_ == nullptr && world.Chance(0.05)) {
    ReplicaProgram program;
    program.knows = UINT32_MAX;
    program.quirks.name = "stranger";
    stranger_ = std::make_unique<ReplicaProcess>(nodes_, absl::StrCat("stranger", world.steps()),
                                                 kOperatorSeeds, stranger_judge_, stranger_counts_,
                                                 program);
  }
}

void ReplicaMistakes::WatchStranger() {
  if (stranger_ == nullptr) return;
  StatusOr<bool> started = stranger_->Advance();
  if (started.ok() && !*started) return;
  if (started.ok() || stranger_judge_.commands() > 0 || stranger_->machine().loaded() > 0) {
    verdict_.Fail("a machine with another name has used the log");
  }
  if (absl::IsFailedPrecondition(started.status())) ++verdict_.faults["second machine refused"];
  stranger_ = nullptr;
}

void ReplicaMistakes::Repair() {
  ReplicaProcess* process = AnyStarted();
  bool diverged = process != nullptr && process->status().differs;
  if (poison_) {
    command_ = StartTask(*operator_->env, SkipPoison(*poison_));
  } else if (diverged && (calm_ || ++diverged_turns_ > kTurnsUntilResolve)) {
    resolving_ = true;
    command_ = StartTask(*operator_->env, Resolve(smr::ReplicaId(process->status().id)));
  } else if (calm_) {
    return Compare();
  } else if (nodes_.world.Chance(0.1)) {
    command_ = StartTask(*operator_->env, Trim(/*force=*/false));
  }
  agreed_ = 0;
  compares_from_.reset();
}

// Their workers go on, so images keep coming.
void ReplicaMistakes::Compare() {
  std::set<uint64_t> states;
  Lsn newest;
  Lsn oldest(UINT64_MAX);
  for (const auto& process : processes_) {
    if (!process->started() || process->status().differs || !process->status().stopped.ok()) return;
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
  virtuallog::SharedLog& log = *operator_->log;
  StatusOr<Lsn> to = co_await log.CheckTail();
  VLOG_CO_RETURN_IF_ERROR(to);
  Task<StatusOr<Lsn>> trim = force ? log.ForceTrim(*to) : log.Trim(*to);
  StatusOr<Lsn> trimmed = co_await std::move(trim);
  if (trimmed.ok()) ++verdict_.faults[force ? "forced trim" : "manual trim"];
  co_return trimmed.status();
}

Task<Status> ReplicaMistakes::SkipPoison(Lsn entry) {
  StatusOr<bool> kept = co_await smr::AwaitSurvivor(*operator_->log, entry, /*alone=*/false);
  Status skipped = kept.status();
  if (kept.ok()) skipped = co_await smr::Skip(*operator_->log, entry);
  // An image has covered it, and it is trimmed.
  if (!skipped.ok() && !absl::IsInvalidArgument(skipped)) co_return skipped;
  skipped_.insert(entry);
  poison_.reset();
  if (skipped.ok()) ++verdict_.faults["entry skipped"];
  co_return skipped;
}

Task<Status> ReplicaMistakes::Resolve(smr::ReplicaId replica) {
  Status resolved = co_await smr::Resolve(*operator_->log, replica);
  if (resolved.ok()) ++verdict_.faults["divergence resolved"];
  co_return resolved;
}

void ReplicaMistakes::ForceTrim() {
  constexpr Duration kLimit = std::chrono::minutes(2);
  ReplicaProcess& survivor = *processes_[0];
  std::optional<Status> done =
      RunTask(nodes_.world, *survivor.env, survivor.replica().Sync(), kLimit);
  if (done && done->ok())
    done = RunTask(nodes_.world, *operator_->env, Trim(/*force=*/true), kLimit);
  if (!done || !done->ok()) verdict_.Fail("the forced trim fails");
  nodes_.RunFor(kLimit / 2);
  operator_ = nullptr;
}

}  // namespace vlog::testing

// What clients ask for (Raft 8; protocols 6.4).
#include <algorithm>

#include "loglets/loglet.h"
#include "loglets/raft/raft_core.h"

namespace vlog::loglets::raft {
namespace {

// Beside bytes, entries are bounded as well.
constexpr size_t kMostUndecided = 65'536;

Status NotLeader() { return absl::AbortedError("not the leader"); }
Status Sealed() { return absl::FailedPreconditionError("the loglet is sealed"); }

}  // namespace

// Whether a new batch may go into the log now.
Status RaftCore::Admit(const BatchHeader& batch) {
  bool crowded = log_.bytes_in_memory() >= options_.max_undecided_bytes ||
                 log_.state().log().unapplied().size() >= kMostUndecided;
  if (crowded || !log_.may_write()) {
    return absl::ResourceExhaustedError(
        "too many uncommitted appends, or the leader's disk is full");
  }
  bool too_many = batch.first_in_loglet && applied().writers() >= options_.most_writers;
  return too_many ? Sealed() : absl::OkStatus();
}

void RaftCore::Append(Batch batch, Token token, Instant now) {
  Start(now);
  if (sealed()) return Answered(token, Sealed());
  if (role_ != Role::kLeader) return Answered(token, NotLeader());
  AppliedState::Result result = log_.state().log().Judge(batch.header);
  using Outcome = AppliedState::Outcome;
  if (result.outcome == Outcome::kDuplicate) {
    // Its entry may be undecided still.
    appends_.emplace(result.offset, token);
  } else if (result.outcome == Outcome::kOutOfOrder) {
    // A leader that was outvoted does not know what its successor took.
    rounds_.Add({token, absl::InvalidArgumentError("out of order: an earlier batch is missing")});
  } else if (result.outcome == Outcome::kTooOld) {
    Answered(token, absl::OutOfRangeError("the batch left the deduplication window"));
  } else if (result.outcome == Outcome::kSealed) {
    // As long as SEAL is undecided nobody can say that this loglet is sealed.
    behind_seal_.push_back(token);
  } else if (batch.expected > result.offset) {
    rounds_.Add({token, OffsetAhead()});
  } else if (batch.expected && *batch.expected < result.offset) {
    // Log matching fixes the prefix of every entry, so the speculative offset decides. The conflict
    // is reported once the rival is committed.
    contested_.emplace(*batch.expected, token);
  } else if (Status admitted = Admit(batch.header); absl::IsFailedPrecondition(admitted)) {
    behind_seal_.push_back(token);
    LogEntry seal;
    seal.term = term();
    seal.type = EntryType::kSeal;
    log_.Append(std::move(seal), true);
  } else if (!admitted.ok()) {
    rounds_.Add({token, admitted});
  } else {
    LogEntry entry;
    entry.term = term();
    entry.type = EntryType::kBatch;
    entry.batch = std::move(batch);
    entry.batch.expected.reset();
    log_.Append(std::move(entry), false);
    appends_.emplace(result.offset, token);
  }
}

void RaftCore::CheckTail(Token token, Instant now) {
  Start(now);
  if (sealed()) return Answered(token, applied().end());
  if (role_ != Role::kLeader) return Answered(token, NotLeader());
  rounds_.Add({token, absl::OkStatus()});
}

void RaftCore::Seal(std::string proposal, Token token, Instant now) {
  Start(now);
  bool leads = role_ == Role::kLeader;
  if (!leads && seal_proven()) return Answered(token, applied().end());
  if (!leads) return Answered(token, NotLeader());
  if (!log_.state().log().sealed()) {
    if (!log_.may_write()) {
      return Answered(token, absl::ResourceExhaustedError("the leader's disk is full"));
    }
    LogEntry seal;
    seal.term = term();
    seal.type = EntryType::kSeal;
    seal.proposal = std::move(proposal);
    log_.Append(std::move(seal), true);
  }
  seals_.push_back(token);
}

void RaftCore::Trim(Offset to, Token token, Instant now) {
  Start(now);
  if (role_ == Role::kLeader) NoteUse(now);
  Offset point = std::min(to, applied().end());
  if (point <= log_.durable_trim()) {
    Answered(token, log_.durable_trim());
  } else if (!log_.may_write()) {
    // What is applied here is not on the disk yet.
    Answered(token, absl::ResourceExhaustedError("the disk is full"));
  } else {
    trims_[log_.Trim(point)] = token;
  }
}

// By the disk of each replica that listens.
bool RaftCore::SealIsKnown() const {
  if (now_ >= sealed_at_ + options_.seal_patience) return true;
  if (log_.proving()) return false;
  return std::all_of(flows_.begin(), flows_.end(), [&](const auto& entry) {
    const FollowerFlow& flow = entry.second;
    return flow.sealed() || !flow.Listens(now_, options_.seal_patience);
  });
}

// In the order of the log.
void RaftCore::AnswerClients() {
  if (role_ != Role::kLeader) return;
  Offset end = log_.committed_end();
  while (!appends_.empty() && appends_.begin()->first < end) {
    Answered(appends_.begin()->second, appends_.begin()->first);
    appends_.erase(appends_.begin());
  }
  while (!contested_.empty() && contested_.begin()->first < end) {
    Answered(contested_.extract(contested_.begin()).mapped(), OffsetTaken());
  }
  if (!sealed()) return;
  for (Token token : std::exchange(behind_seal_, {})) Answered(token, Sealed());
  if (SealIsKnown()) {
    for (Token token : std::exchange(seals_, {})) Answered(token, applied().end());
  }
  for (const ReadRounds::Waiter& waiter : rounds_.TakeAll()) {
    Answered(waiter.token, waiter.refused.ok() ? StatusOr<Offset>(applied().end()) : Sealed());
  }
}

// The leadership ends: what is undecided may be decided by somebody else.
void RaftCore::FailClients() {
  Status unknown = absl::UnknownError("outcome unknown: the leader changed before the commit");
  for (const auto& [offset, token] : std::exchange(appends_, {})) Answered(token, unknown);
  for (const auto& [offset, token] : std::exchange(contested_, {})) Answered(token, NotLeader());
  for (Token token : std::exchange(seals_, {})) Answered(token, unknown);
  for (Token token : std::exchange(behind_seal_, {})) Answered(token, NotLeader());
  for (const ReadRounds::Waiter& waiter : rounds_.TakeAll()) Answered(waiter.token, NotLeader());
  rounds_ = ReadRounds();
}

}  // namespace vlog::loglets::raft

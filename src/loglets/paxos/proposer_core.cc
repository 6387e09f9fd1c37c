#include "loglets/paxos/proposer_core.h"

#include <algorithm>

#include "base/check.h"
#include "loglets/loglet.h"

namespace vlog::loglets::paxos {

using Outcome = electing::AppliedState::Outcome;

void ProposerCore::Resign() {
  if (state_ == State::kIdle) return;
  state_ = State::kIdle;
  phase1_.reset();
  flows_.clear();
  for (Proposals::Waiter& waiter : proposals_.End()) {
    StatusOr<Offset> answer =
        absl::UnknownError("outcome unknown: the leader stepped down before the commit");
    if (waiter.verdict) answer = *std::move(waiter.verdict);
    // Its SEAL may never be chosen.
    if (absl::IsFailedPrecondition(answer.status())) answer = absl::AbortedError("not the leader");
    Tell(waiter.token, std::move(answer));
  }
  sealed_at_.reset();
  Status aborted = absl::AbortedError("not the leader");
  for (electing::Token token : std::exchange(seals_, {})) Tell(token, aborted);
  for (const Check& check : std::exchange(checks_, {})) Tell(check.token, aborted);
  for (const Queued& queued : std::exchange(queued_, {})) Tell(queued.token, aborted);
}

// ---- clients ----

void ProposerCore::Tell(electing::Token token, StatusOr<Offset> result) {
  output_.answers.push_back({token, std::move(result)});
}

// Answers of one writer keep the order of its calls.
void ProposerCore::TellAfter(WriterId writer, electing::Token token, StatusOr<Offset> result) {
  std::optional<Slot> last = proposals_.LastOf(writer);
  if (!last) return Tell(token, std::move(result));
  proposals_.Wait(*last, {token, std::move(result)});
}

// Certainly not stored; said only by one who surely leads.
void ProposerCore::Refuse(WriterId writer, electing::Token token, Status why) {
  std::optional<Slot> last = proposals_.LastOf(writer);
  checks_.push_back({token, ++round_, last ? *last + 1 : proposals_.first(), std::move(why)});
  AnswerChecks();
}

void ProposerCore::Append(Batch batch, electing::Token token, Instant now) {
  Admit({token, std::move(batch), std::nullopt}, now);
}

void ProposerCore::CheckTail(electing::Token token) {
  Admit({token, std::nullopt, std::nullopt}, Instant());
}

void ProposerCore::Seal(std::string proposal, electing::Token token) {
  Admit({token, std::nullopt, std::move(proposal)}, Instant());
}

void ProposerCore::Admit(Queued queued, Instant now) {
  if (state_ == State::kIdle) return Tell(queued.token, absl::AbortedError("not the leader"));
  if (state_ == State::kPreparing) {
    if (queued_.size() < options_.max_queued) return queued_.push_back(std::move(queued));
    return Tell(queued.token, absl::ResourceExhaustedError(
                                  "too many requests are waiting for a leader election"));
  }
  if (queued.batch) return AdmitAppend(*std::move(queued.batch), queued.token, now);
  if (queued.seal) return AdmitSeal(*queued.seal, queued.token);
  if (log_.applied().sealed()) return Tell(queued.token, log_.applied().end());
  // Nobody was told of what is not chosen yet, unless an earlier leader told it. So what full disks
  // keep from being chosen keeps nobody from the tail, and from a trim.
  Slot told = std::max(recovered_, proposals_.chosen_to());
  checks_.push_back({queued.token, ++round_, told, absl::OkStatus()});
  AnswerChecks();
}

// A later ballot may fill an undecided slot differently, which would shift the batches after it.
// So a conditional batch is proposed only after its own writer's batches, whose absence voids it.
// False: it was answered, or it waits in the queue for the other slots to be applied.
bool ProposerCore::AdmitPosition(Batch& batch, electing::Token token, Outcome outcome) {
  WriterId writer = batch.header.writer;
  bool follows = std::any_of(queued_.begin(), queued_.end(), [writer](const Queued& each) {
    return each.batch->header.writer == writer;
  });
  if (!follows && outcome != Outcome::kTaken) return true;
  Offset end = log_.applied().end();
  std::optional<uint64_t> own = proposals_.RecordsIfOnlyOf(writer);
  if (!follows && *batch.expected < end) {
    TellAfter(writer, token, OffsetTaken());
  } else if (!follows && own) {
    if (*batch.expected == end + *own) return true;
    Refuse(writer, token, OffsetAhead());
  } else if (queued_.size() < options_.max_queued) {
    queued_.push_back({token, std::move(batch), std::nullopt});
  } else {
    Refuse(writer, token,
           absl::ResourceExhaustedError("too many conditional appends are waiting at the leader"));
  }
  return false;
}

void ProposerCore::AdmitAppend(Batch batch, electing::Token token, Instant now) {
  WriterId writer = batch.header.writer;
  Proposals::Judgement judged = proposals_.Judge(batch.header, log_.applied());
  if (batch.expected && !AdmitPosition(batch, token, judged.outcome)) return;
  switch (judged.outcome) {
    case Outcome::kDuplicate:
      if (judged.slot) return proposals_.Wait(*judged.slot, {token, std::nullopt});
      return TellAfter(writer, token, judged.offset);
    case Outcome::kOutOfOrder:
      return Refuse(writer, token,
                    absl::InvalidArgumentError("out of order: an earlier batch is missing"));
    case Outcome::kTooOld:
      return TellAfter(writer, token,
                       absl::OutOfRangeError("the batch left the deduplication window"));
    case Outcome::kSealed: {
      Status sealed = absl::FailedPreconditionError("the loglet is sealed");
      // A SEAL that is only proposed ends nothing yet.
      std::optional<Slot> slot = proposals_.seal();
      return slot ? proposals_.Wait(*slot, {token, sealed}) : Tell(token, sealed);
    }
    case Outcome::kTaken:
      break;
  }
  bool full = proposals_.waiting_bytes() + batch.body.size() > options_.max_waiting_bytes ||
              proposals_.size() >= options_.max_waiting_commands || now < full_until_;
  if (full)
    return Refuse(writer, token,
                  absl::ResourceExhaustedError("too many uncommitted appends, or a disk is full"));
  if (batch.header.first_in_loglet && log_.applied().writers() >= options_.max_writers) {
    // A successor's table of writers starts empty: this loglet ends.
    if (!proposals_.seal()) proposals_.Propose(Command::OfSeal(""), log_.applied());
    Status full_up = absl::FailedPreconditionError("the loglet is sealed: too many writers");
    return proposals_.Wait(*proposals_.seal(), {token, full_up});
  }
  Slot slot = proposals_.Propose(Command::OfBatch(std::move(batch)), log_.applied());
  proposals_.Wait(slot, {token, std::nullopt});
}

void ProposerCore::AdmitSeal(const std::string& proposal, electing::Token token) {
  if (log_.applied().sealed()) return seals_.push_back(token);
  std::optional<Slot> slot = proposals_.seal();
  if (!slot) slot = proposals_.Propose(Command::OfSeal(proposal), log_.applied());
  proposals_.Wait(*slot, {token, std::nullopt, true});
}

void ProposerCore::OnApplied(const ReplicaLog::Applied& applied, Instant now) {
  if (state_ != State::kLeading || applied.slot != proposals_.first()) return;
  chosen_at_ = now;
  for (Proposals::Waiter& waiter : proposals_.Applied(applied.command, applied.result)) {
    if (waiter.verdict) {
      Tell(waiter.token, *std::move(waiter.verdict));
      continue;
    }
    if (waiter.seal) {
      seals_.push_back(waiter.token);
      continue;
    }
    switch (applied.result.outcome) {
      case Outcome::kTaken:
      case Outcome::kDuplicate:
        Tell(waiter.token, applied.result.offset);
        break;
      case Outcome::kOutOfOrder:
        Tell(waiter.token, absl::InvalidArgumentError("out of order: an earlier batch is missing"));
        break;
      case Outcome::kTooOld:
        Tell(waiter.token, absl::OutOfRangeError("the batch left the deduplication window"));
        break;
      case Outcome::kSealed:
        Tell(waiter.token, absl::FailedPreconditionError("the loglet is sealed"));
        break;
    }
  }
  AnswerChecks();
}

void ProposerCore::AnswerChecks() {
  if (state_ != State::kLeading) return;
  // Those of one writer have rising targets: they keep their order.
  std::erase_if(checks_, [this](const Check& check) {
    size_t confirmed = 0;
    for (size_t member = 0; member < flows_.size(); ++member) {
      if (!group_.members[member].votes) continue;
      bool own = member == group_.self && !log_.impaired() && log_.promised() <= ballot_;
      confirmed += own || flows_[member].confirmed() >= check.round;
    }
    bool done = confirmed >= group_.quorums().read && proposals_.first() >= check.target;
    // After SEAL the tail stands still.
    if (!done && !log_.applied().sealed()) return false;
    if (check.refused.ok()) {
      Tell(check.token, log_.applied().end());
    } else {
      Tell(check.token, check.refused);
    }
    return true;
  });
}

// Until when those are waited for that listen and cannot show the seal yet, this replica too.
Instant ProposerCore::SealWaitsUntil() const {
  Instant most = *sealed_at_ + options_.seal_patience;
  if (log_.proving_seal()) return most;
  Instant until;
  for (size_t member = 0; member < flows_.size(); ++member) {
    const PeerFlow& flow = flows_[member];
    bool waits = member != group_.self && !flow.sealed() && !flow.failing();
    if (waits) until = std::max(until, flow.last_heard() + options_.seal_patience);
  }
  return std::min(until, most);
}

void ProposerCore::AnswerSeals(Instant now) {
  if (!log_.applied().sealed()) return;
  if (!sealed_at_) sealed_at_ = now;
  if (seals_.empty() || now < SealWaitsUntil()) return;
  for (electing::Token token : std::exchange(seals_, {})) Tell(token, log_.applied().end());
}

// ---- what happens to it ----

void ProposerCore::OnReply(size_t member, uint64_t tag, const StatusOr<Reply>& reply, Instant now) {
  if (reply.ok() && receiving_[member]) replied_at_ = now;
  if (state_ == State::kIdle || tag < first_tag_) return;
  if (state_ == State::kLeading) return OnAccepted(member, tag, reply, now);
  if (fetch_ == tag) return OnFetched(reply, now);
  OnPromise(member, reply, now);
}

void ProposerCore::Pump(Instant now) {
  if (state_ == State::kPreparing) PumpPhase1(now);
  if (state_ == State::kPreparing && now >= GiveUpAt()) {
    if (AwaitsQuorum()) backoff_.TooLate();
    Resign();
  }
  if (state_ != State::kLeading) return;
  if (!queued_.empty() && std::exchange(judged_at_, proposals_.first()) != proposals_.first()) {
    for (Queued& queued : std::exchange(queued_, {})) Admit(std::move(queued), now);
  }
  bool used = proposals_.size() > 0 || !checks_.empty() || !seals_.empty();
  // A member whose disk hangs never learns of a seal.
  in_use_ =
      used || (log_.applied().sealed() && now < chosen_at_ + electing::RestOptions::kAfterSeal);
  if (in_use_) NoteUse(now);
  if (proposals_.chosen_to() > log_.chosen().slot) {
    output_.chosen = {{first_slot_, proposals_.chosen_to(), ballot_}};
  }
  Slot mapped = log_.mapped().end().slot;
  if (mapped != std::exchange(mapped_, mapped) || mapped == log_.chosen().slot) mapped_at_ = now;
  AnswerSeals(now);
  bool ended = log_.applied().sealed() && proposals_.size() == 0;
  if (!ended && now >= std::min(QuorumLostAt(now), DiskHangsAt())) Resign();
}

void ProposerCore::NoteUse(Instant now) {
  bool rested = RestAt(now) > Duration(0);
  used_at_ = now;
  rest_ = next_rest_;
  if (!rested) return;
  for (PeerFlow& flow : flows_) flow.EndRest(now);
}

// When this node's own disk will have hung for too long: what is chosen by others piles up in
// memory. (One that refuses is no reason: it serves what it has.)
Instant ProposerCore::DiskHangsAt() const {
  bool behind = log_.mapped().end().slot < log_.chosen().slot && !log_.has_refused();
  return behind ? mapped_at_ + options_.patience : Instant::Max();
}

void ProposerCore::PumpFlows(Instant now) {
  if (state_ != State::kLeading) return;
  for (size_t member = 0; member < flows_.size(); ++member) PumpFlow(member, now);
}

Instant ProposerCore::due(Instant now) const {
  if (state_ == State::kIdle) return Instant::Max();
  if (state_ == State::kPreparing) {
    Instant at = GiveUpAt();
    for (size_t member = 0; member < asked_at_.size(); ++member) {
      bool asked = group_.members[member].votes || member == group_.self;
      if (asked && phase1_->NextPage(member)) at = std::min(at, asked_at_[member]);
    }
    if (receiving()) at = std::min(at, ask_for_time_at_);
    if (phase1_->complete() && !fetch_) at = std::min(at, fetch_at_);
    return at;
  }
  bool ended = log_.applied().sealed() && proposals_.size() == 0;
  Instant at = ended ? Instant::Max() : std::min(QuorumLostAt(now), DiskHangsAt());
  if (!seals_.empty() && sealed_at_) at = std::min(at, SealWaitsUntil());
  for (size_t member = 0; member < flows_.size(); ++member) {
    at = std::min(at, FlowDue(member, now));
  }
  return at;
}

void ProposerCore::CheckInvariants() const {
  proposals_.CheckInvariants();
  for (const PeerFlow& flow : flows_) flow.CheckInvariants();
  VLOG_CHECK(state_ == State::kLeading || proposals_.size() == 0, "only a leader proposes");
  VLOG_CHECK(state_ == State::kLeading || checks_.empty(), "only a leader checks tails");
  VLOG_CHECK(state_ != State::kPreparing || phase1_, "phase 1 runs");
  if (state_ == State::kLeading) {
    VLOG_CHECK(proposals_.first() == log_.chosen().slot, "a leader's window begins at its prefix");
  }
}

}  // namespace vlog::loglets::paxos

// The proposer of a loglet on one replica: wins a ballot once for all slots, then proposes a
// command a slot without waiting for the one before (Paxos Made Live 3; protocols 6.3). Pure; part
// of PaxosCore.
//
//   kIdle -- Begin(ballot) --> kPreparing -- phase 1 complete, all that others know as chosen is
//     ^                            |          learnt, what was recovered is proposed again
//     |                            v
//     +---- Resign() ---------- kLeading
//
// Rules, in release builds too:
// - An append is answered when its slot is applied, that is when all lower slots are chosen too.
// - A tail is told after a read quorum confirmed the ballot by answers to requests that were sent
//   after the question, and after all that was chosen before it is applied, and all that was
//   recovered (race 44): what was proposed since and is not chosen was told to nobody.
// - A seal is answered when each member that listens can show by its disk alone that SEAL is
//   chosen: no command follows to say so, and one of them may be the last copy some day.
// - What was proposed is unknown when the leadership ends; what was not is certainly not done.
#ifndef VLOG_LOGLETS_PAXOS_PROPOSER_CORE_H_
#define VLOG_LOGLETS_PAXOS_PROPOSER_CORE_H_

#include <bitset>
#include <deque>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "base/backoff.h"
#include "loglets/electing/election_backoff.h"
#include "loglets/paxos/learner_core.h"
#include "loglets/paxos/peer_flow_core.h"
#include "loglets/paxos/phase1_core.h"
#include "loglets/paxos/proposals_core.h"

namespace vlog::loglets::paxos {

class ProposerCore {
 public:
  enum class State { kIdle, kPreparing, kLeading };

  // `group`, `options` and `log` outlive it.
  ProposerCore(const Group& group, const PaxosOptions& options, const ReplicaLog& log)
      : group_(group), options_(options), log_(log) {}

  struct Outgoing {  // to any member, this node's own replica too
    size_t to;
    uint64_t tag;
    Request request;
    Duration patience;
  };
  struct Help {  // a flow needs what is not in memory
    size_t member;
    ChosenPoint from;
  };
  struct Output {
    std::vector<Outgoing> sends;
    std::vector<Help> helps;
    std::vector<BallotRun> chosen;  // for this node's own replica
    std::vector<electing::Answer> answers;
    std::vector<std::string> odd;  // as ReplicaCore
  };
  Output TakeOutput() { return std::exchange(output_, {}); }

  // REQUIRES: kIdle; no ballot of this node was ever as high.
  void Begin(const Ballot& ballot, Instant now);
  // This ballot cannot win, or is suspected to have lost.
  void Resign();
  void ResetBackoff() { backoff_.Reset(); }
  void SetWriteLatency(NodeId node, Duration latency);
  void SetUnwatched(NodeId node, bool unwatched);

  // --- Clients, as ReplicaCore says ---
  void Append(Batch batch, electing::Token token, Instant now);
  void CheckTail(electing::Token token);
  void Seal(std::string proposal, electing::Token token);
  // Grows while commands are chosen, or a member learns older ones.
  uint64_t progress() const {
    uint64_t sum = log_.chosen().slot.value();
    for (const PeerFlow& flow : flows_) sum += flow.reported().slot.value();
    return sum;
  }

  // --- What happens to it ---
  void OnReply(size_t member, uint64_t tag, const StatusOr<Reply>& reply, Instant now);
  // False if it leads and proposed something else for that slot.
  bool Expects(const ReplicaLog::Applied& applied) const {
    bool ours = state_ == State::kLeading && applied.slot == proposals_.first();
    return !ours || proposals_.Expects(applied.command);
  }
  // REQUIRES: Expects(applied).
  void OnApplied(const ReplicaLog::Applied& applied, Instant now);
  void OnHelp(size_t member, LearnerCore::Help help, Instant now);
  // What follows from what happened; called after everything else, and by the clock at due().
  void Pump(Instant now);
  // Sends what can be sent now.
  void PumpFlows(Instant now);
  // Somebody wants something of this loglet, or misses its leader.
  void NoteUse(Instant now);
  // The silence that is due now; 0: none.
  Duration RestAt(Instant now) const {
    return state_ == State::kLeading ? rest_.value_or(options_.rest).At(now, used_at_)
                                     : Duration(0);
  }
  Instant due(Instant now) const;

  State state() const { return state_; }
  const Ballot& ballot() const { return ballot_; }
  // Phase 1 waits for records that a member has accepted, which a full link may delay for long.
  bool receiving() const { return state_ == State::kPreparing && receiving_.any(); }
  size_t waiting_bytes() const { return proposals_.waiting_bytes(); }
  const Proposals& proposals() const { return proposals_; }
  void CheckInvariants() const;

  void SetRest(std::optional<electing::RestOptions> rest) { next_rest_ = rest; }

 private:
  // Waits for a round of confirmations that begins after it, and for slots: a tail check, or an
  // append that is refused. (A leader that was outbid does not know what its successor stored, so
  // it must not call anything certainly not stored.)
  struct Check {
    electing::Token token;
    uint64_t round;
    Slot target;     // all below must be applied
    Status refused;  // of an append: why; OK for a tail check
  };
  struct Queued {  // while phase 1 runs; later only conditional appends, see AdmitPosition()
    electing::Token token;
    std::optional<Batch> batch;  // of an append
    std::optional<std::string> seal;
  };

  // Phase 1; in proposer_phase1.cc.
  void OnPromise(size_t member, const StatusOr<Reply>& reply, Instant now);
  void OnFetched(const StatusOr<Reply>& reply, Instant now);
  void PumpPhase1(Instant now);
  void AskForTime(Instant now);
  Instant GiveUpAt() const;
  bool AwaitsQuorum() const;
  void Lead(Instant now);
  // Phase 2; in proposer_flows.cc.
  void OnAccepted(size_t member, uint64_t tag, const StatusOr<Reply>& reply, Instant now);
  void PumpFlow(size_t member, Instant now);
  bool SendEntries(size_t member, Instant now);
  void SendAccept(size_t member, std::vector<SlotEntry> entries,
                  std::optional<Checkpoint> checkpoint, bool beat, Instant now);
  std::optional<SlotEntry> EntryInMemory(Slot slot) const;
  std::vector<BallotRun> Announcement(size_t member) const;
  bool BeatDue(size_t member, Instant now) const;
  Instant BeatAt(size_t member) const;
  Instant RetryAt(size_t member) const;
  Duration PauseOf(size_t member) const;
  Instant FlowDue(size_t member, Instant now) const;
  bool Retired(size_t member, Instant now) const;
  Instant QuorumLostAt(Instant now) const;
  Instant DiskHangsAt() const;
  // Clients; in proposer_core.cc.
  void Admit(Queued queued, Instant now);
  void AdmitAppend(Batch batch, electing::Token token, Instant now);
  bool AdmitPosition(Batch& batch, electing::Token token, electing::AppliedState::Outcome outcome);
  void AdmitSeal(const std::string& proposal, electing::Token token);
  void Tell(electing::Token token, StatusOr<Offset> result);
  void TellAfter(WriterId writer, electing::Token token, StatusOr<Offset> result);
  void Refuse(WriterId writer, electing::Token token, Status why);
  void AnswerChecks();
  void AnswerSeals(Instant now);
  Instant SealWaitsUntil() const;

  const Group& group_;
  const PaxosOptions& options_;
  std::optional<electing::RestOptions> rest_, next_rest_;
  bool in_use_ = true;
  const ReplicaLog& log_;
  State state_ = State::kIdle;
  Ballot ballot_;

  // kPreparing.
  std::optional<Phase1> phase1_;
  std::vector<Instant> asked_at_;  // each member; Max: an answer is awaited
  uint64_t first_tag_ = 1;         // of this ballot; answers to older ones are none
  std::optional<uint64_t> fetch_;  // that is unanswered
  Instant fetch_at_;               // not before, unless something was learnt
  Slot fetched_;                   // what was known at the last one
  Instant progress_at_;
  std::bitset<64> receiving_;  // members that owe a page, and have not failed since progress_at_
  Instant replied_at_;         // when one of them last replied to anything
  Instant ask_for_time_at_;
  electing::ElectionBackoff backoff_;
  std::deque<Queued> queued_;

  // kLeading.
  Slot first_slot_;  // that this ballot proposes
  Slot recovered_;   // all below was found in phase 1, and may have been told by earlier leaders
  Slot judged_at_;   // the first unapplied slot when the queue was last looked at
  Proposals proposals_;
  std::vector<PeerFlow> flows_;
  std::deque<Check> checks_;
  std::vector<electing::Token> seals_;  // SEAL is applied here
  std::optional<Instant> sealed_at_;    // since then
  uint64_t round_ = 0;
  Instant used_at_;
  Instant chosen_at_;   // when something became chosen last
  Instant full_until_;  // this node's disk refused a command
  Slot mapped_;         // what this node's disk has of the chosen prefix
  Instant mapped_at_;   // when it got on, or had nothing to do
  uint64_t next_tag_ = 1;
  Output output_;
};

}  // namespace vlog::loglets::paxos

#endif  // VLOG_LOGLETS_PAXOS_PROPOSER_CORE_H_

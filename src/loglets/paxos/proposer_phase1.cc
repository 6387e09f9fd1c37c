// Phase 1 of the proposer: from the start of a ballot until it leads.
#include <utility>

#include "base/check.h"
#include "loglets/paxos/proposer_core.h"

namespace vlog::loglets::paxos {

void ProposerCore::Begin(const Ballot& ballot, Instant now) {
  VLOG_CHECK(state_ == State::kIdle && ballot > ballot_, "a ballot is used once");
  state_ = State::kPreparing;
  ballot_ = ballot;
  phase1_.emplace(group_, ballot, log_.chosen().slot);
  asked_at_.assign(group_.members.size(), Instant());
  first_tag_ = next_tag_;
  receiving_.reset();
  fetch_.reset();
  fetch_at_ = now;
  progress_at_ = now;
}

// A transfer is not limited here, because its call fails once it stops moving.
Instant ProposerCore::GiveUpAt() const {
  if (receiving() || fetch_) return Instant::Max();
  return progress_at_ + backoff_.Of(options_.prepare_bound);
}

// Whether the voters that have promised, and those that still may, are a quorum.
bool ProposerCore::AwaitsQuorum() const {
  size_t voters = 0;
  for (size_t member = 0; member < group_.members.size(); ++member) {
    const bool failed = asked_at_[member] != Instant::Max() && phase1_->NextPage(member);
    voters += group_.members[member].votes && !failed ? 1 : 0;
  }
  return voters >= group_.quorums().read;
}

void ProposerCore::PumpPhase1(Instant now) {
  for (size_t member = 0; member < group_.members.size(); ++member) {
    bool asked = group_.members[member].votes || member == group_.self;
    if (!asked || now < asked_at_[member]) continue;
    std::optional<Prepare> page = phase1_->NextPage(member);
    if (!page) continue;
    receiving_[member] = !page->brief && member != group_.self && asked_at_[member] <= progress_at_;
    asked_at_[member] = Instant::Max();
    output_.sends.push_back({member, next_tag_++, *page, backoff_.Of(options_.patience)});
  }
  if (!phase1_->complete()) return AskForTime(now);
  receiving_.reset();
  // Below the chosen point of those who promised they report nothing: learn it first.
  if (log_.chosen().slot >= phase1_->highest_chosen().slot) return Lead(now);
  bool learnt = log_.chosen().slot > fetched_;
  if (fetch_ || (now < fetch_at_ && !learnt)) return;
  fetch_ = next_tag_++;
  fetch_at_ = now + options_.retry;
  fetched_ = log_.chosen().slot;
  output_.sends.push_back(
      {phase1_->knows_most(), *fetch_, Fetch{log_.chosen()}, options_.patience});
}

// Another candidate would need the same records, and its copy would wait behind this one. The
// later fetch of chosen commands gets no such protection, because their holder would lead sooner.
void ProposerCore::AskForTime(Instant now) {
  // A candidate that can send but not receive must not keep the others from electing a leader.
  if (now >= replied_at_ + options_.reply_bound) receiving_.reset();
  if (!receiving() || now < ask_for_time_at_) return;
  ask_for_time_at_ = now + options_.ask_for_time;
  for (size_t member = 0; member < group_.members.size(); ++member) {
    if (member == group_.self || !group_.members[member].votes) continue;
    output_.sends.push_back({member, 0, Probe{.receiving = true}, options_.beat_patience});
  }
}

void ProposerCore::OnPromise(size_t member, const StatusOr<Reply>& reply, Instant now) {
  receiving_.reset(member);
  asked_at_[member] = now;
  const PrepareReply* promise = reply.ok() ? std::get_if<PrepareReply>(&*reply) : nullptr;
  if (promise == nullptr || !promise->granted) {
    asked_at_[member] = now + options_.retry;
    return;
  }
  if (promise->ballot != ballot_) return;
  progress_at_ = now;
  if (member != group_.self && !promise->complete) replied_at_ = now;
  phase1_->OnPromise(member, *promise);
  std::string odd = phase1_->TakeContradiction();
  if (!odd.empty()) output_.odd.push_back(std::move(odd));
}

void ProposerCore::OnFetched(const StatusOr<Reply>& reply, Instant now) {
  fetch_.reset();
  const FetchReply* fetched = reply.ok() ? std::get_if<FetchReply>(&*reply) : nullptr;
  bool useful = fetched != nullptr && (!fetched->chosen.empty() || fetched->checkpoint);
  if (useful) progress_at_ = now;
  // Without an answer this ballot gives up after its bound, and the next one asks again.
  if (!useful) fetch_at_ = now + options_.retry;
}

void ProposerCore::Lead(Instant now) {
  state_ = State::kLeading;
  backoff_.Reset();
  first_slot_ = log_.chosen().slot;
  proposals_.Begin(first_slot_);
  for (SlotEntry& entry : phase1_->Recovered(first_slot_)) {
    proposals_.Propose(std::move(entry.command), log_.applied());
  }
  recovered_ = proposals_.next();
  phase1_.reset();
  flows_.assign(group_.members.size(), PeerFlow(options_, first_slot_, now));
  used_at_ = chosen_at_ = mapped_at_ = now;
  for (Queued& queued : std::exchange(queued_, {})) Admit(std::move(queued), now);
}

}  // namespace vlog::loglets::paxos

// What a leader sends, counts and gives up (Raft 5.3, 5.4.2; thesis 6.2, 6.4).
#include <algorithm>

#include "loglets/raft/raft_core.h"

namespace vlog::loglets::raft {

FollowerFlow::Leader RaftCore::View(const FollowerFlow& flow) const {
  // While the disk may be full, nobody is sent what this replica may have to take back.
  Index sendable = log_.disk_suspect() ? log_.durable() : log_.last();
  bool urgent = log_.state().log().sealed() && !sealed();
  bool silent = now_ - std::max(flow.heard_at(), leader_since_) >= options_.silent_after;
  bool quiet =
      sealed() && log_.commit() == log_.last() && (flow.sealed() || flow.stays_full() || silent);
  return {log_,     term(),
          sendable, rounds_.round(),
          urgent,   quiet,
          used_at_, options_.flow.heartbeat,
          rest_,    options_.flow.distance,
          IsUsed()};
}

// Somebody waits, or something is not done yet. A follower whose disk hangs never learns of a seal.
bool RaftCore::IsUsed() const {
  bool waits = !appends_.empty() || !seals_.empty() || !behind_seal_.empty() || !rounds_.idle();
  return waits || log_.commit() < log_.last() ||
         (sealed() && now_ < sealed_at_ + electing::RestOptions::kAfterSeal);
}

void RaftCore::NoteUse(Instant now) {
  bool rested = now - used_at_ >= rest_.value_or(options_.flow.rest).after;
  used_at_ = now;
  rest_ = next_rest_;
  if (!rested) return;
  for (auto& [replica, flow] : flows_) flow.EndRest(now);
}

void RaftCore::Pump(Instant now) {
  for (auto& [replica, flow] : flows_) {
    for (;;) {
      CallId call = next_call_;
      FollowerFlow::Next next = flow.TakeNext(View(flow), call, now);
      if (next.index() == 0) break;
      ++next_call_;
      if (auto* append = std::get_if<AppendRequest>(&next)) {
        sent_ = std::max(sent_, append->prev + append->entries.size());
        SendTo(replica, std::move(*append), options_.append_patience, call);
      } else if (auto* move = std::get_if<MoveUpRequest>(&next)) {
        SendTo(replica, std::move(*move), options_.append_patience, call);
      } else {
        const auto& load = std::get<FollowerFlow::Load>(next);
        output_.loads.push_back({call, load.from, load.to, options_.max_load_bytes});
      }
    }
  }
}

// Decides what a quorum has, if that ends in an entry of this term: an entry of an earlier one can
// be on a majority and still be replaced (5.4.2, figure 8).
void RaftCore::CountCopies() {
  consensus::PerMember copies = {log_.durable().value()};
  for (const auto& [replica, flow] : flows_) copies.push_back(flow.match().value());
  Index reached(*consensus::HighestReachedBy(copies, config_.commit_quorum));
  bool own_term = reached > log_.commit() && log_.state().TermAt(reached) == term();
  if (own_term) log_.Commit(reached);
  if (std::ranges::min(copies) == log_.last().value()) log_.DropCache();
  // On a local network, calls rather share the next round than cause more heartbeats.
  const size_t most_rounds = options_.flow.distance > Duration(0) ? SIZE_MAX : 1;
  // A new leader does not know how much is decided before it has decided something (8).
  if (log_.commit() >= first_of_term_ && rounds_.Start(most_rounds)) ConfirmRounds();
  if (log_.commit() <= log_.durable()) {
    disk_behind_since_.reset();
  } else if (!disk_behind_since_) {
    disk_behind_since_ = now_;
  }
}

// Uncommitted entries on a minority are no progress.
uint64_t RaftCore::progress() const {
  uint64_t sum = log_.commit().value();
  for (const auto& [replica, flow] : flows_) sum += std::min(flow.match(), log_.commit()).value();
  return sum;
}

void RaftCore::ConfirmRounds() {
  if (role_ != Role::kLeader) return;
  // Followers can commit SEAL before this disk has it, and the next segment may then have records.
  // A reply would still call the loglet open, so it waits until the committed entries are applied.
  if (log_.state().log().sealed() && log_.applied() < log_.commit()) return;
  consensus::PerMember rounds = {rounds_.round()};
  for (const auto& [replica, flow] : flows_) rounds.push_back(flow.acked_round());
  uint64_t confirmed = *consensus::HighestReachedBy(rounds, majority());
  for (const ReadRounds::Waiter& waiter : rounds_.Confirmed(confirmed)) {
    if (waiter.refused.ok()) {
      Answered(waiter.token, log_.committed_end());
    } else {
      Answered(waiter.token, waiter.refused);
    }
  }
}

// Since when it is not known that a majority follows, although it should have answered.
Instant RaftCore::QuorumHeardAt() const {
  consensus::PerMember heard = {static_cast<uint64_t>(Instant::Max().since_start().count())};
  for (const auto& [replica, flow] : flows_) {
    Instant at = flow.heard_at() + flow.Pause(View(flow));
    heard.push_back(static_cast<uint64_t>(at.since_start().count()));
  }
  uint64_t at = *consensus::HighestReachedBy(heard, majority());
  return Instant(Duration(static_cast<int64_t>(at)));
}

// It cannot find out how much is decided: too many full disks refuse what it found in its log.
bool RaftCore::IsStuck() const {
  if (log_.commit() >= first_of_term_) return false;
  size_t full = 0;
  for (const auto& [replica, flow] : flows_) full += flow.full();
  return config_.voters.size() - full < config_.commit_quorum;
}

Instant RaftCore::GiveUpAt() const {
  if (sealed()) return Instant::Max();
  Instant at = QuorumHeardAt() + options_.check_quorum;
  if (IsStuck()) at = std::min(at, leader_since_ + options_.append_patience);
  if (disk_behind_since_) at = std::min(at, *disk_behind_since_ + options_.append_patience);
  return at;
}

// The disk is full. What nobody else has seen was never done; else whoever leads next knows better
// than a leader that cannot keep its own entries.
void RaftCore::OnOwnRefusal(Index cut, Instant now) {
  if (sent_ >= cut || cut <= first_of_term_) return StepDown(now);
  Status full = absl::ResourceExhaustedError("the leader's disk is full");
  auto from = appends_.lower_bound(log_.state().log().end());
  for (auto it = from; it != appends_.end(); ++it) Answered(it->second, full);
  appends_.erase(from, appends_.end());
  for (const auto& [offset, token] : std::exchange(contested_, {})) Answered(token, full);
  if (log_.state().log().sealed()) return;
  for (Token token : std::exchange(seals_, {})) Answered(token, full);
  for (Token token : std::exchange(behind_seal_, {})) Answered(token, full);
}

}  // namespace vlog::loglets::raft

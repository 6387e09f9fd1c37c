#include "loglets/paxos/peer_flow_core.h"

#include <algorithm>

#include "base/backoff.h"
#include "base/check.h"

namespace vlog::loglets::paxos {

Instant PeerFlow::RoomAt(Duration distance, Slot chosen) const {
  if (next_ < chosen && !transit_.HasRoom(requests_, bytes_)) return Instant::Max();
  if ((bytes_ >= options_.window_bytes && requests_ > 0) || helping_ || Stalled())
    return Instant::Max();
  return std::max(retry_at_, window_.OpensAt(requests_, distance));
}

void PeerFlow::OnSent(uint64_t tag, const Sent& sent, Instant now) {
  (in_flight_[tag] = sent).overtakes = sent.beat && requests_ > 0;
  // Entries that queue behind unanswered ones do not replace a beat.
  if (sent.beat || requests_ == 0 || last_heard_ >= last_sent_) last_sent_ = now;
  requests_ += !sent.beat;
  if (sent.beat) beats_.Sent(now);
  if (!sent.beat) window_.Sent(now);
  bytes_ += sent.bytes;
  next_ = std::max(next_, sent.to);
  announced_ = std::max(announced_, sent.announced);
  round_sent_ = std::max(round_sent_, sent.round);
  borne_.Announced(sent.rest);
}

std::optional<PeerFlow::Sent> PeerFlow::OnReply(uint64_t tag, Instant now) {
  auto it = in_flight_.find(tag);
  if (it == in_flight_.end()) return std::nullopt;
  Sent sent = it->second;
  in_flight_.erase(it);
  requests_ -= !sent.beat;
  bytes_ -= sent.bytes;
  last_heard_ = std::max(last_heard_, now);
  return sent;
}

void PeerFlow::Rewind(const Sent& sent, Instant now) {
  // Tail checks skip the pause of a member with a full disk, but only while it grants their beats.
  if (sent.beat) full_ = false;
  if (!sent.beat) transit_ = TransitWindow();
  // What fails together counts once.
  if (now >= retry_at_) {
    failures_ = std::min(failures_ + 1, kMostFailures);
    retry_at_ = now + Backoff{options_.retry, 8 * options_.retry}.After(failures_);
  }
  if (sent.from < sent.to) next_ = std::min(next_, sent.from);
  // It may never have been heard: what was announced with it is told again.
  announced_ = reported_.slot;
  round_sent_ = confirmed_;
}

bool PeerFlow::OnItsWay(Slot slot) const {
  for (const auto& [tag, sent] : in_flight_) {
    if (sent.from <= slot && slot < sent.to) return true;
  }
  return false;
}

void PeerFlow::OnReport(const Sent& sent, const AcceptReply& reply) {
  // A restart may take back what it knew as chosen.
  if (!sent.overtakes || reply.standing.chosen.slot > reported_.slot)
    reported_ = reply.standing.chosen;
  sealed_ = reply.standing.sealed;
  borne_.Agreed(reply.rest);
  if (reply.granted) failures_ = 0;
  full_ = !reply.granted && reply.full;
  if (reply.granted && reply.standing.votes) confirmed_ = std::max(confirmed_, sent.round);
  // Told that a slot is chosen, it did not take it: it lacks the command, or has one that lost.
  bool lacks = reported_.slot < sent.announced && reported_.slot < next_;
  if (lacks && !sent.overtakes && !OnItsWay(reported_.slot)) next_ = reported_.slot;
}

void PeerFlow::CheckInvariants() const {
  size_t requests = 0;
  size_t bytes = 0;
  for (const auto& [tag, sent] : in_flight_) {
    requests += !sent.beat;
    bytes += sent.bytes;
  }
  VLOG_CHECK(requests == requests_ && bytes == bytes_, "what is unanswered is counted");
}

}  // namespace vlog::loglets::paxos

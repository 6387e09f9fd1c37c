// A leader's flow to one member: what was sent, what is unanswered, what the member reported, and
// when something is due. Pure; part of ProposerCore, which forms the messages.
//
// Invariants: at most a SendWindow of requests with entries and one of beats are unanswered; after
// a failure one at a time until the member answers again, and after several only beats.
#ifndef VLOG_LOGLETS_PAXOS_PEER_FLOW_CORE_H_
#define VLOG_LOGLETS_PAXOS_PEER_FLOW_CORE_H_

#include <boost/container/flat_map.hpp>
#include <cstdint>
#include <optional>

#include "base/transit_window.h"
#include "loglets/on_nodes/notice_window.h"
#include "loglets/paxos/messages.h"
#include "loglets/paxos/options.h"

namespace vlog::loglets::paxos {

class PeerFlow {
 public:
  struct Sent {
    Slot from;  // entries of [from, to); none if equal
    Slot to;
    size_t bytes = 0;
    uint64_t round = 0;  // of tail checks that began before it was sent
    Slot announced;
    bool beat = false;
    Duration rest{0};        // that was announced
    bool overtakes = false;  // a beat that may arrive before entries that were sent earlier
  };

  PeerFlow() = default;
  PeerFlow(const PaxosOptions& options, Slot next, Instant now)
      : options_(options), next_(next), last_heard_(now) {}

  // --- What may be sent ---
  // A member that lags behind `chosen` must not fill a link that the others need for new entries.
  Instant RoomAt(Duration distance, Slot chosen) const;
  Instant BeatRoomAt(Duration distance) const {
    return beats_.OpensAt(in_flight_.size() - requests_, distance);
  }
  void OnSent(uint64_t tag, const Sent& sent, Instant now);
  // A laggard's commands are being read from the journal. REQUIRES for Help(): idle().
  bool helping() const { return helping_; }
  void Help() {
    helping_ = true;
    next_ = reported_.slot;
  }
  void Helped() { helping_ = false; }

  // --- Answers. None: it belongs to an older leadership. ---
  std::optional<Sent> OnReply(uint64_t tag, Instant now);
  // The entries of `sent` must be sent again, after a pause.
  void Rewind(const Sent& sent, Instant now);
  // `reply` to `sent`: takes what the member reports. It lacks what it was told is chosen: the flow
  // goes back there.
  void OnReport(const Sent& sent, const AcceptReply& reply);

  void OnStored(const Sent& sent, Duration distance, Instant now) {
    if (!sent.beat) transit_.Arrived(sent.bytes, distance, write_latency_, now);
  }
  void SetUnwatched(bool unwatched) { unwatched_ = unwatched; }
  void SetWriteLatency(Duration latency) { write_latency_ = latency; }

  // The loglet's rest is over. The member was hardly asked: only silence from now on means
  // anything.
  void EndRest(Instant now) { last_heard_ = now; }
  // Between two beats while the loglet rests, else 0. `rest`: what the last request announced.
  Duration Pause(Duration rest) const {
    return borne_.Pause(rest, last_heard_ + options_.rest.after <= last_sent_);
  }

  Slot next() const { return next_; }
  Slot announced() const { return announced_; }
  ChosenPoint reported() const { return reported_; }
  bool sealed() const { return sealed_; }  // as Standing
  bool unwatched() const { return unwatched_; }
  bool failing() const { return failures_ > 0; }
  // Its disk refused the last entries; it answers all the same.
  bool full() const { return full_; }
  // Of tail checks: the newest round that this voter has confirmed.
  uint64_t confirmed() const { return confirmed_; }
  uint64_t round_sent() const { return round_sent_; }
  Instant last_heard() const { return last_heard_; }
  Instant last_sent() const { return last_sent_; }
  Instant retry_at() const { return retry_at_; }
  bool idle() const { return in_flight_.empty(); }

  void CheckInvariants() const;

 private:
  static constexpr uint32_t kMostFailures = 4;

  bool Stalled() const { return failures_ == kMostFailures || (failures_ > 0 && requests_ > 0); }
  bool OnItsWay(Slot slot) const;

  PaxosOptions options_;
  SendWindow window_{options_.window};
  TransitWindow transit_;
  Duration write_latency_{0};
  Slot next_;
  ChosenPoint reported_;
  bool sealed_ = false;
  Slot announced_;
  uint64_t confirmed_ = 0;
  uint64_t round_sent_ = 0;
  boost::container::flat_map<uint64_t, Sent> in_flight_;
  size_t requests_ = 0;  // with entries, unanswered
  size_t bytes_ = 0;     // of entries, unanswered
  on_nodes::NoticeWindow beats_;
  bool helping_ = false;
  uint32_t failures_ = 0;  // since the last answer
  bool full_ = false;
  bool unwatched_ = false;
  Instant retry_at_;
  electing::BorneSilence borne_;
  Instant last_heard_;
  Instant last_sent_;  // none yet: a new leader shows itself at once
};

}  // namespace vlog::loglets::paxos

#endif  // VLOG_LOGLETS_PAXOS_PEER_FLOW_CORE_H_

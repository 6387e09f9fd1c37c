// The rest of a loglet that nobody uses: how rarely its leader speaks, and what silence its
// followers bear. Pure; part of the kinds' cores.
//
//   used     used + after                                      used again
//   |--------|-|-|--|---|------|-----------|------- ... -------|||||||||||
//    usual     each heartbeat says what silence comes next       usual
//
// Whoever leads says it, and who follows says that it agrees: one of an older version does not, and
// gets the usual heartbeats. Nothing here matters for safety.
#ifndef VLOG_LOGLETS_ELECTING_REST_CORE_H_
#define VLOG_LOGLETS_ELECTING_REST_CORE_H_

#include <algorithm>
#include <utility>

#include "base/time.h"

namespace vlog::loglets::electing {

struct RestOptions {
  Duration after = std::chrono::seconds(1);  // without any use; many heartbeats
  Duration longest = std::chrono::seconds(20);
  Duration shortest{0};
  friend bool operator==(const RestOptions&, const RestOptions&) = default;
  static constexpr Duration kLongestBorne = std::chrono::minutes(10);
  // For so long a sealed loglet counts as used, so that slow members learn of the seal quickly.
  static constexpr Duration kAfterSeal = std::chrono::seconds(10);

  // The silence that is due at `now`, beyond the usual; 0: none. It grows with the rest.
  Duration At(Instant now, Instant used_at) const {
    Duration unused = now - used_at;
    return unused < after ? Duration(0) : std::clamp(unused, shortest, longest);
  }
  // Among many loglets the entries themselves announce a rest, which saves a heartbeat for that.
  [[nodiscard]] Duration Announced(Instant now, Instant used_at) const {
    return std::max(At(now, used_at), shortest);
  }
  // The part of it that the leader takes. While it is `in_use`, it needs its followers' replies.
  [[nodiscard]] Duration Taken(Instant sent, Instant used_at, bool in_use) const {
    return in_use ? At(sent, used_at) : Announced(sent, used_at);
  }
};

// A leader's view of one follower's patience.
class BorneSilence {
 public:
  // A request that announces `rest` leaves.
  void Announced(Duration rest) { agreed_ = std::min(agreed_, rest); }
  void Agreed(Duration rest) { agreed_ = rest; }
  // Until the next heartbeat if the last one announced `rest`; 0: as usual. Half of what is borne,
  // so that one may get lost. Who is silent has agreed to nothing, but needs none either: if it
  // lives, it campaigns by now, and that ends the rest.
  Duration Pause(Duration rest, bool silent) const {
    return (silent ? rest : std::min(rest, agreed_)) / 2;
  }

 private:
  Duration agreed_{0};
};

// The number of a node's replicas that are in use. With many, their heartbeats would take its CPU.
class Crowd {
 public:
  // A replica is asked at `now`, and was last asked at `before`.
  void Note(Instant before, Instant now) {
    if (now >= since_ + kWindow) {
      last_ = std::exchange(count_, 0) * (now < since_ + 2 * kWindow ? 1 : 0);
      since_ = now;
    }
    count_ += before < since_ ? 1 : 0;
  }
  // The delay that their messages may cause each other.
  Duration Load(Instant now) const {
    const int64_t used = now < since_ + 2 * kWindow ? std::max(count_, last_) : 0;
    return std::chrono::milliseconds(2) * std::clamp<int64_t>(used - kFew, 0, 1000);
  }
  // Among many, a loglet rests right after each use, and for longer.
  RestOptions Rest(size_t replicas, Instant now) const {
    RestOptions rest;
    rest.longest =
        std::clamp<Duration>(std::chrono::milliseconds(40) * static_cast<int64_t>(replicas),
                             rest.longest, RestOptions::kLongestBorne);
    if (Load(now) == Duration(0)) return rest;
    rest.after = std::chrono::milliseconds(20);
    rest.shortest = rest.longest / 4;
    return rest;
  }

 private:
  static constexpr Duration kWindow = std::chrono::seconds(1);
  static constexpr int64_t kFew = 64;
  Instant since_;
  int64_t count_ = 0;
  int64_t last_ = 0;
};

}  // namespace vlog::loglets::electing

#endif  // VLOG_LOGLETS_ELECTING_REST_CORE_H_

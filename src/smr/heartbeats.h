// What slow replicas tell the others: that they still work on their claim, and which records they
// need. A heartbeat is a `here` record with a longer body and no timestamp. Programs up to 0.1.5
// treat it as a no-op, so it changes nothing that a snapshot holds. Pure.
#ifndef VLOG_SMR_HEARTBEATS_H_
#define VLOG_SMR_HEARTBEATS_H_

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "smr/claims_core.h"

namespace vlog::smr {

// A replica counts as dead after so long without a record.
inline constexpr Duration kReplicaSilence = std::chrono::seconds(30);

// The bytes that the log keeps for a missing snapshot or a slow replica.
uint64_t UntrimmedLimit(uint64_t snapshot_threshold);

struct Heartbeat {
  ReplicaId replica;
  WallTime time;
  std::optional<Lsn> needs;  // the records from here on
  bool saving = false;       // for its own claim
  bool loading = false;
  bool blocks = false;   // its machine holds up its heartbeats, so silence means nothing
  bool relayed = false;  // by a claimant, for replicas that start from its snapshot
  uint32_t loads = 0;    // since it was last up to date
  // Of the log from `needs` on. From the replica itself: those applied since its last heartbeat.
  uint64_t bytes = 0;

  [[nodiscard]] bool idle() const { return !needs && !saving; }
  [[nodiscard]] bool SilentAt(WallTime now) const;
};
std::string EncodeHeartbeat(const Heartbeat& beat);
std::optional<Heartbeat> DecodeHeartbeat(std::string_view body);

// The last heartbeat of each busy replica, at one position of the log.
class Heartbeats {
 public:
  // For every record.
  void Count(size_t bytes) {
    for (Heartbeat& each : all_) each.bytes += bytes;
  }
  void Take(Heartbeat beat, const ClaimsCore& claims, WallTime now);
  // Forgets those that have ended. REQUIRES: a claim has just counted, or been approved.
  void Prune(const ClaimsCore& claims, WallTime now);

  // Whether the log keeps the records of this one.
  static bool Holds(const Heartbeat& beat, const ClaimsCore& claims, WallTime now);
  [[nodiscard]] const std::vector<Heartbeat>& all() const { return all_; }

  [[nodiscard]] std::string Encode() const;
  // False: malformed.
  bool Decode(std::string_view encoded);

 private:
  std::vector<Heartbeat> all_;  // the most recently heard last
};

}  // namespace vlog::smr

#endif  // VLOG_SMR_HEARTBEATS_H_

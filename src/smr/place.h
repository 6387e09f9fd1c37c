// Up to where a log is applied, and what the replicas of it know there beside the machine's state:
// the same for all that applied the same entries. An image begins with it. Pure.
#ifndef VLOG_SMR_PLACE_H_
#define VLOG_SMR_PLACE_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "base/status.h"
#include "base/time.h"
#include "smr/claims_core.h"
#include "smr/heartbeats.h"
#include "smr/held_parts.h"
#include "smr/owner.h"

namespace vlog::smr {

struct Place {
  Lsn position;          // the first record that is not applied
  WallTime time;         // the highest timestamp so far
  uint32_t version = 0;  // of the machine's rules
  uint64_t foreign_records = 0;
  ClaimsCore claims;

  // Format 2. Until it starts, snapshots have the bytes that older programs write.
  uint8_t format = 1;
  Owner owner = {};
  int64_t clock_offset = 0;  // milliseconds by which `time` is ahead of what machines are told
  HeldParts parts = {};      // EncodePlace() leaves them out, because they can be large

  // What only this replica knows. A store keeps it in rows, and no snapshot holds it.
  std::optional<Lsn> mismatch = {};  // the last verdict that found different states
  Ranges passed = {};                // lost or skipped entries that were not applied
  Heartbeats heartbeats = {};
  uint64_t applied_bytes = 0;  // since this place was loaded; no row

  WallTime machine_time() const { return {time.unix_millis - clock_offset}; }
  // Until a snapshot is approved that was claimed after the last mismatch.
  bool diverged() const {
    return mismatch && (claims.newest() == nullptr || claims.newest()->at < *mismatch);
  }
  // The log may be trimmed up to here; see ReplicaOptions::keep_one_image.
  Lsn safe_trim(bool keep_one = false) const;
  // The same without regard to slow replicas. In format 1 the newest image can still be revoked.
  Lsn covered(bool keep_one = false) const {
    const ClaimsCore::Claim* oldest = keep_one && format >= 2 ? claims.newest() : claims.second();
    return diverged() || oldest == nullptr ? Lsn() : oldest->at;
  }
};

std::string EncodePlace(const Place& place);
// Takes it off the front of `rest`. kDataLoss: it is malformed; kFailedPrecondition: only a newer
// program knows its format.
StatusOr<Place> TakePlace(std::string_view& rest);

}  // namespace vlog::smr

#endif  // VLOG_SMR_PLACE_H_

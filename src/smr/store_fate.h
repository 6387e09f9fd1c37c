// Whether a machine's store resumes, loads a snapshot or is refused. Pure.
#ifndef VLOG_SMR_STORE_FATE_H_
#define VLOG_SMR_STORE_FATE_H_

#include <cstdint>
#include <optional>

#include "smr/stored_turn.h"

namespace vlog::smr {

// What an open store holds. A machine in memory is always kWhole.
enum class StorePhase : uint8_t {
  kWhole,    // the state at its position
  kPartial,  // no usable state, so only a load may follow
  kLoading,  // a snapshot is replacing the state
};

// What the replica has found out so far. The defaults mean that it does not know.
struct StoreFacts {
  enum class Origin : uint8_t { kUnknown, kSame, kDiffers };

  std::optional<StorePhase> before = {};  // the store is reopened after a failure in this phase
  Lsn tail = kMaxLsn;
  Origin origin = Origin::kUnknown;  // of the store's last record, compared with the log's
  Lsn snapshot = {};                 // the position behind the newest one's claim; 0: none
  bool searched = false;             // the log, for a snapshot
  bool has_gap = false;              // lost entries may hide a snapshot
  bool far_behind = false;           // a load is cheaper than a replay
  std::optional<Owner> owner = {};   // the log's, from the entries below `owner_known_until`
  Lsn owner_known_until = kMaxLsn;
  bool has_no_trace = false;  // nothing that is left in the log tells whose it is
};

struct StoreFate {
  enum class Step : uint8_t {
    kResume,   // from its position
    kCatchUp,  // through the newest snapshot if there is one, and else by a replay
    kLoad,     // it must not be used before a snapshot has replaced its state
  };
  Step step = Step::kResume;
  bool keeps_owner = false;  // the store's record of the log's owner counts

  [[nodiscard]] StorePhase phase() const {
    return step == Step::kLoad ? StorePhase::kPartial : StorePhase::kWhole;
  }
};

// A snapshot of files may include its writer's rows, which overwrite the row `loading` before the
// load is complete. They stand directly behind the claim and name it as their last record. The rows
// of a completed load name none.
bool MayBeWritersRows(const StorePlace& store);

// kFailedPrecondition: the store belongs to another log, or cannot be shown to be whole. More facts
// never withdraw a refusal.
StatusOr<StoreFate> DecideFate(const StorePlace& store, const StoreFacts& facts);

}  // namespace vlog::smr

#endif  // VLOG_SMR_STORE_FATE_H_

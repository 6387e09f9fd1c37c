// Which records may use the room that a full disk keeps: small states of cursors and leases, so
// that a consumer can catch up and retention can free the disk. Pure.
#ifndef VLOG_STORAGE_STATE_ROOM_H_
#define VLOG_STORAGE_STATE_ROOM_H_

#include <map>

#include "base/state_record.h"
#include "storage/format.h"

namespace vlog::storage {

class StateRoom {
 public:
  explicit StateRoom(uint64_t bytes) : bytes_(bytes) { Reset(); }

  [[nodiscard]] bool Admits(const Entry& entry) const {
    const std::optional<StateProgress> progress = ProgressOf(entry);
    if (!progress) return false;
    const auto use = uses_.find(entry.stream);
    return use == uses_.end() || use->second.progress != *progress ||
           use->second.count < kMostRenewals || spare_renewals_ > 0;
  }
  // REQUIRES: Admits(entry).
  void Charge(const Entry& entry) {
    Use& use = uses_[entry.stream];
    const StateProgress progress = ProgressOf(entry).value_or(StateProgress());
    use = {progress, use.progress == progress ? use.count + 1 : 1};
    if (use.count > kMostRenewals) --spare_renewals_;
  }
  // The disk has room again.
  void Reset() {
    uses_.clear();
    spare_renewals_ = bytes_ / 1024;
  }

 private:
  // Idle holders would otherwise use up the room before a consumer returns.
  static constexpr int kMostRenewals = 16;

  static std::optional<StateProgress> ProgressOf(const Entry& entry) {
    return entry.count == 1 ? ProgressOfSmallState(entry.payload.view()) : std::nullopt;
  }

  struct Use {
    StateProgress progress;
    int count = 0;
  };
  const uint64_t bytes_;
  uint64_t spare_renewals_ = 0;  // for slow handlers of any stream: about a third of the room
  std::map<StreamId, Use> uses_;
};

}  // namespace vlog::storage

#endif  // VLOG_STORAGE_STATE_ROOM_H_

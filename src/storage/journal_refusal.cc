// Which of the waiting entries the journal refuses when its disk is full.
#include <algorithm>
#include <set>

#include "storage/journal.h"
#include "storage/state_room.h"

namespace vlog::storage {

void Journal::RefuseLowest(std::vector<Pending> group, const Status& why) {
  Deliver();
  // All of the lowest class that waits is refused at once: what a stream appended behind a refused
  // entry stands at a position that counted on it.
  EntryClass lowest = EntryClass::kRelief;
  for (const Pending& pending : group) lowest = std::min(lowest, pending.entry_class);
  for (const Pending& pending : queue_) lowest = std::min(lowest, pending.entry_class);
  std::vector<Pending> refused;
  std::deque<Pending> kept;
  std::set<StreamId> unmade;  // nothing of a stream is kept that will not exist
  std::set<StreamId> cut;     // some of their data has been refused
  // A stream of which only states wait is not refused for another stream's sake.
  std::set<StreamId> blocked;
  for (const Pending& pending : queue_) {
    if (pending.entry_class == lowest && (blocked.empty() || !state_room_->Admits(pending.entry)))
      blocked.insert(pending.entry.stream);
  }
  auto sort_out = [&](Pending& pending) {
    const bool spared = group.empty() && !blocked.contains(pending.entry.stream);
    std::optional<StreamId> made = StreamTable::CreatedBy(pending.entry);
    const bool follows = unmade.contains(pending.entry.stream) ||
                         (pending.entry.counts_data && cut.contains(pending.entry.stream));
    if ((pending.entry_class == lowest && !spared) || follows) {
      if (made) unmade.insert(*made);
      if (pending.entry_class == EntryClass::kData) cut.insert(pending.entry.stream);
      refused.push_back(std::move(pending));
    } else {
      kept.push_back(std::move(pending));
    }
  };
  for (Pending& pending : group) sort_out(pending);
  for (Pending& pending : queue_) sort_out(pending);
  queue_ = std::move(kept);
  queued_bytes_ = 0;
  for (const Pending& pending : queue_) queued_bytes_ += EntryFrameBytes(pending.entry);
  Status status = why;
  if (absl::IsResourceExhausted(why)) {
    status = absl::ResourceExhaustedError(
        "the disk is full; free space or trim the log, then append again (" + Message(why) + ")");
  }
  for (Pending& pending : refused) pending.done(status);
}

}  // namespace vlog::storage

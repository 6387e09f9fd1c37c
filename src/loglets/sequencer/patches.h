// The records that fill the holes of a sealed loglet on a log server.
//
// A journal stream only grows at its end, so a log server cannot write below its tail. Missing
// batches go into further streams of the same format, the patches. The main stream is never
// rewritten, because it may hold the last copy of another range.
#ifndef VLOG_LOGLETS_SEQUENCER_PATCHES_H_
#define VLOG_LOGLETS_SEQUENCER_PATCHES_H_

#include <string>
#include <vector>

#include "loglets/sequencer/log_server_state_core.h"
#include "storage/journal.h"

namespace vlog::loglets::sequencer {

// The loglet of a patch stream.
LogletId ParsePatchStreamKey(const std::string& key);

// The patch streams of a loglet.
std::vector<const storage::Stream*> FindPatches(const storage::StreamTable& streams,
                                                const LogletId& id);

// `main` is always the durable state of the loglet's main stream. Thread rule: the journal's.
class Patches {
 public:
  // Takes up the patches that the journal has.
  Patches(storage::Journal& journal, LogletId id);

  bool empty() const { return patches_.empty(); }
  // As LogServerState's functions, for all streams together.
  Offset HoldsFrom(const LogServerState& main) const;
  Offset NextHeld(const LogServerState& main, Offset from) const;
  // The first offset at or above `from` that is in a hole; kMaxOffset if there is none.
  Offset NextMissing(const LogServerState& main, Offset from) const;

  // Stores consecutive batches durably. kUnavailable: another call is running. kResourceExhausted:
  // the disk is full, or the loglet has too many patches.
  Task<Status> Store(async::Scheduler* scheduler, std::vector<PlacedBatch> batches);
  // The entries of a patch from `from` on. Empty if no patch has that record or it is corrupt.
  Task<StatusOr<std::vector<storage::Entry>>> Read(Offset from, Offset to, size_t max_bytes);
  // Releases what lies below `to`. If that fails, the next trim does it.
  void Trim(Offset to);

 private:
  struct Patch {
    storage::StreamId stream;
    char number = 0;  // in the stream's key
    LogServerState state;
  };

  // The index of a patch that ends at or below `first`; it is created if there is none.
  Task<StatusOr<size_t>> PatchFor(async::Scheduler* scheduler, Offset first);
  Task<Status> Append(async::Scheduler* scheduler, std::vector<PlacedBatch> batches);

  storage::Journal& journal_;
  const LogletId id_;
  std::vector<Patch> patches_;
  bool storing_ = false;
};

}  // namespace vlog::loglets::sequencer

#endif  // VLOG_LOGLETS_SEQUENCER_PATCHES_H_

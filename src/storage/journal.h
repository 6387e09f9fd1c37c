// The journal: the one append-only file of a node, shared by all its streams (protocols 5).
//
// Whatever waits is written as one group and synced once; what a finished sync covered is applied
// to the streams' states and acknowledged, in order. Segments are made ready before they are used
// and recycled when nothing in them is needed; sparse ones are compacted (compactor.h).
// A failed sync is final: the journal stops. A full
// disk refuses data and still takes control entries (seals, promises) for a while, and trims for
// longer: they are what makes room.
#ifndef VLOG_STORAGE_JOURNAL_H_
#define VLOG_STORAGE_JOURNAL_H_

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "async/task_group.h"
#include "storage/journal_contents.h"
#include "storage/journal_options.h"
#include "storage/journal_reader.h"
#include "storage/recovery.h"
#include "storage/state_file.h"
#include "storage/write_load.h"

namespace vlog::storage {

class Compactor;
class ScrubPass;
class GroupLimit;
class StateRoom;

// From the first to be refused on a full disk to the last.
enum class EntryClass {
  kData,     // refused while the disk is full
  kControl,  // small; room is kept for it
  // Small, and it makes room (trims, drops) or a client asks for it, who may want to make room.
  // What nodes do by themselves never uses what is kept for this.
  kRelief,
};

struct JournalStats {
  uint64_t groups = 0;  // each one write and one sync
  uint64_t entries = 0;
  uint64_t bytes = 0;
};

// OK: durable and applied. kResourceExhausted: full disk, kUnavailable: no file descriptor or the
// like; certainly not done, and the journal goes on. kUnknown: the sync failed. kInternal,
// kCancelled: certainly not done, the journal is stopped.
using AppendDone = absl::AnyInvocable<void(Status)>;

// Thread rule: the Env's executor. The Env outlives it. Await Close() before destroying it.
class Journal {
 public:
  // Opens `directory`, or begins a new journal there. kDataLoss and kInvalidArgument name the file
  // that is damaged or of another version; nothing was changed then. Damage below the synced mark
  // is no error: see damage().
  static Task<StatusOr<std::unique_ptr<Journal>>> Open(env::Env& env, std::string directory,
                                                       JournalOptions options,
                                                       StateFactory factory);
  ~Journal();

  // Begins a stream; its creation becomes durable before anything that is appended to it.
  // REQUIRES: no live stream and no creation on its way has this key.
  StreamId CreateStream(const std::string& kind, const std::string& key, AppendDone done,
                        EntryClass entry_class = EntryClass::kControl);
  // Its entries are not needed any more: relief.
  void DropStream(StreamId stream, AppendDone done);
  // `done` runs later, never inside this call; those of one stream in the order of the calls.
  // kInvalidArgument if the entry cannot fit a segment.
  void Append(Entry entry, EntryClass entry_class, AppendDone done);
  // The same as a task, for what is no data.
  Task<Status> AppendControl(Entry entry, EntryClass entry_class = EntryClass::kControl);
  size_t MaxEntryBytes() const;
  Task<StatusOr<JournalRead>> Read(StreamId stream, uint64_t from, uint64_t to, size_t max_bytes) {
    return reader_.Read(stream, from, to, max_bytes);
  }
  // The same, or with kMedium around the page cache and the open files, as evidence.
  Task<StatusOr<JournalRead>> ReadVia(ReadFrom source, StreamId stream, uint64_t from, uint64_t to,
                                      size_t max_bytes) {
    return reader_.Read(stream, from, to, max_bytes, source);
  }
  // Random, made with the journal.
  JournalId id() const { return contents_.id; }
  // Everything below is durable and applied.
  JournalPosition durable_end() const { return contents_.durable_end; }
  // `reached` hears the end of each group of entries as it becomes durable, before those who
  // appended them do. No later life begins below it, unless the disk has lost what it had synced.
  // (Below the end of a mark one may: a mark that rots is not missed.) It must not call back.
  void OnProgress(std::function<void(JournalPosition)> reached) { progress_ = std::move(reached); }
  // A stream's trim point moved: segments may have become free.
  void ReclaimSoon();
  // `found` hears what any read adds to Stream::corrupt.
  void OnCorruption(CorruptionListener found) { contents_.on_corruption = std::move(found); }
  // For a node's scrubber. The journal outlives the pass.
  std::unique_ptr<ScrubPass> NewScrubPass(uint64_t from_segment);
  // Adds the newest file below `below` to Stream::size, and returns its number; 0: none is left.
  Task<uint64_t> CountFile(uint64_t below);
  // Replaces both checkpoints soon, so that no recovery replays what has been written so far.
  void RewriteCheckpoints();
  bool rewrites_checkpoints() const { return !stale_checkpoints_.empty() || rewriting_; }
  // The last process did not close it, so recovery may have taken lost writes for a torn one.
  bool crashed() const { return crashed_; }
  // Waits until what was appended is durable, leaves a checkpoint, stops.
  Task<Status> Close();

  const StreamTable& streams() const { return contents_.streams; }
  // OK while it works; else why it stopped for good.
  const Status& status() const { return stopped_; }
  // kResourceExhausted while the disk is full: data is refused, now or soon. Looks again by itself.
  const Status& full() const { return full_; }
  const std::vector<Damage>& damage() const { return contents_.damage; }
  const JournalStats& stats() const { return stats_; }
  // Of the entries that wait for a write.
  uint64_t QueuedBytes() const { return queued_bytes_; }
  bool backlogged() const {
    return queued_bytes_ + 2 * sizeof(Pending) * queue_.size() > options_.backlog_bytes;
  }
  // Writes a mark soon, so that load() also measures an idle disk.
  void Probe() {
    if (marked_dirty_ && !std::exchange(mark_due_, true)) work_.NotifyAll();
  }
  const WriteLoad& load() const { return load_; }
  uint64_t writing_bytes() const { return load_.writing() ? last_group_bytes_ : 0; }
  size_t segment_count() const { return contents_.segments.size(); }

 private:
  struct Pending {
    Entry entry;
    EntryClass entry_class;
    AppendDone done;
    Instant since;
  };
  Journal(env::Env& env, std::string directory, JournalOptions options, StateFactory factory);

  // Opening; in journal_open.cc.
  Task<Status> OpenContents();
  Task<Status> SettleTail(RecoveryPlan plan);
  Task<Status> WriteMeta(std::optional<JournalPosition> clean_end);

  // Writing; in journal.cc and journal_refusal.cc.
  Task<void> WriteLoop();
  Task<void> WriteNextGroup(bool mark_only);
  Task<Status> PrepareToWrite(uint64_t bytes, EntryClass entry_class, bool state = false);
  bool HasRoom(EntryClass entry_class, uint64_t end, bool state) const;
  uint64_t ControlEnd() const;  // On a full disk, only relief is written beyond it.
  Task<Status> AwaitNextSegment();
  Task<Status> Roll();
  std::vector<Pending> TakeGroup();
  size_t MostMarks() const;  // in one group
  std::vector<Entry> TakeMarks();
  void Complete(std::vector<Pending> group, JournalPosition at, uint64_t bytes);
  Task<void> DeliverLoop();
  void Deliver();
  void RefuseLowest(std::vector<Pending> group, const Status& why);
  Status CheckNotRemoved();  // of the active file; it looks at most once a second
  void StopForGood(std::vector<Pending> group, const Status& why);

  // Housekeeping; in housekeeping.cc.
  Task<void> HousekeepLoop();
  Task<void> MakeNextSegment();
  Task<void> ExtendActive();
  Task<void> WriteClosedIndex();
  Task<void> WriteCheckpoint();
  bool NoteWritten(const Status& written);  // of an index or a checkpoint
  Task<bool> ReclaimOne();
  Task<void> ReclaimAll();
  Instant CompactionDue() const;
  Task<void> CompactStep();
  Task<void> CompactBeforeClose();
  bool IsNeeded(const SegmentIndex& index);
  uint64_t ReclaimableBelow() const;
  size_t SparesWanted() const;
  bool ExtensionDue() const;
  bool CheckpointDue() const;
  Instant IdleCheckpointDue() const;
  bool MayWriteIndex() const;

  env::Env& env_;
  JournalOptions options_;
  JournalContents contents_;
  JournalReader reader_;
  std::unique_ptr<Compactor> compactor_;
  std::unique_ptr<StateFile> meta_;
  uint64_t boot_ = 0;
  bool crashed_ = false;
  bool marked_dirty_ = false;  // the meta file says that this life has written

  // Writing.
  std::shared_ptr<env::File> file_;  // the active segment
  uint64_t capacity_ = 0;            // of the active segment
  JournalPosition write_end_;        // where the next group goes
  JournalPosition last_end_;         // where the last group ended, maybe in the segment before
  Instant check_links_at_;
  bool mark_due_ = false;        // no durable group header calls the last entries synced
  std::set<StreamId> unmarked_;  // streams that moved since the last mark
  std::deque<Pending> queue_;
  uint64_t queued_bytes_ = 0;
  std::unique_ptr<GroupLimit> group_limit_;
  std::shared_ptr<StateRoom> state_room_;
  WriteLoad load_;
  std::deque<AppendDone> delivered_;  // durable and applied, to be told
  Status stopped_;
  bool closing_ = false;
  bool writer_done_ = false;

  // Housekeeping.
  bool next_ready_ = false;
  Status make_status_;  // why the next segment could not be made
  Instant make_retry_;  // when to try again, if nobody asks before
  Status full_;         // the same as make_status_, until one is made
  bool was_full_ = false;
  uint64_t written_blocks_ = 0;  // the active segment's blocks below are written, or will be
  uint64_t solid_blocks_ = 0;    // of them, those that take no space of the disk any more
  // A write below this has failed. Zeros beyond it would leave a hole, which a full disk cannot
  // fill.
  uint64_t failed_below_ = 0;
  uint64_t last_group_bytes_ = 0;
  Duration last_write_time_{0};
  std::deque<Instant> rolled_;            // when the last few segments were begun
  CheckpointReach reach_;                 // of the durable checkpoints
  uint64_t checkpoint_bytes_ = 0;         // the size of the newest
  uint64_t since_checkpoint_ = 0;         // bytes of groups
  std::optional<Instant> last_entry_at_;  // none: a checkpoint was begun after the last entry
  Instant idle_checkpoint_from_;          // the earliest time for the next
  bool checkpoint_for_space_ = false;     // segments wait for one to be recycled
  Instant index_retry_;  // after a failure, no index or checkpoint is written before
  std::deque<std::shared_ptr<SegmentIndex>> closed_;  // indexes that are not yet on disk
  std::set<size_t> stale_checkpoints_;
  bool rewriting_ = false;  // one of them
  bool reclaim_ = false;
  bool trimmed_ = false;  // in this life
  std::map<uint64_t, std::pair<StreamId, uint64_t>>
      held_by_;  // segment -> stream and its end there

  JournalStats stats_;
  std::function<void(JournalPosition)> progress_;
  async::Event work_;
  async::Event delivery_;
  async::Event housekeeping_;
  async::Event next_segment_;
  async::TaskGroup tasks_;
};

}  // namespace vlog::storage

#endif  // VLOG_STORAGE_JOURNAL_H_

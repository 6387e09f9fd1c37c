// The options and the status of a Replica.
#ifndef VLOG_SMR_REPLICA_OPTIONS_H_
#define VLOG_SMR_REPLICA_OPTIONS_H_

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "smr/record.h"
#include "smr/sessions.h"

namespace vlog::smr {

// Of a command in one record, and of one in parts, which needs format 2.
inline constexpr size_t kMaxCommandBytes = (1 << 20) - kRecordHeaderBytes;
inline constexpr size_t kMaxLargeCommandBytes = 72 << 20;

// Only members without a destructor: it is a default argument of a coroutine.
struct ReplicaOptions {
  // Own commands without an answer; beyond that Propose() says kResourceExhausted.
  size_t max_waiting_bytes = 64 << 20;
  // Writes nothing: neither commands nor the time nor images.
  bool only_reads = false;
  // False, and then on every replica: others read this log too, so it is never trimmed.
  bool trim = true;
  // An image is made after so many bytes of commands, or as many as the last one was long.
  uint64_t image_every_bytes = 256 << 20;
  // So long an image waits for another replica's verdict before its writer approves it.
  Duration image_grace = std::chrono::seconds(10);
  // For whoever wants status() alone: the machine is given no image, and nothing is written.
  bool only_status = false;
  // An image is also due after this much time in Apply(), or ten times what the last one took.
  // A machine with a durable store uses this only if it differs from the default.
  Duration image_every_time = std::chrono::seconds(10);
  // No other replica can write to the log, as in a directory, so none is waited for.
  bool alone = false;
  // How far this host's clock may be from the nodes'; 0: it is not checked.
  Duration max_clock_skew = std::chrono::seconds(2);
  // Where no nodes confirm the clock, a start this long after the last record is refused, because
  // the clock may have jumped; 0: never.
  Duration max_downtime{0};
  // For short-lived clients: it proposes and reads, but leaves snapshots, trims and timers to other
  // replicas. It writes a snapshot only at four times the threshold, or after an uncovered trim.
  bool passive = false;
  // Selects small, rare commands, such as lease renewals, that are accepted even while others have
  // to wait for a snapshot. It must not throw.
  bool (*is_urgent)(std::string_view command) = nullptr;
  // Trims up to the newest image, instead of the one before it. That needs less space, but leaves
  // nothing to fall back on.
  bool keep_one_image = false;
  // Keeps sessions beside the state, for ProposeOnce(). It adds "+sessions" to the machine's name,
  // so all replicas of the log must set it. A StoredMachine is refused.
  bool sessions = false;
  SessionOptions session = {};  // for those that this replica opens
};

// Of this replica, since its start, and what is before it now.
struct ReplicaStats {
  uint64_t applied = 0;           // entries
  uint64_t waiting_commands = 0;  // own ones without an answer
  uint64_t waiting_bytes = 0;
  // How old the newest entry is that it holds; zero while it holds all that it knows of.
  Duration behind{0};
  // Of a StoredMachine. What a failed one held is applied again once the store is open.
  uint64_t commits = 0;
  uint64_t failed_commits = 0;
  uint64_t images_made = 0;  // written here, and called good
  uint64_t images_loaded = 0;
  uint64_t images_differing = 0;  // written or compared here, see ReplicaStatus::differs
  uint64_t rebuilds = 0;          // after `skip`, `resolve` or `accept-loss`
};

// A replica that has told the log that it is slow.
struct BusyReplica {
  uint64_t id = 0;
  bool saving = false;            // the snapshot that it has claimed
  bool loading = false;           // a snapshot
  uint32_t loads = 0;             // since it was last up to date; above 1 it has had to start over
  std::optional<Lsn> holds = {};  // the log keeps the records from here on for it
};

struct ReplicaStatus {
  Lsn position;   // the first entry that is not applied
  WallTime time;  // the log's clock there
  // Why nothing is applied: the range is lost or trimmed, this program is too old; or the store
  // fails, which is tried again.
  Status stopped;
  uint64_t foreign_records = 0;   // that are not smr's, and are void
  std::optional<Lsn> image = {};  // the newest one that exists holds all before this entry
  // Two replicas had different states at an image. No image is approved and nothing is trimmed
  // until 'vlog smr resolve'.
  bool differs = false;
  uint32_t version = 0;             // of the rules, see Enable()
  uint64_t commands_to_replay = 0;  // bytes of commands behind that image, or all without one
  uint64_t image_due_after = 0;     // so many of them since the last claim make one due
  ReplicaStats stats = {};
  uint64_t id = 0;                        // of this replica, random at each start
  std::optional<std::string> owner = {};  // the name of the log's machine; none: it is not recorded
  Lsn safe_trim = {};                     // the replicas trim up to here
  Status trim_error = {};                 // why the last attempt failed
  Duration clock_lead{0};                 // of the log's clock over the wall clock
  WallTime image_time = {};               // by the log's clock, of `image`; 0: not known
  uint32_t snapshot_attempts = 0;         // claims since `image`; above 1 an attempt was abandoned
  std::vector<BusyReplica> busy = {};
  Status room_error = {};  // a node has no room for another image
};

}  // namespace vlog::smr

#endif  // VLOG_SMR_REPLICA_OPTIONS_H_

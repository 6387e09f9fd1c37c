// What the chain of a log with retention or an archive holds beside its segments. Pure.
//
//   trimmed | read from the store | on the nodes and in the store | on the nodes only
//         floor                evicted                       archive.end            tail
//
// Invariants: these positions only grow. Loglets give up records only below `evicted`, after the
// chain says so. `evicted` is at most archive.end, unless an operator has skipped trimmed records.
#ifndef VLOG_VIRTUALLOG_CHAIN_KEEPING_H_
#define VLOG_VIRTUALLOG_CHAIN_KEEPING_H_

#include <cstdint>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include "base/ids.h"
#include "base/time.h"

namespace vlog::virtuallog {

// Limits after which the oldest records are trimmed; 0 means no limit.
struct Retention {
  Duration keep_for{0};
  uint64_t keep_bytes = 0;  // of payloads

  bool any() const { return keep_for > Duration(0) || keep_bytes > 0; }
  static auto Fields(auto& self) { return std::tie(self.keep_for, self.keep_bytes); }
  friend bool operator==(const Retention&, const Retention&) = default;
};

inline constexpr Duration kForever = Duration::max();

struct ArchiveOptions {
  std::string store;                              // its name in the configuration
  Duration every = std::chrono::seconds(60);      // between uploads
  Duration local_for = std::chrono::hours(1);     // archived records stay on the nodes this long
  uint64_t local_bytes = 0;                       // and only up to this size; 0: no limit
  Duration history = std::chrono::hours(7 * 24);  // trimmed records stay in the store this long

  static auto Fields(auto& self) {
    return std::tie(self.store, self.every, self.local_for, self.local_bytes, self.history);
  }
  friend bool operator==(const ArchiveOptions&, const ArchiveOptions&) = default;
};

// All records below `lsn` were committed before the time `at`, or have `at` bytes together.
struct Mark {
  int64_t at = 0;
  Lsn lsn;

  static auto Fields(auto& self) { return std::tie(self.at, self.lsn); }
  friend bool operator==(const Mark&, const Mark&) = default;
};

// Marks whose LSNs grow and whose `at` never falls.
struct Marks {
  std::vector<Mark> all;

  // Ignores a mark that is not above the last one.
  void Add(Mark mark);
  void Add(const Marks& more);
  Mark last() const { return all.empty() ? Mark() : all.back(); }
  // The LSN of the newest mark before `at`; 0 if there is none.
  Lsn Before(int64_t at) const;
  // Drops marks, but widens no interval beyond `finest` or a sixteenth of its distance from the
  // last mark, whichever is more.
  void Thin(int64_t finest);
  // Keeps the last mark in any case.
  void DropUpTo(Lsn lsn);

  static auto Fields(auto& self) { return std::tie(self.all); }
  friend bool operator==(const Marks&, const Marks&) = default;
};

struct Archive {
  ArchiveOptions options;
  std::string table;  // "LOG-ID"; it belongs to this log forever
  // The newest published commit: its number, its SHA-256, and what the table holds with it.
  uint64_t commit = 0;
  std::string digest;
  Lsn end;
  Lsn saved_floor;
  bool saved_seal = false;
  WallTime uploaded_at;
  std::string pending;     // the text of the next commit: decided, and perhaps not published
  std::optional<Lsn> due;  // a caller waits for the records below it

  static auto Fields(auto& self) {
    return std::tie(self.options, self.table, self.commit, self.digest, self.end, self.saved_floor,
                    self.saved_seal, self.uploaded_at, self.pending, self.due);
  }
  friend bool operator==(const Archive&, const Archive&) = default;
};

// The errors of uploads begin with this.
inline constexpr char kArchiveFault[] = "cannot archive";

// Why keepers have failed since the last success.
struct KeeperFault {
  std::string error;
  uint32_t count = 0;
  bool everywhere = false;  // each node that is up has tried

  static auto Fields(auto& self) { return std::tie(self.error, self.count, self.everywhere); }
  friend bool operator==(const KeeperFault&, const KeeperFault&) = default;
};

struct Keeping {
  Retention retention;
  std::optional<Archive> archive;
  Lsn floor;       // the trim point of an archived log
  Lsn floor_tail;  // the log's tail when `floor` was set
  WallTime floor_at;
  Lsn evicted;
  Marks times;  // in Unix milliseconds
  Marks sizes;  // only while there is a limit in bytes
  // The node that marks, expires and uploads. It prevents double work; safety does not need it.
  NodeId keeper;
  KeeperFault fault;

  // The smaller limit in bytes; 0 if there is none.
  uint64_t byte_limit() const;
  // Below it, records have exceeded the retention. `sizes` and `times` count as they are.
  Lsn Expired(WallTime now) const;
  // Below it, records need not stay on the nodes. It may be above archive->end.
  Lsn Evictable(WallTime now) const;
  // Whether the table lacks records below `tail`, the last trim, or the end of a sealed log.
  bool Unsaved(Lsn tail, bool sealed) const;

  static auto Fields(auto& self) {
    return std::tie(self.retention, self.archive, self.floor, self.floor_tail, self.floor_at,
                    self.evicted, self.times, self.sizes, self.keeper, self.fault);
  }
  friend bool operator==(const Keeping&, const Keeping&) = default;
};

// A limit is tracked in steps of this fraction of it.
inline constexpr int64_t kMarksPerLimit = 16;

inline int64_t Millis(Duration time) { return time / std::chrono::milliseconds(1); }

}  // namespace vlog::virtuallog

#endif  // VLOG_VIRTUALLOG_CHAIN_KEEPING_H_

// Writes a log into a journal as sealed segments, and keeps LSNs, record ids and gaps.
#ifndef VLOG_BACKUP_LOG_COPY_H_
#define VLOG_BACKUP_LOG_COPY_H_

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "backup/manifest.h"
#include "keep/log_source.h"
#include "storage/journal.h"
#include "virtuallog/shared_log.h"

namespace vlog::backup {

using keep::LogSource;
using keep::ReadLiveLog;

// How a loglet type stores a sealed segment in a journal.
struct SegmentFormat {
  virtuallog::Proposal sealed;  // the type and parameters of the segments with the records
  virtuallog::Proposal active;  // those of the empty segment that follows them
  std::string stream_kind;
  std::function<std::string(const LogletId&)> stream_key;
  std::function<storage::Entry(const loglets::StoredBatch&)> batch_entry;
  // The entries that seal it at `end`. What it lacks below that reads as lost.
  std::function<std::vector<storage::Entry>(Offset end)> seal_entries;
  // The log of a cursor gets virtuallog::StopRecordOf() after the records that its summary covers.
  bool stops_cursor = false;
};

struct CopiedLog {
  SavedLog summary;
  std::string chain;                       // encoded; the caller stores it
  std::optional<Lsn> stopped_cursor = {};  // of a consumer that waits for a seek
};

// In a backup that lacks some logs; it says why.
inline constexpr const char* kIncompleteFile = "INCOMPLETE";

// By log, the highest Chain::born() that a copied cursor names. No later log of that name may get
// it.
struct CursorBirths {
  // The encoded chains, as of deleted logs, for those names that are not among `copied`.
  [[nodiscard]] std::map<std::string, std::string> Graves(
      env::Env& env, const std::vector<SavedLog>& copied) const;

  std::map<std::string, SegmentIndex> highest;
};

// The records are durable when this returns. If a trim overtakes the copy, it starts again with a
// newer tail, because a state machine's snapshot may lie above the old one. The chain gets
// `policy`. It adds to `births`, so cursors must be copied before their logs.
Task<StatusOr<CopiedLog>> CopyLog(env::Env* env, storage::Journal* journal, SegmentFormat format,
                                  std::string name, LogSource* source, loglets::Policy policy,
                                  CursorBirths* births);

// Returns when all entries are durable, or with the first error. Sets their stream.
Task<Status> AppendEntries(env::Env* env, storage::Journal* journal, storage::StreamId stream,
                           std::vector<storage::Entry> entries);

}  // namespace vlog::backup

#endif  // VLOG_BACKUP_LOG_COPY_H_

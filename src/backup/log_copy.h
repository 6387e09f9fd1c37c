// The copy loop of backup, recovery and restore. It writes a log into a journal as sealed segments,
// and keeps LSNs, record ids and gaps.
#ifndef VLOG_BACKUP_LOG_COPY_H_
#define VLOG_BACKUP_LOG_COPY_H_

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "backup/manifest.h"
#include "storage/journal.h"
#include "virtuallog/shared_log.h"

namespace vlog::backup {

// A log that is read once, in order, from LSN 0.
class LogSource {
 public:
  struct Extent {
    Lsn tail;
    Lsn confirmed;  // see SavedLog
    loglets::Policy policy;
    std::optional<std::string> ended;  // the reason, if the log was sealed for good
  };

  virtual ~LogSource() = default;
  // How far to copy. It is asked again after each trimmed range.
  virtual Task<StatusOr<Extent>> Measure() = 0;
  // As Reader::Next(). REQUIRES: what was read so far ends below the last measured tail.
  virtual Task<StatusOr<virtuallog::ReadItem>> Next() = 0;
};

// `log` outlives the result. With `tail`, nothing from there on is copied.
std::unique_ptr<LogSource> ReadLiveLog(virtuallog::SharedLog* log, std::optional<Lsn> tail = {});

// How a loglet type stores a sealed segment in a journal.
struct SegmentFormat {
  virtuallog::Proposal sealed;  // the type and parameters of the segments with the records
  virtuallog::Proposal active;  // those of the empty segment that follows them
  std::string stream_kind;
  std::function<std::string(const LogletId&)> stream_key;
  std::function<storage::Entry(const loglets::StoredBatch&)> batch_entry;
  // The entries that seal it at `end`. What it lacks below that reads as lost.
  std::function<std::vector<storage::Entry>(Offset end)> seal_entries;
};

struct CopiedLog {
  SavedLog summary;
  std::string chain;  // encoded; the caller stores it
};

// The records are durable when this returns. If a trim overtakes the copy, it starts again with a
// newer tail, because a state machine's snapshot may lie above the old one. The chain gets
// `policy`.
Task<StatusOr<CopiedLog>> CopyLog(env::Env* env, storage::Journal* journal, SegmentFormat format,
                                  std::string name, LogSource* source, loglets::Policy policy);

// Returns when all entries are durable, or with the first error. Sets their stream.
Task<Status> AppendEntries(env::Env* env, storage::Journal* journal, storage::StreamId stream,
                           std::vector<storage::Entry> entries);

}  // namespace vlog::backup

#endif  // VLOG_BACKUP_LOG_COPY_H_

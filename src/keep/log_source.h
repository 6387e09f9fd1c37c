// The copy loop of backups, recovery, restores and recalls.
#ifndef VLOG_KEEP_LOG_SOURCE_H_
#define VLOG_KEEP_LOG_SOURCE_H_

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "virtuallog/shared_log.h"

namespace vlog::keep {

// A log that is read in order, from LSN 0 or from the last Seek().
class LogSource {
 public:
  struct Extent {
    Lsn tail;
    Lsn confirmed;  // records from here on were stored, but are not known to have been committed
    loglets::Policy policy;
    std::optional<std::string> ended;  // the reason, if the log was sealed permanently
    virtuallog::Retention retention = {};
    size_t write_quorum = 0;  // SharedLog::IntendedQuorum()
  };

  virtual ~LogSource() = default;
  // How far to copy. It is asked again after each trimmed range.
  virtual Task<StatusOr<Extent>> Measure() = 0;
  // As Reader::Next(). REQUIRES: the position is below the last measured tail.
  virtual Task<StatusOr<virtuallog::ReadItem>> Next() = 0;
  virtual void Seek(Lsn to) = 0;
  // Chain::born(), by which cursors tell their log from another of the same name.
  virtual SegmentIndex born() const { return {}; }
};

// `log` outlives the result. With `tail`, nothing from there on is copied.
std::unique_ptr<LogSource> ReadLiveLog(virtuallog::SharedLog* log, std::optional<Lsn> tail = {});

// Each call continues at position().
class LogSink {
 public:
  virtual ~LogSink() = default;
  virtual Lsn position() const = 0;
  virtual Task<Status> Write(std::vector<virtuallog::RecordRun> runs) = 0;
  virtual Task<Status> Skip(virtuallog::Gap gap) = 0;
};

// Copies up to the source's tail, or until shortly after `until`. Returns the last extent.
Task<StatusOr<LogSource::Extent>> CopyRecords(async::Scheduler* scheduler, LogSource* source,
                                              LogSink* sink, Instant until = Instant::Max());

// Removes the records from `end` on.
void CutRuns(Lsn end, std::vector<virtuallog::RecordRun>* runs);

}  // namespace vlog::keep

#endif  // VLOG_KEEP_LOG_SOURCE_H_

// The part of keeping a log that needs an object store. VirtualLog::archive implements it.
#ifndef VLOG_KEEP_ARCHIVER_H_
#define VLOG_KEEP_ARCHIVER_H_

#include <memory>
#include <optional>
#include <string>

#include "keep/log_source.h"
#include "virtuallog/shared_log.h"

namespace vlog::keep {

// The log that a table describes. It has an archive if a new table is written.
struct Restored {
  virtuallog::KeepReply reply;
  virtuallog::Origin origin;
  loglets::Policy policy;
};

// Reads a table as a source of records, and copies it into a new table unless the store is only
// read. Plan() and then Copy() each do a step of work, and return true after the last.
//
// Thread rule: the Env's executor, one call at a time. After an error it is not called again.
class TableRestore : public LogSource {
 public:
  virtual Task<StatusOr<bool>> Plan() = 0;
  virtual Task<StatusOr<bool>> Copy() = 0;
  // Only `reply` is set before Plan() is done.
  virtual const Restored& restored() const = 0;
};

// Thread rule: the Env's executor. Calls overlap, also with those of other processes on the same
// log, and a crash may interrupt any of them. Errors are those of virtuallog::KeepService, and
// kAborted: the chain has moved on or cannot be written now, which is no fault of the store.
class Archiver {
 public:
  virtual ~Archiver() = default;

  // Writes an empty table that begins at `keeping.floor`. The caller puts it into the chain.
  virtual Task<StatusOr<virtuallog::Archive>> CreateTable(virtuallog::SharedLog* log,
                                                          virtuallog::ArchiveOptions options,
                                                          virtuallog::Keeping keeping) = 0;
  // Publishes one commit, with records below the last of `times` if any are missing.
  virtual Task<Status> Upload(virtuallog::SharedLog* log, virtuallog::Marks times,
                              WallTime now) = 0;
  // Expires history, merges small files and deletes unused objects. Returns when to call it again
  // if nothing is uploaded until then.
  virtual Task<StatusOr<WallTime>> Maintain(virtuallog::SharedLog* log, WallTime now) = 0;
  // The requests that change no chain. `log` is null for those that name a store.
  virtual Task<StatusOr<virtuallog::KeepReply>> Serve(virtuallog::SharedLog* log,
                                                      virtuallog::KeepRequest request) = 0;
  // Reads the next records above the eviction point from the store, without any cache. Returns how
  // far they are intact, at most `to`.
  virtual Task<StatusOr<Lsn>> CheckRecords(virtuallog::SharedLog* log, Lsn to) = 0;
  // Brings the table's copy of the log's settings and of `access` up to date.
  virtual Task<Status> SaveSettings(virtuallog::SharedLog* log, WallTime now,
                                    std::string access) = 0;
  // With `chain`, which a repair and a recovery have, it reads that log's table. The archiver
  // outlives the result.
  virtual StatusOr<std::unique_ptr<TableRestore>> NewRestore(virtuallog::KeepRequest request,
                                                             const virtuallog::Chain* chain) = 0;
  // Tables record which cluster or directory writes them.
  virtual void SetWriter(std::string identity) = 0;
  // All calls end soon.
  virtual void Close() = 0;
};

}  // namespace vlog::keep

#endif  // VLOG_KEEP_ARCHIVER_H_

// The part of keeping a log that needs an object store. VirtualLog::archive implements it.
#ifndef VLOG_KEEP_ARCHIVER_H_
#define VLOG_KEEP_ARCHIVER_H_

#include <optional>
#include <string>

#include "virtuallog/shared_log.h"

namespace vlog::keep {

// One step of a restore. Once `reply.done`, the table is complete and the rest describes its log.
struct Restored {
  virtuallog::KeepReply reply;
  virtuallog::Origin origin;
  loglets::Policy policy;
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
  virtual Task<StatusOr<Restored>> Restore(virtuallog::KeepRequest request) = 0;
  // All calls end soon.
  virtual void Close() = 0;
};

}  // namespace vlog::keep

#endif  // VLOG_KEEP_ARCHIVER_H_

// The commands for retention, archives and restores.
#ifndef VLOG_TOOLS_VLOG_ARCHIVE_H_
#define VLOG_TOOLS_VLOG_ARCHIVE_H_

#include <optional>
#include <string>

#include "shell.h"

namespace vlog::cli {

struct RetentionArguments {
  std::optional<Duration> keep_for;  // none: as it is; 0: no limit
  std::optional<uint64_t> keep_bytes;
  bool force = false;
};
Task<int> SetRetention(Shell& shell, RetentionArguments arguments);

struct ArchiveArguments {
  std::string action;
  std::string store;
  std::string table;
  std::optional<Duration> every;  // none: as it is
  std::optional<Duration> local_for;
  std::optional<uint64_t> local_bytes;
  std::optional<Duration> history;
  bool force = false;
  std::optional<Lsn> from;
  bool discard = false;
  bool recall = false;
  bool accept_gaps = false;
  bool yes = false;
  std::string writer;
};
Task<int> RunArchiveCommand(Shell& shell, ArchiveArguments arguments);
// vlog keep.
Task<int> KeepDirectory(Shell& shell);

struct RestoreArguments {
  virtuallog::KeepRequest request;  // `log` is "" for the table's own name
  bool all = false;
  bool read_only = false;
  std::string writer;  // with `all`: only its tables
  std::string
      permissions;  // with `all`: "archived", "current", or "" if the operator has not chosen
};
Task<int> Restore(Shell& shell, RestoreArguments arguments);

// The service of the directory or the cluster, for requests that name a store. A directory need
// not have a log yet.
Task<StatusOr<virtuallog::KeepService*>> OpenKeepService(Shell& shell, Shell::Access access);
using AskStep = std::function<Task<StatusOr<virtuallog::KeepReply>>(virtuallog::KeepRequest)>;
// Repeats a restore, repair or recall until it is done, and shows its progress and its notes.
Task<StatusOr<virtuallog::KeepReply>> RunTransfer(async::Scheduler* scheduler, AskStep ask,
                                                  virtuallog::KeepRequest request,
                                                  std::string verb);
// As Fail(), with advice that fits an object store.
int FailInStore(const Status& status);
// Brings the log's archive up to its tail, and shows the progress.
Task<StatusOr<Lsn>> ArchiveNow(virtuallog::SharedLog* log);
void SayTableStays(const virtuallog::Archive& archive);
// What `vlog status` says of a log's archive and retention; "" if it has neither.
std::string KeepingText(const virtuallog::Keeping& keeping);
std::string KeepingJson(const virtuallog::Keeping& keeping);

// Prints on standard error how far a long command is, every few seconds.
class ProgressLine {
 public:
  ProgressLine(async::Scheduler& scheduler, std::string what);
  void Tell(uint64_t done, uint64_t total, const std::string& more = "");

 private:
  async::Scheduler& scheduler_;
  const std::string what_;
  Instant told_;
};

}  // namespace vlog::cli

#endif  // VLOG_TOOLS_VLOG_ARCHIVE_H_

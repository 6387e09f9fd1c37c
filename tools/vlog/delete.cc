// vlog delete: gives up a log and its records for good, after a question.
#include <unistd.h>

#include "archive.h"
#include "commands.h"
#include "exit_code.h"
#include "input.h"
#include "virtuallog/consumer_log.h"

namespace vlog::cli {
namespace {

constexpr char kDeleteAgain[] =
    "correct the cause and run the same command again to resume; if the log's replicas are "
    "permanently lost, add --lost";

Task<std::string> SizeText(virtuallog::SharedLog& log) {
  StatusOr<Lsn> tail = co_await log.CheckTail();
  if (!tail.ok()) co_return "whose size cannot be determined now";
  StatusOr<Lsn> from = co_await log.TrimPoint();
  if (!from.ok() || *from >= *tail) co_return "which holds no record";
  co_return absl::StrCat("with its records [", from->value(), ", ", tail->value(), ")");
}

Task<void> SayUnarchived(virtuallog::SharedLog* log) {
  if (log->known_chain()->archive() == nullptr) co_return;
  Lsn archived = log->known_chain()->archive()->end;
  StatusOr<Lsn> tail = co_await log->CheckTail();
  if (!tail.ok() || *tail <= archived) co_return;
  Say(absl::StrCat("the records [", archived.value(), ", ", tail->value(),
                   ") are not archived, so no restore can bring them back"));
}

Task<Status> DeleteNow(Shell& shell, DeleteArguments arguments) {
  if (shell.on_cluster()) {
    co_return co_await shell.cluster().DeleteLog(arguments.name, std::move(arguments.order));
  }
  Status closed = co_await shell.Close();
  VLOG_CO_RETURN_IF_ERROR(closed);
  StatusOr<embedded::Directory*> directory = co_await shell.OpenDirectory(Shell::Access::kAppend);
  VLOG_CO_RETURN_IF_ERROR(directory);
  co_return co_await (*directory)->DeleteLog(arguments.name, std::move(arguments.order));
}

}  // namespace

Task<int> DeleteLog(Shell& shell, DeleteArguments arguments) {
  if (!arguments.yes && ::isatty(STDIN_FILENO) == 0) {
    co_return Fail(
        absl::InvalidArgumentError("cannot ask for confirmation, because standard input is not a "
                                   "terminal; confirm the permanent deletion with --yes"));
  }
  shell.UseLog(arguments.name);
  StatusOr<virtuallog::SharedLog*> log = co_await shell.OpenLog(Shell::Access::kRead);
  // Of one that is gone an interrupted deletion may have left something.
  if (!log.ok() && !absl::IsNotFound(log.status())) co_return Fail(log.status());
  if (!log.ok() && !shell.open()) co_return Fail(log.status());
  if (log.ok() && !arguments.order.unsealed) co_await SayUnarchived(*log);
  if (log.ok() && !arguments.yes) {
    std::string size = co_await SizeText(**log);
    bool sure =
        SaysYes("delete the log '" + arguments.name + "', " + size + ", permanently? [y/N] ");
    if (!sure) {
      Say("nothing was deleted");
      co_return kNotDone;
    }
  }
  std::string name = arguments.name;
  std::shared_ptr<const virtuallog::Chain> chain = log.ok() ? (*log)->known_chain() : nullptr;
  if (chain != nullptr) arguments.order.born = chain->born();  // the log that was confirmed
  Status deleted = co_await DeleteNow(shell, std::move(arguments));
  if (absl::IsNotFound(deleted)) co_return Fail(log.ok() ? deleted : log.status());
  if (absl::IsFailedPrecondition(deleted) && name.ends_with(virtuallog::kLeaseSuffix))
    co_return Fail(deleted, "'vlog leases' shows the holder; to force it, add --force");
  if (!deleted.ok()) co_return Fail(deleted, kDeleteAgain);
  if (!log.ok()) Say("the log '" + name + "' was already deleted");
  if (chain != nullptr && chain->archive() != nullptr) SayTableStays(*chain->archive());
  shell.Answer(name, JsonObject().Text("deleted", name));
  co_return kDone;
}

}  // namespace vlog::cli

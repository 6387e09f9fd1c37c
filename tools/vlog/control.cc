// The short commands: tail, trim, reconfigure, seal, logs.
#include <unistd.h>
#include "commands.h"
#include "exit_code.h"
#include "input.h"
#include "store/swap_steps.h"
#include "time_text.h"
#include "virtuallog/consumer_log.h"
#include "virtuallog/swap_guard.h"

namespace vlog::cli {

Task<int> Tail(Shell& shell) {
  StatusOr<virtuallog::SharedLog*> log = co_await shell.OpenLog(Shell::Access::kRead);
  if (!log.ok()) co_return Fail(log.status());
  StatusOr<Lsn> tail = co_await (*log)->CheckTail();
  if (!tail.ok()) co_return Fail(tail.status());
  shell.Answer(std::to_string(tail->value()), JsonObject().Number("tail", tail->value()));
  co_return kDone;
}

namespace {

Task<void> SayWhyShort(virtuallog::SharedLog* log, Lsn trimmed) {
  StatusOr<Lsn> tail = co_await log->CheckTail();
  StatusOr<std::optional<virtuallog::ConsumerHold>> hold = co_await log->FindHold();
  if (tail.ok() && *tail == trimmed) {
    Say(absl::StrCat("the log ends at ", trimmed.value(), "; trimmed up to that LSN"));
  } else if (const std::string repair = log->DescribeRepairAt(trimmed);
             !repair.empty() && !(hold.ok() && hold->has_value() && (*hold)->cursor <= trimmed)) {
    Say(absl::StrCat("trimmed only up to ", trimmed.value(), ", because ", repair));
  } else if (hold.ok() && hold->has_value()) {
    Say(absl::StrCat(
        "trimmed only up to ", trimmed.value(), (*hold)->cursor < trimmed ? ", because of" : ",",
        " the cursor of the consumer '", (*hold)->consumer, "'; --force trims further"));
  } else {
    Say(absl::StrCat("trimmed up to ", trimmed.value(),
                     ", which is the log's tail or the first record that a consumer or state "
                     "machine still needs"));
  }
}

}  // namespace

Task<int> Trim(Shell& shell, Lsn to, bool force) {
  StatusOr<virtuallog::SharedLog*> log = co_await shell.OpenLog(Shell::Access::kWrite);
  if (!log.ok()) co_return Fail(log.status());
  // The library would stop short of the state. A person is told, and nothing is trimmed.
  using Owner = virtuallog::StateHold::Owner;
  StatusOr<virtuallog::StateHold> hold = co_await (*log)->FindStateHold();
  // For a client that may not read the log, a node applies the limit.
  if (!hold.ok() && !force && !absl::IsPermissionDenied(hold.status()))
    co_return Fail(hold.status());
  Owner harmed = hold.ok() && to > hold->from ? hold->owner : Owner::kNone;
  if (harmed == Owner::kCursor && !force) {
    co_return Fail(absl::InvalidArgumentError("this log holds a consumer's cursor or a lease"),
                   "its holder trims it; 'vlog consumers delete NAME' deletes a consumer");
  }
  bool harms = harmed == Owner::kStateMachine;
  if (harms && force) {
    Say("keep a replica of this state machine running until 'vlog smr status' shows a snapshot");
  } else if (harms) {
    co_return Fail(absl::InvalidArgumentError(
                       absl::StrCat("this is a state machine's log, which needs the records from ",
                                    hold->from.value(), " on; nothing was trimmed")),
                   "its replicas trim it after each snapshot (BGSAVE in vlog-kv). --force trims "
                   "anyway, and can destroy the state");
  }
  Task<StatusOr<Lsn>> trim = force       ? (*log)->ForceTrim(to)
                             : hold.ok() ? (*log)->TrimToCursors(std::min(to, hold->from))
                                         : (*log)->Trim(to);
  StatusOr<Lsn> trimmed = co_await std::move(trim);
  if (!trimmed.ok()) co_return Fail(trimmed.status());
  if (*trimmed < to) co_await SayWhyShort(*log, *trimmed);
  if (const virtuallog::Archive* archive = (*log)->known_chain()->archive()) {
    Duration history = archive->options.history;
    Say(absl::StrCat("the trimmed records stay in the object store '", archive->options.store, "' ",
                     history == virtuallog::kForever ? "" : "for ", SpanText(history)));
  }
  shell.Answer(std::to_string(trimmed->value()),
               JsonObject().Number("trim_point", trimmed->value()));
  co_return kDone;
}

Task<int> Reconfigure(Shell& shell, ReconfigureArguments arguments) {
  virtuallog::ReconfigureRequest& request = arguments.request;
  const std::string& kind = request.kind;
  if (Status named = virtuallog::CheckNamedKind(kind); !named.ok()) co_return Fail(named);
  if (shell.on_cluster()) co_return co_await ReconfigureOnCluster(shell, std::move(arguments));
  if (const Status durable = blocking::CheckTypeOfDirectory(kind); !durable.ok())
    co_return Fail(durable);
  const loglets::Placement& placement = request.placement;
  bool placed = !placement.nodes.empty() || placement.write_quorum > 0 ||
                placement.sequencer != NodeId() || !placement.options.empty();
  bool counted = arguments.copies > 0 || arguments.least_copies > 0 || arguments.strict_zones;
  if (placed || counted || arguments.dry_run || arguments.allow_fewer_copies) {
    co_return Fail(absl::InvalidArgumentError(
        "--nodes, --replication, --write-quorum, --least-copies, --leader, --roles, "
        "--stripes, --zones, --allow-fewer-copies and --dry-run are for loglets in a cluster; use "
        "--cluster"));
  }
  StatusOr<virtuallog::SharedLog*> log = co_await shell.OpenLog(Shell::Access::kWrite);
  if (!log.ok()) co_return Fail(log.status());
  const StatusOr<SwapResult> result = co_await blocking::SwapWithoutNodes(*log, std::move(request));
  co_return ReportSwap(shell, result);
}

int ReportSwap(Shell& shell, const StatusOr<SwapResult>& result) {
  if (!result.ok()) return Fail(result.status());
  const SegmentInfo& made = result->segment;
  if (!made.base) {
    return FailAfterChange(absl::UnavailableError(absl::StrCat(
        "the base of the new segment ", made.index, " could not be read; see 'vlog chain'")));
  }
  auto millis = [](Duration time) {
    return std::chrono::duration<double, std::milli>(time).count();
  };
  const SwapTimes times = result->times.value_or(SwapTimes());
  JsonObject json;
  json.Number("index", made.index).Number("base", made.base->value()).Text("kind", made.type);
  JsonObject parts;
  auto rounded = [&](Duration time) { return absl::StrFormat("%.3f", millis(time)); };
  parts.Raw("plan", rounded(times.plan)).Raw("prepare", rounded(times.prepare));
  parts.Raw("seal", rounded(times.seal)).Raw("write_chain", rounded(times.write_chain));
  json.Raw("parts_ms", parts.Finish());
  shell.Answer(absl::StrCat(made.index, " ", made.base->value(), " ", made.type), json);
  if (!shell.json() && result->times) {
    Say(absl::StrFormat(
        "planned in %.1f ms, prepared in %.1f, sealed in %.1f, chain written in %.1f",
        millis(times.plan), millis(times.prepare), millis(times.seal), millis(times.write_chain)));
  }
  return kDone;
}

Task<int> Seal(Shell& shell, std::string reason, bool yes) {
  StatusOr<virtuallog::SharedLog*> log = co_await shell.OpenLog(Shell::Access::kWrite);
  if (!log.ok()) co_return Fail(log.status());
  bool asks = !yes && ::isatty(STDIN_FILENO) == 1;
  if (asks && !SaysYes("make the log '" + (*log)->name() + "' permanently read-only? [y/N] ")) {
    Say("nothing was sealed");
    co_return kNotDone;
  }
  Status done = co_await (*log)->SealLog(reason);
  if (!done.ok()) co_return Fail(done);
  auto chain = co_await (*log)->ReadChain();
  if (!chain.ok()) co_return FailAfterChange(chain.status());
  uint64_t end = (*chain)->last().base.value();
  shell.Answer(std::to_string(end), JsonObject().Number("end", end));
  co_return kDone;
}

namespace {

Task<StatusOr<std::vector<std::string>>> LogsOf(Shell& shell) {
  if (shell.on_cluster()) {
    StatusOr<client::Cluster*> cluster = co_await shell.OpenCluster();
    VLOG_CO_RETURN_IF_ERROR(cluster);
    co_return co_await (*cluster)->Logs();
  }
  StatusOr<embedded::Directory*> directory = co_await shell.OpenDirectory(Shell::Access::kRead);
  VLOG_CO_RETURN_IF_ERROR(directory);
  co_return co_await (*directory)->Logs();
}

}  // namespace

Task<int> ListLogs(Shell& shell) {
  StatusOr<std::vector<std::string>> logs = co_await LogsOf(shell);
  if (!logs.ok()) co_return Fail(logs.status());
  JsonArray names;
  for (const std::string& log : *logs) {
    names.Raw(JsonString(log));
    if (!shell.json()) shell.out().Line(log);
  }
  if (shell.json()) shell.out().Line(JsonObject().Raw("logs", names.Finish()).Finish());
  co_return kDone;
}

}  // namespace vlog::cli

#include "flow.h"

#include "absl/strings/str_cat.h"
#include "chain_text.h"
#include "exit_code.h"
#include "flow/client.h"
#include "table.h"

namespace vlog::cli {
namespace {

// After it, a command that got no answer has an unknown outcome.
constexpr Duration kFlowTimeout = std::chrono::seconds(30);

std::string Abridged(const std::string& text, size_t most) {
  if (text.empty()) return "-";
  size_t length = std::min(most, text.size());
  while (length > 0 && length < text.size() && (text[length] & 0xC0) == 0x80) --length;
  return Printable(text.substr(0, length)) + (length < text.size() ? "..." : "");
}

std::string RunStatusText(const flow::RunState& run) {
  return absl::StrCat(NameOf(run.status), run.compensates() && !run.finished() ? " (undo)" : "");
}

std::string RunsTable(const std::vector<flow::RunInfo>& runs) {
  std::vector<Row> rows = {{"RUN", "WORKFLOW", "STATUS", "STARTED", "AT", "TRIES", "REASON"}};
  for (const auto& [run, worker, reason] : runs) {
    rows.push_back({Printable(run.id), Printable(run.workflow), RunStatusText(run),
                    IsoTime(run.started), Abridged(run.open.name, 40), absl::StrCat(run.open.tries),
                    Abridged(reason, 100)});
  }
  return Table(rows, {"TRIES"});
}

std::string RunText(const flow::RunInfo& info) {
  constexpr size_t kMostShown = 200;
  const flow::RunState& run = info.state;
  std::string text;
  auto line = [&text](const char* label, const std::string& value) {
    if (!value.empty()) absl::StrAppendFormat(&text, "%-10s%s\n", label, PrintableLines(value));
  };
  line("run", run.id);
  line("workflow", run.workflow);
  line("status", RunStatusText(run));
  line("started", IsoTime(run.started));
  if (run.wake != flow::kNever) line(run.finished() ? "expires" : "wakes", IsoTime(run.wake));
  line("worker", info.worker);
  line("at", run.open.name);
  if (run.open.tries > 0) line("tries", absl::StrCat(run.open.tries));
  line("reason", info.reason);
  if (!run.input.empty()) line("input", Abridged(run.input, kMostShown));
  if (run.status == flow::RunStatus::kDone) line("result", run.result);
  for (const flow::Signal& signal : run.inbox) {
    line("inbox", signal.name + " " + Abridged(signal.value, kMostShown));
  }
  if (!run.finished()) line("next key", run.Key(run.journal.size()));
  std::vector<Row> rows = {{"INDEX", "ENTRY", "NAME", "VALUE"}};
  for (const flow::JournalEntry& entry : run.journal) {
    rows.push_back({absl::StrCat(rows.size() - 1), NameOf(entry.kind),
                    Abridged(entry.name, kMostShown), Abridged(entry.value, kMostShown)});
  }
  return rows.size() > 1 ? text + "\n" + Table(rows, {"INDEX"}) : text;
}

Task<Status> ShowRuns(Shell* shell, flow::Client* client, FlowArguments arguments) {
  if (arguments.action == "show") {
    StatusOr<flow::RunInfo> run = co_await client->Describe(arguments.words[0], Instant::Max());
    VLOG_CO_RETURN_IF_ERROR(run);
    shell->out().Write(shell->json() ? RunJson(*run, /*details=*/true) + "\n" : RunText(*run));
    co_return absl::OkStatus();
  }
  auto runs = co_await client->List(arguments.status, Instant::Max());
  VLOG_CO_RETURN_IF_ERROR(runs);
  if (shell->json()) {
    shell->out().Line(JsonObject().Raw("runs", RunsJson(*runs)).Finish());
  } else if (runs->empty()) {
    Say(arguments.status ? "no workflow run has this status" : "the log has no runs");
  } else {
    shell->out().Write(RunsTable(*runs));
  }
  co_return absl::OkStatus();
}

Task<Status> StartFlowRun(Shell* shell, flow::Client* client, FlowArguments arguments) {
  std::vector<std::string>& words = arguments.words;
  words.resize(3);
  flow::StartRun start{words[1], words[0], words[2], 0, arguments.start.keep};
  auto made = co_await client->Start(std::move(start), shell->scheduler().Now() + kFlowTimeout);
  VLOG_CO_RETURN_IF_ERROR(made);
  const flow::RunState* run = client->machine().Find(words[1]);
  if (!*made) {
    Say("the workflow run already exists; nothing was changed");
  } else if (run != nullptr && run->status == flow::RunStatus::kReady) {
    std::string reason = client->machine().Describe(*run, /*details=*/false).reason;
    if (!reason.empty()) Say(reason + " now; the run waits for one");
  }
  shell->Answer(words[1], JsonObject().Text("id", words[1]).Bool("new", *made));
  co_return absl::OkStatus();
}

Task<Status> ChangeRun(Shell* shell, flow::Client* client, FlowArguments arguments) {
  const std::vector<std::string>& words = arguments.words;
  Instant deadline = shell->scheduler().Now() + kFlowTimeout;
  Status done;
  if (arguments.action == "signal") {
    flow::SignalRun signal{words[0], {words[1], "true"}, arguments.signal_id};
    if (words.size() > 2) signal.signal.value = words[2];
    done = co_await client->Send(std::move(signal), deadline);
  } else if (arguments.action == "cancel") {
    flow::CancelRun cancel{words[0], arguments.force};
    done = co_await client->Cancel(std::move(cancel), deadline);
  } else {
    StatusOr<bool> retried = co_await client->Retry(words[0], deadline);
    if (retried.ok() && !*retried)
      Say("nothing to retry: the workflow run is neither parked nor in a backoff");
    done = retried.status();
  }
  VLOG_CO_RETURN_IF_ERROR(done);
  shell->Answer(words[0], JsonObject().Text("id", words[0]));
  co_return absl::OkStatus();
}

}  // namespace

Task<int> RunFlowCommand(Shell& shell, FlowArguments arguments) {
  bool reads = arguments.action == "list" || arguments.action == "show";
  bool starts = arguments.action == "start";
  Shell::Access access = starts ? Shell::Access::kAppend : Shell::Access::kWrite;
  if (reads) access = Shell::Access::kRead;
  StatusOr<virtuallog::SharedLog*> log = co_await shell.OpenLog(access);
  if (!log.ok()) co_return Fail(log.status());
  StatusOr<Lsn> tail = co_await (*log)->CheckTail();
  if (!tail.ok()) co_return Fail(tail.status());
  // Only a start makes an empty log a log of workflows.
  if (!reads && !starts && *tail == Lsn()) {
    co_return Fail(flow::NoSuchRun(arguments.words[0]), "check --log");
  }
  smr::ReplicaOptions options = flow::Client::DefaultOptions();
  options.only_reads = reads;
  options.alone = !shell.on_cluster();
  auto client = co_await flow::Client::Open(**log, options);
  if (absl::IsFailedPrecondition(client.status())) co_return Fail(client.status(), "check --log");
  if (!client.ok()) co_return Fail(client.status());
  auto* command = starts ? StartFlowRun : ChangeRun;
  if (reads) command = ShowRuns;
  Status done = co_await command(&shell, client->get(), std::move(arguments));
  co_await (*client)->Close();
  if (done.ok()) co_return kDone;
  bool finished = absl::IsFailedPrecondition(done) && !(*log)->known_chain()->ended();
  bool of_run = absl::IsNotFound(done) || finished || absl::IsAlreadyExists(done) ||
                absl::IsResourceExhausted(done);
  if (absl::IsUnknown(done)) {
    co_return Fail(done, "repeat the command; a signal is deduplicated only with --id");
  }
  co_return of_run ? Fail(done, "'vlog flow list' shows the runs") : Fail(done);
}

}  // namespace vlog::cli

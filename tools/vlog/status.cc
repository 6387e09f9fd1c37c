// vlog status: the nodes of a cluster, what they do, and how its logs fare.
#include "archive.h"
#include "async/for_each.h"
#include "client/log_health.h"
#include "commands.h"
#include "consumers.h"
#include "exit_code.h"
#include "metastore/engine/engine_metastore.h"
#include "status_text.h"

namespace vlog::cli {

namespace {

constexpr int kCheckRounds = 10;
constexpr size_t kArchivesAtOnce = 8;
constexpr Duration kCheckPause = std::chrono::milliseconds(200);

// The logs whose only problems may pass in a moment: a replica lags, or no leader is elected.
std::vector<std::string> UnsettledLogs(const client::ClusterView& view) {
  auto may_pass = [](const client::LogProblem& each) {
    return each.problem.fault == virtuallog::Fault::kLagging ||
           each.problem.fault == virtuallog::Fault::kUnknown;
  };
  std::vector<std::string> names;
  for (const client::LogView& log : view.logs) {
    std::vector<client::LogProblem> problems = client::ProblemsOf(view, log);
    if (!problems.empty() && std::all_of(problems.begin(), problems.end(), may_pass)) {
      names.push_back(log.name);
    }
  }
  return names;
}

// A tail check makes an idle log elect a leader, which brings its followers up to date.
Task<void> WakeLogs(client::Cluster* cluster, std::vector<std::string> names) {
  for (const std::string& name : names) {
    StatusOr<virtuallog::SharedLog*> log = co_await cluster->OpenLog(name);
    if (log.ok()) (void)co_await (*log)->CheckTail();
  }
  (void)co_await cluster->env().scheduler().Sleep(kCheckPause);
}

// Logs without a quorum are not asked, because each would take its timeout.
Task<std::vector<consume::ConsumerInfo>> ConsumersIn(client::Cluster* cluster,
                                                     const client::ClusterView* view) {
  std::set<std::string> stalled;
  for (const client::LogView& log : view->logs) {
    const client::LogHealth health = client::HealthOf(*view, log);
    const bool readable = health.has_quorum || health.problem.starts_with("no space");
    if (!log.ended && !readable) stalled.insert(log.name);
  }
  std::vector<consume::ConsumerInfo> consumers;
  for (const client::LogView& log : view->logs) {
    std::optional<virtuallog::ConsumerName> name = virtuallog::ParseConsumerLog(log.name);
    if (!name) continue;
    consume::ConsumerInfo info;
    info.name = *name;
    info.problem = absl::UnavailableError(
        "its logs have no quorum (the consumed log or the one that stores the cursor)");
    if (!stalled.contains(log.name) && !stalled.contains(name->source)) {
      info = co_await consume::Describe(*cluster, *name);
    }
    if (!absl::IsNotFound(info.problem)) consumers.push_back(std::move(info));
  }
  co_return consumers;
}

// Asks the store for the log's table. A failure is shown as the keeper's.
Task<void> CheckArchive(client::Cluster* cluster, client::LogView* log, bool* intact) {
  if (!log->keeping || !log->keeping->archive) co_return;
  std::string& error = log->keeping->fault.error;
  if (!log->keeping->fault.everywhere || !error.starts_with(virtuallog::kArchiveFault)) {
    virtuallog::KeepRequest request;
    request.what = virtuallog::KeepRequest::What::kDescribe;
    request.log = log->name;
    StatusOr<virtuallog::KeepReply> table =
        co_await cluster->keep_service()->Serve(std::move(request));
    if (table.ok() || absl::IsNotFound(table.status())) co_return;
    error = Message(table.status());
  }
  *intact = false;
}

}  // namespace

Task<int> ShowStatus(Shell& shell, bool json, bool check) {
  StatusOr<client::Cluster*> opened = co_await shell.OpenCluster();
  if (!opened.ok()) co_return Fail(opened.status());
  metastore::EngineMetastore* engine = (*opened)->on_engine();
  if (engine != nullptr) (void)co_await engine->RefreshRoot();
  if (engine != nullptr && engine->root().cluster == ClusterId()) {
    co_return co_await RunEngineCommand(shell, "status", "");
  }
  Status found = co_await (*opened)->AwaitNodes();
  if (!found.ok()) co_return Fail(found, "'vlog engine status' shows the engine alone");
  client::LookOptions options;
  options.survey = true;
  options.skip_deleted = true;
  client::ClusterView view = co_await client::Look(**opened, options);
  for (int round = 1; check && round < kCheckRounds; ++round) {
    std::vector<std::string> unsettled = UnsettledLogs(view);
    if (unsettled.empty()) break;
    co_await WakeLogs(*opened, std::move(unsettled));
    view = co_await client::Look(**opened, options);
  }
  bool archived = true;
  async::IndexedWork ask = [&](size_t i) {
    return CheckArchive(*opened, &view.logs[i], &archived);
  };
  if (check)
    co_await async::ForEach(&shell.scheduler(), view.logs.size(), kArchivesAtOnce, std::move(ask));
  std::vector<consume::ConsumerInfo> consumers = co_await ConsumersIn(*opened, &view);
  if (json) {
    shell.out().Line(ClusterStatusJson(view, ConsumersJson(consumers)));
  } else {
    shell.out().Write(StatusTable(view, check));
    for (const client::LogView& log : view.logs) {
      std::string text = log.keeping ? KeepingText(*log.keeping) : "";
      if (!text.empty()) shell.out().Line("log " + log.name + ": " + text);
    }
    if (!consumers.empty()) shell.out().Write("\n" + ConsumersTable(consumers));
  }
  bool good = check ? IsReplicated(view) && archived : QuorumsLive(view);
  co_return good ? kDone : kNotDone;
}

}  // namespace vlog::cli

// What logs cost that nobody uses: one a tenant, say.
#include <algorithm>

#include "cluster/groups.h"
#include "report.h"

namespace vlog::bench {
namespace {

constexpr size_t kMakers = 8;
// After they were made: their loglets then have nearly stopped to send heartbeats.
constexpr Duration kSettle = std::chrono::minutes(2);
constexpr Duration kWatch = std::chrono::seconds(20);

struct IdleCost {
  double percent = 0;  // of a core, all nodes together
  double mebi = 0;     // resident, the largest node
};

Task<IdleCost> CostOf(OpenedCluster* cluster) {
  double before = local_cluster::CpuSecondsOf(cluster->Processes());
  co_await cluster->Sleep(kWatch);
  IdleCost cost;
  double seconds = std::chrono::duration<double>(kWatch).count();
  cost.percent = 100 * (local_cluster::CpuSecondsOf(cluster->Processes()) - before) / seconds;
  for (pid_t node : cluster->Processes()) {
    cost.mebi =
        std::max(cost.mebi, static_cast<double>(local_cluster::ResidentBytes(node)) / kMebi);
  }
  co_return cost;
}

struct Making {
  size_t next = 0;
  size_t count;
  Status failed;
};

Task<void> MakeLogs(client::Cluster* maker, std::shared_ptr<Making> making) {
  while (making->next < making->count && making->failed.ok()) {
    if (making->next % 1000 == 0) Progress(absl::StrCat(making->next, " logs are made"));
    std::string name = absl::StrCat("idle", making->next++);
    client::NewLog made;
    StatusOr<virtuallog::SharedLog*> log =
        co_await maker->OpenOrCreateLog(std::move(name), std::move(made));
    if (!log.ok()) {
      making->failed = log.status();
      co_return;
    }
    std::unique_ptr<virtuallog::Appender> appender = (*log)->NewAppender();
    std::string record = "the only one";
    StatusOr<Lsn> appended = co_await appender->Append(std::move(record));
    if (!appended.ok()) making->failed = appended.status();
    co_await appender->Close();
  }
}

// By a client that goes away afterwards: whoever has a log open watches it.
Task<Status> Fill(OpenedCluster* cluster, size_t count) {
  StatusOr<std::unique_ptr<client::Cluster>> maker =
      co_await client::Cluster::Connect(cluster->scheduler().executor(), cluster->options);
  VLOG_CO_RETURN_IF_ERROR(maker);
  auto making = std::make_shared<Making>();
  making->count = count;
  async::TaskGroup makers(cluster->scheduler());
  for (size_t i = 0; i < kMakers; ++i) makers.Spawn(MakeLogs(maker->get(), making));
  co_await makers.Join();
  co_await (*maker)->Close();
  co_return making->failed;
}

Task<Status> MeasureIdle(OpenedCluster& cluster, Settings settings) {
  size_t logs = settings.quick ? 300 : 10'000;
  Progress("three nodes without any use");
  IdleCost without = co_await CostOf(&cluster);
  Progress(absl::StrCat("making ", logs, " logs"));
  StopWatch watch;
  Status filled = co_await Fill(&cluster, logs);
  VLOG_CO_RETURN_IF_ERROR(filled);
  double made_millis = watch.Millis();
  co_await cluster.Sleep(kSettle);
  IdleCost with = co_await CostOf(&cluster);
  auto nodes = static_cast<double>(cluster.Processes().size());
  Row row;
  row.name = absl::StrCat("cluster, ", logs, " idle logs, CPU of a node");
  row.unit = "% of a core";
  row.ours = with.percent / nodes;
  row.reference_name = "no logs";
  row.reference = without.percent / nodes;
  row.ratio = row.ours / std::max(row.reference, 0.01);
  row.note = absl::StrFormat("%.0f MiB resident, %.0f before; made in %.1f ms each", with.mebi,
                             without.mebi, made_millis / static_cast<double>(logs));
  Print(row);
  co_return absl::OkStatus();
}

}  // namespace

Status RunClusterIdle(const Settings& settings) { return MeasureCluster(settings, MeasureIdle); }

}  // namespace vlog::bench

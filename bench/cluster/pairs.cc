// Planned swaps from each kind to each kind under load: how long nothing is acknowledged.
#include <map>

#include "cluster/ack_load.h"
#include "cluster/fault_row.h"
#include "cluster/groups.h"

namespace vlog::bench {
namespace {

// It leaves the processors time for the swap; what a load does that takes all, moves.cc tells.
constexpr size_t kOutstanding = 64;
// From the end of the call on. As long as both took is measured again for the comparison.
constexpr Duration kWindow = std::chrono::milliseconds(10);

Task<Status> SwapOnce(OpenedCluster* cluster, AckLoad* load, virtuallog::SharedLog* by,
                      std::string to, FaultGaps* gaps) {
  load->Mark();
  Instant begin = cluster->scheduler().Now();
  Status swapped = co_await by->Reconfigure(std::move(to), "vlog-cluster-bench");
  VLOG_CO_RETURN_IF_ERROR(swapped);
  AckFigures fault = co_await load->ReadAfter(kWindow);
  gaps->AddFault(fault);
  load->Mark();
  AckFigures calm = co_await load->ReadAfter(cluster->scheduler().Now() - begin);
  gaps->AddCalm(calm);
  co_return absl::OkStatus();
}

Task<Status> SwapAll(OpenedCluster* cluster, AckLoad* load, virtuallog::SharedLog* by, int rounds) {
  std::vector<std::string> kinds = cluster->Kinds();
  // a, a b, a c, b, b c, c: in a circle each pair follows each other once.
  std::vector<std::string> circle;
  for (size_t i = 0; i < kinds.size(); ++i) {
    circle.push_back(kinds[i]);
    for (size_t j = i + 1; j < kinds.size(); ++j) circle.insert(circle.end(), {kinds[i], kinds[j]});
  }
  std::map<std::string, FaultGaps> pairs;
  for (int round = 0; round < rounds; ++round) {
    for (size_t i = 0; i < circle.size(); ++i) {
      std::string to = circle[(i + 1) % circle.size()];
      FaultGaps* gaps = &pairs[circle[i] + " to " + to];
      Status done = co_await SwapOnce(cluster, load, by, to, gaps);
      VLOG_CO_RETURN_IF_ERROR(done);
    }
    // The chain stays as short as those of logs in use.
    StatusOr<Lsn> trimmed = co_await by->Trim(by->known_chain()->last().base);
    VLOG_CO_RETURN_IF_ERROR(trimmed);
    co_await cluster->Sleep(kWindow);
  }
  for (const auto& [pair, gaps] : pairs) {
    PrintGapRow("swap, " + pair, gaps, {0.5, 3}, "");
    PrintGapRow("swap, " + pair, gaps, {0.99, 10}, "");
    if (gaps.failed > 0) PrintFailedRow("swap, " + pair, gaps);
  }
  co_return absl::OkStatus();
}

Task<Status> Measure(OpenedCluster& cluster, Settings settings) {
  // Another client swaps, so that the writer has to hear of it from the nodes.
  client::ClusterOptions options;
  options.seeds = cluster.nodes->addresses();
  auto other =
      co_await client::Cluster::Connect(cluster.scheduler().executor(), std::move(options));
  VLOG_CO_RETURN_IF_ERROR(other);
  StatusOr<virtuallog::SharedLog*> by = co_await (*other)->OpenOrCreateLog(kLogName);
  int rounds = settings.quick ? 30 : 200;
  Progress(absl::StrFormat("%d swaps of each pair of kinds", rounds));
  AckLoad load(cluster.appender.get(), cluster.scheduler(), kFaultPayload, kOutstanding);
  load.Start();
  Status done = by.status();
  if (done.ok()) done = co_await SwapAll(&cluster, &load, *by, rounds);
  co_await load.Stop();
  co_await (*other)->Close();
  co_return done;
}

}  // namespace

Status RunClusterPairs(const Settings& settings) { return MeasureCluster(settings, Measure); }

}  // namespace vlog::bench

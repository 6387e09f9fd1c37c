// What a log costs its nodes that was swapped again and again and never trimmed.
#include "cluster/groups.h"
#include "report.h"
#include "swap_costs.h"

namespace vlog::bench {
namespace {

struct Cost {
  double disk = 0;    // MiB of a node, in the mean
  double memory = 0;  // the same
  double millis = 0;  // of a swap
};

Task<StatusOr<Cost>> SwapOften(OpenedCluster* cluster, uint64_t swaps) {
  StopWatch watch;
  for (uint64_t i = 0; i < swaps; ++i) {
    if (i % 1000 == 0) Progress(absl::StrCat(swaps - i, " more swaps"));
    StatusOr<Lsn> appended = co_await cluster->appender->Append(std::string("a record"));
    VLOG_CO_RETURN_IF_ERROR(appended);
    Status swapped = co_await cluster->log->Reconfigure(kLogletTypes[i % 3], "benchmark");
    VLOG_CO_RETURN_IF_ERROR(swapped);
  }
  Cost cost;
  cost.millis = watch.Millis() / static_cast<double>(swaps);
  auto nodes = static_cast<double>(cluster->Processes().size());
  cost.disk = DiskMebibytes(cluster->directory) / nodes;
  for (pid_t node : cluster->Processes()) {
    cost.memory += static_cast<double>(local_cluster::ResidentBytes(node)) / (1 << 20) / nodes;
  }
  co_return cost;
}

Task<Status> Measure(OpenedCluster& cluster, Settings settings) {
  uint64_t swaps = settings.quick ? 2000 : 10'000;
  StatusOr<Cost> few = co_await SwapOften(&cluster, swaps / kTimes);
  VLOG_CO_RETURN_IF_ERROR(few);
  StatusOr<Cost> many = co_await SwapOften(&cluster, swaps - swaps / kTimes);
  VLOG_CO_RETURN_IF_ERROR(many);
  PrintCost("cluster, disk of a node", "MiB", swaps, many->disk, few->disk);
  PrintCost("cluster, memory of a node", "MiB", swaps, many->memory, few->memory);
  PrintCost("cluster, a swap", "ms", swaps, many->millis, few->millis);
  co_return absl::OkStatus();
}

}  // namespace

Status RunClusterSwaps(const Settings& settings) { return MeasureCluster(settings, Measure); }

}  // namespace vlog::bench

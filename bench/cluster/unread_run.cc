// Trials whose records are not read back: writers with a log each, and trimmed logs.
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "async/task_group.h"
#include "clock.h"
#include "cluster/opened_cluster.h"
#include "vlog/bench/writers.h"

namespace vlog::bench {
namespace {

// One for each writer, or one for all.
using WrittenLogs = std::vector<virtuallog::SharedLog*>;

Task<Status> OpenLogs(OpenedCluster* cluster, Trial trial, WrittenLogs* opened) {
  if (!trial.log_each) opened->push_back(cluster->log);
  for (uint32_t i = 0; trial.log_each && i < trial.writers; ++i) {
    client::NewLog made{.kind = trial.kind, .placement = {.sequencer = NodeId(1)}};
    auto log = co_await cluster->client->CreateLog(absl::StrCat(kLogName, i), std::move(made));
    VLOG_CO_RETURN_IF_ERROR(log);
    opened->push_back(*log);
  }
  co_return absl::OkStatus();
}

Task<void> TrimUntil(OpenedCluster* cluster, const measure::Meter* meter, Instant end,
                     Status* failure) {
  while (cluster->scheduler().Now() < end && failure->ok()) {
    co_await cluster->Sleep(std::chrono::milliseconds(100));
    StatusOr<Lsn> trimmed = co_await cluster->log->Trim(meter->acked_end());
    *failure = trimmed.status();
  }
}

Task<Status> WriteLogs(OpenedCluster* cluster, Trial trial, const WrittenLogs* opened,
                       TrialResult* result) {
  cli::bench::Result& run = result->run;
  run.setup = {.writers = trial.writers,
               .readers = 0,
               .outstanding = trial.outstanding,
               .record_bytes = trial.record_bytes,
               .time = trial.time,
               .live = false};
  measure::Outlets outlets;
  for (uint32_t i = 0; i < trial.writers; ++i) {
    virtuallog::SharedLog& log = *opened->at(i % opened->size());
    outlets.push_back(std::move(measure::OutletsOf(log, 1).front()));
  }
  async::Scheduler& scheduler = cluster->scheduler();
  cli::bench::Writers load(scheduler, std::move(outlets), &run);
  double cpu_before = CpuSeconds() + local_cluster::CpuSecondsOf(cluster->Processes());
  Instant start = scheduler.Now();
  load.Start(start, start + trial.time);
  Status trimmed;
  async::TaskGroup trimming(scheduler);
  if (trial.trimmed) trimming.Spawn(TrimUntil(cluster, &run.meter, start + trial.time, &trimmed));
  co_await load.Run();
  co_await load.Finish();
  double cpu = CpuSeconds() + local_cluster::CpuSecondsOf(cluster->Processes()) - cpu_before;
  result->cpu_micros = cpu * 1e6 / static_cast<double>(run.meter.acked());
  co_await trimming.Join();
  co_return run.failure.ok() ? trimmed : run.failure;
}

Task<Status> CheckTails(const WrittenLogs* opened, uint64_t acked) {
  uint64_t stored = 0;
  for (virtuallog::SharedLog* log : *opened) {
    StatusOr<Lsn> tail = co_await log->CheckTail();
    VLOG_CO_RETURN_IF_ERROR(tail);
    stored += tail->value();
  }
  if (stored == acked) co_return absl::OkStatus();
  co_return absl::DataLossError(absl::StrCat(acked, " appends left ", stored, " records"));
}

}  // namespace

Task<Status> OpenedCluster::RunUnread(Trial trial, TrialResult* result) {
  WrittenLogs opened;
  Status done = co_await OpenLogs(this, trial, &opened);
  // The warm-up fills the first journal files, which are new in any case.
  TrialResult warm_up;
  if (done.ok() && trial.trimmed) done = co_await WriteLogs(this, trial, &opened, &warm_up);
  if (done.ok()) done = co_await WriteLogs(this, trial, &opened, result);
  uint64_t acked = warm_up.run.meter.acked() + result->run.meter.acked();
  if (done.ok()) done = co_await CheckTails(&opened, acked);
  co_return done;
}

}  // namespace vlog::bench

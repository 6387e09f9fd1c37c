#include "cluster/opened_cluster.h"

#include "env/real/temp_directory.h"
#include "env/real/tls/tls_folder.h"
#include "run_on.h"

namespace vlog::bench {
namespace {

Task<Status> OpenAndMeasure(boost::asio::any_io_executor executor, Settings settings,
                            Measurement measure, Trial trial) {
  auto scratch = env::TempDirectory::Make(settings.directory);
  VLOG_CO_RETURN_IF_ERROR(scratch);
  OpenedCluster opened{.directory = (*scratch)->path()};
  local_cluster::LocalClusterOptions options{.directory = opened.directory};
  opened.options.credentials = {trial.tls ? (*scratch)->Path("certs") : "", ""};
  if (trial.tls) {
    StatusOr<ClusterId> id = MakeCertificates((*scratch)->Path("certs"), std::nullopt);
    VLOG_CO_RETURN_IF_ERROR(id);
    options.cluster = *id;
    options.config = "[tls]\ndir = \"" + (*scratch)->Path("certs") + "\"\n";
  }
  if (trial.trimmed) options.config += "[storage]\nsegment_size = \"16MiB\"\n";
  auto nodes = local_cluster::LocalCluster::Start(std::move(options));
  VLOG_CO_RETURN_IF_ERROR(nodes);
  opened.options.seeds = (*nodes)->addresses();
  auto client = co_await client::Cluster::Connect(executor, opened.options);
  VLOG_CO_RETURN_IF_ERROR(client);
  opened.client = *std::move(client);
  opened.own = std::make_unique<cli::OwnNodes>(*std::move(nodes), opened.client.get());
  client::NewLog made{.kind = trial.kind, .placement = {.sequencer = NodeId(1)}};
  auto log = co_await opened.client->CreateLog(kLogName, std::move(made));
  Status measured = log.status();
  if (log.ok()) {
    opened.log = *log;
    opened.appender = opened.log->NewAppender();
    measured = co_await measure(opened, settings);
    co_await opened.appender->Close();
  }
  co_await opened.client->Close();
  co_return measured;
}

}  // namespace

StatusOr<ClusterId> MakeCertificates(const std::string& path, std::optional<ClusterId> cluster) {
  StatusOr<env::CertificateFolder> folder = env::CertificateFolder::OpenOrMake(path, cluster);
  VLOG_RETURN_IF_ERROR(folder);
  for (const char* name : {"node/1", "node/2", "node/3", "operator/bench"}) {
    Status made = folder->Provide(name).status();
    VLOG_RETURN_IF_ERROR(made);
  }
  return folder->cluster();
}

std::vector<pid_t> OpenedCluster::Processes() const {
  std::vector<pid_t> processes;
  for (NodeId node : own->processes().nodes()) processes.push_back(own->processes().pid(node));
  return processes;
}

Task<void> OpenedCluster::Sleep(Duration duration) {
  Status slept = co_await scheduler().Sleep(duration);
  VLOG_CHECK(slept.ok(), "nobody stops a benchmark's loop");
}

Task<Status> OpenedCluster::Run(Trial trial, TrialResult* result) {
  cli::bench::Result& run = result->run;
  run.setup = {.writers = trial.writers,
               .readers = 0,
               .outstanding = trial.outstanding,
               .record_bytes = trial.record_bytes,
               .time = trial.time,
               .live = false};
  cli::bench::BenchRun engine(*log, {measure::OutletsOf(*log, trial.writers)}, {.own = own.get()},
                              &run);
  auto cpu = [this] { return CpuSeconds() + local_cluster::CpuSecondsOf(Processes()); };
  double cpu_before = cpu();
  async::TaskGroup running(scheduler());
  running.Spawn(engine.Run(std::vector<cli::bench::Action>()));
  co_await Sleep(trial.time);  // The CPU time excludes reading the log back.
  result->cpu_micros = (cpu() - cpu_before) * 1e6 / static_cast<double>(run.meter.acked());
  co_await running.Join();
  auto node = co_await client->nodes().StatusOf(NodeId(1), scheduler().Now() + trial.time);
  if (node.ok()) result->journal = node->journal.stats;
  if (!run.findings.clean()) co_return absl::DataLossError("the log differs from what was written");
  co_return run.failure.ok() ? run.read_back : run.failure;
}

Status MeasureCluster(const Settings& settings, Measurement measure, Trial trial) {
  boost::asio::io_context context(1);
  return RunOn(context, OpenAndMeasure(context.get_executor(), settings, std::move(measure),
                                       std::move(trial)));
}

Status RunTrial(const Settings& settings, const Trial& trial, TrialResult* result) {
  auto run = [&](OpenedCluster& cluster, const Settings&) {
    bool reads = !trial.log_each && !trial.trimmed;
    return reads ? cluster.Run(trial, result) : cluster.RunUnread(trial, result);
  };
  return MeasureCluster(settings, run, trial);
}

}  // namespace vlog::bench

// Throughput and latency, in alternating rounds with etcd or with a plaintext cluster.
#include "cluster/groups.h"
#include "env/real/temp_directory.h"
#include "report.h"
#include "vlog/bench/beside/run.h"
#include "vlog/output.h"

namespace vlog::bench {
namespace {

using cli::bench::PeerResult;

Task<Status> RunPeer(boost::asio::any_io_executor executor, const cli::bench::beside::Peer* peer,
                     std::string directory, cli::bench::Setup setup, PeerResult* result) {
  auto scratch = env::TempDirectory::Make(directory);
  VLOG_CO_RETURN_IF_ERROR(scratch);
  cli::bench::beside::PeerRun run(executor, *peer, setup, (*scratch)->path());
  *result = co_await run.Run();
  co_return absl::IsNotFound(result->status) ? absl::OkStatus() : result->status;
}

// Runs the trial's load on etcd or a baseline, or on a cluster without TLS.
Status RunReference(const Settings& settings, const std::string& reference, Trial trial,
                    const cli::bench::Setup& setup, PeerResult* result) {
  namespace beside = cli::bench::beside;
  for (const beside::Peer* peer : {&beside::Etcd(), &beside::Floor(), &beside::GrowingFloor()}) {
    if (peer->name() != reference) continue;
    boost::asio::io_context context(1);
    return RunOn(context, RunPeer(context.get_executor(), peer, settings.directory, setup, result));
  }
  trial.tls = false;
  TrialResult plain;
  Status ran = RunTrial(settings, trial, &plain);
  *result = {.per_second = GotPerSecond(plain.run),
             .cpu_micros = plain.cpu_micros,
             .latency = plain.run.meter.latency()};
  return ran;
}

Status Compare(const Settings& settings, std::string name, const std::string& reference,
               Trial trial) {
  if (trial.writers > 1) absl::StrAppend(&name, ", ", trial.writers, " writers");
  if (trial.log_each) name += " with a log each";
  if (trial.trimmed) name += ", trimmed";
  absl::StrAppend(&name, ", ", cli::Grouped(trial.outstanding), " outstanding, ",
                  trial.record_bytes, " B");
  trial.time = std::max<Duration>(trial.time, std::chrono::seconds(settings.quick ? 1 : 3));
  Row rows[] = {{name, "/s"},
                {name + ", p50", "ms"},
                {name + ", p99", "ms"},
                {name + ", CPU a record", "us"}};
  Rounds rounds[4];
  Rounds syncs;  // per second, and their bytes
  PeerResult theirs;
  for (int round = 0; round < (settings.quick ? 5 : 11); ++round) {
    TrialResult ours;
    Status ran = RunTrial(settings, trial, &ours);
    if (ran.ok()) ran = RunReference(settings, reference, trial, ours.run.setup, &theirs);
    VLOG_RETURN_IF_ERROR(ran);
    using cli::bench::MillisAt;
    rounds[0].Add(GotPerSecond(ours.run), theirs.per_second);
    rounds[1].Add(MillisAt(ours.run.meter.latency(), 0.5), MillisAt(theirs.latency, 0.5));
    rounds[2].Add(MillisAt(ours.run.meter.latency(), 0.99), MillisAt(theirs.latency, 0.99));
    rounds[3].Add(ours.cpu_micros, theirs.cpu_micros);
    auto groups = static_cast<double>(ours.journal.groups);
    if (groups == 0) continue;
    syncs.Add(groups * 1000 / cli::bench::Millis(ours.run.took),
              static_cast<double>(ours.journal.bytes) / groups);
  }
  if (!syncs.ours.empty()) {
    rows[0].syncs_per_second = Median(syncs.ours);
    rows[0].bytes_per_sync = Median(syncs.reference);
  }
  rows[0].note = Message(theirs.status);
  for (size_t i = 0; i < std::size(rows); ++i) {
    rows[i].ours = Median(rounds[i].ours);
    if (theirs.status.ok()) {
      rows[i].reference_name = reference;
      rows[i].Take(rounds[i]);
    }
    Print(rows[i]);
  }
  return absl::OkStatus();
}

Status CompareEach(const Settings& settings, const std::string& name, const std::string& reference,
                   const std::vector<Trial>& trials) {
  Status done;
  for (const Trial& trial : trials) {
    if (done.ok()) done = Compare(settings, name, reference, trial);
  }
  return done;
}

}  // namespace

Status RunClusterWriters(const Settings& settings) {
  return Compare(settings, "cluster", "etcd", {.writers = 64, .outstanding = 64, .log_each = true});
}

Status RunClusterFloor(const Settings& settings) {
  Status done =
      CompareEach(settings, "cluster", "floor",
                  {{.outstanding = 1}, {.writers = 64, .outstanding = 64}, {.trimmed = true}});
  return done.ok() ? Compare(settings, "cluster", "growing-floor", {}) : done;
}

Status RunClusterTls(const Settings& settings) {
  Status compared = CompareEach(
      settings, "cluster, certificates", "plain",
      {{.outstanding = 1, .tls = true}, {.tls = true}, {.record_bytes = 1024, .tls = true}});
  return compared.ok() ? RunClusterCrowd(settings) : compared;
}

}  // namespace vlog::bench

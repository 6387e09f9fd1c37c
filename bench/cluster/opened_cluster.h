// Three real nodes on loopback and this process as their client, with one log and one append
// handle.
#ifndef VLOG_BENCH_CLUSTER_OPENED_CLUSTER_H_
#define VLOG_BENCH_CLUSTER_OPENED_CLUSTER_H_

#include <functional>

#include "clock.h"
#include "group.h"
#include "local_cluster/process.h"
#include "vlog/bench/run.h"

namespace vlog::bench {

inline constexpr char kLogName[] = "bench";
inline constexpr const char* kLogletTypes[] = {"sequencer", "paxos", "raft"};

// One run of the benchmark engine with a closed loop.
struct Trial {
  std::string kind = "sequencer";  // of the first segment, which node 1 leads
  uint32_t writers = 1;
  uint64_t outstanding = 1024;
  uint64_t record_bytes = 100;
  Duration time = std::chrono::seconds(1);
  bool tls = false;
  bool log_each = false;  // each writer has a log of its own
  bool trimmed = false;   // all the time, so that the nodes recycle their journal files
};

struct TrialResult {
  cli::bench::Result run;
  double cpu_micros = 0;          // per record, of the client and the nodes
  storage::JournalStats journal;  // of node 1
};

// Thread rule: the main thread, which runs the client's loop.
struct OpenedCluster {
  std::string directory;  // of all nodes, and of the certificates in "certs"
  client::ClusterOptions options;
  std::unique_ptr<cli::OwnNodes> own;
  std::unique_ptr<client::Cluster> client;
  virtuallog::SharedLog* log = nullptr;
  std::unique_ptr<virtuallog::Appender> appender;

  async::Scheduler& scheduler() const { return client->env().scheduler(); }
  std::vector<pid_t> Processes() const;
  Task<void> Sleep(Duration duration);
  // Fails if an append fails, or a record is not read back. REQUIRES: the log is empty.
  Task<Status> Run(Trial trial, TrialResult* result);
  // For writers with a log each, or a log that is trimmed. It checks only that
  // the tails match the acknowledgements.
  Task<Status> RunUnread(Trial trial, TrialResult* result);
};

// Starts three nodes for `trial` in a temporary folder, runs `measure`, and removes them.
using Measurement = std::function<Task<Status>(OpenedCluster& cluster, Settings settings)>;
Status MeasureCluster(const Settings& settings, Measurement measure, Trial trial = {});
// Reads the records of [from, to) and adds up their sizes.
Task<Status> ReadRange(virtuallog::SharedLog* log, Lsn from, Lsn to, uint64_t* bytes);

// Runs the trial on a new cluster, as `vlog bench` does.
Status RunTrial(const Settings& settings, const Trial& trial, TrialResult* result);

// Creates a CA and certificates for three nodes and "operator/bench".
StatusOr<ClusterId> MakeCertificates(const std::string& path, std::optional<ClusterId> cluster);

}  // namespace vlog::bench

#endif  // VLOG_BENCH_CLUSTER_OPENED_CLUSTER_H_

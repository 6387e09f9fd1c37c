// vlog-cluster-bench: the benchmarks of three real nodes that no scenario file can express.
#include <cstdio>
#include "cluster/groups.h"
#include "program.h"
#include "vlog/bench/beside/floor_server.h"

namespace vlog::bench {
namespace {

const std::vector<Group>& ClusterGroups() {
  constexpr uint64_t kGiB = uint64_t{1} << 30;
  static const std::vector<Group> groups = {
      {"cluster-writers", "64 writers with a log each, compared with etcd", 4 * kGiB, 4 * kGiB,
       RunClusterWriters},
      {"cluster-floor", "latency and throughput, compared with bare writes and fsyncs", 4 * kGiB,
       8 * kGiB, RunClusterFloor},
      {"cluster-reading", "sequential reading through the cluster", 4 * kGiB, 8 * kGiB,
       RunClusterReading},
      {"cluster-conditional", "conditional appends compared with plain ones", 4 * kGiB, 8 * kGiB,
       RunClusterConditional},
      {"cluster-consumers", "consumers compared with a reader and a writer", 4 * kGiB, 8 * kGiB,
       RunClusterConsumers},
      {"cluster-swaps", "cost of many swaps without a trim", kGiB, 4 * kGiB, RunClusterSwaps},
      {"cluster-memory", "memory of a node under overload", 4 * kGiB, 4 * kGiB, RunClusterMemory},
      {"cluster-idle", "resource use of idle logs", kGiB, 16 * kGiB, RunClusterIdle},
      {"cluster-tls", "TLS compared with plaintext", 4 * kGiB, 8 * kGiB, RunClusterTls},
      {"cluster-scrub", "appends and memory while the nodes scrub their journals", 4 * kGiB,
       4 * kGiB, RunClusterScrub},
      {"cluster-members", "a state machine on three embedded nodes", kGiB, 4 * kGiB,
       RunClusterMembers},
      {"cluster-service", "the manual's service on Asio, compared with blocking calls", kGiB,
       4 * kGiB, RunClusterService},
  };
  return groups;
}

}  // namespace
}  // namespace vlog::bench

int main(int argc, char** argv) {
  vlog::bench::ProgramText text;
  text.name = "vlog-cluster-bench";
  text.about =
      "Benchmark a cluster of three vlogd processes on loopback, with this process as its client.\n"
      "Each append is one record, fsynced on two nodes and acknowledged individually.";
  text.quick = "Run fewer rounds";
  text.examples =
      "Example:\n  vlog-cluster-bench --quick --only cluster-tls --dir DIR\n\n"
      "bench/run also runs the groups in bench/scenarios, such as cluster-speed.";
  vlog::bench::Program program(std::move(text), vlog::bench::ClusterGroups());

  // What the memory group runs as a process of its own.
  std::vector<std::string> addresses;
  size_t clients = 0;
  CLI::App* flood = program.app().add_subcommand("flood", "")->group("");
  flood->add_option("clients", clients)->required();
  flood->add_option("addresses", addresses)->required();
  // The baseline's servers are this program too, started as 'vlog bench' starts its own.
  std::string floor;
  CLI::App* baseline = program.app().add_subcommand("bench", "")->group("");
  baseline->add_option("--serve-floor", floor)->required();
  if (!program.Parse(argc, argv)) return program.exit_code();
  if (flood->parsed()) return vlog::bench::RunFlood(addresses, clients);
  if (baseline->parsed()) {
    std::fprintf(stderr, "%s\n", vlog::cli::bench::beside::ServeFloor(floor).ToString().c_str());
    return 1;
  }
  return program.Run();
}

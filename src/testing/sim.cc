#include "testing/sim.h"

#include "server/kinds.h"
#include "testing/cluster_sim.h"
#include "testing/consumer_sim.h"
#include "testing/embedded_sim.h"
#include "testing/flow_sim.h"
#include "testing/kv_sim.h"
#include "testing/quorum_sim.h"
#include "testing/replica_sim.h"

namespace vlog::testing {
namespace {

constexpr auto kQuorum = SimScenario::World::kQuorum;
constexpr auto kCluster = SimScenario::World::kCluster;
#ifdef VLOG_SIMULATES_KV
constexpr bool kSimulatesKv = true;
#else
constexpr bool kSimulatesKv = false;
#endif

// One process and its disk, or several clients of a quorum loglet.
std::vector<SimScenario> SmallWorlds() {
  return {
      {.name = "crashes",
       .about = "process crashes and restarts that lose or tear unsynced writes",
       .expected_faults = {"crash", "crash while opening", "torn write", "lost unsynced write",
                           "lost name change"}},
      {.name = "full-disk",
       .about = "an intermittently full disk, with process crashes",
       .full_disk = true,
       .expected_faults = {"crash", "disk full"}},
      {.name = "slow-disk",
       .about = "an intermittently slow disk, with process crashes",
       .slow_disk = true,
       .expected_faults = {"crash", "slow disk"}},
      {.name = "failed-syncs",
       .about = "fsync failures that lose the affected writes, with process crashes",
       .failed_syncs = true,
       .expected_faults = {"crash", "failed sync"}},
      {.name = "bit-rot",
       .about = "journal corruption (bit flips) while the process is down",
       .bit_rot = true,
       .expected_faults = {"crash", "bit rot"}},
      {.name = "recycled",
       .about = "frequent reuse of small journal files, with process crashes",
       .lives = 30,
       .steps_a_life = 1200,
       .recycling = true,
       .expected_faults = {"crash", "torn write"}},
      {.name = "rivals",
       .about = "'full-disk' with writers that append conditionally and take the log over",
       .full_disk = true,
       .expected_faults = {"crash", "disk full", "conflict", "take-over"},
       .rivals = true},
      {.name = "calm", .about = "clean shutdowns and restarts, without faults", .crashes = false},
      {.name = "quorum",
       .about = "competing clients on a quorum loglet, with message delays and client crashes",
       .world = kQuorum,
       .steps_a_life = 15'000,
       .expected_faults = {"crash"}},
      {.name = "quorum-lossy",
       .about = "'quorum' with lost replies and unreachable stores",
       .world = kQuorum,
       .steps_a_life = 15'000,
       .message_loss = true,
       .stores_down = true,
       .expected_faults = {"crash", "lost message", "store down"}},
  };
}

SimScenario WorkflowsOn(SimScenario cluster) {
  cluster.name = "workflows";
  cluster.about =
      "three workers of workflows on 'cluster-kinds', killed or paused beyond the lease";
  cluster.world = SimScenario::World::kWorkflows;
  cluster.steps_a_life = 15'000;
  cluster.expected_faults = {"crash",      "client crash", "client asleep", "worker stopped",
                             "step hangs", "changed code", "run parked",    "cancel",
                             "undo",       "image loaded"};
  return cluster;
}

// Whole nodes, each scenario with more than the one before.
std::vector<SimScenario> Clusters() {
  std::vector<SimScenario> all = {
      {.name = "cluster",
       .about = "three nodes, killed, partitioned or paused one at a time, with clock jumps",
       .world = kCluster,
       .steps_a_life = 25'000,
       .partitions = true,
       .clock_jumps = true,
       .competing_swaps = true,
       .expected_faults = {"crash", "client crash", "one-way cut", "isolated node", "paused node",
                           "pair cut", "clock jump", "client clock jump", "competing swaps"}}};
  const SimScenario cluster = all.back();
  SimScenario& network = all.emplace_back(cluster);
  network.name = "cluster-lossy";
  network.about = "'cluster' with lost, delayed, duplicated and truncated messages";
  network.message_loss = true;
  for (const char* fault : {"duplicated message", "lost piece, sent again", "stalled connection",
                            "late bytes of a dropped connection"}) {
    network.expected_faults.push_back(fault);
  }
  SimScenario& disks = all.emplace_back(cluster);
  disks.name = "cluster-disks";
  disks.about = "'cluster' with one slow, full, failing, wiped or stale disk";
  disks.disk_faults = true;
  for (const char* fault :
       {"slow disk", "disk full", "failed sync", "wiped disk", "disk put back by lives",
        "disk put back within a life", "old disk refused"}) {
    disks.expected_faults.push_back(fault);
  }
  SimScenario& kinds = all.emplace_back(cluster);
  kinds.name = "cluster-kinds";
  kinds.about = "'cluster' with live swaps between all loglet types";
  kinds.kinds = server::NamesOf(server::HostableKinds());
  kinds.steps_a_life = 40'000;  // a swap that must wait for an election takes its time
  SimScenario sealed = kinds;
  sealed.name = "cluster-kinds-disks";
  sealed.about = "'cluster-kinds' with the disk faults of 'cluster-disks'";
  sealed.disk_faults = true;
  for (const char* fault : {"wiped disk", "segment moved"}) sealed.expected_faults.push_back(fault);
  SimScenario secure = kinds;
  secure.name = "cluster-certificates";
  secure.about = "'cluster-kinds' with admin requests and a migration to required certificates";
  secure.certificates = true;
  SimScenario rivals = kinds;
  rivals.name = "cluster-rivals";
  rivals.about = "'cluster-kinds' with lost messages, and writers that append conditionally";
  rivals.rivals = rivals.message_loss = true;
  rivals.steps_a_life = 30'000;
  for (const char* fault : {"conflict", "take-over"}) rivals.expected_faults.push_back(fault);
  SimScenario consumers = kinds;
  consumers.name = "consumers";
  consumers.about =
      "three holders of a consumer on 'cluster-kinds', killed or paused beyond the lease";
  consumers.world = SimScenario::World::kConsumers;
  consumers.steps_a_life = 25'000;
  consumers.expected_faults = {"crash",          "client crash", "client asleep",
                               "holder changed", "dead letter",  "trim held"};
  SimScenario replicas = kinds;
  replicas.name = "replicas";
  replicas.about = "state machine replicas on 'cluster-kinds'; some fall behind the trim point";
  replicas.world = SimScenario::World::kReplicas;
  replicas.competing_swaps = false;
  replicas.steps_a_life = 25'000;
  replicas.expected_faults = {
      "crash",   "client crash", "client asleep", "image loaded", "image loaded into a store",
      "upgraded"};
  SimScenario mistakes = replicas;
  mistakes.name = "replica-mistakes";
  mistakes.about = "'replicas' with wrong clocks, divergence, poison entries, strangers and trims";
  mistakes.mistakes = true;
  mistakes.clock_jumps = false;
  mistakes.steps_a_life = 15'000;
  mistakes.expected_faults = {
      "wrong clock",   "nondeterministic replica", "divergence resolved", "throwing entry",
      "entry skipped", "second machine refused",   "manual trim",         "forced trim"};
  SimScenario kv = replicas;
  kv.name = "kv";
  kv.about = "vlog-kv servers on 'cluster-kinds', with a consistency check of every key";
  kv.world = SimScenario::World::kKeyValue;
  kv.expected_faults = {"crash", "server crash"};
  all.push_back(std::move(sealed));
  all.push_back(std::move(secure));
  all.push_back(std::move(rivals));
  all.push_back(std::move(consumers));
  all.push_back(WorkflowsOn(replicas));
  all.push_back(std::move(replicas));
  all.push_back(std::move(mistakes));
  if (kSimulatesKv) all.push_back(std::move(kv));
  return all;
}

std::vector<SimScenario> MakeScenarios() {
  std::vector<SimScenario> all = SmallWorlds();
  for (SimScenario& scenario : Clusters()) all.push_back(std::move(scenario));
  return all;
}

}  // namespace

const std::vector<SimScenario>& SimScenarios() {
  static const std::vector<SimScenario> all = MakeScenarios();
  return all;
}

const SimScenario* FindSimScenario(const std::string& name) {
  for (const SimScenario& scenario : SimScenarios()) {
    if (scenario.name == name) return &scenario;
  }
  return nullptr;
}

SimVerdict RunSim(const SimScenario& scenario, uint64_t seed, bool keep_history) {
  if (scenario.world == SimScenario::World::kQuorum) {
    return RunQuorumSim(scenario, seed, keep_history);
  }
  if (scenario.world == SimScenario::World::kCluster) {
    return RunClusterSim(scenario, seed, keep_history);
  }
  if (scenario.world == SimScenario::World::kReplicas) {
    return RunReplicaSim(scenario, seed, keep_history);
  }
  if (scenario.world == SimScenario::World::kConsumers) return RunConsumerSim(scenario, seed);
  if (scenario.world == SimScenario::World::kWorkflows) return RunFlowSim(scenario, seed);
#ifdef VLOG_SIMULATES_KV
  if (scenario.world == SimScenario::World::kKeyValue) {
    return RunKvSim(scenario, seed, keep_history);
  }
#endif
  return RunEmbeddedSim(scenario, seed, keep_history);
}

}  // namespace vlog::testing

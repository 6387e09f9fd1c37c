// A simulated cluster of whole nodes, as vlogd runs them, each with its disk and its host
// "n<number>".
#ifndef VLOG_SIM_WORLD_NODE_WORLD_H_
#define VLOG_SIM_WORLD_NODE_WORLD_H_

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "admin/node_client.h"
#include "base/protocol_limits.h"
#include "env/sim/sim_env.h"
#include "metastore/paxos/paxos_metastore.h"
#include "server/kinds.h"
#include "server/node.h"
#include "sim/world/run_task.h"

namespace vlog::testing {

// A client process on a host of its own, with a metastore that finds the cluster through node 1 and
// whoever it names.
struct NodeWorldClient {
  NodeWorldClient(env::SimWorld& world, env::SimFabric& fabric, std::string host,
                  std::vector<env::Address> seeds, ClusterId cluster = ClusterId());
  ~NodeWorldClient() { env.Crash(); }

  env::SimDiskImage image;
  env::SimEnv env;
  server::NodeClient nodes;
  std::unique_ptr<metastore::PaxosMetastore> store;  // after NodeWorld::Connect()
};

class NodeWorld {
 public:
  using MakeKinds = std::function<std::vector<std::unique_ptr<loglets::HostableKind>>()>;
  using ClientKinds = decltype(server::NodeOptions::client_kinds);

  // All nodes are formatted, none runs.
  explicit NodeWorld(uint64_t seed, uint64_t nodes = 3, MakeKinds kinds = server::HostableKinds,
                     env::Draws draws = env::Draws::kInOneRow);
  ~NodeWorld();

  static std::string Host(uint64_t node) { return "n" + std::to_string(node); }
  static env::Address AddressOf(uint64_t node) { return {Host(node), 7400}; }

  // Where the node listens from its next start on; AddressOf() unless its port was changed.
  env::Address CurrentAddressOf(uint64_t node) const;
  void ChangePort(uint64_t node) { ++port_changes_[node]; }

  // Of this cluster, with the serial "5e" + name; it does not end. A node's name is its number.
  static std::shared_ptr<const env::Certificate> CertificateOf(env::PeerKind kind,
                                                               const std::string& name);

  // Makes an empty disk, with an identity on it. REQUIRES: it is down.
  void Format(uint64_t node);
  // The ID that the last Format() gave to its disk.
  DiskId FormattedDisk(uint64_t node) const { return machines_.at(node).disk; }
  // Peers that a node is configured with from its next start on; all nodes unless set.
  void SetPeers(uint64_t node, std::vector<uint64_t> peers) { peers_[node] = std::move(peers); }
  // Size of the journal's files from the next start of a node on; 4 MiB unless set.
  void SetSegmentBytes(uint64_t bytes) { segment_bytes_ = bytes; }
  // monitor.replace_after of all nodes from their next start on; as configured unless set.
  void SetReplaceAfter(Duration time) { replace_after_ = time; }
  // The same kinds as clients see them, for the monitors of nodes from their next start on; the
  // built-in ones unless set.
  void SetClientKinds(ClientKinds kinds) { client_kinds_ = std::move(kinds); }
  const ClientKinds& client_kinds() const { return client_kinds_; }
  // What loglets::HostContext::stalled has reported since the last call.
  std::vector<std::string> TakeStalls() { return std::exchange(stalls_, {}); }
  // The same for loglets::HostContext::protocol_failed.
  std::vector<std::string> TakeProtocolErrors() { return std::exchange(protocol_errors_, {}); }
  // When copies of sealed segments are moved, from the next start of a node on; as configured
  // unless set.
  void SetRehomeAfter(Duration after) { rehome_after_ = after; }
  // Scales timeouts.suspect_min, from the next start of a node on.
  void SetProtocolLimits(const ProtocolLimits& limits) { limits_ = limits; }
  // What a node speaks from its next start on; as this version unless set.
  void SetProtocols(uint64_t node, Protocols protocols) { protocols_[node] = protocols; }
  // Which loglets stay that belong to no log, from the next start of a node on.
  void SetSweep(server::SweepBounds bounds) { sweep_ = bounds; }
  // Any setting by the name of its flag, as "limits-record", from the next start of a node on.
  void SetSetting(const std::string& flag, std::string value) {
    settings_[flag] = std::move(value);
  }
  // node.zone by node number, from the next start of a node on.
  void SetZones(std::function<std::string(uint64_t node)> zone_of) {
    zone_of_ = std::move(zone_of);
  }
  // Is applied to the disks that the nodes have, and to those that are formatted later.
  void TuneDisks(std::function<void(env::SimDiskImage&)> tune) {
    tune_disk_ = std::move(tune);
    for (auto& [number, machine] : machines_) tune_disk_(*machine.image);
  }
  void RetuneDisk(uint64_t node) { tune_disk_(image(node)); }
  // For the setting "engine-url", from the next start of a node on.
  void SetEngineDriver(engine::Driver driver) { engine_driver_ = std::move(driver); }
  // For archives, from the next start of a node on.
  void SetArchiveDriver(keep::Driver driver) { archive_driver_ = std::move(driver); }
  // Runs at each start of a node, before the node does.
  void OnStart(std::function<void(uint64_t node, env::SimEnv& env)> prepare) {
    prepare_ = std::move(prepare);
  }

  // Begins to start. REQUIRES: it is down.
  void Start(uint64_t node);
  void StartAll();
  // Power is lost. Nothing happens if it is down.
  void Crash(uint64_t node);
  // The process dies, and its machine goes on: nothing that it wrote is lost. Else as Crash().
  void Kill(uint64_t node);
  // In good order; the node is down then.
  Status Stop(uint64_t node);

  bool IsUp(uint64_t node) { return machines_.contains(node) && machines_.at(node).env != nullptr; }
  bool HasBeenDown(uint64_t node) { return !IsUp(node) || machines_.at(node).starts > 1; }
  // Puts another disk in, or none for now, and returns the one that was there. REQUIRES: it is
  // down.
  std::unique_ptr<env::SimDiskImage> SwapDisk(uint64_t node,
                                              std::unique_ptr<env::SimDiskImage> disk);
  bool HasDisk(uint64_t node) const { return machines_.at(node).image != nullptr; }
  // One more machine, under a number of its own, that runs `node` from a copy of its disk.
  void AddCopy(uint64_t machine, uint64_t node, std::unique_ptr<env::SimDiskImage> disk);
  // How far the node's wall clock is off, now and in its next lives.
  void SetWallClockError(uint64_t node, Duration error);
  // See env::SimEnv::SetClockRate(); also for its next lives.
  void SetClockRate(uint64_t node, int percent);
  // The node, once it serves; else null.
  server::Node* node(uint64_t node);
  // Why it did not start; OK while it is on its way and when it serves.
  Status StartError(uint64_t node);
  // Why it cannot go on, or did not start: vlogd ends then. OK while it is well.
  Status Failure(uint64_t node);
  env::SimEnv& env(uint64_t node) { return *machines_.at(node).env; }
  env::SimDiskImage& image(uint64_t node) { return *machines_.at(node).image; }
  std::string log() const { return log_; }  // of all nodes
  ClusterId cluster() const { return kCluster; }

  // True when all nodes that are up have joined; false after a minute.
  bool AwaitJoined();
  // Until `done()`; false after a minute of virtual time.
  bool RunUntil(std::function<bool()> done);
  void RunFor(Duration time);

  std::unique_ptr<NodeWorldClient> NewClient(const std::string& host, uint64_t seed_node = 1,
                                             ClusterId cluster = ClusterId());
  // Finds the cluster and makes the client's metastore.
  Status Connect(NodeWorldClient& client);
  StatusOr<Version> Write(NodeWorldClient& client, const std::string& value, uint64_t expected);
  StatusOr<metastore::Versioned> Read(NodeWorldClient& client);

  env::SimWorld world;
  env::SimFabric fabric;

 private:
  using Started = Outcome<StatusOr<std::unique_ptr<server::Node>>>;
  struct Machine {
    uint64_t node = 0;  // that it runs
    std::unique_ptr<env::SimDiskImage> image;
    std::unique_ptr<env::SimEnv> env;
    Started started;
    Outcome<Status> failed;  // once somebody asked
    Duration wall_error{0};
    int clock_percent = 0;
    DiskId disk;
    uint64_t starts = 0;
  };
  server::NodeConfig ConfigOf(uint64_t node);

  MakeKinds kinds_;
  std::function<void(uint64_t, env::SimEnv&)> prepare_;
  std::function<std::string(uint64_t)> zone_of_;
  std::function<void(env::SimDiskImage&)> tune_disk_ = [](env::SimDiskImage&) {};
  ClientKinds client_kinds_;
  engine::Driver engine_driver_;
  keep::Driver archive_driver_;
  std::map<uint64_t, std::vector<uint64_t>> peers_;
  std::map<uint64_t, uint16_t> port_changes_;
  std::map<uint64_t, Protocols> protocols_;
  std::map<uint64_t, Machine> machines_;
  static constexpr ClusterId kCluster{0xc105};
  uint64_t segment_bytes_ = 0;  // 0: as configured
  Duration replace_after_{0};   // 0: as configured
  Duration rehome_after_{0};    // the same
  ProtocolLimits limits_;
  server::SweepBounds sweep_;
  std::map<std::string, std::string> settings_;
  std::string log_;
  std::vector<std::string> stalls_;
  std::vector<std::string> protocol_errors_;
};

}  // namespace vlog::testing

#endif  // VLOG_SIM_WORLD_NODE_WORLD_H_

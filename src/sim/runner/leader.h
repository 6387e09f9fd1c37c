// Who leads a segment of the experiment's log, and who follows.
#ifndef VLOG_SIM_RUNNER_LEADER_H_
#define VLOG_SIM_RUNNER_LEADER_H_

#include <cstdint>
#include <set>
#include <string>
#include <vector>

#include "loglets/factory.h"
#include "sim/world/node_world.h"
#include "virtuallog/chain.h"

namespace vlog::testing {

struct Roles {
  // As the nodes themselves see it; of a kind without leaders the only node that has the loglet.
  // 0: no node, or more than one says so.
  uint64_t leader = 0;
  std::string owner;                // the host of the client that leads instead
  std::vector<uint64_t> followers;  // the other replicas that are up
};

// Thread rule: the world's. Nodes and members outlive it.
class RoleFinder {
 public:
  RoleFinder(NodeWorld& nodes, const std::set<uint64_t>& members,
             const NodeWorld::ClientKinds& kinds);
  RoleFinder(const RoleFinder&) = delete;
  RoleFinder& operator=(const RoleFinder&) = delete;
  ~RoleFinder() { env_.Crash(); }

  loglets::Needs NeedsOf(const virtuallog::Segment& segment) const;
  Roles Find(const std::string& log, const virtuallog::Segment& segment) const;

 private:
  NodeWorld& nodes_;
  const std::set<uint64_t>& members_;
  // A process that never runs. Its kinds only decode parameters, also while all clients are down.
  env::SimDiskImage image_;
  env::SimEnv env_;
  rpc::Peers peers_;
  loglets::LogletFactory factory_;
};

}  // namespace vlog::testing

#endif  // VLOG_SIM_RUNNER_LEADER_H_

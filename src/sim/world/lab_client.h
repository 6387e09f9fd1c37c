// One client process of an experiment, with its log open, whatever kinds the log is made of.
#ifndef VLOG_SIM_WORLD_LAB_CLIENT_H_
#define VLOG_SIM_WORLD_LAB_CLIENT_H_

#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "client/cluster.h"
#include "sim/scenario/scenario.h"
#include "sim/world/node_world.h"
#include "sim/world/run_task.h"

namespace vlog::testing {

inline constexpr char kLabLog[] = "log";

// Whatever is built on its log goes before it does, and after Crash().
class LabClient {
 public:
  struct Target {
    std::string log;
    std::optional<client::NewLog> create = {};  // if it does not exist
    bool user_code = false;                     // see env::SimWorld::HostUserCode()
    Duration delay{0};                          // before it connects
  };
  // Begins to find the cluster, through the nodes `seeds`, and to open the log.
  LabClient(NodeWorld& nodes, const std::string& host, const std::set<uint64_t>& seeds,
            NodeWorld::ClientKinds kinds, Target target);
  LabClient(const LabClient&) = delete;
  LabClient& operator=(const LabClient&) = delete;
  ~LabClient();

  // Nothing of it runs again.
  void Crash() {
    if (env_->alive()) env_->Crash();
  }
  // None: it is on its way.
  const std::optional<Status>& opened() const { return *opened_; }
  env::SimEnv& env() { return *env_; }
  // For the Process of a user's code.
  std::shared_ptr<env::Env> NewSecondEnv() {
    return std::make_shared<env::SimEnv>(*env_, image_, fabric_);
  }
  // Creates an object that ends with the process.
  template <typename T, typename... Arguments>
  std::weak_ptr<T> Keep(Arguments&&... arguments) {
    auto object = std::make_shared<T>(std::forward<Arguments>(arguments)...);
    kept_.push_back(object);
    return object;
  }

  // Once opened() is OK.
  client::Cluster& cluster() { return *cluster_; }
  const loglets::LogletFactory& factory() const { return cluster_->factory(); }
  virtuallog::SharedLog& log() { return *log_; }
  // Whether it has the node's address. REQUIRES: opened() is OK.
  bool Knows(uint64_t node, const env::Address& address) {
    return cluster_->nodes().peers().AddressOf(NodeId(node)) == address;
  }
  // Waits for the next log of this name, after log() was deleted. The old one stays valid.
  void Reopen() { opened_ = StartTask(*env_, OpenAgain()); }

 private:
  Task<Status> OpenAgain();
  Task<Status> Open(client::ClusterOptions options, Target target);

  const bool user_code_;
  env::SimFabric& fabric_;
  env::SimDiskImage image_;
  std::shared_ptr<env::SimEnv> env_;
  std::unique_ptr<client::Cluster> cluster_;
  virtuallog::SharedLog* log_ = nullptr;
  Outcome<Status> opened_;
  std::vector<std::shared_ptr<void>> kept_;
};

// For the client that creates the scenario's log.
client::NewLog OptionsToCreate(const scenario::Log& log);
// Whether clients can use all of these nodes.
bool HaveJoined(NodeWorld& nodes, const std::set<uint64_t>& members);

}  // namespace vlog::testing

#endif  // VLOG_SIM_WORLD_LAB_CLIENT_H_

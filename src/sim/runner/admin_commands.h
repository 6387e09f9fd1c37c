// The commands of an experiment's operator, as `vlog` runs them: each in a new client process.
#ifndef VLOG_SIM_RUNNER_ADMIN_COMMANDS_H_
#define VLOG_SIM_RUNNER_ADMIN_COMMANDS_H_

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "client/cluster.h"
#include "client/cluster_view.h"
#include "sim/scenario/scenario.h"
#include "sim/world/node_world.h"

namespace vlog::testing {

// The function only starts a coroutine; it is not one itself.
using AdminCommand = std::function<Task<Status>(client::Cluster&)>;

class AdminProcess {
 public:
  AdminProcess(NodeWorld& nodes, std::vector<env::Address> seeds, AdminCommand command);
  AdminProcess(const AdminProcess&) = delete;
  AdminProcess& operator=(const AdminProcess&) = delete;
  ~AdminProcess() { env_->Crash(); }

  // None while it runs.
  [[nodiscard]] const std::optional<Status>& result() const { return *result_; }

 private:
  Task<Status> Run(std::vector<env::Address> seeds, NodeWorld::ClientKinds kinds);

  env::SimDiskImage image_;
  std::shared_ptr<env::SimEnv> env_;
  const AdminCommand command_;
  std::unique_ptr<client::Cluster> cluster_;
  Outcome<Status> result_;
};

// What an operator sees of the experiment's logs.
struct LogSighting {
  std::map<std::string, Lsn> tails;  // checked before the status was taken
  std::vector<client::LogView> logs;
  size_t in_service = 0;  // nodes
};

AdminCommand DrainCommand(uint64_t node);
AdminCommand UndrainCommand(uint64_t node);
AdminCommand RemoveCommand(uint64_t node, bool allow_fewer_copies);
AdminCommand ReplaceDiskCommand(uint64_t node);
// For every voter that answers with another disk.
AdminCommand ReplaceWipedDisksCommand();
AdminCommand RehomeCommand();
AdminCommand PolicyCommand(std::string log, uint32_t replicas);
AdminCommand DeleteCommand();
AdminCommand CreateCommand(std::string kind);
// `vlog status --check`: fails with the problems, except those that are about the node `except`.
AdminCommand CheckCommand(LogSighting* seen, uint64_t except = 0);
// Reads only `seen->logs` again.
AdminCommand ChainCommand(LogSighting* seen);

}  // namespace vlog::testing

#endif  // VLOG_SIM_RUNNER_ADMIN_COMMANDS_H_

// One client process of an experiment, with its log open, whatever kinds the log is made of.
#ifndef VLOG_LAB_LAB_CLIENT_H_
#define VLOG_LAB_LAB_CLIENT_H_

#include <memory>
#include <set>
#include <string>
#include <vector>

#include "harness/node_world.h"
#include "scenario/scenario.h"
#include "virtuallog/shared_log.h"

namespace vlog::testing {

inline constexpr char kLabLog[] = "log";

// Whatever is built on its log goes before it does, and after Crash().
class LabClient {
 public:
  // Begins to find the cluster, through the nodes `seeds`, and to open the log, which `options`
  // may make.
  LabClient(NodeWorld& nodes, const std::string& host, const std::set<uint64_t>& seeds,
            NodeWorld::ClientKinds kinds, virtuallog::OpenOptions options);
  LabClient(const LabClient&) = delete;
  LabClient& operator=(const LabClient&) = delete;
  ~LabClient() { Crash(); }

  // Nothing of it runs again.
  void Crash() {
    if (env_.alive()) env_.Crash();
  }

  // None: it is on its way.
  const std::optional<Status>& opened() const { return *opened_; }
  env::SimEnv& env() { return env_; }
  // Once opened() is OK.
  const loglets::LogletFactory& factory() const { return factory_; }
  virtuallog::SharedLog& log() { return *log_; }
  // Whether it has the node's address. REQUIRES: opened() is OK.
  bool Knows(uint64_t node, const env::Address& address) {
    return nodes_.peers().AddressOf(NodeId(node)) == address;
  }
  // Waits for the next log of this name, after log() was deleted. The old one stays valid.
  void Reopen() { opened_ = StartTask(env_, OpenAgain(this)); }

 private:
  static Task<Status> OpenAgain(LabClient* self);
  static Task<Status> Open(LabClient* self, NodeWorld::ClientKinds kinds,
                           virtuallog::OpenOptions options);

  env::SimDiskImage image_;
  env::SimEnv env_;
  server::NodeClient nodes_;
  std::unique_ptr<metastore::PaxosMetastore> store_;
  loglets::LogletFactory factory_;
  std::unique_ptr<virtuallog::SharedLog> log_;
  std::vector<std::unique_ptr<virtuallog::SharedLog>> deleted_;
  Outcome<Status> opened_;
};

// For the client that creates the scenario's log.
virtuallog::OpenOptions OptionsToCreate(const scenario::Log& log);
// Whether clients can use all of these nodes.
bool HaveJoined(NodeWorld& nodes, const std::set<uint64_t>& members);

}  // namespace vlog::testing

#endif  // VLOG_LAB_LAB_CLIENT_H_

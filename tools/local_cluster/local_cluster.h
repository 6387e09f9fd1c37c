// A cluster of real vlogd processes on loopback, for programs that try one out: the demo and the
// benchmarks. What they store lies in one folder; they end with this process.
#ifndef VLOG_TOOLS_LOCAL_CLUSTER_LOCAL_CLUSTER_H_
#define VLOG_TOOLS_LOCAL_CLUSTER_LOCAL_CLUSTER_H_

#include <functional>
#include <ios>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/ids.h"
#include "base/time.h"
#include "env/network.h"
#include "local_cluster/child_process.h"

namespace vlog::local_cluster {

struct LocalClusterOptions {
  std::string vlogd;      // the program; "": the one beside this program
  std::string directory;  // made where it is missing; node1, node2 ... in it are formatted
  std::string logs;       // folder of node1.log ...; "": `directory`
  uint32_t nodes = 3;     // numbered from 1
  ClusterId cluster;      // 0: a new one
  // Where everybody is to reach a node that listens at `real`; null: there. Called for each node
  // before it starts, and again if another process has taken a port.
  std::function<StatusOr<env::Address>(NodeId node, env::Address real)> reached_at = nullptr;
  std::string config;  // lines of a configuration that all nodes share, without peers
  Duration patience = std::chrono::seconds(30);  // until a node serves
  std::function<std::string(NodeId node)> zone_of = nullptr;
};

// Calls with a node REQUIRE that it is one of nodes().
//
// Thread rule: the main thread, for the nodes end with the thread that started them. Calls block.
class LocalCluster {
 public:
  // OK: all nodes serve. kInvalidArgument: no such program, or the nodes' folders are in use.
  // kUnavailable: a node does not come up; the message ends with the last lines of its log.
  static StatusOr<std::unique_ptr<LocalCluster>> Start(LocalClusterOptions options);
  // Kills all nodes.
  ~LocalCluster();

  std::vector<NodeId> nodes() const;
  // Where to reach them, in their order, running or not; the same for the whole life.
  std::vector<env::Address> addresses() const;
  // 0: it was killed, or its end was seen.
  pid_t pid(NodeId node) const;
  // Whether its process lives; sees its end.
  bool Running(NodeId node) { return Find(node).process.Running(); }

  // SIGKILL; returns when the process is gone. Nothing if none runs.
  void Kill(NodeId node);
  // SIGSTOP and SIGCONT. Nothing if none runs.
  void Pause(NodeId node);
  void Resume(NodeId node);
  [[nodiscard]] bool IsPaused(NodeId node) const { return Find(node).paused; }
  // Starts it again on its folder and its ports, at once after Kill(); returns before it serves.
  // REQUIRES: it was killed. Errors as ChildProcess::Start().
  Status Restart(NodeId node);
  // The node's next start is on an empty disk. REQUIRES: it was killed.
  Status Wipe(NodeId node);
  // Starts a node with the next number, which knows the others and is not in service yet.
  StatusOr<NodeId> Add();
  // The peers of the nodes that start from now on.
  Status SetPeers(const std::vector<NodeId>& peers);
  // Whether it says that it does all its work. Blocks until it answers, a second at most.
  bool Serves(NodeId node) const { return Health(Find(node)).ok(); }
  // Waits for that. kUnavailable as Start().
  Status AwaitServing(NodeId node) { return AwaitServing(std::vector<NodeId>{node}); }
  // The error that says what a node lacks, and ends with the last lines of its log.
  Status NotServing(NodeId node) const;
  // The nodes that have ended without Kill() since the last call, each with its NotServing().
  std::vector<std::pair<NodeId, Status>> TakeExits();
  // Whether its last process has ended with an exit status, rather than by a signal.
  bool ExitedByItself(NodeId node) const { return Find(node).process.end_code().has_value(); }
  // The complete lines that a node has logged since the last call.
  std::vector<std::string> TakeLogLines(NodeId node);

 private:
  struct Node {
    NodeId id;
    uint16_t port = 0;
    uint16_t http_port = 0;
    env::Address reached_at;
    ChildProcess process;
    bool formats = false;  // its disk, if that is empty when it starts
    bool wanted = false;   // it was started, and neither killed nor reported by TakeExits()
    bool paused = false;
    std::streamoff log_taken = 0;
  };

  explicit LocalCluster(LocalClusterOptions options) : options_(std::move(options)) {}
  // kAborted: another process has taken a port.
  Status Begin();
  // Of `count` further nodes.
  Status ChoosePorts(uint32_t count);
  Status Format();
  StatusOr<std::string> FormatNode(const Node& node, const std::string& cluster);
  Status Launch(Node& node);
  Status AwaitServing(const std::vector<NodeId>& nodes);
  static Status Health(const Node& node);

  const Node& Find(NodeId node) const;
  Node& Find(NodeId node) { return const_cast<Node&>(std::as_const(*this).Find(node)); }
  std::string FolderOf(const Node& node) const;
  std::string LogOf(const Node& node) const;

  LocalClusterOptions options_;
  std::string config_file_;
  std::string cluster_id_;
  std::vector<Node> nodes_;
  std::vector<std::pair<NodeId, Status>> exits_;
};

}  // namespace vlog::local_cluster

#endif  // VLOG_TOOLS_LOCAL_CLUSTER_LOCAL_CLUSTER_H_

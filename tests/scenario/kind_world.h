// A simulated cluster of nodes that host one kind of loglets, with clients in processes of their
// own: what the scenarios of a kind play in. Nodes and clients start, crash, pause, and are cut
// off.
#ifndef VLOG_TESTS_SCENARIO_KIND_WORLD_H_
#define VLOG_TESTS_SCENARIO_KIND_WORLD_H_

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "env/sim/sim_env.h"
#include "loglets/factory.h"
#include "scenario/kind_node.h"
#include "sim/world/run_task.h"

namespace vlog::testing {

// Both halves of a kind.
struct TestedKind {
  std::string name;
  std::function<std::unique_ptr<loglets::HostableKind>()> host;
  // For a client whose loglets live on these nodes.
  std::function<std::unique_ptr<loglets::LogletKind>(env::Env& env, rpc::Peers& peers,
                                                     std::vector<NodeId> nodes)>
      client;
};

// One client process. Its host is "c1", "c2", ...
struct KindClient {
  KindClient(env::SimWorld& world, env::SimFabric& fabric, std::string host,
             const AddressBook& book);
  ~KindClient() { env.Crash(); }

  env::SimDiskImage image;
  env::SimEnv env;
  rpc::Peers peers;
  std::unique_ptr<loglets::LogletKind> kind;
};

using Appended = std::shared_ptr<std::optional<StatusOr<Offset>>>;

// `count` records "w<writer>.<sequence number>".
Batch MakeBatch(uint64_t writer, uint64_t first, uint32_t count);
// Starts an append; its answer appears in the result.
Appended StartAppend(loglets::Loglet& loglet, Batch batch);

// Nodes 1 to `nodes` on the hosts "n1", "n2", ...
class KindWorld {
 public:
  KindWorld(uint64_t seed, uint64_t nodes, TestedKind kind);
  virtual ~KindWorld();

  static std::string Host(uint64_t node) { return "n" + std::to_string(node); }

  // Begins to open its journal and listens when that is done.
  void StartNode(uint64_t node);
  // Power is lost. Nothing happens if it is down.
  void CrashNode(uint64_t node);
  void RestartNode(uint64_t node);
  // The node comes back with an empty disk of another id. REQUIRES: it is down.
  void WipeNode(uint64_t node);
  void PauseNode(uint64_t node, Duration time);
  bool IsUp(uint64_t node) { return nodes_.at(node).env != nullptr; }
  // The node, once it serves; else null.
  KindNode* node(uint64_t node);
  env::SimEnv& env(uint64_t node) { return *nodes_.at(node).env; }
  env::SimDiskImage& image(uint64_t node) { return *nodes_.at(node).image; }
  // True when all nodes that are up serve.
  bool AwaitNodes();

  // A client that knows where all nodes are.
  std::unique_ptr<KindClient> NewClient(const std::string& host);
  const AddressBook& book() const { return book_; }

  template <typename T>
  T Run(KindClient& client, Task<T> task) {
    return *RunTask<T>(world, client.env, std::move(task));
  }
  // Parameters by which `node` is the sequencer, or leads first, proposed by `client`.
  std::string Propose(KindClient& client, uint64_t node = 1);
  std::shared_ptr<loglets::Loglet> Open(KindClient& client, const std::string& params,
                                        std::optional<Offset> end = std::nullopt);
  StatusOr<Offset> Append(loglets::Loglet& loglet, uint64_t writer, uint64_t first,
                          uint32_t count = 1);
  StatusOr<Offset> Wait(Appended appended);
  // The payloads of [from, to); what is missing is an error.
  StatusOr<std::vector<std::string>> ReadAll(KindClient& client, loglets::Loglet& loglet,
                                             uint64_t from, uint64_t to);
  // Steps until `done()`, and checks the nodes' invariants on the way. False after `limit`.
  bool Until(const std::function<bool()>& done, Duration limit = std::chrono::minutes(1));
  void RunFor(Duration time) {
    Until([] { return false; }, time);
  }

  env::SimWorld world;
  env::SimFabric fabric;
  const LogletId id{"races", SegmentIndex(4), ProposalId(77)};

 protected:
  // Of a node that serves.
  virtual void CheckInvariants(KindNode&) {}
  size_t size() const { return nodes_.size(); }

 private:
  using Opened = Outcome<StatusOr<std::unique_ptr<KindNode>>>;
  struct Machine {
    Replica replica;
    std::unique_ptr<env::SimDiskImage> image;
    std::unique_ptr<env::SimEnv> env;
    Opened opened;
    bool addressed = false;
    uint64_t boots = 0;  // of this disk: one that was wiped counts anew
  };

  const TestedKind kind_;
  uint64_t steps_ = 0;
  std::map<uint64_t, Machine> nodes_;
  AddressBook book_;
};

}  // namespace vlog::testing

#endif  // VLOG_TESTS_SCENARIO_KIND_WORLD_H_

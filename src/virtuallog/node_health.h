// What is known about the lives of nodes. Injected, so that this folder needs no network: a node
// answers from the connections it has, a test from its script.
#ifndef VLOG_VIRTUALLOG_NODE_HEALTH_H_
#define VLOG_VIRTUALLOG_NODE_HEALTH_H_

#include <vector>

#include "async/task.h"
#include "base/ids.h"
#include "base/status.h"
#include "base/time.h"
#include "loglets/copies.h"

namespace vlog::virtuallog {

enum class Liveness {
  kAlive,
  kSuspected,  // silent for longer than it should be; perhaps only cut off or stopped
  kRefused,    // its host refuses connections: gone, unless a firewall or a proxy says so for it
  kDead,       // proven: another life or disk answers there
};

// What the word of others is needed for.
inline bool IsDoubtful(Liveness state) {
  return state == Liveness::kSuspected || state == Liveness::kRefused;
}

// What another node says: which of the lives that it was asked about it does not find alive.
struct Testimony {
  NodeId witness;
  std::vector<loglets::NodeLife> silent;
  std::vector<loglets::NodeLife> unusable = {};  // alive, but see NodeHealth::IsAway()
};

// Thread rule: the executor of its user's Env.
class NodeHealth {
 public:
  virtual ~NodeHealth() = default;
  // A node that was never heard of is alive until it has been silent for long enough.
  virtual Liveness Of(const loglets::NodeLife& life) = 0;
  // Waits until an answer of Of() may have changed. kDeadlineExceeded.
  virtual Task<Status> AwaitChange(Instant deadline) = 0;
  // Asks other nodes how they find these lives. Who does not answer soon says nothing, and
  // after `enough` answers the rest get only a moment.
  virtual Task<std::vector<Testimony>> Ask(std::vector<NodeId> witnesses,
                                           std::vector<loglets::NodeLife> lives, size_t enough) = 0;
  // This node has taken that one's place in a log.
  virtual void TookOver(NodeId /*from*/) {}

  // Why a living node should not lead, as witnesses have confirmed; "" if it may.
  virtual std::string ImpairmentOf(NodeId /*node*/) { return ""; }
  // It is up, but a repair cannot use its replicas.
  virtual bool IsAway(NodeId /*node*/) { return false; }
};

}  // namespace vlog::virtuallog

#endif  // VLOG_VIRTUALLOG_NODE_HEALTH_H_

// The lives of nodes as this process' connections show them (protocols 4.4).
#ifndef VLOG_SERVER_CONNECTION_HEALTH_H_
#define VLOG_SERVER_CONNECTION_HEALTH_H_

#include <map>
#include <optional>
#include <tuple>

#include "async/event.h"
#include "base/round_trip.h"
#include "env/env.h"
#include "rpc/peers.h"
#include "virtuallog/node_health.h"

namespace vlog::server {

using SuspicionBounds = rpc::SuspicionBounds;

// What one look at a node says. Pure.
//   dead: a later life of it, or one on another disk, answers
//   refused: its host refuses connections
//   suspected: silent beyond `bound`, unreachable, or its connection was torn and not made again
//   yet
virtuallog::Liveness Judge(const rpc::NodeHealth& health, const loglets::NodeLife& wanted,
                           Instant now, Duration bound);

// Keeps a connection to each node that it is asked about, so that there is something to hear.
//
// Thread rule: the Env's executor. Env and peers outlive it. One for each Peers.
class ConnectionHealth final : public virtuallog::NodeHealth {
 public:
  ConnectionHealth(env::Env& env, rpc::Peers& peers, SuspicionBounds bounds);
  ~ConnectionHealth() override;

  virtuallog::Liveness Of(const loglets::NodeLife& life) override;
  Task<Status> AwaitChange(Instant deadline) override;
  std::string ImpairmentOf(NodeId node) override { return peers_.ImpairmentOf(node); }
  bool IsAway(NodeId node) override;
  Task<std::vector<virtuallog::Testimony>> Ask(std::vector<NodeId> witnesses,
                                               std::vector<loglets::NodeLife> lives,
                                               size_t enough) override;
  void TookOver(NodeId from) override {
    peers_.health().detector().TookOver(from, env_.scheduler().Now());
  }
  // The node's own testimony: answers a request of kTestimonyMethod. kInvalidArgument.
  StatusOr<rpc::Message> Testify(const rpc::Request& request);

 private:
  // Silence is no event. While anybody waits for a change, all nodes are looked at on each tick,
  // and when a silence reaches its bound.
  void LookSoon();
  void Look();
  // Tells who waits if the node, whichever life it is in, fares otherwise than before.
  void Note(NodeId node);
  virtuallog::Liveness JudgeNow(const loglets::NodeLife& life) const;

  env::Env& env_;
  rpc::Peers& peers_;
  Instant began_;  // silence before it is not the node's
  using Noted = std::tuple<virtuallog::Liveness, Incarnation, DiskId>;
  std::map<NodeId, Noted> noted_;  // of those that anybody asked about
  std::set<NodeId> impaired_;      // of the same
  size_t waiting_ = 0;
  async::TimerId look_ = 0;
  Instant look_at_ = Instant::Max();
  async::Event changed_;
};

}  // namespace vlog::server

#endif  // VLOG_SERVER_CONNECTION_HEALTH_H_

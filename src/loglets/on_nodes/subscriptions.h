// The subscriptions of one opened loglet: which replica serves them, and when they leave it.
#ifndef VLOG_LOGLETS_ON_NODES_SUBSCRIPTIONS_H_
#define VLOG_LOGLETS_ON_NODES_SUBSCRIPTIONS_H_

#include <map>
#include <memory>
#include <vector>

#include "loglets/subscription.h"
#include "rpc/peers.h"

namespace vlog::loglets::on_nodes {

// Thread rule: the Env's executor. Env and peers outlive its use.
class Subscriptions : public std::enable_shared_from_this<Subscriptions> {
 public:
  struct Setup {
    rpc::Method method = 0;
    LogletId loglet;
    std::string params;
    std::vector<Replica> replicas;  // that serve readers
    std::function<void(Offset)> learn_tail;
    std::function<void(NodeId)> left;  // a replica has failed a subscription
  };
  Subscriptions(env::Env& env, rpc::Peers& peers, Setup setup)
      : env_(env), peers_(peers), setup_(std::move(setup)), standings_(setup_.replicas.size()) {}

  // Takes `preferred` unless it has failed or another replica is clearly nearer. Null: none can.
  std::shared_ptr<Subscription> Open(const Subscriber& subscriber, NodeId preferred);
  // An acknowledgement or a tail check may show that a replica is behind.
  void TailGrew(Offset tail);

 private:
  class Remote;
  struct Standing {
    Offset committed;  // that it has pushed
    Instant shunned_until;
    Duration shunned_for{0};
  };

  bool IsUsable(size_t replica);
  size_t NearestOr(size_t replica);
  void Shun(size_t replica);
  [[nodiscard]] NodeId NodeOf(size_t replica) const { return setup_.replicas[replica].node; }
  [[nodiscard]] Instant Now() const { return env_.scheduler().Now(); }

  env::Env& env_;
  rpc::Peers& peers_;
  const Setup setup_;
  std::vector<Standing> standings_;
  std::map<uint64_t, Remote*> open_;
  uint64_t next_ = 0;
};

}  // namespace vlog::loglets::on_nodes

#endif  // VLOG_LOGLETS_ON_NODES_SUBSCRIPTIONS_H_

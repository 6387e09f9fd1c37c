// Keeps a client's list of members, their addresses and the round-trip time current, and notices
// when the cluster has been replaced or rolled back.
#ifndef VLOG_ADMIN_MEMBER_FOLLOWER_H_
#define VLOG_ADMIN_MEMBER_FOLLOWER_H_

#include <functional>
#include <memory>
#include <vector>

#include "admin/seed_search.h"
#include "async/event.h"
#include "rpc/peers.h"

namespace vlog::server {

// Asks the known nodes each minute, and soon after a connection has failed or a reply has come too
// late. If none of them answers, it asks the seeds.
//
// Thread rule: the Env's executor. Its tasks keep it alive; they end soon after Stop().
class MemberFollower {
 public:
  // `peers` outlives the call of Stop().
  MemberFollower(env::Env& env, rpc::Peers& peers, std::vector<env::Address> seeds,
                 const SeedAnswer& first);

  static Task<void> Follow(std::shared_ptr<MemberFollower> self);
  static Task<void> Refresh(std::shared_ptr<MemberFollower> self);
  // Finds out whether `node`, which has answered at a seed, can also be reached where it says.
  static Task<void> CheckAddress(std::shared_ptr<MemberFollower> self, NodeId node);
  // See NodeClient.
  static Task<Status> Introduce(std::shared_ptr<MemberFollower> self, NodeId node,
                                env::Address address);
  void Stop();

  const Members& members() const { return members_; }
  // See NodeClient.
  void OnLost(std::function<void(const Status&)> lost) { on_lost_ = std::move(lost); }

 private:
  static Task<void> Ask(std::shared_ptr<MemberFollower> self, NodeId node, size_t* answers);
  // Uses a seed for the node that answers there, if that node's own address has failed.
  static Task<void> TrySeeds(std::shared_ptr<MemberFollower> self);
  static Task<void> TrySeed(std::shared_ptr<MemberFollower> self, env::Address seed);
  std::vector<NodeId> Unreachable() const;
  void TakeMembers(const Members& told);
  void TakeVitals(NodeId from, Vitals vitals);
  bool IsRolledBack(NodeId node) const;
  Status CheckHistory() const;

  env::Env& env_;
  rpc::Peers* peers_;  // null once stopped
  const std::vector<env::Address> seeds_;
  Members members_;
  std::function<void(const Status&)> on_lost_;
  std::set<NodeId> warned_;
  bool wanted_ = false;
  async::Event wake_;
};

}  // namespace vlog::server

#endif  // VLOG_ADMIN_MEMBER_FOLLOWER_H_

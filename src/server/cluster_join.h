// A node's way into its cluster: settles with the others, once, who votes first (origin_core.h),
// and makes that durable in the node's acceptor. Then, in each life, it shows itself to all others
// before it says anything to anybody: one that knows a later state of this disk refuses it, and
// then this process runs on an old copy, which would have forgotten what it promised
// (rpc/disk_life.h). Later it shows itself now and then.
//
// It serves once most of the current voters, or most of these and of the configured
// nodes together, have seen it, itself included: nodes that were drained and stopped hold up
// nobody.
//
// What that guarantees: an old copy never serves if one of those that answer it knows what the disk
// has forgotten. That is not certain, for two majorities that both count the node itself need have
// no other member in common: of three nodes, the old copy may be seen by just the one that was away
// meanwhile. The other way, a majority without the node itself, would let no node of three start
// while another is down.
//
// Of two processes that run at once on a disk and its copy, the one that comes later does not get
// in while any of the others hears the first. It may be the predecessor, killed just now, whose
// connections linger: so it tries on for some seconds.
#ifndef VLOG_SERVER_CLUSTER_JOIN_H_
#define VLOG_SERVER_CLUSTER_JOIN_H_

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "async/event.h"
#include "metastore/paxos/acceptor_server.h"
#include "metastore/paxos/directory.h"
#include "rpc/peers.h"
#include "server/complaints.h"
#include "server/log.h"
#include "server/node_identity.h"
#include "server/origin_core.h"

namespace vlog::server {

class MemberTable;
class OwnLives;

// Thread rule: the Env's executor. Env, members, dispatcher, peers and acceptor outlive it; Join()
// and Watch() have ended before it is destroyed (a crash drops both).
class ClusterJoin {
 public:
  // Answers the others from now on. It sets `incarnation` as soon as the cluster's is known.
  ClusterJoin(env::Env& env, NodeIdentity self, OwnLives& lives, MemberTable& members,
              std::shared_ptr<uint64_t> incarnation, rpc::Dispatcher& dispatcher, rpc::Peers& peers,
              metastore::AcceptorServer& acceptor, Logger log);

  // OK: the acceptor has its list, from this life or an earlier one, and enough of the others have
  // seen this life. kCancelled: stopped. kAlreadyExists: another process runs on this disk or on a
  // copy of it. Other errors are final: this disk cannot take part.
  Task<Status> Join();
  // The second half of Join(): OK once enough of the others have answered this life.
  Task<Status> Show();
  // Shows the node to the others until it is stopped (kCancelled). Other errors are final.
  // REQUIRES: Join() was OK.
  Task<Status> Watch();
  void Stop();

  // The error that ended Join() or Watch() holds for every later start as well.
  bool disk_is_old() const { return disk_is_old_; }
  // What it waits for, for people; "" once it has joined.
  const std::string& waiting_for() const { return waiting_for_; }
  // What the others say of their connections to this node.
  const Complaints& complaints() const { return complaints_; }

 private:
  struct Round;
  Task<std::shared_ptr<Round>> AskAll(Duration timeout);
  Task<void> AskOne(NodeId node, Instant deadline, std::shared_ptr<Round> round);
  ConnectionWord ConnectionTo(NodeId node);
  Status CheckRecord() const;
  Status JudgeRound(const Round& round);
  bool has_record() const { return acceptor_.record().cluster != ClusterId(); }
  Task<Status> FindOrigin();
  // For a stale disk: waits until every voter runs on its known disk and started without "peers".
  Task<Status> AwaitRestore();
  std::set<NodeId> KnownVoters() const;
  // Who is asked: these, the configured ones, and itself.
  std::set<NodeId> Everybody() const;
  Task<Status> Settle(OriginVerdict verdict);
  void Tell(const std::string& waiting, bool conflict);
  // What is wrong with strangers_ and what to do about it.
  std::string StrangersText() const;

  env::Env& env_;
  const NodeIdentity self_;
  OwnLives& lives_;
  MemberTable& members_;
  const std::shared_ptr<uint64_t> incarnation_;
  std::vector<NodeId> configured_;  // this node included; sorted
  rpc::Peers& peers_;
  metastore::AcceptorServer& acceptor_;
  Logger log_;
  std::string waiting_for_;
  std::set<NodeId> strangers_;  // said last that they belong to another cluster
  Complaints complaints_;
  bool disk_is_old_ = false;
  std::optional<Instant> other_since_;  // some node hears another process of this disk since then
  bool stopped_ = false;
  async::Event stop_;
};

}  // namespace vlog::server

#endif  // VLOG_SERVER_CLUSTER_JOIN_H_

// Which process speaks for the disk of each node: what this node remembers of them, and whom it
// hears now. Pure.
#ifndef VLOG_RPC_PEER_DISKS_H_
#define VLOG_RPC_PEER_DISKS_H_

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <vector>

#include "base/ids.h"
#include "base/status.h"
#include "base/time.h"
#include "rpc/identity.h"

namespace vlog::rpc {

// Far more than a cluster has nodes.
inline constexpr size_t kMostStrangers = 1024;

// One connection to a process of a node, while it lasts.
struct Presence {
  Identity who;
  Instant last_heard;
  Duration lively;        // heard within this, the process is taken for alive
  Incarnation successor;  // another process of its disk has come: this one is not believed any more
};

class PeerDisks {
 public:
  using Known = std::map<Replica, KnownLife>;

  // Until this is called, all that counts are the boot numbers of admitted processes: clients keep
  // no disk on which they could remember more. A process that IsStarting() may turn out to run on a
  // stale disk, so its number counts only once it serves and is admitted again.
  // `changed` is called whenever known() has changed; `soon`: by more than the progress of a life.
  void Remember(Known known, std::function<void(bool soon)> changed);
  // It belongs to the cluster: what is known of it is never given up. Of others, who only say that
  // they are nodes, at most kMostStrangers are kept in mind, first of all those that are connected.
  void Expect(NodeId node) { expected_.insert(node); }
  bool Expects(NodeId node) const { return expected_.contains(node); }
  const Known& known() const { return known_; }
  // The newest that the last life of this disk spoke; 0: nothing was ever heard of it.
  Protocol ProtocolOf(const Replica& replica) const;
  std::map<Replica, Protocol> protocols() const;

  // For clients: nodes have reported that these lives served. A later process of such a disk is
  // admitted only if it descends from that life.
  void ExpectLives(const Known& served);
  // From now on Admit() fails with this error.
  void RefuseAll(Status why) { refusal_ = std::move(why); }

  // Judges the process that a handshake told. REQUIRES: a node.
  //   kAborted, kOtherProcess  another process of its disk is heard: the one that was here first
  //                            stays, and nothing is said against the disk of either
  //   kAborted, kOldDisk       proven to run on an old copy of its disk
  //   kAborted, kOldCopy       so by its boot number
  Status Admit(const Identity& peer, Instant now);
  // Its connection; null where only boot numbers count. REQUIRES: admitted just now.
  std::shared_ptr<Presence> Enter(const Identity& peer, Duration lively, Instant now);
  // OK while the process may be believed; else kOtherProcess.
  static Status Check(const Presence& who);
  // The process serves, and its journal has got so far. Errors as of Admit().
  Status Serves(const Presence& who, uint64_t reached);

 private:
  static Status CheckDescent(const Known& lives, const Identity& peer);
  std::vector<std::shared_ptr<Presence>> OthersThan(const Identity& peer);
  bool IsPresent(const Replica& replica) const;
  KnownLife& Life(const Identity& peer);

  bool remembers_ = false;
  std::function<void(bool)> changed_;
  Known known_;
  Known served_;
  Status refusal_;
  std::set<NodeId> expected_;
  std::map<Replica, std::vector<std::weak_ptr<Presence>>> present_;
};

}  // namespace vlog::rpc

#endif  // VLOG_RPC_PEER_DISKS_H_

// The Routers of one node. Each is made for its first message, and dropped when it is idle.
#ifndef VLOG_LOGLETS_SEQUENCER_ROUTERS_H_
#define VLOG_LOGLETS_SEQUENCER_ROUTERS_H_

#include <map>
#include <memory>
#include <string>
#include "loglets/sequencer/router.h"

namespace vlog::loglets::sequencer {

// Thread rule: the Env's executor. What the context names outlives it.
class Routers : public std::enable_shared_from_this<Routers> {
 public:
  Routers(Routing routing, Replicators protocols)
      : routing_(std::move(routing)), protocols_(std::move(protocols)) {}

  // OK if this node can be a member of such a loglet.
  Status Check(const Params& params) const;
  // From another member, or without `respond` from the sequencer on this node.
  void Receive(NodeId from, Route route, rpc::Responder* respond);

 private:
  // Null if the segment is sealed here.
  StatusOr<std::shared_ptr<Router>> FindOrMake(NodeId from, const Route& route);
  void ExpireSoon();

  Routing routing_;
  const Replicators protocols_;
  std::map<LogletId, std::shared_ptr<Router>> routers_;
  bool expiring_ = false;
  Instant warn_at_;
};

}  // namespace vlog::loglets::sequencer

#endif  // VLOG_LOGLETS_SEQUENCER_ROUTERS_H_

#include "loglets/sequencer/routers.h"
#include <algorithm>
#include <utility>
#include "base/user_text.h"
#include "loglets/sequencer/log_server_state_core.h"

namespace vlog::loglets::sequencer {
namespace {

constexpr Duration kRouterIdle = std::chrono::seconds(10);

// The number of replicas if the node has none.
size_t MemberOf(const Params& params, NodeId node) {
  return static_cast<size_t>(std::ranges::find(params.replicas, node, &Replica::node) -
                             params.replicas.begin());
}

}  // namespace

Status Routers::Check(const Params& params) const {
  const NodeId self = routing_.host.peers.identity().node;
  if (!protocols_.contains(params.protocol)) {
    return absl::UnavailableError(absl::StrCat("the program of node ", self.value(),
                                               " lacks the loglet type '",
                                               Printable(params.protocol), "'"));
  }
  if (MemberOf(params, params.sequencer.node) == 0 &&
      MemberOf(params, self) < params.replica_count())
    return absl::OkStatus();
  return absl::InvalidArgumentError(
      "this node or the leader is no member of the protocol's segment");
}

void Routers::Receive(NodeId from, Route route, rpc::Responder* respond) {
  const StatusOr<std::shared_ptr<Router>> router = FindOrMake(from, route);
  if (router.ok() && *router != nullptr)
    return (*router)->Receive(MemberOf((*router)->params(), from), std::move(route), respond);
  if (respond != nullptr) router.ok() ? (*respond)(rpc::Message()) : (*respond)(router.status());
}

StatusOr<std::shared_ptr<Router>> Routers::FindOrMake(NodeId from, const Route& route) {
  const LogletId& id = route.loglet;
  auto found = routers_.find(id);
  if (found == routers_.end()) {
    // Members that repeat their messages would otherwise revive each other after the seal.
    const LogServerState* stored = FindLogServer(routing_.host.journal, id);
    if (stored != nullptr && stored->sealed()) return nullptr;
    if (route.params.empty())
      return absl::UnavailableError("this member lacks the segment's parameters");
    const StatusOr<Params> params = DecodeParams(route.params);
    VLOG_RETURN_IF_ERROR(params);
    Status fine = Check(*params);
    const Instant now = routing_.host.env.scheduler().Now();
    if (!fine.ok() && routing_.host.stalled && now >= warn_at_) {
      warn_at_ = now + kRouterIdle;
      routing_.host.stalled(id, Message(fine));
    }
    if (fine.ok()) fine = routing_.host.Takes(id);
    VLOG_RETURN_IF_ERROR(fine);
    // Only the predecessor's parcels may still be on their way.
    const SegmentIndex before(std::max<uint64_t>(id.segment.value(), 1) - 1);
    routers_.erase(routers_.lower_bound({id.log, SegmentIndex(), ProposalId()}),
                   routers_.lower_bound({id.log, before, ProposalId()}));
    const size_t self = MemberOf(*params, routing_.host.peers.identity().node);
    auto made =
        std::make_shared<Router>(routing_, id, *params, self, protocols_.at(params->protocol));
    found = routers_.emplace(id, std::move(made)).first;
    ExpireSoon();
  }
  const std::shared_ptr<Router> router = found->second;
  const size_t sender = MemberOf(router->params(), from);
  if ((!route.params.empty() && route.params != router->encoded_params()) ||
      sender == router->members().size())
    return absl::InvalidArgumentError("the sender is no member of the protocol's segment");
  return router;
}

void Routers::ExpireSoon() {
  if (routers_.empty() || std::exchange(expiring_, true)) return;
  async::Scheduler& scheduler = routing_.host.env.scheduler();
  const Instant now = scheduler.Now();
  scheduler.StartTimer(now + routing_.host.peers.round_trip().Operation(kRouterIdle),
                       [weak = weak_from_this(), now] {
                         const std::shared_ptr<Routers> self = weak.lock();
                         if (self == nullptr) return;
                         self->expiring_ = false;
                         std::erase_if(self->routers_, [now](const auto& each) {
                           return each.second->IdleSince(now);
                         });
                         self->ExpireSoon();
                       });
}

}  // namespace vlog::loglets::sequencer

#include "admin/node_client.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "admin/member_follower.h"
#include "admin/node_wire.h"
#include "async/event.h"
#include "base/batch.h"
#include "base/check.h"

namespace vlog::server {

rpc::Call StatusCall(Instant deadline, const std::string& logs) {
  rpc::Call call(kStatusMethod, logs, rpc::Payload(), deadline);
  if (!logs.empty()) call.expiry = rpc::Expiry::kWithoutProgress;
  return call;
}

Task<StatusOr<NodeStatus>> AskStatus(std::shared_ptr<rpc::Channel> channel, Instant deadline,
                                     std::string logs) {
  rpc::Call call = StatusCall(deadline, logs);
  StatusOr<rpc::Reply> reply = co_await channel->Run(std::move(call));
  VLOG_CO_RETURN_IF_ERROR(reply);
  co_return DecodeStatus(*reply);
}

Task<StatusOr<Members>> AskMembers(std::shared_ptr<rpc::Channel> channel, Instant deadline) {
  rpc::Call call(kMembersMethod, std::string(), rpc::Payload(), deadline);
  StatusOr<rpc::Reply> reply = co_await channel->Run(std::move(call));
  VLOG_CO_RETURN_IF_ERROR(reply);
  co_return DecodeMembers(*reply);
}

NodeClient::NodeClient(env::Env& env, std::vector<env::Address> seeds, ClusterId cluster)
    : env_(env), seeds_(std::move(seeds)), cluster_(cluster) {}

NodeClient::~NodeClient() {
  if (follower_ != nullptr) follower_->Stop();
}

rpc::Identity NodeClient::IdentityIn(ClusterId cluster) {
  rpc::Identity identity;
  identity.cluster = cluster;
  identity.instance = env_.RandomId();
  identity.process = env_.ProcessName();
  return identity;
}

Task<StatusOr<Members>> NodeClient::FindMembers(Instant deadline) {
  if (seeds_.empty()) co_return absl::InvalidArgumentError("no node address was given");
  StatusOr<SeedAnswer> found = co_await AskSeeds(env_, IdentityIn(cluster_), seeds_, deadline);
  VLOG_CO_RETURN_IF_ERROR(found);
  if (follower_ != nullptr) follower_->Stop();
  rpc::Identity self = IdentityIn(found->members.cluster);
  self.learned_incarnation = std::make_shared<uint64_t>(found->members.cluster_incarnation);
  self.cluster_incarnation = self.learned_incarnation;
  // The nodes set the limits; a record of any size that they accept has to fit.
  rpc::PeersOptions options;
  options.limits.max_payload_bytes += kMostRecordBytes;
  options.limits.max_pending_bytes += options.limits.max_payload_bytes;
  peers_ = std::make_unique<rpc::Peers>(env_, std::move(self), nullptr, options);
  follower_ = std::make_shared<MemberFollower>(env_, *peers_, seeds_, *found);
  if (peers_->AddressOf(found->node) != found->seed)
    co_await MemberFollower::CheckAddress(follower_, found->node);
  async::SpawnRoot(env_.scheduler().executor(), MemberFollower::Follow(follower_));
  co_return std::move(found->members);
}

const Members& NodeClient::members() const { return follower_->members(); }

Task<void> NodeClient::Refresh() { return MemberFollower::Refresh(follower_); }

Task<Status> NodeClient::Introduce(NodeId node, env::Address address) {
  if (peers_ == nullptr) co_return absl::InvalidArgumentError("call FindMembers() first");
  co_return co_await MemberFollower::Introduce(follower_, node, std::move(address));
}

void NodeClient::OnLost(std::function<void(const Status&)> lost) {
  follower_->OnLost(std::move(lost));
}

Task<StatusOr<NodeStatus>> NodeClient::StatusOf(NodeId node, Instant deadline) {
  if (peers_ == nullptr) co_return absl::InvalidArgumentError("call FindMembers() first");
  co_return co_await AskStatus(peers_->Beside(node), deadline);
}

}  // namespace vlog::server

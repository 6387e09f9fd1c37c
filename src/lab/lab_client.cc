#include "lab/lab_client.h"

#include <utility>

namespace vlog::testing {
namespace {

std::vector<env::Address> Seeds(uint64_t count) {
  std::vector<env::Address> seeds;
  for (uint64_t node = 1; node <= count; ++node) seeds.push_back(NodeWorld::AddressOf(node));
  return seeds;
}

}  // namespace

LabClient::LabClient(NodeWorld& nodes, const std::string& host, uint64_t seeds,
                     NodeWorld::ClientKinds kinds, virtuallog::OpenOptions options)
    : image_(nodes.world),
      env_(nodes.world, image_, host, &nodes.fabric),
      nodes_(env_, Seeds(seeds), ClusterId()) {
  opened_ = StartTask(env_, Open(this, std::move(kinds), std::move(options)));
}

Task<Status> LabClient::Open(LabClient* self, NodeWorld::ClientKinds kinds,
                             virtuallog::OpenOptions options) {
  Instant deadline = self->env_.scheduler().Now() + std::chrono::seconds(5);
  StatusOr<server::Members> members = co_await self->nodes_.FindMembers(deadline);
  VLOG_CO_RETURN_IF_ERROR(members);
  std::vector<NodeId> nodes;
  for (const auto& [node, member] : members->nodes) nodes.push_back(node);
  metastore::PaxosMetastoreOptions store;
  store.cluster = members->cluster;
  store.seeds = nodes;
  self->store_ = std::make_unique<metastore::PaxosMetastore>(self->env_, self->nodes_.peers(),
                                                             std::move(store));
  auto in_service = [self] { return self->store_->NodesInService(); };
  kinds(self->env_, self->nodes_.peers(), std::move(nodes), in_service, &self->factory_);
  std::string name = kLabLog;
  StatusOr<std::unique_ptr<virtuallog::SharedLog>> log = co_await virtuallog::SharedLog::Open(
      self->env_, *self->store_, self->factory_, std::move(name), std::move(options));
  VLOG_CO_RETURN_IF_ERROR(log);
  self->log_ = *std::move(log);
  co_return absl::OkStatus();
}

}  // namespace vlog::testing

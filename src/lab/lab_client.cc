#include "lab/lab_client.h"

#include "trace/placement.h"

#include <utility>

namespace vlog::testing {
namespace {

std::vector<env::Address> Seeds(const NodeWorld& world, const std::set<uint64_t>& nodes) {
  std::vector<env::Address> seeds;
  for (uint64_t node : nodes) seeds.push_back(world.CurrentAddressOf(node));
  return seeds;
}

}  // namespace

LabClient::LabClient(NodeWorld& nodes, const std::string& host, const std::set<uint64_t>& seeds,
                     NodeWorld::ClientKinds kinds, virtuallog::OpenOptions options)
    : image_(nodes.world),
      env_(nodes.world, image_, host, &nodes.fabric),
      nodes_(env_, Seeds(nodes, seeds), ClusterId()) {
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

Task<Status> LabClient::OpenAgain(LabClient* self) {
  self->deleted_.push_back(std::move(self->log_));
  for (;;) {
    StatusOr<std::unique_ptr<virtuallog::SharedLog>> log =
        co_await virtuallog::SharedLog::Open(self->env_, *self->store_, self->factory_, kLabLog);
    if (log.ok()) {
      self->log_ = *std::move(log);
      co_return absl::OkStatus();
    }
    Status slept = co_await self->env_.scheduler().Sleep(std::chrono::milliseconds(100));
    VLOG_CO_RETURN_IF_ERROR(slept);
  }
}

virtuallog::OpenOptions OptionsToCreate(const scenario::Log& log) {
  virtuallog::OpenOptions open;
  open.create_with_kind = log.kind;
  open.create_placement = trace::PlacementOf(log.place);
  open.create_policy = trace::PolicyOf(log.place, log.kind, {}).value_or(loglets::Policy());
  return open;
}

bool HaveJoined(NodeWorld& nodes, const std::set<uint64_t>& members) {
  return std::ranges::all_of(members, [&nodes](uint64_t node) {
    return nodes.IsUp(node) && nodes.node(node) != nullptr && nodes.node(node)->joined();
  });
}

}  // namespace vlog::testing

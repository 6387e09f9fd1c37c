#include "sim/world/lab_client.h"

#include "sim/trace/placement.h"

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
                     NodeWorld::ClientKinds kinds, Target target)
    : user_code_(target.user_code),
      fabric_(nodes.fabric),
      image_(nodes.world),
      env_(std::make_shared<env::SimEnv>(nodes.world, image_, host, &nodes.fabric, user_code_)) {
  client::ClusterOptions options;
  options.seeds = Seeds(nodes, seeds);
  options.register_kinds = std::move(kinds);
  opened_ = StartTask(*env_, Open(std::move(options), std::move(target)));
}

LabClient::~LabClient() {
  Crash();
  const bool never_ran = opened() && !opened()->ok();
  if (user_code_ && !never_ran)
    env::KeepForever([env = env_, cluster = std::move(cluster_), kept = kept_] {});
}

Task<Status> LabClient::Open(client::ClusterOptions options, Target target) {
  if (target.delay > Duration(0)) (void)co_await env_->scheduler().Sleep(target.delay);
  auto cluster = co_await client::Cluster::ConnectOn(env_, std::move(options));
  VLOG_CO_RETURN_IF_ERROR(cluster);
  cluster_ = *std::move(cluster);
  auto open = target.create ? cluster_->OpenOrCreateLog(target.log, *target.create)
                            : cluster_->OpenLog(target.log);
  StatusOr<virtuallog::SharedLog*> log = co_await std::move(open);
  if (log.ok()) log_ = *log;
  co_return log.status();
}

Task<Status> LabClient::OpenAgain() {
  for (;;) {
    StatusOr<virtuallog::SharedLog*> log = co_await cluster_->OpenLog(log_->name());
    if (log.ok()) {
      log_ = *log;
      co_return absl::OkStatus();
    }
    Status slept = co_await env_->scheduler().Sleep(std::chrono::milliseconds(100));
    VLOG_CO_RETURN_IF_ERROR(slept);
  }
}

client::NewLog OptionsToCreate(const scenario::Log& log) {
  return {log.kind, trace::PlacementOf(log.place),
          trace::PolicyOf(log.place, log.kind, {}).value_or(loglets::Policy())};
}

bool HaveJoined(NodeWorld& nodes, const std::set<uint64_t>& members) {
  return std::ranges::all_of(members, [&nodes](uint64_t node) {
    return nodes.IsUp(node) && nodes.node(node) != nullptr && nodes.node(node)->joined();
  });
}

}  // namespace vlog::testing

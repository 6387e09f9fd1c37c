#include "sim/world/node_world.h"

#include "base/check.h"
#include "client/kinds.h"

namespace vlog::testing {

NodeWorldClient::NodeWorldClient(env::SimWorld& world, env::SimFabric& fabric, std::string host,
                                 std::vector<env::Address> seeds, ClusterId cluster)
    : image(world),
      env(world, image, std::move(host), &fabric),
      nodes(env, std::move(seeds), cluster) {}

NodeWorld::NodeWorld(uint64_t seed, uint64_t nodes, MakeKinds kinds, env::Draws draws)
    : world(seed, draws),
      fabric(world),
      kinds_(std::move(kinds)),
      client_kinds_(client::RegisterKinds) {
  for (uint64_t number = 1; number <= nodes; ++number) {
    for (uint64_t peer = 1; peer <= nodes; ++peer) peers_[number].push_back(peer);
    Format(number);
  }
}

NodeWorld::~NodeWorld() {
  for (auto& [number, machine] : machines_) Crash(number);
}

std::shared_ptr<const env::Certificate> NodeWorld::CertificateOf(env::PeerKind kind,
                                                                 const std::string& name) {
  auto certificate = std::make_shared<env::Certificate>();
  certificate->cluster = kCluster;
  certificate->kind = kind;
  certificate->name = name;
  if (kind == env::PeerKind::kNode) certificate->node = NodeId(std::stoull(name));
  certificate->serial = "5e" + name;
  certificate->ends = WallTime{4'000'000'000'000};
  return certificate;
}

void NodeWorld::Format(uint64_t node) {
  Machine& machine = machines_[node];
  VLOG_CHECK(machine.env == nullptr, "a disk is formatted while its node is down");
  machine.node = node;
  machine.image = std::make_unique<env::SimDiskImage>(world);
  env::SimEnv env(world, *machine.image, Host(node), &fabric);
  server::FormatRequest request;
  request.node = NodeId(node);
  request.cluster_name = "orders";
  request.cluster = kCluster;
  auto formatted = RunTask(world, env, server::FormatDataDirectory(env, std::move(request)));
  VLOG_CHECK(formatted && formatted->ok(), "an empty disk can be formatted");
  machine.disk = (*formatted)->disk;
  env.Crash();
  tune_disk_(*machine.image);
}

env::Address NodeWorld::CurrentAddressOf(uint64_t node) const {
  env::Address address = AddressOf(node);
  if (port_changes_.contains(node)) address.port += port_changes_.at(node);
  return address;
}

server::NodeConfig NodeWorld::ConfigOf(uint64_t node) {
  uint64_t runs = machines_.at(node).node;
  std::string text = absl::StrCat("[node]\nid = ", runs, "\n[network]\nlisten = \"",
                                  CurrentAddressOf(node).ToString(), "\"\nadvertise = \"",
                                  CurrentAddressOf(runs).ToString(), "\"\nhttp = \"\"\n",
                                  "[storage]\nsegment_size = \"4MiB\"\n[tls]\nmode = \"off\"\n");
  for (uint64_t peer : peers_[node]) {
    absl::StrAppend(&text, "[[peers]]\nid = ", peer, "\naddress = \"",
                    CurrentAddressOf(peer).ToString(), "\"\n");
  }
  server::ConfigInput input;
  input.file_name = "node.toml";
  input.file_text = text;
  input.flags = settings_;
  StatusOr<server::LoadedConfig> loaded = server::LoadNodeConfig(input);
  VLOG_CHECK(loaded.ok(), Message(loaded.status()));
  if (rehome_after_ > Duration(0)) loaded->config.monitor.rehome_after = rehome_after_;
  if (segment_bytes_ > 0) loaded->config.storage.segment_size = segment_bytes_;
  if (replace_after_ > Duration(0)) loaded->config.monitor.replace_after = replace_after_;
  if (zone_of_) loaded->config.node.zone = zone_of_(runs);
  auto& timeouts = loaded->config.timeouts;
  timeouts.suspect_min = std::max(limits_.Timeout(timeouts.suspect_min), 2 * timeouts.keep_alive);
  return loaded->config;
}

void NodeWorld::Start(uint64_t node) {
  Machine& machine = machines_.at(node);
  VLOG_CHECK(machine.env == nullptr, "a node runs once");
  machine.env = std::make_unique<env::SimEnv>(world, *machine.image, Host(node), &fabric);
  ++machine.starts;
  machine.env->SetWallClockError(machine.wall_error);
  machine.env->SetClockRate(machine.clock_percent);
  if (prepare_) prepare_(machine.node, *machine.env);
  server::NodeOptions options;
  options.config = ConfigOf(node);
  fabric.SetZone(Host(node), options.config.node.zone);
  options.kinds = kinds_();
  options.client_kinds = client_kinds_;
  options.protocols = protocols_[node];
  options.sweep = sweep_;
  options.engine_driver = engine_driver_;
  options.archive_driver = archive_driver_;
  options.strict_access = true;
  options.on_stall = [this](const std::string& what) { stalls_.push_back(what); };
  options.on_protocol_error = [this](const std::string& what) { protocol_errors_.push_back(what); };
  env::SimEnv* env = machine.env.get();
  server::Logger logger(
      server::LogOptions(), [this](std::string_view line) { log_ += line; },
      [env] { return env->WallNow(); });
  Task<StatusOr<std::unique_ptr<server::Node>>> start =
      server::Node::Start(*env, std::move(options), logger.Component(Host(node)));
  machine.started = StartTask(*env, std::move(start));
}

void NodeWorld::StartAll() {
  for (auto& [number, machine] : machines_) Start(number);
}

void NodeWorld::Crash(uint64_t node) {
  auto found = machines_.find(node);
  if (found == machines_.end() || found->second.env == nullptr) return;
  Kill(node);
  found->second.image->Crash();
}

void NodeWorld::Kill(uint64_t node) {
  auto found = machines_.find(node);
  if (found == machines_.end() || found->second.env == nullptr) return;
  Machine& machine = found->second;
  machine.env->Crash();
  machine.failed.reset();
  machine.started.reset();
  machine.env.reset();
}

Status NodeWorld::Stop(uint64_t node) {
  Instant deadline = world.now() + std::chrono::seconds(5);
  std::optional<Status> stopped = RunTask(world, env(node), this->node(node)->Stop(deadline));
  Crash(node);
  return stopped.value_or(absl::DeadlineExceededError("the node's shutdown timed out"));
}

server::Node* NodeWorld::node(uint64_t node) {
  Started& started = machines_.at(node).started;
  bool serves = started != nullptr && started->has_value() && (*started)->ok();
  return serves ? (*started)->value().get() : nullptr;
}

Status NodeWorld::StartError(uint64_t node) {
  Started& started = machines_.at(node).started;
  bool ended = started != nullptr && started->has_value();
  return ended ? (*started)->status() : absl::OkStatus();
}

Status NodeWorld::Failure(uint64_t node) {
  Machine& machine = machines_.at(node);
  Status start = StartError(node);
  server::Node* running = this->node(node);
  if (running == nullptr) return start;
  if (machine.failed == nullptr) machine.failed = StartTask(*machine.env, running->AwaitFailure());
  return machine.failed->value_or(absl::OkStatus());
}

std::unique_ptr<env::SimDiskImage> NodeWorld::SwapDisk(uint64_t node,
                                                       std::unique_ptr<env::SimDiskImage> disk) {
  VLOG_CHECK(!IsUp(node), "a disk is changed while its node is down");
  return std::exchange(machines_.at(node).image, std::move(disk));
}

void NodeWorld::AddCopy(uint64_t machine, uint64_t node, std::unique_ptr<env::SimDiskImage> disk) {
  peers_[machine] = peers_[node];
  machines_[machine].node = node;
  machines_[machine].image = std::move(disk);
}

void NodeWorld::SetWallClockError(uint64_t node, Duration error) {
  Machine& machine = machines_.at(node);
  machine.wall_error = error;
  if (machine.env != nullptr) machine.env->SetWallClockError(error);
}

void NodeWorld::SetClockRate(uint64_t node, int percent) {
  Machine& machine = machines_.at(node);
  machine.clock_percent = percent;
  if (machine.env != nullptr) machine.env->SetClockRate(percent);
}

bool NodeWorld::AwaitJoined() {
  return RunUntil([this] {
    for (auto& [number, machine] : machines_) {
      server::Node* running = node(number);
      if (machine.env != nullptr && (running == nullptr || !running->joined())) return false;
    }
    return true;
  });
}

bool NodeWorld::RunUntil(std::function<bool()> done) {
  return world.RunUntil(std::move(done), world.now() + std::chrono::minutes(1));
}

void NodeWorld::RunFor(Duration time) {
  world.RunUntil([] { return false; }, world.now() + time);
}

std::unique_ptr<NodeWorldClient> NodeWorld::NewClient(const std::string& host, uint64_t seed_node,
                                                      ClusterId cluster) {
  std::vector<env::Address> seeds{AddressOf(seed_node)};
  return std::make_unique<NodeWorldClient>(world, fabric, host, std::move(seeds), cluster);
}

Status NodeWorld::Connect(NodeWorldClient& client) {
  Instant deadline = world.now() + std::chrono::seconds(10);
  auto members = RunTask(world, client.env, client.nodes.FindMembers(deadline));
  if (!members)
    return absl::DeadlineExceededError(
        "the simulation stalled while discovering the cluster's nodes");
  VLOG_RETURN_IF_ERROR(*members);
  metastore::PaxosMetastoreOptions options;
  options.cluster = (*members)->cluster;
  for (const auto& [node, member] : (*members)->nodes) options.seeds.push_back(node);
  client.store = std::make_unique<metastore::PaxosMetastore>(client.env, client.nodes.peers(),
                                                             std::move(options));
  return absl::OkStatus();
}

StatusOr<Version> NodeWorld::Write(NodeWorldClient& client, const std::string& value,
                                   uint64_t expected) {
  return *RunTask(world, client.env, client.store->Write("a", value, Version(expected)));
}

StatusOr<metastore::Versioned> NodeWorld::Read(NodeWorldClient& client) {
  return *RunTask(world, client.env, client.store->Read("a"));
}

}  // namespace vlog::testing

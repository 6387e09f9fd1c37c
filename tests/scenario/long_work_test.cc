// Work that grows with the data has no deadline: moves, catch-up, backups and archives on slow
// disks.
#include "backup/recover.h"
#include "backup/restore.h"
#include "client/rehome.h"
#include "scenario/archive_world.h"
#include "scenario/lifecycle.h"
#include "server/node_pages.h"

namespace vlog::testing::long_work_test {
namespace {

constexpr size_t kRecordBytes = 100'000;
constexpr Duration kRehomeAfter = seconds(20);

// From now on the nodes move segments for the operator.
void Certify(NodeWorld& nodes) {
  for (const auto& host : {"operator", "other"})
    nodes.fabric.SetCertificate(host, NodeWorld::CertificateOf(env::PeerKind::kOperator, host));
  for (uint64_t node = 1; node <= 4; ++node) {
    nodes.fabric.SetCertificate(
        NodeWorld::Host(node),
        NodeWorld::CertificateOf(env::PeerKind::kNode, std::to_string(node)));
  }
}

// The log "a" on nodes 1 to 3. Node 4 can be added.
struct World : OperatorWorld {
  explicit World(const std::string& kind, const std::string& rate = "256MiB")
      : OperatorWorld(1, 3, lifecycle::OfKind(kind), kRehomeAfter) {
    nodes.SetSetting("monitor-rehome-rate", rate);
  }
  void Write(int megabytes) {
    for (int i = 0; i < 10 * megabytes; ++i) {
      acknowledged.push_back(std::to_string(acknowledged.size()));
      acknowledged.back().resize(kRecordBytes, 'x');
      REQUIRE(user.Run(appender->Append(acknowledged.back())).ok());
    }
  }
  void AddAndDrain() {
    lifecycle::Add(nodes, 4, 1);
    REQUIRE(lifecycle::Operate(nodes, 1, client::Drain, 3).ok());
  }
  // What moves have read and written on node 4, as a multiple of the log's size.
  double Work() {
    return static_cast<double>(nodes.node(4)->status().rehome_bytes) /
           static_cast<double>(acknowledged.size() * kRecordBytes);
  }
  void Await(const std::function<bool()>& done) {
    for (int i = 0; i < 20'000 && !done(); ++i) nodes.RunFor(milliseconds(100));
    REQUIRE(done());
  }
};

// 'vlog rehome'.
struct Mover : Person {
  explicit Mover(World& world, const std::string& host = "operator") : Person(world.nodes, host) {
    Connect(1);
    client::RehomeOptions options;
    options.progress = [this](uint64_t done, uint64_t total) {
      percents.insert(100 * done / std::max<uint64_t>(total, 1));
    };
    outcome = StartTask(*env, client::Rehome(*cluster, options, [this](const std::string& line) {
      said += line + "\n";
    }));
  }
  size_t Stayed(World& world) {
    world.Await([this] { return outcome->has_value(); });
    UNSCOPED_INFO(said);
    return outcome->value_or(absl::UnknownError("")).value().stayed;
  }

  std::set<uint64_t> percents;
  std::string said;
  Outcome<StatusOr<client::RehomeResult>> outcome;
};

TEST_CASE("Long work: copying and verification each outlast every timer") {
  const std::string kind = GENERATE("sequencer", "ledger", "isr", "striped", "raft", "paxos");
  const bool certificates = GENERATE(false, true);
  CAPTURE(kind, certificates);
  World world(kind);
  world.Write(12);
  if (certificates) Certify(world.nodes);
  world.AddAndDrain();
  for (uint64_t node = 1; node <= 3; ++node) world.nodes.image(node).SetReadDelay(seconds(2));
  world.nodes.image(4).SetReadDelay(seconds(7));
  world.nodes.image(4).SetBandwidth(400'000);
  const Instant began = world.nodes.world.now();
  Mover mover(world);
  REQUIRE(mover.Stayed(world) == 0);
  CHECK(world.nodes.world.now() - began > minutes(3));
  CHECK(mover.percents.size() > 10);
  // The deletion of a moved stripe reads it again, and makes the next one repeat its verification.
  CHECK(world.Work() < (kind == "striped" ? 4.5 : 2.5));
  for (uint64_t node = 1; node <= 4; ++node) world.nodes.image(node).SetReadDelay({});
  CHECK(lifecycle::FewestStoredReplicas(world, {1, 2, 4}) == 3);
  world.CheckAll();
}

TEST_CASE("Long work: several moves share the node's rate, and their targets stay meanwhile") {
  World world(GENERATE("sequencer", "raft"), "64KiB");
  for (int segment = 0; segment < 3; ++segment) {
    world.Write(2);
    REQUIRE(world.user.Run(world.log->Reconfigure("", "a test")).ok());
  }
  world.AddAndDrain();
  const Instant began = world.nodes.world.now();
  Mover mover(world);
  REQUIRE(mover.Stayed(world) == 0);
  CHECK(world.nodes.world.now() - began >= seconds(11'900'000 / 65'536));
  CHECK(world.nodes.world.now() - began < seconds(15'000'000 / 65'536));
  CHECK(lifecycle::FewestStoredReplicas(world, {1, 2, 4}) == 3);
}

TEST_CASE("Long work: a move continues after its mover was killed, or beside a second one") {
  const std::string kind = GENERATE("sequencer", "paxos");
  const double reached = GENERATE(0.6, 1.6);
  const bool killed = GENERATE(false, true);
  CAPTURE(kind, reached, killed);
  World world(kind, "1MiB");
  world.Write(20);
  world.AddAndDrain();
  auto first = std::make_unique<Mover>(world);
  world.Await([&] { return world.Work() >= reached; });
  if (killed) {
    first.reset();
    // The change makes node 4 compare its replica with the chain.
    REQUIRE(world.user.Run(world.log->Reconfigure("", "a test")).ok());
    world.nodes.RunFor(kRehomeAfter / 2);
  }
  Mover second(world, "other");
  REQUIRE(second.Stayed(world) == 0);
  CHECK(world.Work() >= 2);
  CHECK(world.Work() < 2.3);
}

TEST_CASE(
    "Long work: a move survives a restart of its target, and fails if the target stays down") {
  const std::string kind = GENERATE("sequencer", "raft");
  const double reached = GENERATE(0.5, 1.5);
  const bool returns = GENERATE(false, true);
  CAPTURE(kind, reached, returns);
  World world(kind, "1MiB");
  world.Write(8);
  world.AddAndDrain();
  Mover mover(world);
  world.Await([&] { return world.Work() >= reached; });
  world.nodes.Crash(4);
  world.nodes.RunFor(seconds(15));
  if (returns) world.nodes.Start(4);
  CHECK(mover.Stayed(world) == (returns ? 0 : 1));
  CHECK(lifecycle::FewestStoredReplicas(world, {1, 2, returns ? 4U : 3U}) == 3);
}

TEST_CASE("Long work: moves that begin while a node does not answer are repeated") {
  World world(GENERATE("sequencer", "paxos"));
  for (int segment = 0; segment < 40; ++segment) {
    world.Append();
    REQUIRE(world.user.Run(world.log->Reconfigure("", "a test")).ok());
  }
  world.AddAndDrain();
  Mover mover(world);
  REQUIRE(world.nodes.RunUntil([&] { return !mover.said.empty(); }));
  world.nodes.world.Pause(world.nodes.env(GENERATE(1, 4)).life(),
                          world.nodes.world.now() + seconds(2));
  CHECK(mover.Stayed(world) == 0);
  CHECK_THAT(mover.said, Catch::Contains("trying again") || Catch::Contains("1 does not answer"));
  CHECK(lifecycle::FewestStoredReplicas(world, {1, 2, 4}) == 3);
}

TEST_CASE("Long work: the nodes repair a slow new disk, and show the bytes that lack a replica") {
  World world(GENERATE("sequencer", "raft"));
  world.Write(10);
  world.nodes.Crash(3);
  lifecycle::StartEmpty(world.nodes, 3, 1);
  world.nodes.RunFor(seconds(2));
  server::Readiness readiness;
  CHECK(readiness.Plain(world.nodes.node(3)->status()).healthy);
  CHECK_FALSE(readiness.Strict(world.nodes.node(3)->status()).healthy);
  REQUIRE(lifecycle::Operate(world.nodes, 1, client::ReplaceDisk, 3).ok());
  world.nodes.image(3).SetReadDelay(seconds(7));
  world.nodes.RunFor(minutes(1));
  CHECK(readiness.Strict(world.nodes.node(3)->status()).healthy);
  const auto lacking = [&world] { return world.nodes.node(1)->status().under_replicated_bytes; };
  CHECK(lacking() == Approx(10e6).epsilon(0.05));
  client::LookOptions options;
  options.survey = true;
  const client::ClusterView view = world.user.Run(client::Look(*world.user.cluster, options));
  CHECK(client::UnderReplicatedBytes(view, view.logs.at(0)) == lacking());
  world.Await([&] { return lacking() == 0; });
  CHECK(lifecycle::Problems(world).empty());
}

TEST_CASE("Long work: a node is ready when it has caught up, or has nothing to wait for") {
  const std::string kind = GENERATE("raft", "paxos");
  const std::string event = GENERATE("none", "idle", "outage", "swap", "no leader");
  CAPTURE(kind, event);
  World world(kind);
  world.Append();
  REQUIRE(world.nodes.Stop(3).ok());
  world.Write(20);
  if (event == "idle") world.nodes.RunFor(minutes(2));
  for (const uint64_t node : {1, 2}) world.nodes.image(node).SetReadDelay(milliseconds(500));
  world.nodes.image(3).SetBandwidth(300'000);
  world.nodes.Start(3);
  REQUIRE(world.nodes.AwaitJoined());
  server::Readiness readiness;
  const auto ready = [&] { return readiness.Plain(world.nodes.node(3)->status()).healthy; };
  world.nodes.RunFor(seconds(10));
  REQUIRE_FALSE(ready());
  CHECK(server::HealthOf(world.nodes.node(3)->status()).healthy);
  if (event == "swap") REQUIRE(world.user.Run(world.log->Reconfigure("", "a test")).ok());
  for (uint64_t node = 1; (event == "no leader" || event == "outage") && node <= 2; ++node)
    world.nodes.Crash(node);
  world.nodes.RunFor(seconds(5));
  for (const uint64_t node : {1, 2}) {
    if (event != "outage") break;
    world.nodes.image(node).SetReadDelay({});
    world.nodes.Start(node);
  }
  world.Await(ready);
  Offset tail;
  for (const auto& each : world.nodes.node(3)->status().loglets)
    tail = std::max(tail, each.loglet.tail);
  CHECK((tail == Offset(world.acknowledged.size())) == (event != "swap" && event != "no leader"));
  if (event != "none") return;
  world.Write(3);
  CHECK(ready());
}

TEST_CASE("Long work: a rolling restart that waits for readiness stalls no writer for a catch-up") {
  const std::string kind = GENERATE("sequencer", "ledger", "isr", "striped", "raft", "paxos");
  const bool certificates = GENERATE(false, true);
  CAPTURE(kind, certificates);
  World world(kind);
  world.Write(1);
  if (certificates) Certify(world.nodes);
  REQUIRE(world.nodes.Stop(3).ok());
  world.Write(25);
  world.nodes.image(3).SetBandwidth(1'000'000);
  world.nodes.Start(3);
  REQUIRE(world.nodes.AwaitJoined());
  server::Readiness readiness;
  world.Await([&] { return readiness.Plain(world.nodes.node(3)->status()).healthy; });
  if (kind == "isr") world.Await([&] { return world.OpenNeeds().replica_count() == 3; });
  const Instant began = world.nodes.world.now();
  REQUIRE(world.nodes.Stop(2).ok());
  world.Append();
  CHECK(world.nodes.world.now() - began < seconds(3));
}

void FillAndSlowDown(ArchiveWorld& world) {
  world.Swap(GENERATE("sequencer", "raft"));
  world.Append(120, kRecordBytes);
  world.Swap("");
  if (GENERATE(false, true)) Certify(world.nodes);
  for (const uint64_t node : {1, 2, 3}) world.nodes.image(node).SetReadDelay(seconds(2));
}

TEST_CASE("Long work: eviction and recall succeed although each read is slow") {
  ArchiveWorld world(1, archive::Limits());
  FillAndSlowDown(world);
  Person keeper(world.nodes, "operator");
  keeper.Connect(1);
  virtuallog::SharedLog* log = keeper.Run(keeper.cluster->OpenOrCreateLog("a")).value();
  REQUIRE(keeper.Run(log->SetArchive({"cold", seconds(1), Duration(0), 0, virtuallog::kForever})) ==
          absl::OkStatus());
  CHECK(keeper.Run(log->ArchiveNow()).status() == absl::OkStatus());
  world.nodes.RunFor(seconds(30));
  CHECK(world.Kept().evicted == Lsn(120));
  KeepRequest recall = RequestTo(KeepRequest::What::kRecall, world.Kept().archive.value().table);
  recall.log = "a";
  CHECK(keeper.Run(RunRestore(keeper.cluster->keep_service(), recall)) == absl::OkStatus());
  CHECK_FALSE(world.Kept().archive.has_value());
  world.CheckReads(0);
}

TEST_CASE("Long work: backup, recovery and restore succeed although each read is slow") {
  ArchiveWorld world(1, archive::Limits());
  FillAndSlowDown(world);
  NodeWorld& nodes = world.nodes;
  const bool recovers = GENERATE(false, true);
  const auto quiet = [](const auto&) {};
  Person saver(nodes, "operator");
  saver.image.SetBandwidth(100'000);
  if (!recovers) {
    saver.Connect(1);
    REQUIRE(saver.Run(backup::BackUpCluster(saver.env.get(), saver.cluster.get(), "", quiet)) ==
            absl::OkStatus());
  }
  for (const uint64_t node : {1, 2, 3}) nodes.Crash(node);
  if (recovers) {
    env::SimEnv disk(nodes.world, nodes.image(1), "operator");
    REQUIRE(saver.Run(backup::Recover(saver.env.get(), {&disk}, quiet, quiet)).status() ==
            absl::OkStatus());
  }
  saver.image.SetReadDelay(seconds(1));
  nodes.SwapDisk(1, std::make_unique<env::SimDiskImage>(nodes.world));
  nodes.image(1).SetBandwidth(100'000);
  {
    env::SimEnv target(nodes.world, nodes.image(1), "operator");
    const auto source = std::make_shared<env::SimEnv>(nodes.world, saver.image, "operator");
    server::FormatRequest request;
    request.node = NodeId(1);
    request.cluster = nodes.cluster();
    const Instant began = nodes.world.now();
    REQUIRE(saver.Run(backup::Restore(&target, source, request, 4 << 20, quiet)).status() ==
            absl::OkStatus());
    CHECK(nodes.world.now() - began > minutes(2));
  }
  nodes.image(1).SetBandwidth(100'000'000);
  nodes.Start(1);
  REQUIRE(nodes.AwaitJoined());
  Person reader(nodes, "other");
  reader.Connect(1);
  virtuallog::SharedLog* log = reader.Run(reader.cluster->OpenOrCreateLog("a")).value();
  CHECK((reader.Run(ContentsOf(log)).value() == world.written));
}

}  // namespace
}  // namespace vlog::testing::long_work_test

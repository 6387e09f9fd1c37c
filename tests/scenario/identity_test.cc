// No request for data passes between two incarnations of a cluster, whenever its connection opens.
#include <catch2/catch.hpp>

#include "admin/node_wire.h"
#include "backup/recover.h"
#include "backup/restore.h"
#include "client/operations.h"
#include "rpc/server.h"
#include "scenario/lifecycle.h"

namespace vlog::testing::identity_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

void Certify(NodeWorld& nodes) {
  for (uint64_t node = 1; node <= 3; ++node) {
    nodes.fabric.SetCertificate(
        NodeWorld::Host(node),
        NodeWorld::CertificateOf(env::PeerKind::kNode, std::to_string(node)));
  }
  for (const char* host : {"old", "released", "fresh", "operator"})
    nodes.fabric.SetCertificate(host, NodeWorld::CertificateOf(env::PeerKind::kOperator, host));
}

// A client that names an incarnation in its hello, and compares nothing after that.
struct UncheckedClient {
  UncheckedClient(NodeWorld& nodes, uint64_t incarnation) : person(nodes, "released") {
    rpc::Identity self;
    self.cluster = nodes.cluster();
    self.cluster_incarnation = std::make_shared<uint64_t>(incarnation);
    for (uint64_t node = 1; node <= 3; ++node) {
      rpc::ChannelOptions options;
      options.address = NodeWorld::AddressOf(node);
      channels[node] = rpc::NewChannel(*person.env, self, options, nullptr);
    }
  }
  Task<StatusOr<rpc::Reply>> Call(uint64_t node, rpc::Method method) {
    return channels[node]->Run(
        rpc::Call(method, "", rpc::Payload(), person.env->scheduler().Now() + seconds(1)));
  }
  // Only a node that serves this client looks the method up.
  bool IsServedBy(uint64_t node) {
    return absl::IsInvalidArgument(person.Run(Call(node, rpc::kTestBase)).status());
  }

  Person person;
  std::map<uint64_t, std::shared_ptr<rpc::Channel>> channels;
};

// Stops the nodes and gives them the disks of the next incarnation.
void Succeed(NodeWorld& nodes, const std::string& how) {
  Person saver(nodes, "operator");
  const auto quiet = [](const auto&) {};
  if (how == "restored") {
    saver.Connect(1);
    REQUIRE(saver.Run(backup::BackUpCluster(saver.env.get(), saver.cluster.get(), "", quiet)).ok());
  }
  for (uint64_t node = 1; node <= 3; ++node) nodes.Crash(node);
  if (how == "recovered") {
    env::SimEnv disk(nodes.world, nodes.image(1), "operator");
    REQUIRE(saver.Run(backup::Recover(saver.env.get(), {&disk}, quiet, quiet)).ok());
  }
  for (uint64_t node = 1; node <= 3; ++node) nodes.Format(node);
  if (how == "created") return;
  nodes.SwapDisk(1, std::make_unique<env::SimDiskImage>(nodes.world));
  env::SimEnv target(nodes.world, nodes.image(1), "operator");
  const auto source = std::make_shared<env::SimEnv>(nodes.world, saver.image, "operator");
  server::FormatRequest request;
  request.node = NodeId(1);
  request.cluster = nodes.cluster();
  REQUIRE(saver.Run(backup::Restore(&target, source, request, 4 << 20, quiet)).status() ==
          absl::OkStatus());
}

Task<Status> Meddle(client::Cluster* cluster, std::vector<std::string>* successes) {
  while (cluster->lost().ok()) {
    const auto listed = co_await cluster->Logs();
    if (listed.ok()) successes->push_back("list");
    const auto created = co_await cluster->OpenOrCreateLog("extra");
    if (created.ok()) successes->push_back("create");
    (void)co_await cluster->env().scheduler().Sleep(milliseconds(100));
  }
  co_return cluster->lost();
}

TEST_CASE("Restore: no append is acknowledged before the log has its write quorum again") {
  const std::string how = GENERATE("restored", "recovered");
  const std::string kind = GENERATE("sequencer", "ledger", "isr", "striped", "raft", "paxos");
  CAPTURE(how, kind);
  NodeWorld nodes(1);
  nodes.StartAll();
  REQUIRE(nodes.AwaitJoined());
  {
    Person old(nodes, "old");
    old.Connect(1);
    REQUIRE(old.Run(old.cluster->CreateLog("a", client::NewLog{kind})).ok());
    nodes.RunFor(seconds(1));
  }
  Succeed(nodes, how);
  nodes.Start(1);
  REQUIRE(nodes.AwaitJoined());
  Person user(nodes, "user");
  user.Connect(1);
  virtuallog::SharedLog* log = user.Run(user.cluster->OpenLog("a")).value();
  const auto writer = log->NewAppender();
  for (int swaps = 0; swaps < 2; ++swaps) {
    CHECK(HasCause(user.Run(writer->Append("early")).status(), kCauseAwaitsQuorum));
    REQUIRE(user.Run(log->Reconfigure("", "")) == absl::OkStatus());
  }
  for (const uint64_t node : {2, 3}) {
    nodes.Start(node);
    nodes.RunFor(seconds(3));
    REQUIRE(user.Run(client::Undrain(*user.cluster, NodeId(node), Ignore)).status() ==
            absl::OkStatus());
  }
  nodes.RunFor(seconds(60));
  CHECK(user.Run(writer->Append("late")).value() == Lsn(0));
  CHECK(log->QuorumFrom(Lsn(0)) == 2);
}

TEST_CASE("Identity: old clients reconnect at each stage of the next cluster's start") {
  const std::string how = GENERATE("created", "restored", "recovered");
  const bool certificates = GENERATE(false, true);
  const int stage = GENERATE(range(0, 9));
  CAPTURE(how, certificates, stage);
  NodeWorld nodes(stage + 1);
  if (certificates) Certify(nodes);
  nodes.StartAll();
  REQUIRE(nodes.AwaitJoined());
  Person old(nodes, "old");
  old.Connect(1);
  const auto writer = old.Run(old.cluster->CreateLog("first")).value()->NewAppender();
  REQUIRE(old.Run(writer->Append("old")).ok());
  UncheckedClient released(nodes, old.cluster->members().cluster_incarnation);
  nodes.RunFor(seconds(1));
  Succeed(nodes, how);

  const auto start = [&nodes](uint64_t node, Duration then) {
    nodes.Start(node);
    REQUIRE(nodes.RunUntil([&] { return nodes.node(node) != nullptr; }));
    nodes.RunFor(then);
  };
  const auto learn = [&nodes](uint64_t node) {
    REQUIRE(nodes.RunUntil([&] { return nodes.node(node)->members().cluster_incarnation != 0; }));
  };
  Person fresh(nodes, "fresh");
  std::unique_ptr<virtuallog::Appender> appender;
  const std::vector<std::function<void()>> steps = {
      [&] { start(3, seconds(2)); },
      [&] { start(2, seconds(2)); },
      [&] { start(1, seconds(0)); },
      [&] { learn(1); },
      [&] { learn(2); },
      [&] { learn(3); },
      [&] { REQUIRE(nodes.AwaitJoined()); },
      [&] {
        fresh.Connect(1);
        appender = fresh.Run(fresh.cluster->CreateLog("second")).value()->NewAppender();
        REQUIRE(fresh.Run(appender->Append("new")).ok());
      },
      [&] { nodes.RunFor(seconds(2)); }};
  for (int step = 0; step < stage; ++step) steps[step]();
  std::vector<std::string> successes;
  const auto meddled = StartTask(*old.env, Meddle(old.cluster.get(), &successes));
  const auto appended = StartTask(*old.env, writer->Append("late"));
  for (uint64_t node = 1; node <= 3; ++node)
    StartTask(*released.person.env, released.Call(node, server::kStatusMethod));
  for (size_t step = stage; step < steps.size(); ++step) steps[step]();

  for (uint64_t node = 1; node <= 3; ++node) CHECK_FALSE(released.IsServedBy(node));
  REQUIRE(nodes.RunUntil([&] { return meddled->has_value() && appended->has_value(); }));
  CHECK(absl::IsDataLoss(**meddled));
  CHECK_FALSE((*appended)->ok());
  CHECK(successes.empty());
  const auto logs = fresh.Run(fresh.cluster->Logs()).value();
  CHECK(logs.size() == (how == "created" ? 1 : 2));
  for (const std::string& log : logs)
    CHECK(fresh.Run(fresh.Run(fresh.cluster->OpenLog(log)).value()->CheckTail()).value() == Lsn(1));
}

TEST_CASE("Identity: a node without an incarnation answers only discovery") {
  NodeWorld nodes(1);
  nodes.Start(1);
  nodes.RunFor(seconds(1));
  UncheckedClient client(nodes, 0);
  for (rpc::Method base = rpc::kNodeBase; base <= rpc::kClientBase; base += 0x100) {
    for (rpc::Method method = base; method < base + 32; ++method) {
      CAPTURE(method);
      const Status answer = client.person.Run(client.Call(1, method)).status();
      const bool open = method == server::kStatusMethod || method == server::kMembersMethod ||
                        method == server::kOriginMethod;
      CHECK(answer.code() == (open ? absl::StatusCode::kOk : absl::StatusCode::kUnavailable));
    }
  }
  nodes.Start(2);
  nodes.Start(3);
  REQUIRE(nodes.AwaitJoined());
  for (uint64_t node = 1; node <= 3; ++node) CHECK(client.IsServedBy(node));
}

TEST_CASE("Identity: a client that is older than its cluster stays with the first incarnation") {
  NodeWorld nodes(2);
  if (GENERATE(false, true)) Certify(nodes);
  nodes.Start(1);
  nodes.RunFor(seconds(1));
  Person early(nodes, "old");
  early.Connect(1);
  const auto created = StartTask(*early.env, early.cluster->OpenOrCreateLog("first"));
  nodes.RunFor(seconds(1));
  nodes.Start(2);
  nodes.Start(3);
  REQUIRE(nodes.RunUntil([&] { return created->has_value(); }));
  REQUIRE(((*created)->ok() || absl::IsUnavailable((*created)->status())));
  REQUIRE(nodes.AwaitJoined());
  REQUIRE(early.Run(early.cluster->OpenOrCreateLog("first")).status() == absl::OkStatus());
  Succeed(nodes, "created");
  nodes.StartAll();
  std::vector<std::string> successes;
  const auto meddled = StartTask(*early.env, Meddle(early.cluster.get(), &successes));
  CHECK(nodes.RunUntil([&] { return meddled->has_value(); }));
  CHECK(successes.empty());
}

TEST_CASE("Identity: a client sends no data to a node that has not named its incarnation") {
  NodeWorld nodes(3);
  nodes.StartAll();
  REQUIRE(nodes.AwaitJoined());
  Person user(nodes, "old");
  user.Connect(2);
  nodes.Crash(1);
  // This node announces nothing when it joins.
  Person host(nodes, NodeWorld::Host(1));
  const auto incarnation = std::make_shared<uint64_t>(0);
  rpc::Identity self{nodes.cluster(), NodeId(1), Incarnation(1), DiskId(7)};
  self.cluster_incarnation = incarnation;
  rpc::Dispatcher dispatcher(*host.env);
  dispatcher.Register(rpc::kTestBase,
                      [](const rpc::Request&, rpc::Responder respond) { respond(rpc::Message()); });
  const auto server = rpc::NewServer(*host.env, self, dispatcher, {}, nullptr);
  REQUIRE(host.Run(server->Listen(NodeWorld::AddressOf(1))).ok());
  const auto call = [&] {
    nodes.RunFor(seconds(1));
    const rpc::Call request(rpc::kTestBase, "", rpc::Payload(), Instant::Max());
    return user.Run(user.cluster->nodes().peers().To(NodeId(1))->Run(request)).status();
  };
  for (int attempt = 0; attempt < 3; ++attempt) CHECK(absl::IsUnavailable(call()));
  *incarnation = user.cluster->members().cluster_incarnation;
  call().IgnoreError();
  CHECK(call().ok());
  host.env->Crash();
}

}  // namespace
}  // namespace vlog::testing::identity_test

// Where replicas go, and what still works on full disks.
#include <catch2/catch.hpp>

#include "client/rebalance.h"
#include "client/rehome.h"
#include "consume/consumer.h"
#include "consume/lease.h"
#include "scenario/lifecycle.h"

namespace vlog::testing::placement_test {
namespace {

using std::chrono::seconds;

client::NewLog OnNodes(const std::string& kind, std::initializer_list<uint64_t> nodes) {
  client::NewLog made = lifecycle::OfKind(kind);
  for (uint64_t node : nodes) made.placement.nodes.emplace_back(node);
  return made;
}

struct Scene : OperatorWorld {
  using OperatorWorld::OperatorWorld;

  void Create(const std::string& kind, int count) {
    for (int i = 0; i < count; ++i) {
      const client::NewLog made{kind, {}, loglets::Policy{kind, 3}};
      logs.push_back(
          user.Run(user.cluster->CreateLog(absl::StrCat("log", logs.size()), made)).value());
      REQUIRE(user.Run(logs.back()->AppendAt(Lsn(), {"record"})).ok());
    }
  }
  // By node, without the log "a": of the open segments, or of the first ones.
  std::map<uint64_t, size_t> Replicas(bool first = false) {
    std::map<uint64_t, size_t> counts;
    const client::ClusterView view = user.Run(client::Look(*user.cluster, {}));
    for (const client::LogView& each : std::span(view.logs).subspan(1)) {
      for (NodeId node :
           client::NodesWithCopies((first ? each.segments.front() : each.segments.back()).needs))
        ++counts[node.value()];
    }
    return counts;
  }
  void CheckEven(const char* after, size_t eligible, bool first = false) {
    CAPTURE(after, first);
    const std::map<uint64_t, size_t> counts = Replicas(first);
    CHECK(counts.size() == eligible);
    size_t sum = 0;
    for (const auto& [node, count] : counts) {
      // Less than the guarantee, which one crowded spare would still meet.
      CHECK(count <= 3 * logs.size() * 5 / 4 / eligible);
      sum += count;
    }
    CHECK(sum == 3 * logs.size());
  }
  // With records of the log "a".
  void FillDisks(uint64_t count) {
    auto append = [this] { return user.Run(appender->Append(std::string(300'000, 'x'))).ok(); };
    for (int i = 0; i < 30; ++i) REQUIRE(append());
    for (uint64_t node = 1; node <= count; ++node)
      nodes.image(node).SetCapacity(nodes.image(node).used());
    while (append()) continue;
  }

  std::vector<virtuallog::SharedLog*> logs;
};

TEST_CASE("Placement: no operation leaves a node above 1.5 times the mean") {
  Scene scene(1, 7, OnNodes("sequencer", {1, 2, 3}));
  scene.Create("sequencer", 300);
  scene.CheckEven("creation", 7);
  for (size_t i = 0; i < scene.logs.size(); i += 3)
    REQUIRE(scene.user.Run(scene.logs[i]->Reconfigure("raft", "a test")).ok());
  scene.CheckEven("swaps", 7);
  REQUIRE(lifecycle::Operate(scene.nodes, 1, client::Drain, 6).ok());
  scene.CheckEven("a drain", 6);
  REQUIRE(lifecycle::Operate(scene.nodes, 1, client::Undrain, 6).ok());
  REQUIRE(scene.user.Run(client::Rebalance(scene.user.cluster.get(), false, nullptr)).ok());
  scene.CheckEven("a rebalance", 7);
  REQUIRE(lifecycle::Operate(scene.nodes, 1, lifecycle::Remove, 7).ok());
  scene.nodes.Kill(7);
  for (bool first : {false, true}) scene.CheckEven("a removal", 6, first);
  scene.nodes.Kill(5);
  for (int i = 0; i < 30 && scene.Replicas().contains(5); ++i) scene.nodes.RunFor(seconds(30));
  REQUIRE(scene.user.Run(client::Rehome(*scene.user.cluster, {}, Ignore)).ok());
  for (bool first : {false, true}) scene.CheckEven("failovers and repairs", 5, first);
}

TEST_CASE("Placement: full nodes get no new logs, and only a rebalance moves logs off them") {
  const std::string kind = GENERATE("sequencer", "raft", "paxos");
  CAPTURE(kind);
  Scene scene(1, 5, OnNodes("sequencer", {1, 2}));
  scene.Create(kind, 5);
  const size_t before = scene.Replicas()[1];
  scene.FillDisks(2);
  const std::vector<server::LogSize> largest = scene.nodes.node(1)->status().largest_logs;
  CHECK(largest.at(0).log == "a");
  CHECK(largest.at(0).bytes >= 9'000'000);
  scene.Create(kind, 5);
  scene.nodes.RunFor(seconds(100));
  CHECK(scene.Replicas()[1] == before);
  REQUIRE(scene.user.Run(client::Rebalance(scene.user.cluster.get(), false, nullptr)).ok());
  scene.CheckEven("a rebalance", 3);
}

TEST_CASE("Placement: naming a drained node does not bring it back") {
  Scene scene(1, 4);
  REQUIRE(lifecycle::Operate(scene.nodes, 1, client::Drain, 4).ok());
  const client::NewLog made = OnNodes("raft", {1, 2, 4});
  CHECK(absl::IsInvalidArgument(scene.user.Run(scene.user.cluster->CreateLog("b", made)).status()));
  virtuallog::ReconfigureRequest request;
  request.reason = "a test";
  request.placement = made.placement;
  CHECK(absl::IsInvalidArgument(scene.user.Run(scene.log->Reconfigure(request))));
}

TEST_CASE("Placement: swaps keep five replicas") {
  Scene scene(1, 5);
  for (const char* kind : {"raft", "ledger", "paxos", "sequencer", "isr"}) {
    CAPTURE(kind);
    REQUIRE(scene.user.Run(scene.log->Reconfigure(kind, "a test")).ok());
    CHECK(scene.log->IntendedPolicy().copies == 5);
  }
}

TEST_CASE("State: a consumer resumes on full disks, so that they can be trimmed") {
  Scene scene(1);
  Person& user = scene.user;
  auto consumer = user.Run(consume::Consumer::Open(*user.cluster, "a", {.name = "c"})).value();
  scene.FillDisks(3);
  for (int i = 0; i < 30; ++i) {
    REQUIRE(user.Run(consumer->Next(scene.nodes.world.now() + seconds(30))).ok());
    REQUIRE(user.Run(consumer->Ack({})).ok());
  }
  scene.nodes.RunFor(seconds(1));
  CHECK(user.Run(scene.log->TrimToCursors(Lsn(30))).value() == Lsn(30));
  user.env->Crash();
}

TEST_CASE("State: neither retention nor a trim takes a lease's last record") {
  Scene scene(1);
  Person& user = scene.user;
  virtuallog::SharedLog* log = user.Run(user.cluster->CreateLog("l.lease")).value();
  const virtuallog::Retention retention{seconds(1)};
  REQUIRE(user.Run(log->SetRetention(retention)).ok());
  auto lease = user.Run(consume::Lease::Open(*user.cluster, "l", std::chrono::hours(1))).value();
  REQUIRE(user.Run(lease->Acquire(Instant::Max())).ok());
  scene.nodes.RunFor(seconds(180));
  CHECK_FALSE(user.Run(log->SetRetention(retention)).ok());
  const Lsn tail = user.Run(log->CheckTail()).value();
  user.Run(log->Trim(tail)).IgnoreError();
  CHECK(user.Run(log->TrimPoint()).value() < tail);
  user.env->Crash();
}

}  // namespace
}  // namespace vlog::testing::placement_test

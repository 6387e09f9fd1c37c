// Zones: the rule against its definition, and placement on whole nodes.
#include "loglets/zones.h"

#include <catch2/catch.hpp>

#include "client/operations.h"
#include "scenario/operator_world.h"

namespace vlog::testing::zones_test {
namespace {

using std::chrono::minutes;
using std::chrono::seconds;

TEST_CASE("Zones: a zone is fatal exactly if the other replicas cannot acknowledge or seal") {
  size_t replicas = GENERATE(range<size_t>(1, 7));
  size_t placements = 1;
  for (size_t i = 0; i < replicas; ++i) placements *= 3;
  for (size_t quorum = 1; quorum <= replicas; ++quorum) {
    for (size_t placement = 0; placement < placements; ++placement) {
      loglets::Needs needs;
      needs.least = quorum;
      needs.to_seal = replicas - quorum + 1;
      loglets::Zones zones;
      std::map<std::string, size_t> counts;
      for (size_t node = 1, left = placement; node <= replicas; ++node, left /= 3) {
        needs.some_of.push_back({NodeId(node), Incarnation(), DiskId(node)});
        ++counts[zones[NodeId(node)] = std::to_string(left % 3)];
      }
      bool fatal = std::ranges::any_of(counts, [&](const auto& zone) {
        return replicas - zone.second < std::max(needs.least, needs.to_seal);
      });
      CAPTURE(replicas, quorum, placement);
      REQUIRE(loglets::FindFatalZone(zones, needs).has_value() == fatal);
    }
  }
}

// Nodes 1 and 2 are in zone a, 3 and 4 in b, and 5 and 6 in c.
struct Zoned {
  Zoned() : nodes(1, 6), user(nodes, "user") {
    nodes.SetZones([](uint64_t node) { return std::string(1, "abc"[(node - 1) / 2]); });
    nodes.SetRehomeAfter(seconds(5));
    nodes.StartAll();
    REQUIRE(nodes.AwaitJoined());
    user.Connect(1);
  }
  StatusOr<virtuallog::SharedLog*> Create(const std::string& kind, bool strict = false) {
    client::NewLog made;
    made.kind = kind;
    made.policy = loglets::Policy{kind, 3, 2, 0, {}, "", strict};
    return user.Run(user.cluster->OpenOrCreateLog("a", std::move(made)));
  }
  // The fatal zone of each segment, or "-".
  std::string FatalZones() {
    client::ClusterView view = user.Run(client::Look(*user.cluster, {}));
    std::string zones;
    for (const client::SegmentView& segment : view.logs.at(0).segments) {
      zones += loglets::FindFatalZone(view.Zones(), segment.needs).value_or("-");
    }
    return zones;
  }

  NodeWorld nodes;
  Person user;
};

std::string AnyKind() {
  return GENERATE(as<std::string>{}, "sequencer", "raft", "paxos", "ledger", "isr", "striped");
}

TEST_CASE("Zones: a dead node's replicas stay in its zone") {
  Zoned world;
  std::string kind = AnyKind();
  CAPTURE(kind);
  virtuallog::SharedLog* log = world.Create(kind).value();
  REQUIRE(world.user.Run(log->AppendAt(Lsn(0), {"x"})).ok());
  CHECK(world.FatalZones() == "-");
  world.nodes.Crash(5);
  for (int i = 0; i < 30; ++i) {
    world.nodes.RunFor(seconds(2));
    REQUIRE(world.FatalZones().find_first_not_of('-') == std::string::npos);
  }
  client::ClusterView view = world.user.Run(client::Look(*world.user.cluster, {}));
  for (const client::SegmentView& segment : view.logs.at(0).segments) {
    CHECK_THAT(client::NodesOf(segment.needs.some_of), !Catch::VectorContains(NodeId(5)));
  }
}

TEST_CASE("Zones: a log that had to double up is spread again, and a strict one never does") {
  Zoned world;
  std::string kind = AnyKind();
  bool strict = GENERATE(false, true);
  CAPTURE(kind, strict);
  virtuallog::SharedLog* log = world.Create(kind, strict).value();
  std::unique_ptr<virtuallog::Appender> appender = log->NewAppender();
  REQUIRE(world.user.Run(appender->Append("x")).ok());
  for (uint64_t node : {5, 6}) world.nodes.Crash(node);
  world.nodes.RunFor(minutes(1));
  REQUIRE(world.user.Run(appender->Append("y")).ok());
  client::ClusterView view = world.user.Run(client::Look(*world.user.cluster, {}));
  for (const loglets::Needs& group : view.logs.at(0).open_segment()->needs.groups()) {
    std::vector<NodeId> nodes = client::NodesOf(group.some_of);
    CHECK(loglets::FindCrowdedZone(view.Zones(), nodes, 1).has_value() == !strict);
  }
  for (uint64_t node : {5, 6}) world.nodes.Start(node);
  world.nodes.RunFor(minutes(3));
  CHECK(world.FatalZones().find_first_not_of('-') == std::string::npos);
}

TEST_CASE("Zones: the last node of a zone is not drained from under a strict log") {
  Zoned world;
  std::string kind = AnyKind();
  CAPTURE(kind);
  REQUIRE(world.Create(kind, /*strict=*/true).ok());
  auto drain = [&world](uint64_t node) {
    return world.user.Run(client::Drain(*world.user.cluster, NodeId(node), Ignore)).status();
  };
  REQUIRE(drain(5).ok());
  CHECK_THAT(Message(drain(6)), Catch::Contains("has strict zones"));
  CHECK(world.FatalZones().find_first_not_of('-') == std::string::npos);
}

}  // namespace
}  // namespace vlog::testing::zones_test

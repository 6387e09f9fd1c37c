// What a cluster repairs by itself, the room that it leaves, and what it tells its operator.
#include <catch2/catch.hpp>

#include "client/rehome.h"
#include "rpc/frame.h"
#include "scenario/lifecycle.h"
#include "scenario/operator_world.h"
#include "server/node_pages.h"

namespace vlog::testing::rest_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;
using Numbers = std::set<uint64_t>;

constexpr uint64_t kMiB = uint64_t{1} << 20;
// Four journal files of the simulated nodes.
constexpr uint64_t kMargin = 16 * kMiB;

loglets::Placement On(const Numbers& nodes) {
  loglets::Placement placement;
  for (const uint64_t node : nodes) placement.nodes.emplace_back(node);
  return placement;
}

// Five nodes, and a log that begins on three of them.
struct Unattended : OperatorWorld {
  Unattended(const std::string& kind, const Numbers& first)
      : OperatorWorld(1, 5, {kind, On(first), loglets::Policy{kind, 3}}, seconds(3)) {}

  void Write(int megabytes) {
    for (int i = 0; i < 4 * megabytes; ++i)
      REQUIRE(user.Run(appender->Append(acknowledged.emplace_back(250'000, 'x'))).ok());
  }
  void MoveTo(const Numbers& next) {
    REQUIRE(user.Run(log->Reconfigure({.placement = On(next)})).ok());
  }
  void LeaveRoom(uint64_t node, uint64_t bytes) {
    nodes.image(node).SetCapacity(nodes.image(node).used() + bytes);
  }
  Numbers FirstSegment() {
    const client::LogView view = lifecycle::OnlyLog(*this);
    Numbers numbers;
    for (const NodeId node : client::NodesWithCopies(view.segments[0].needs))
      numbers.insert(node.value());
    return numbers;
  }
  bool HoldsFirstSegment(uint64_t node) {
    return std::ranges::any_of(nodes.node(node)->status().loglets, [](const auto& each) {
      return each.loglet.id.segment == SegmentIndex(0) && each.loglet.tail > Offset();
    });
  }
  uint64_t Failovers() {
    uint64_t sum = 0;
    for (uint64_t node = 1; node <= 5; ++node)
      sum += nodes.IsUp(node) ? nodes.node(node)->status().failovers : 0;
    return sum;
  }
};

TEST_CASE("Rest: a full replica that has missed the seal lets the others rest") {
  client::NewLog made;
  made.kind = GENERATE("raft", "paxos");
  CAPTURE(made.kind);
  OperatorWorld world(1, 3, made);
  world.nodes.Kill(3);
  for (int i = 0; i < 8; ++i)
    REQUIRE(world.user.Run(world.appender->Append(std::string(kMiB / 2, 'x'))).ok());
  REQUIRE(world.user.Run(world.log->Reconfigure({.kind = "sequencer"})).ok());
  env::SimDiskImage& disk = world.nodes.image(3);
  disk.SetCapacity(disk.used() + kMiB);
  world.nodes.Start(3);
  world.nodes.RunFor(seconds(60));
  REQUIRE_FALSE(world.nodes.node(3)->journal().full().ok());
  const uint64_t before = world.nodes.node(1)->journal().stats().bytes;
  world.nodes.RunFor(seconds(60));
  CHECK(world.nodes.node(1)->journal().stats().bytes == before);
}

TEST_CASE("Repairs: a move skips the nodes that lack room, and says so") {
  Unattended world(GENERATE("sequencer", "raft"), {1, 2, 3});
  world.Write(12);
  world.MoveTo({1, 2, 4});
  for (const uint64_t node : {4, 5}) world.LeaveRoom(node, kMargin + 6 * kMiB);
  world.nodes.RunFor(seconds(2));
  world.nodes.Kill(3);
  world.nodes.RunFor(seconds(40));
  CHECK_FALSE(world.HoldsFirstSegment(4));
  CHECK_FALSE(world.HoldsFirstSegment(5));
  CHECK_THAT(lifecycle::Problems(world), Catch::Contains("no node has room"));
  CHECK_THAT(world.nodes.log(), Catch::Contains("there is no room for a replica"));
  world.LeaveRoom(5, 100 * kMiB);
  world.nodes.RunFor(seconds(60));
  CHECK(world.FirstSegment() == Numbers{1, 2, 5});
  CHECK(lifecycle::Problems(world).empty());
}

TEST_CASE("Repairs: a node stops a copy at its margin, and deletes it although a replica is down") {
  Unattended world(GENERATE("sequencer", "raft"), {1, 2, 3});
  world.Write(30);
  world.MoveTo({1, 2, 4});
  world.LeaveRoom(5, kMargin);
  world.nodes.image(4).SetBandwidth(2 * kMiB);
  world.nodes.RunFor(seconds(2));
  world.nodes.Kill(3);
  REQUIRE(
      world.nodes.RunUntil([&] { return world.nodes.node(4)->journal().stats().bytes > kMiB; }));
  // Something else takes the space that the move has counted on.
  world.LeaveRoom(4, kMargin + 8 * kMiB);
  uint64_t least_free = UINT64_MAX;
  for (int i = 0; i < 900; ++i) {
    world.nodes.RunFor(milliseconds(100));
    least_free = std::min(least_free, world.nodes.image(4).free());
  }
  CHECK(least_free >= kMargin / 2);
  CHECK(world.nodes.node(4)->status().rehome_bytes > 2 * kMiB);
  CHECK_FALSE(world.HoldsFirstSegment(4));
  CHECK(world.FirstSegment() == Numbers{1, 2, 3});
}

TEST_CASE("Repairs: a segment stays under-replicated when its partial copy is deleted") {
  Unattended world("sequencer", {1, 2, 3});
  loglets::Placement all = On({1, 2, 3});
  all.write_quorum = 3;
  REQUIRE(world.user.Run(world.log->Reconfigure({.placement = all})).ok());
  world.Write(30);
  world.LeaveRoom(5, 0);
  world.nodes.RunFor(seconds(2));
  world.nodes.Kill(3);
  const auto last = StartTask(*world.user.env, world.appender->Append("last"));
  // Something else takes the space that the move has counted on.
  REQUIRE(
      world.nodes.RunUntil([&] { return world.nodes.node(4)->journal().stats().bytes > kMiB; }));
  world.LeaveRoom(4, kMargin + 8 * kMiB);
  REQUIRE(world.nodes.RunUntil([&] { return last->has_value(); }));
  CHECK_FALSE(last->value().ok());
  REQUIRE(world.nodes.RunUntil(
      [&] { return world.nodes.log().find("deleted a surplus replica") != std::string::npos; }));
  CHECK_THAT(lifecycle::Problems(world), Catch::Contains("too few copies"));
}

TEST_CASE("Repairs: a small disk takes replicas") {
  Unattended world("sequencer", {1, 2, 3});
  world.Write(1);
  world.MoveTo({1, 2, 4});
  for (const uint64_t node : {4, 5}) world.LeaveRoom(node, kMargin - kMiB);
  world.nodes.Kill(3);
  world.nodes.RunFor(seconds(40));
  CHECK_FALSE(world.FirstSegment().contains(3));
}

TEST_CASE("Repairs: a seal repairs the tail below the margin") {
  Unattended world("sequencer", {1, 2, 3});
  world.Append();
  for (const uint64_t node : {1, 2, 3}) world.LeaveRoom(node, kMargin / 2);
  world.nodes.RunFor(seconds(2));
  world.nodes.fabric.Cut("n1", "n3");
  world.Append();
  world.nodes.Kill(1);
  world.Append();
  CHECK(world.log->known_chain()->segments().front().least_copies == 0);
  CHECK(lifecycle::FewestStoredReplicas(world, {2, 3, 4, 5}) >= 2);
}

TEST_CASE("Repairs: a last copy is repaired, and so is the replica on a hung disk") {
  const std::string kind = GENERATE("sequencer", "raft", "paxos", "striped");
  const bool hangs = GENERATE(false, true);
  CAPTURE(kind, hangs);
  Unattended world(kind, {1, 4, 5});
  world.Write(1);
  world.MoveTo({1, 2, 3});
  world.nodes.RunFor(seconds(3));
  world.nodes.Kill(5);
  if (hangs) {
    world.nodes.image(4).SetHung(true);
    world.MoveTo({1, 2, 3});  // It writes the chain, so that the disk has work.
  } else {
    world.nodes.Kill(4);
  }
  world.nodes.RunFor(seconds(90));
  CHECK(world.FirstSegment() == Numbers{1, 2, 3});
  CHECK(lifecycle::FewestStoredReplicas(world, {1, 2, 3}) == 3);
}

TEST_CASE("Repairs: a replica that a full disk keeps incomplete moves to a spare") {
  Unattended world(GENERATE("sequencer", "raft"), {1, 2, 3});
  world.LeaveRoom(3, 0);
  world.Write(12);
  world.MoveTo({1, 2, 4});
  world.nodes.RunFor(seconds(60));
  CHECK_FALSE(world.FirstSegment().contains(3));
  CHECK(lifecycle::FewestStoredReplicas(world, {1, 2, 4, 5}) >= 3);
}

TEST_CASE("Repairs: an incomplete surplus replica needs two named ones that are complete") {
  using State = loglets::Inventory::State;
  virtuallog::SegmentState segment;
  segment.end = Lsn(10);
  for (const uint64_t node : {1, 2, 3}) {
    segment.needs.some_of.push_back({NodeId(node), {}, {}});
    segment.inventories.push_back({NodeId(node), State::kServes, {}, {}, Offset(10)});
  }
  const auto count = [&segment](uint64_t tail) {
    return virtuallog::ReplicasToVerify(segment, 0, Offset(tail))
        .value_or(std::vector<NodeId>())
        .size();
  };
  CHECK((count(9) == 3 && count(10) == 3));
  segment.inventories[2].tail = Offset(5);
  CHECK(count(9) == 0);
  segment.inventories[2].state = State::kSilent;
  CHECK((count(9) == 2 && count(10) == 0));
  segment.inventories[1].state = State::kSilent;
  CHECK(count(9) == 0);
}

TEST_CASE("Repairs: a mover that has waited for a killed one does not yield to itself") {
  OperatorWorld world(1, 3, lifecycle::OfKind("sequencer"));
  for (int i = 0; i < 16; ++i)
    REQUIRE(world.user.Run(world.appender->Append(std::string(250'000, 'x'))).ok());
  lifecycle::Add(world.nodes, 4, 1);
  REQUIRE(lifecycle::Operate(world.nodes, 1, client::Drain, 3).ok());
  world.nodes.image(4).SetReadDelay(milliseconds(1500));
  Person first(world.nodes, "first");
  Person second(world.nodes, "second");
  first.Connect(1);
  second.Connect(1);
  const auto interrupted = StartTask(*first.env, client::Rehome(*first.cluster, {}, Ignore));
  world.nodes.RunFor(seconds(3));
  REQUIRE_FALSE(interrupted->has_value());
  first.env->Crash();
  const auto again = StartTask(*second.env, client::Rehome(*second.cluster, {}, Ignore));
  REQUIRE(world.nodes.RunUntil([&again] { return again->has_value(); }));
  CHECK(again->value_or(absl::UnknownError("")).value().stayed == 0);
}

// Counts the requests that the Raft and Paxos replicas on node 3 send to their peers.
struct ElectionTap : env::SimTap {
  static constexpr rpc::Method kPeerVerb = 1;

  void OnSent(uint64_t /*stream*/, const std::string& from, const std::string& /*to*/,
              std::string_view bytes) override {
    if (from != "n3" || bytes.size() < rpc::kFixedHeaderBytes) return;
    const StatusOr<rpc::FrameHeader> frame = rpc::DecodeFixedHeader(bytes, {SIZE_MAX, SIZE_MAX});
    if (frame.ok() && frame->type == rpc::FrameType::kRequest &&
        (frame->method == rpc::kPaxosLogletBase + kPeerVerb ||
         frame->method == rpc::kRaftLogletBase + kPeerVerb))
      ++requests;
  }
  void OnArrived(uint64_t /*stream*/, size_t /*bytes*/) override {}

  size_t requests = 0;
};

TEST_CASE("Rest: a replica with a hung disk does not campaign when it loses its leader") {
  const std::string kind = GENERATE("raft", "paxos");
  CAPTURE(kind);
  OperatorWorld world(1, 3, {kind, {.sequencer = NodeId(1)}});
  world.Append();
  world.nodes.image(3).SetHung(true);
  world.Append();
  world.nodes.RunFor(seconds(20));
  world.nodes.fabric.Cut("n1", "n3");
  world.nodes.fabric.Cut("n3", "n1");
  ElectionTap tap;
  world.nodes.fabric.SetTap(&tap);
  world.nodes.RunFor(minutes(2));
  world.nodes.fabric.SetTap(nullptr);
  CHECK(tap.requests == 0);
}

TEST_CASE("Rest: a node that is up but of no use causes no lasting work") {
  const std::string kind = GENERATE("sequencer", "raft", "paxos", "isr");
  const std::string fault = GENERATE("hangs", "starts on a hung disk", "is refused");
  CAPTURE(kind, fault);
  OperatorWorld world(1, 3, {kind, {.sequencer = NodeId(1)}});
  world.Append();
  if (fault == "is refused") {
    for (const char* other : {"n1", "n2"}) world.nodes.fabric.Refuse("n3", other);
    world.nodes.fabric.Refuse("n2", "n3");
  } else {
    if (fault != "hangs") world.nodes.Kill(3);
    world.nodes.image(3).SetHung(true);
    if (fault != "hangs") world.nodes.Start(3);
  }
  REQUIRE(world.user.Run(world.appender->Append(std::string(250'000, 'x'))).ok());
  if (fault == "hangs") REQUIRE(world.user.Run(world.log->Reconfigure({})).ok());
  const auto work = [&world] {
    std::pair<uint64_t, uint64_t> sum;
    for (const uint64_t node : {1, 2, 3}) {
      sum.first += world.nodes.fabric.TrafficOf(NodeWorld::Host(node)).sent;
      sum.second += world.nodes.image(node).bytes_written();
    }
    return sum;
  };
  world.nodes.RunFor(minutes(4));
  const auto [sent, written] = work();
  world.nodes.RunFor(seconds(30));
  CHECK(work().first - sent < 750'000);
  CHECK(work().second == written);
}

TEST_CASE("Leaders: each failover is logged and counted once") {
  const std::string kind = GENERATE("sequencer", "raft", "paxos", "isr");
  CAPTURE(kind);
  Unattended world(kind, {1, 2, 3});
  world.Append();
  world.Append();
  CHECK(world.Failovers() == 0);
  world.nodes.Kill(1);
  world.Append();
  world.nodes.RunFor(seconds(1));
  CHECK(world.Failovers() == 1);
  CHECK_THAT(world.nodes.log(),
             Catch::Contains("msg=\"this node now leads a log\" log=a previous_leader=1"));
  const server::NodeStatus status = world.nodes.node(2)->status();
  CHECK((status.fullest_chain > 0 && status.fullest_chain < 0.01));
  CHECK_THAT(server::MetricsText(status, {}), Catch::Contains("\nvlog_node_healthy 1\n"));
}

TEST_CASE("Leaders: one stays if no write quorum has space") {
  const std::string kind = GENERATE("sequencer", "raft", "paxos");
  const bool one_is_down = GENERATE(false, true);
  CAPTURE(kind, one_is_down);
  OperatorWorld world(1, 3, {kind, {.sequencer = NodeId(1)}});
  world.Append();
  world.nodes.image(2).SetCapacity(world.nodes.image(2).used());
  world.nodes.image(3).SetCapacity(world.nodes.image(3).used());
  // A leader cannot tell a silent node from one that it is cut off from, and then gives up.
  world.nodes.fabric.SetCrashNews(env::CrashNews::kReset);
  if (one_is_down) world.nodes.Kill(3);
  while (world.user
             .Run(world.appender->Append(std::string(250'000, 'x'),
                                         world.nodes.world.now() + seconds(10)))
             .ok()) {
  }
  world.nodes.RunFor(minutes(1));
  CHECK_THAT(world.nodes.log(), !Catch::Contains("gave up leading"));
  CHECK(world.log->known_chain()->last().index == SegmentIndex(0));
  // The node that is down may have the last record, so only a seal can fix a sequencer's tail.
  if (one_is_down && kind == "sequencer")
    REQUIRE(world.user.Run(world.log->Reconfigure({})) == absl::OkStatus());
  CHECK(world.user.Run(world.log->Trim(Lsn(1))).status() == absl::OkStatus());
}

TEST_CASE("Leaders: an idle one stays when space returns") {
  OperatorWorld world(1, 3, {GENERATE("raft", "paxos"), {.sequencer = NodeId(1)}});
  world.Append();
  for (const uint64_t node : {1, 2, 3})
    world.nodes.image(node).SetCapacity(world.nodes.image(node).used());
  while (world.user
             .Run(world.appender->Append(std::string(250'000, 'x'),
                                         world.nodes.world.now() + seconds(10)))
             .ok()) {
  }
  world.appender->GiveUp(absl::CancelledError("the writer has left"));
  world.nodes.RunFor(seconds(10));
  const size_t before = world.nodes.log().size();
  for (const uint64_t node : {1, 2, 3}) world.nodes.image(node).SetCapacity(1024 * kMiB);
  world.nodes.RunFor(minutes(1));
  CHECK_THAT(world.nodes.log().substr(before), !Catch::Contains("no write quorum has stored"));
}

TEST_CASE("Leaders: one stays while the follower that it needs catches up") {
  OperatorWorld world(1, 3, {GENERATE("raft", "paxos"), {.sequencer = NodeId(1)}});
  world.nodes.Kill(3);
  for (int i = 0; i < 80; ++i)
    REQUIRE(world.user.Run(world.appender->Append(std::string(250'000, 'x'))).ok());
  world.nodes.image(1).SetReadDelay(milliseconds(200));
  world.nodes.Start(3);
  REQUIRE(world.nodes.AwaitJoined());
  world.nodes.Kill(2);
  REQUIRE(world.user.Run(world.appender->Append("last")).ok());
  CHECK_THAT(world.nodes.log(), !Catch::Contains("gave up leading"));
}

TEST_CASE("Leaders: a bound decays ever more slowly while its fault recurs") {
  GrowingBound bound(minutes(16));
  int expiries = 0;
  for (Instant now(minutes(1)); now < Instant(minutes(61)); now = now + seconds(2)) {
    if (bound.Of(milliseconds(500), now) > seconds(1)) continue;
    bound.Expired(now, now);
    ++expiries;
  }
  CHECK((expiries > 5 && expiries < 15));
  CHECK(bound.Of(seconds(1), Instant(minutes(200))) == seconds(1));
}

}  // namespace
}  // namespace vlog::testing::rest_test

// Registered replication protocols: a mistake stalls a segment, and never loses a record.
#include <catch2/catch.hpp>
#include "contract/loglet_suite.h"
#include "loglets/sequencer/sequencer_kind_host.h"
#include "scenario/lifecycle.h"
#include "scenario/test_protocols.h"
#include "sim/runner/enumeration.h"
#include "sim/runner/experiment.h"
#include "sim/scenario/parse.h"
#include "sim/world/stored_replicas.h"

namespace vlog::testing::protocols {
namespace {

using Catch::Contains;
using std::chrono::seconds;

// Each parcel reaches each of so many groups through a random member that is reachable.
template <size_t kGroups>
struct Relays final : loglets::Replicator {
  void OnParcel(Group& group, size_t from, const Parcel& parcel) override {
    const size_t count = group.members().size();
    for (size_t first = 1; group.self() == 0 && first <= kGroups && first < count; ++first) {
      const size_t relay = first + kGroups * group.Random((count - 1 - first) / kGroups + 1);
      group.Send(group.IsReachable(relay) ? relay : first, parcel);
    }
    if (group.self() == 0 || from != 0) return;
    for (size_t to = (group.self() - 1) % kGroups + 1; to < count; to += kGroups)
      group.Send(to, parcel);
  }
  void OnStored(Group& group, const Parcel& /*parcel*/, const Ack& ack) override {
    group.Send(0, ack);
  }
  void OnAck(Group& group, size_t /*from*/, const Ack& /*ack*/) override {
    group.SetTimer(seconds(1));
  }
  void OnTimer(Group& group) override {
    seen = absl::StrCat(group.write_quorum(), " ", group.committed().value(), " ");
    for (size_t i = 0; i <= group.members().size(); ++i) seen += group.IsReachable(i) ? '+' : '-';
  }
  void OnOvertakenParcel(Group&, size_t, const Parcel&) override { ++overtaken; }
  static inline int overtaken = 0;
  static inline std::string seen;
};
using Star = Relays<64>;

// A chain whose acknowledgements return on the links that the parcels took.
struct Echo final : loglets::Replicator {
  void OnParcel(Group& group, size_t /*from*/, const Parcel& parcel) override {
    if (group.self() + 1 < group.members().size()) group.Send(group.self() + 1, parcel);
  }
  void OnStored(Group& group, const Parcel& /*parcel*/, const Ack& ack) override {
    OnAck(group, 0, ack);
  }
  void OnAck(Group& group, size_t /*from*/, const Ack& ack) override {
    if (group.self() > 0) group.Send(group.self() - 1, ack);
  }
};

struct Timid final : Chain {
  void OnParcel(Group& group, size_t from, const Parcel& parcel) override {
    if (!group.IsReachable(group.members().size() - 1)) throw std::runtime_error("unreachable");
    Chain::OnParcel(group, from, parcel);
  }
};

struct Overshooter final : Chain {
  void OnParcel(Group& group, size_t from, const Parcel& parcel) override {
    group.Send(group.members().size(), parcel);
    Chain::OnParcel(group, from, parcel);
  }
};

struct Strict final : Chain {
  void CheckInvariants(const Group& group) const override {
    if (group.committed() > Offset(10)) throw std::runtime_error("too far");
  }
};

// Shares a parcel among the objects of all members.
struct Thief final : Chain {
  void OnParcel(Group& group, size_t /*from*/, const Parcel& parcel) override {
    std::optional<Parcel>& shared = Chaos::Pile<Parcel>::stolen;
    if (group.self() == 0) shared = parcel;
    if (group.self() + 1 < group.members().size()) group.Send(group.self() + 1, *shared);
  }
};

const bool kRegistered =
    Add<Chain>("chain").ok() && Add<Careful>("careful").ok() && Add<Mute>("mute").ok() &&
    Add<Thrower>("thrower").ok() && Add<Hoarder>("hoarder").ok() && Add<Chaos>("chaos").ok() &&
    Add<Forgetful>("forgetful").ok() && Add<Gossip>("gossip").ok() && Add<Star>("star").ok() &&
    Add<Echo>("echo").ok() && Add<Timid>("timid").ok() && Add<Overshooter>("overshooter").ok() &&
    Add<Thief>("thief").ok() && Add<Relays<2>>("relays").ok() && Add<Strict>("strict").ok();

RunReport Play(const std::string& kind, const std::string& rest, uint64_t seed = 1,
               bool faulty = false) {
  RunOptions options;
  options.kinds.allow_stalls = options.kinds.allow_protocol_errors = faulty;
  Chaos::Pile<Parcel>::stolen.reset();
  Chaos::Pile<Ack>::stolen.reset();
  const auto parsed = scenario::ParseScenario("log " + kind + "\n" + rest, "a.vlog");
  REQUIRE(Message(parsed.status()).empty());
  return RunExperiment(*parsed, seed, options);
}

TEST_CASE("Protocols: a name is checked when it is registered") {
  REQUIRE(kRegistered);
  for (const char* name : {"", "Chain", "a b", "1st", "chain", "raft", "marker", "any"})
    CHECK(absl::IsInvalidArgument(Add<Chain>(name)));
  CHECK(
      absl::IsInvalidArgument(registry::RegisterProtocol("none", loglets::Quorum::kAll, nullptr)));
}

TEST_CASE("Protocols: the enumeration runs on a registered type") {
  LabKinds kinds;
  kinds.loglet = "chain";
  CHECK(Enumerate(kinds, {3}, /*jobs=*/1).value_or(-1) == 0);
}

TEST_CASE("Protocols: both quorum rules keep the loglet contract") {
  for (const char* kind : {"chain", "chain-most", "careful"}) RunLogletSuite(kind, 1);
  SUCCEED();
}

TEST_CASE("Protocols: one that drops, repeats and misroutes loses no record") {
  const std::string kind = GENERATE("chaos", "chaos-most");
  const uint64_t seed = GENERATE(range(1, 9));
  CAPTURE(kind, seed);
  const RunReport report =
      Play(kind,
           std::string(seed % 2 == 0 ? "nodes 5\n" : "") +
               "write 3 writers, 1..2000 B, 300/s\nread 2 readers\nevery 400ms swap to " + kind +
               "\nsometimes crash any for 20..300ms, 1/s\nsometimes cut any for 0.1..0.5s, "
               "0.5/s\n3s end\n",
           seed, /*faulty=*/true);
  CHECK(report.why.empty());
  CHECK(report.acked > 100);
}

TEST_CASE("Protocols: one that routes as the sequencer does is as fast") {
  const std::string rest =
      absl::StrCat(", 5/9\nnodes 9\ncpu 200us\nwarmup 500ms\n2s end\nwrite 16 B, 64 outstanding, ",
                   GENERATE(4, 16), " writers");
  CHECK(Play("star-most" + rest, "").figures.writes().all.rate() >
        0.9 * Play("sequencer" + rest, "").figures.writes().all.rate());
}

TEST_CASE("Protocols: a member keeps a parcel that was overtaken") {
  const measure::Figures figures =
      Play("relays-most, led by 1",
           "nodes 5\nwrite 4 writers, 8 KiB, 200/s\n0s slow 5 by 20ms\nwarmup 300ms\n1300ms end\n")
          .figures;
  for (size_t node = 0; node < 5; ++node) CHECK(figures.hosts.at(node).written > 190 * 8192);
  CHECK(Relays<2>::overtaken > 0);
}

TEST_CASE("Protocols: a member that returns does not wait for parcels that were dropped") {
  const std::string away = GENERATE("1s refuse 1 | 3 for 150ms", "1s kill 3 for 100ms");
  CHECK(Play("star-most, led by 1", away + "\n1500ms pause 2\n3s end\nexpect pause < 100ms\n")
            .why.empty());
}

TEST_CASE("Protocols: an acknowledgement that is lost with its reply is sent again") {
  // The last record reaches the last member at about 1.03 s, whose reply then waits for the disk.
  const int at = GENERATE(range(1010, 1070, 4));
  CAPTURE(at);
  CHECK(Play("echo, on 1 2 3, led by 1",
             absl::StrCat("delay 10ms\ndisks 5ms\nwrite 1 writer, 1/s\n", at,
                          "ms refuse 2 | 3 for 1ms\n1900ms end\n"
                          "expect segments <= 1\nexpect max < 400ms\n"))
            .why.empty());
}

TEST_CASE("Protocols: one sees the write quorum, the commit point and who is reachable") {
  OperatorWorld world(1, 3, lifecycle::OfKind("star-most"));
  world.Append();
  world.nodes.RunFor(seconds(2));
  CHECK(Star::seen == "2 1 +++-");
  world.nodes.Crash(world.OpenNeeds().some_of.at(2).node.value());
  world.Append();
  world.nodes.RunFor(seconds(2));
  CHECK(Star::seen == "2 2 ++--");
}

TEST_CASE("Protocols: the simulator explains a stall") {
  const auto [kind, load, text] = GENERATE(table<std::string, std::string, std::string>(
      {{"mute", "100 B", "has stored it, but its Ack has not reached member 0"},
       {"mute-most", "100 B", "which needs 2 acknowledgements"},
       {"forgetful-most", "100 B", "has delivered no Parcel to member 2"},
       {"hoarder", "1000 KiB", "exceed the memory limit"}}));
  const RunReport report = Play(kind, "write 1 writer, " + load + ", 50/s\n2s end\n");
  CHECK(report.rule == "stall");
  CHECK_THAT(report.why, Contains(text));
}

TEST_CASE("Protocols: a definite error fails a run, also during a fault") {
  const auto [kind, text] = GENERATE(table<std::string, std::string>(
      {{"thrower", "on member 0: it threw an exception: oops"},
       {"timid-most", "it threw an exception: unreachable"},
       {"overshooter-most", "it sent to member 3, but the last member is 2"},
       {"thief-most", "that another Replicator was given"}}));
  const RunReport report =
      Play(kind + ", led by 1",
           "write 1 writer, 50/s\n1ms kill 3 for 2s\n1s swap to " + kind + "\n3s end\n");
  CHECK(report.rule == "protocol error");
  CHECK_THAT(report.why, Contains(text));
}

TEST_CASE("Protocols: the simulator checks their invariants") {
  const RunReport report = Play("strict-most", "1s end\n");
  CHECK(report.rule == "protocol error");
  CHECK_THAT(report.why, Contains("too far"));
}

TEST_CASE("Protocols: the successor does not depend on the member that failed") {
  const std::string kind = GENERATE("chain", "chain-most", "careful", "careful-most");
  const std::string fault = GENERATE("crash 1", "crash 2", "crash 3", "cut 1 | 2 for 4s",
                                     "cut 2 | 3 for 4s", "disk 2 hangs for 4s", "pause 2 for 4s");
  CAPTURE(kind, fault);
  CHECK(Play(kind + ", on 1 2 3, led by 1",
             "write 1 writer, 100/s\nread 1 reader\n1s " + fault +
                 "\n4s end\nexpect no failed appends\nexpect pause < 1500ms\n")
            .why.empty());
}

TEST_CASE("Protocols: a relay that cannot forward moves back") {
  CHECK(Play("chain-most, on 1 2 3 4 5, led by 1",
             "nodes 5\nwrite 1 writer, 50/s\n1s cut 2 | 3 4 5\n8s end\nexpect segments <= 2\n")
            .why.empty());
}

TEST_CASE("Protocols: a member behind a dead one does not starve") {
  OperatorWorld world(1, 5, lifecycle::OfKind("chain-most"));
  world.Append();
  world.nodes.RunFor(seconds(1));
  const NodeId relay = world.OpenNeeds().some_of.at(3).node;
  world.nodes.Kill(relay.value());
  for (int i = 0; i < 8; ++i) {
    world.Append();
    world.nodes.RunFor(seconds(1));
  }
  CHECK(world.OpenNeeds().some_of.at(4).node == relay);
  CHECK(world.log->known_chain()->segments().size() == 2);
}

TEST_CASE("Protocols: repeated messages keep no sealed segment busy") {
  OperatorWorld world(1, 3, lifecycle::OfKind("gossip"));
  world.Append();
  REQUIRE(world.user.Run(world.log->Reconfigure("raft", "a test")).ok());
  world.nodes.RunFor(seconds(30));
  CHECK(std::exchange(Gossip::rounds, 0) > 0);
  world.nodes.RunFor(seconds(1));
  CHECK(Gossip::rounds == 0);
}

TEST_CASE("Protocols: a long route over a long distance does not stall") {
  const std::string kind = GENERATE("careful, 5/5", "chain-most, 3/5");
  CHECK(Play(kind, "nodes 5\ndelay 100ms\nwrite 2 writers, 100/s\nread 1 reader\n8s end\n")
            .why.empty());
}

TEST_CASE("Protocols: a member that returns gets the records that it missed") {
  OperatorWorld world(1, 3, lifecycle::OfKind(GENERATE("chain", "chain-most")));
  world.Append();
  world.nodes.Crash(3);
  world.Append();
  world.nodes.Start(3);
  world.nodes.RunFor(seconds(5));
  world.Append();
  world.nodes.RunFor(seconds(400));
  world.Append();
  CHECK(world.OpenNeeds().some_of.size() == 3);
  const client::ClusterView view = world.user.Run(client::Look(*world.user.cluster, {}));
  const size_t wanted = world.OpenNeeds().min_in_sync > 0 ? 2 : 3;
  CHECK(StoredReplicas(world.nodes, {1, 2, 3})
            .FindUnderReplicated(view.logs[0], Lsn(3), wanted)
            .empty());
  world.CheckAll();
}

TEST_CASE("Protocols: a node without the type refuses a swap, and is left out of a failover") {
  uint64_t starts = 0;
  NodeWorld nodes(1, 4, [&starts] {
    auto kinds = server::HostableKinds();
    if (starts == 4) kinds[0] = loglets::NewSequencerHostable();
    return kinds;
  });
  nodes.OnStart([&starts](uint64_t node, env::SimEnv&) { starts = node; });
  nodes.StartAll();
  REQUIRE(nodes.AwaitJoined());
  Person user(nodes, "user");
  user.Connect(1);
  virtuallog::SharedLog* log = user.Run(user.cluster->CreateLog("a")).value();
  virtuallog::ReconfigureRequest request;
  request.kind = GENERATE("chain", "chain-most");
  request.reason = "a test";
  request.allow_fewer_copies = true;
  const Version version = log->chain_version();
  CHECK_THAT(Message(user.Run(log->Reconfigure(request))),
             Contains("node 4 lacks the loglet type"));
  REQUIRE(user.Run(log->AppendAt(Lsn(0), {"x"})).ok());
  CHECK(log->chain_version() == version);
  CHECK(user.Run(user.cluster->CreateLog("b", lifecycle::OfKind(request.kind))).ok());
  nodes.Kill(4);
  if (request.kind == "chain-most")
    CHECK_THAT(Message(user.Run(log->Reconfigure(request))), Contains("node 4 is unreachable"));
  nodes.Start(4);
  request.placement.nodes = {NodeId(1), NodeId(2), NodeId(3)};
  REQUIRE(user.Run(log->Reconfigure(request)).ok());
  nodes.Crash(1);
  REQUIRE(user.Run(log->AppendAt(Lsn(1), {"y"})).ok());
  nodes.RunFor(seconds(200));
  const client::ClusterView view = user.Run(client::Look(*user.cluster, {}));
  CHECK(std::ranges::count(client::NodesWithCopies(view.logs[0].open_segment()->needs),
                           NodeId(4)) == 0);
  CHECK(view.logs[0].open_segment()->index < SegmentIndex(6));
}

}  // namespace

}  // namespace vlog::testing::protocols

// What no chain holds any more leaves the disks of the nodes, and stays away.
#include <catch2/catch.hpp>

#include "client/cluster.h"
#include "loglets/electing/wire.h"
#include "loglets/sequencer/wire.h"
#include "sim/world/node_world.h"

namespace vlog::testing::node_sweep_test {
namespace {

using std::chrono::seconds;

// Three nodes and a client with one log.
struct Swept {
  explicit Swept(uint64_t seed, server::SweepBounds bounds = {}) : w(seed) {
    w.SetSweep(bounds);
    w.StartAll();
    REQUIRE(w.AwaitJoined());
    image = std::make_unique<env::SimDiskImage>(w.world);
    env = std::make_shared<env::SimEnv>(w.world, *image, "c1", &w.fabric);
    client::ClusterOptions options;
    for (uint64_t node = 1; node <= 3; ++node) options.seeds.push_back(NodeWorld::AddressOf(node));
    auto connected = Run(client::Cluster::ConnectOn(env, std::move(options)));
    REQUIRE(connected.ok());
    cluster = *std::move(connected);
    auto opened = Run(cluster->OpenOrCreateLog("a", client::NewLog()));
    REQUIRE(opened.ok());
    log = *opened;
  }
  ~Swept() { env->Crash(); }

  template <typename T>
  T Run(Task<T> task) {
    return *RunTask<T>(w.world, *env, std::move(task));
  }
  void Append(int records, size_t bytes) {
    std::unique_ptr<virtuallog::Appender> appender = log->NewAppender();
    for (int i = 0; i < records; ++i) {
      REQUIRE(Run(appender->Append(std::string(bytes, 'x'))).ok());
    }
    RunTask<Status>(w.world, *env, Closed(appender.get()));
  }
  static Task<Status> Closed(virtuallog::Appender* appender) {
    co_await appender->Close();
    co_return absl::OkStatus();
  }
  void Reconfigure(std::string kind = "") {
    virtuallog::ReconfigureRequest request;
    request.kind = std::move(kind);
    request.reason = "test";
    REQUIRE(Run(log->Reconfigure(std::move(request))).ok());
  }
  // The segment indexes that a node has anything of.
  std::set<uint64_t> Segments(uint64_t node) {
    std::set<uint64_t> segments;
    server::NodeStatus status = w.node(node)->status();
    for (const auto& row : status.loglets) segments.insert(row.loglet.id.segment.value());
    return segments;
  }

  // Seals a loglet on a node, whether or not it exists.
  StatusOr<loglets::sequencer::ServerAnswer> Seal(uint64_t node, LogletId id, int attempts = 20) {
    loglets::sequencer::SealRequest request;
    request.disk = w.node(node)->identity().disk;
    rpc::Message message = loglets::sequencer::Encode(id, request);
    StatusOr<rpc::Reply> reply = absl::UnavailableError("not asked yet");
    for (int attempt = 0; attempt < attempts && !reply.ok();
         ++attempt) {  // it may have just restarted
      rpc::Call call(loglets::sequencer::kSealMethod, message.header, rpc::Payload(),
                     w.world.now() + seconds(5));
      reply = Run(cluster->nodes().peers().To(NodeId(node))->Run(std::move(call)));
      if (!reply.ok() && attempts > 1) w.RunFor(std::chrono::milliseconds(200));
    }
    if (!reply.ok()) return reply.status();
    return loglets::sequencer::DecodeServerAnswer(reply->header, reply->payload);
  }

  NodeWorld w;
  std::unique_ptr<env::SimDiskImage> image;
  std::shared_ptr<env::SimEnv> env;
  std::unique_ptr<client::Cluster> cluster;
  virtuallog::SharedLog* log = nullptr;
};

TEST_CASE("Dead ranges: what a chain passes over stays passed over, whatever comes next") {
  using virtuallog::Chain;
  auto made = [](uint64_t id) {
    virtuallog::Proposal proposal;
    proposal.id = ProposalId(id);
    proposal.kind = "k";
    return proposal;
  };
  auto covered = [](const Chain& chain) {
    std::set<uint64_t> indexes;
    for (const auto& [from, to] : virtuallog::DeadRanges(chain)) {
      CHECK(from < to);
      for (uint64_t i = from.value(); i < to.value(); ++i) CHECK(indexes.insert(i).second);
    }
    return indexes;
  };
  Chain chain = Chain::Begin(made(1), WallTime());
  CHECK(covered(chain).empty());
  chain = *chain.Extend(SegmentIndex(0), Lsn(5), made(2), WallTime());
  CHECK(covered(chain).empty());
  chain = *chain.Extend(SegmentIndex(1), Lsn(5), made(3), WallTime());  // 1 was empty
  CHECK(covered(chain) == std::set<uint64_t>{1});
  chain = *chain.Extend(SegmentIndex(2), Lsn(9), made(4), WallTime());
  CHECK(covered(chain) == std::set<uint64_t>{1});
  chain = chain.Truncate(Lsn(5), ProposalId(5));
  CHECK(covered(chain) == std::set<uint64_t>{0, 1});
  chain = chain.Truncate(Lsn(9), ProposalId(6));
  CHECK(covered(chain) == std::set<uint64_t>{0, 1, 2});
}

TEST_CASE("Node: what was trimmed or replaced while empty leaves all disks, the rest stays") {
  for (uint64_t seed = 1; seed <= 3; ++seed) {
    CAPTURE(seed);
    Swept s(seed);
    s.Append(12, 1 << 20);
    s.Reconfigure();  // 0 -> 1
    s.Append(1, 10);
    s.Reconfigure();  // 1 -> 2
    s.Reconfigure();  // 2 was empty -> 3
    s.Append(1, 10);
    s.w.RunFor(seconds(5));
    for (uint64_t node = 1; node <= 3; ++node) {
      CHECK(s.Segments(node) == std::set<uint64_t>{0, 1, 3});
    }
    std::map<uint64_t, size_t> files;
    for (uint64_t node = 1; node <= 3; ++node)
      files[node] = s.w.node(node)->journal().segment_count();
    StatusOr<Lsn> trimmed = s.Run(s.log->Trim(Lsn(12)));
    REQUIRE(trimmed.ok());
    CHECK(*trimmed == Lsn(12));
    // One node is away while the others sweep.
    s.w.Crash(2);
    s.w.RunFor(seconds(5));
    s.w.Start(2);
    REQUIRE(s.w.AwaitJoined());
    s.w.RunFor(seconds(15));
    for (uint64_t node = 1; node <= 3; ++node) {
      CAPTURE(node);
      CHECK(s.Segments(node) == std::set<uint64_t>{1, 3});
      CHECK(s.w.node(node)->journal().segment_count() < files[node]);
    }
    // The log is as it was.
    s.Append(1, 10);
    CHECK(*s.Run(s.log->CheckTail()) == Lsn(15));
  }
}

TEST_CASE("Node: one that was cut off for a moment learns what it missed, though nobody tells it") {
  Swept s(8);
  s.Append(1, 10);
  REQUIRE(s.w.RunUntil([&] { return s.Segments(3).contains(0); }));
  s.w.fabric.Isolate({NodeWorld::Host(3)});
  s.Reconfigure();
  REQUIRE(s.Run(s.log->Trim(Lsn(1))).ok());
  s.w.RunFor(seconds(1));
  s.w.fabric.HealAll();
  // No chain changes any more: the register is read after a while.
  s.w.RunFor(std::chrono::minutes(4));
  CHECK_FALSE(s.Segments(3).contains(0));
}

TEST_CASE("Node: a dropped loglet is not made again by whoever still asks for it") {
  Swept s(7);
  s.Append(1, 10);
  std::shared_ptr<const virtuallog::Chain> old = s.log->known_chain();
  LogletId id{"a", old->last().index, old->last().made.id};
  auto params = loglets::sequencer::DecodeParams(old->last().made.params);
  REQUIRE(params.ok());
  s.Reconfigure();
  REQUIRE(s.Run(s.log->Trim(Lsn(1))).ok());
  s.w.RunFor(seconds(5));
  for (bool restarted : {false, true}) {
    CAPTURE(restarted);
    for (uint64_t node = 1; node <= 3; ++node) {
      if (restarted) {
        s.w.Crash(node);
        s.w.Start(node);
        REQUIRE(s.w.AwaitJoined());
      }
      CHECK_FALSE(s.Segments(node).contains(0));
      // A seal makes a loglet that is unknown: not this one.
      auto answer = s.Seal(node, id);
      REQUIRE(answer.ok());
      CHECK(answer->word.code == loglets::sequencer::ServerCode::kGone);
      CHECK_FALSE(s.Segments(node).contains(0));
    }
  }
}

TEST_CASE("Node: of loglets that somebody made up a few stay, and logs keep all of theirs") {
  server::SweepBounds bounds;
  bounds.strangers = 5;
  bounds.forget_after = seconds(30);
  Swept s(11, bounds);
  s.Append(1, 10);
  for (uint64_t i = 0; i < 20; ++i) {
    LogletId id{"nobody" + std::to_string(i), SegmentIndex(0), ProposalId(1 + i)};
    if (i == 7) id = {"a", SegmentIndex(999), ProposalId(1)};
    REQUIRE(s.Seal(1, id).ok());
  }
  auto strangers = [&] {
    size_t count = 0;
    for (const auto& row : s.w.node(1)->status().loglets) {
      count += row.loglet.id.log != "a" || row.loglet.id.segment == SegmentIndex(999);
    }
    return count;
  };
  s.w.RunFor(seconds(20));
  CHECK(strangers() == 20);
  s.w.RunFor(std::chrono::minutes(4));
  CHECK(strangers() == 5);
  // Nothing forbids a log of that name.
  CHECK(s.Run(s.cluster->OpenOrCreateLog("nobody3", client::NewLog())).ok());
  s.Append(1, 10);
  CHECK(*s.Run(s.log->CheckTail()) == Lsn(2));
}

TEST_CASE("Node: a flood of made up loglets ends, and logs that exist go on meanwhile") {
  server::SweepBounds bounds;
  bounds.strangers = 5;
  bounds.most_strangers = 20;
  bounds.forget_after = seconds(60);
  Swept s(14, bounds);
  s.Append(1, 10);
  s.w.RunFor(seconds(5));
  auto flood = [&](uint64_t from) {
    size_t taken = 0;
    for (uint64_t i = from; i < from + 40; ++i) {
      LogletId id{"nobody" + std::to_string(i), SegmentIndex(0), ProposalId(1 + i)};
      taken += s.Seal(1, id, 1).ok();
    }
    return taken;
  };
  CHECK(flood(0) == 20);
  CHECK(flood(100) == 0);
  s.Reconfigure("raft");
  s.Reconfigure("sequencer");
  s.Append(1, 10);
  CHECK(*s.Run(s.log->CheckTail()) == Lsn(2));
  CHECK(s.Segments(1).contains(2));
  // Once they are gone there is room again.
  s.w.RunFor(std::chrono::minutes(6));
  CHECK(flood(200) == 15);
}

TEST_CASE("Node: sequencers that were asked for and never used are swept where there are many") {
  server::SweepBounds bounds;
  bounds.strangers = 5;
  bounds.forget_after = seconds(30);
  Swept s(12, bounds);
  s.Append(1, 10);
  std::string params = s.log->known_chain()->last().made.params;
  NodeId home = loglets::sequencer::DecodeParams(params)->sequencer.node;
  for (uint64_t i = 0; i < 20; ++i) {
    loglets::sequencer::SequencerRequest request;
    request.loglet = {"nobody" + std::to_string(i), SegmentIndex(0), ProposalId(1 + i)};
    request.params = params;
    rpc::Call call(loglets::sequencer::kPrepareMethod, loglets::sequencer::Encode(request).header,
                   rpc::Payload(), s.w.world.now() + seconds(5));
    REQUIRE(s.Run(s.cluster->nodes().peers().To(home)->Run(std::move(call))).ok());
  }
  auto sequencers = [&] {
    size_t count = 0;
    for (const auto& row : s.w.node(home.value())->status().loglets) {
      count += row.loglet.role == "sequencer";
    }
    return count;
  };
  CHECK(sequencers() == 21);
  s.w.RunFor(std::chrono::minutes(4));
  CHECK(sequencers() == 6);
  s.Append(1, 10);
  CHECK(*s.Run(s.log->CheckTail()) == Lsn(2));
}

// Votes on loglets that nobody made, and then all their voters start again: nobody knows any more
// who could seal them, so they stay. They must not keep out logs that are made later.
TEST_CASE("Node: votes that stay for ever do not count against what comes after a restart") {
  server::SweepBounds bounds;
  bounds.strangers = 5;
  bounds.most_strangers = 20;
  bounds.forget_after = std::chrono::hours(1);
  Swept s(15, bounds);
  s.Reconfigure("raft");
  std::string params = s.log->known_chain()->last().made.params;
  auto flood = [&](uint64_t from) {
    size_t taken = 0;
    for (uint64_t i = from; i < from + 30; ++i) {
      loglets::electing::ReplicaRequest request;
      request.loglet = {"nobody" + std::to_string(i), SegmentIndex(0), ProposalId(1 + i)};
      request.disk = s.w.node(1)->identity().disk;
      request.params = params;
      request.wait = std::chrono::milliseconds(500);
      rpc::Call call(rpc::kRaftLogletBase + loglets::electing::kCampaignVerb,
                     loglets::electing::Encode(request).header, rpc::Payload(),
                     s.w.world.now() + seconds(5));
      taken += s.Run(s.cluster->nodes().peers().To(NodeId(1))->Run(std::move(call))).ok();
    }
    return taken;
  };
  CHECK(flood(0) < 30);
  CHECK_FALSE(s.Run(s.cluster->OpenOrCreateLog("later", client::NewLog())).ok());
  for (uint64_t node = 1; node <= 3; ++node) s.w.Crash(node);
  for (uint64_t node = 1; node <= 3; ++node) s.w.Start(node);
  REQUIRE(s.w.AwaitJoined());
  s.w.RunFor(seconds(10));
  CHECK(s.Run(s.cluster->OpenOrCreateLog("later", client::NewLog())).ok());
  CHECK(flood(100) < 30);
}

// Their replicas have voted, and a vote is not forgotten before the loglet is sealed.
TEST_CASE("Node: elected loglets that no log has are sealed, then swept, where there are many") {
  for (bool raft : {true, false}) {
    CAPTURE(raft);
    server::SweepBounds bounds;
    bounds.strangers = 5;
    bounds.forget_after = seconds(30);
    Swept s(13, bounds);
    s.Reconfigure(raft ? "raft" : "paxos");
    s.Append(1, 10);
    std::string params = s.log->known_chain()->last().made.params;
    rpc::Method base = raft ? rpc::kRaftLogletBase : rpc::kPaxosLogletBase;
    for (uint64_t i = 0; i < 20; ++i) {
      loglets::electing::ReplicaRequest request;
      request.loglet = {"nobody" + std::to_string(i), SegmentIndex(0), ProposalId(1 + i)};
      request.disk = s.w.node(1)->identity().disk;
      request.params = params;
      request.wait = seconds(3);
      rpc::Call call(base + loglets::electing::kCampaignVerb,
                     loglets::electing::Encode(request).header, rpc::Payload(),
                     s.w.world.now() + seconds(5));
      REQUIRE(s.Run(s.cluster->nodes().peers().To(NodeId(1))->Run(std::move(call))).ok());
    }
    auto strangers = [&] {
      size_t count = 0;
      for (const auto& row : s.w.node(1)->status().loglets) count += row.loglet.id.log != "a";
      return count;
    };
    CHECK(strangers() == 20);
    s.w.RunFor(std::chrono::minutes(6));
    CHECK(strangers() == 5);
    s.Append(1, 10);
    CHECK(*s.Run(s.log->CheckTail()) == Lsn(2));
  }
}

}  // namespace
}  // namespace vlog::testing::node_sweep_test

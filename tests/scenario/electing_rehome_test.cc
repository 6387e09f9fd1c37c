// Sealed Raft and Paxos loglets are moved: members die for good, come back, lose their disks, and
// so do those who move them.
#include <catch2/catch.hpp>

#include "loglets/electing/copy_state_core.h"
#include "loglets/paxos/paxos_kind.h"
#include "loglets/raft/raft_kind.h"
#include "scenario/electing_world.h"

namespace vlog::testing::electing_rehome_test {
namespace {

using loglets::Loglet;
using loglets::Rehomed;
using loglets::RehomeRequest;
using loglets::Sealed;
using loglets::electing::CopyState;
using loglets::electing::Member;
using loglets::electing::Params;
using loglets::electing::ReplicaKind;
using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr uint64_t kSeeds = 6;

// Members on nodes 1 to 3 of five; node 1 leads first.
struct Scene {
  Scene(uint64_t seed, const ReplicaKind& kind, uint64_t nodes = 5, uint64_t members = 3)
      : w(seed, nodes, kind) {
    w.options().rehome.chunk_bytes = 64;
    client = w.NewClient("c1");
    loglets::ProposeRequest request;
    for (uint64_t node = 1; node <= members; ++node) request.wish.nodes.emplace_back(node);
    request.wish.sequencer = NodeId(1);
    params = *w.Run(*client, client->kind->ProposeParams(request));
    REQUIRE(w.Run(*client, client->kind->Prepare(w.id, params)).ok());
    log = w.Open(*client, params);
    copies = kind.copies;
  }
  // Batches of 1 to 3 records of writer 1.
  void Fill(uint64_t batches) {
    for (uint64_t i = 0; i < batches; ++i) {
      auto count = static_cast<uint32_t>(1 + i % 3);
      REQUIRE(w.Append(*log, 1, records, count).ok());
      records += count;
    }
  }
  void Seal() {
    StatusOr<Sealed> sealed = w.Run(*client, log->Seal("s"));
    INFO(sealed.status().ToString());
    REQUIRE(sealed.ok());
    end = sealed->tail;
  }
  RehomeRequest Request() {
    RehomeRequest request;
    request.id = w.id;
    request.params = params;
    request.end = end;
    return request;
  }
  StatusOr<Rehomed> Rehome() { return w.Run(*client, client->kind->Rehome(Request())); }
  // The same, and takes over what came of it.
  Rehomed MustRehome() {
    StatusOr<Rehomed> rehomed = Rehome();
    INFO(rehomed.status().ToString());
    REQUIRE(rehomed.ok());
    params = rehomed->params;
    return *rehomed;
  }
  std::vector<uint64_t> Nodes() {
    std::vector<uint64_t> nodes;
    Params decoded = *loglets::electing::DecodeParams(params);
    for (const Member& each : decoded.members) nodes.push_back(each.replica.node.value());
    return nodes;
  }
  // All records from `from` on are read by a new handle.
  void CheckAll(uint64_t from = 0) { CheckAll(params, from); }
  void CheckAll(const std::string& as, uint64_t from = 0) {
    std::shared_ptr<Loglet> now = w.Open(*client, as, end);
    StatusOr<std::vector<std::string>> all = w.ReadAll(*client, *now, from, end.value());
    INFO(all.status().ToString());
    REQUIRE(all.ok());
    REQUIRE(all->size() == end.value() - from);
    for (size_t i = 0; i < all->size(); ++i) CHECK((*all)[i] == "w1." + std::to_string(from + i));
  }
  // Its copy; an empty one if it has none.
  const CopyState& Copy(uint64_t node) {
    static const CopyState none;
    std::string key = loglets::electing::ReplicaStreamKey(copies, w.id);
    storage::Stream* stream = w.node(node)->journal->streams().Find(key);
    return stream == nullptr ? none : static_cast<const CopyState&>(*stream->state);
  }

  ElectingWorld w;
  std::unique_ptr<KindClient> client;
  std::string params;
  std::string copies;
  std::shared_ptr<Loglet> log;
  uint64_t records = 0;
  Offset end;
};

template <typename Run>
void ForEachKind(Run run, uint64_t seeds = kSeeds) {
  for (const ReplicaKind& kind :
       {loglets::raft::RaftReplicaKind(), loglets::paxos::PaxosReplicaKind()}) {
    for (uint64_t seed = 1; seed <= seeds; ++seed) {
      CAPTURE(kind.name, seed);
      run(kind, seed);
    }
  }
}

TEST_CASE("Sealed: what was sealed is read from whichever member is left alone, after restarts") {
  ForEachKind([](const ReplicaKind& kind, uint64_t seed) {
    Scene s(seed, kind, 3);
    s.Fill(10);
    s.Seal();
    for (uint64_t node : {1, 2, 3}) s.w.CrashNode(node);
    s.w.RestartNode(1 + seed % 3);
    REQUIRE(s.w.AwaitNodes());
    s.CheckAll();
  });
}

TEST_CASE("Electing rehome: what a member had that is gone for good comes to another, whole") {
  ForEachKind([](const ReplicaKind& kind, uint64_t seed) {
    Scene s(seed, kind);
    uint64_t victim = 1 + seed % 3;
    s.Fill(40);
    s.Seal();
    s.w.CrashNode(victim);
    bool wiped = seed % 2 == 0;
    if (wiped) s.w.WipeNode(victim);
    s.w.RunFor(seconds(2));
    std::string before = s.params;
    Rehomed rehomed = s.MustRehome();
    CHECK(rehomed.bytes > 0);
    std::vector<uint64_t> nodes = s.Nodes();
    uint64_t comes = wiped ? victim : 4;
    CHECK(nodes[victim - 1] == comes);
    CHECK(rehomed.what.find(wiped ? "has another disk" : "does not answer") != std::string::npos);
    CHECK(s.Copy(comes).whole());
    CHECK(s.MustRehome().bytes == 0);  // a repeat finds all of it there
    s.CheckAll(before);                // by a handle that knows nothing of it
    // The new one alone has all that any of them has, and after a restart as well.
    for (uint64_t node : nodes) s.w.CrashNode(node);
    s.w.RestartNode(comes);
    REQUIRE(s.w.AwaitNodes());
    s.CheckAll();
    std::shared_ptr<Loglet> stale = s.w.Open(*s.client, s.params);
    CHECK(s.w.Run(*s.client, stale->CheckTail())->sealed);
  });
}

TEST_CASE("Electing rehome: all members go, one after the other, and the last copy has it all") {
  ForEachKind([](const ReplicaKind& kind, uint64_t seed) {
    Scene s(seed, kind, 6);
    s.Fill(20);
    s.Seal();
    for (uint64_t node : {1, 2, 3}) {
      s.w.CrashNode(node);
      s.w.RunFor(seconds(1));
      s.MustRehome();
    }
    CHECK(s.Nodes() == std::vector<uint64_t>{4, 5, 6});
    s.w.CrashNode(4 + seed % 3);
    s.CheckAll();
    std::shared_ptr<Loglet> moved = s.w.Open(*s.client, s.params, s.end);
    CHECK(s.w.Run(*s.client, moved->Trim(Offset(7)))->value() == 7);
    s.CheckAll(7);
  });
}

TEST_CASE("Electing rehome: a member that was away at the end gets what it missed, by its peers") {
  ForEachKind([](const ReplicaKind& kind, uint64_t seed) {
    Scene s(seed, kind);
    s.Fill(10);
    s.w.CrashNode(3);
    s.Fill(20);
    s.Seal();
    s.w.RunFor(seconds(5));  // nobody waits for it any more
    s.w.RestartNode(3);
    REQUIRE(s.w.AwaitNodes());
    s.w.RunFor(seconds(2));
    Rehomed rehomed = s.MustRehome();
    CHECK(rehomed.what.empty());
    CHECK(rehomed.bytes == 0);  // as a replica, not as a copy
    s.w.CrashNode(1);
    s.w.CrashNode(2);
    s.CheckAll();
  });
}

// Of five members node 5 was away at the end, and three of the others lost their disks.
void LoseQuorum(Scene& s, uint64_t batches) {
  s.w.CrashNode(5);
  s.Fill(batches);
  s.Seal();
  for (uint64_t node : {2, 3, 4}) {
    s.w.CrashNode(node);
    s.w.WipeNode(node);
  }
  s.w.RestartNode(1);  // it led
  s.w.RestartNode(5);
  REQUIRE(s.w.AwaitNodes());
  s.w.RunFor(seconds(2));
}

TEST_CASE("Electing rehome: where no quorum is left a member that was away gets the rest as well") {
  ForEachKind([](const ReplicaKind& kind, uint64_t seed) {
    Scene s(seed, kind, 5, 5);
    s.Fill(10);
    LoseQuorum(s, 20);
    s.MustRehome();
    CHECK(s.Nodes() == std::vector<uint64_t>{1, 2, 3, 4, 5});
    for (uint64_t last : {2, 5}) {
      CAPTURE(last);
      for (uint64_t node = 1; node <= 5; ++node) s.w.CrashNode(node);
      s.w.RestartNode(last);
      REQUIRE(s.w.AwaitNodes());
      s.w.RunFor(seconds(5));  // connections are made again
      s.CheckAll();
    }
  });
}

TEST_CASE("Raft rehome: until its copy is whole a member shows what it has as a replica") {
  for (uint64_t seed = 1; seed <= kSeeds; ++seed) {
    CAPTURE(seed);
    Scene s(seed, loglets::raft::RaftReplicaKind(), 5, 5);
    s.Fill(30);
    uint64_t applied = s.records;
    s.w.RunFor(milliseconds(200));
    s.Fill(1);  // tells all that what is before is decided
    s.w.RunFor(milliseconds(200));
    LoseQuorum(s, 20);
    std::unique_ptr<KindClient> mover = s.w.NewClient("c2");
    auto lost = StartTask(mover->env, mover->kind->Rehome(s.Request()));
    REQUIRE(s.w.Until([&] { return s.Copy(5).tail() > Offset(); }));
    mover.reset();
    REQUIRE(s.Copy(5).tail() < Offset(applied));
    for (uint64_t node = 1; node <= 4; ++node) s.w.CrashNode(node);
    std::shared_ptr<Loglet> now = s.w.Open(*s.client, s.params, s.end);
    StatusOr<std::vector<std::string>> all = s.w.ReadAll(*s.client, *now, 0, applied);
    INFO(all.status().ToString());
    REQUIRE(all.ok());
  }
}

TEST_CASE("Electing rehome: what is trimmed stays trimmed, to the record, and is not copied") {
  ForEachKind([](const ReplicaKind& kind, uint64_t seed) {
    Scene s(seed, kind);
    s.Fill(20);
    s.Seal();
    uint64_t to = seed == kSeeds ? s.end.value() : 3 * seed + seed % 3;
    std::shared_ptr<Loglet> knows = s.w.Open(*s.client, s.params, s.end);
    REQUIRE(s.w.Run(*s.client, knows->Trim(Offset(to))).ok());
    s.w.CrashNode(3);
    s.MustRehome();
    CHECK(s.Nodes() == std::vector<uint64_t>{1, 2, 4});
    CHECK(s.Copy(4).trim_point() == Offset(to));
    CHECK(s.Copy(4).whole());
    s.w.CrashNode(1);
    s.w.CrashNode(2);
    std::shared_ptr<Loglet> moved = s.w.Open(*s.client, s.params, s.end);
    CHECK(absl::IsOutOfRange(s.w.Run(*s.client, moved->Read(Offset(to - 1), s.end, 100)).status()));
    if (to < s.end.value()) s.CheckAll(to);
  });
}

TEST_CASE("Electing rehome: a trim that comes in between counts on the new members as well") {
  ForEachKind(
      [](const ReplicaKind& kind, uint64_t seed) {
        Scene s(seed, kind);
        s.Fill(60);
        s.Seal();
        s.w.CrashNode(3);
        auto rehomed = StartTask(s.client->env, s.client->kind->Rehome(s.Request()));
        s.w.RunFor(milliseconds(4 * seed));
        std::shared_ptr<Loglet> knows = s.w.Open(*s.client, s.params, s.end);
        StatusOr<Offset> trimmed = s.w.Run(*s.client, knows->Trim(Offset(50)));
        REQUIRE(trimmed.ok());
        REQUIRE(s.w.Until([&] { return rehomed->has_value(); }));
        INFO((*rehomed)->status().ToString());
        REQUIRE((*rehomed)->ok());
        s.params = (**rehomed)->params;
        CHECK(s.Copy(4).whole());
        s.CheckAll(50);
      },
      2 * kSeeds);
}

TEST_CASE("Electing rehome: whoever moves it may die anywhere, and the next one goes on") {
  int repeated = 0;
  int saved = 0;
  ForEachKind(
      [&](const ReplicaKind& kind, uint64_t seed) {
        Scene s(seed, kind);
        s.Fill(60);
        s.Seal();
        s.w.CrashNode(2);
        std::unique_ptr<KindClient> first = s.w.NewClient("c2");
        auto lost = StartTask(first->env, first->kind->Rehome(s.Request()));
        s.w.RunFor(milliseconds(4 * seed));
        if (!lost->has_value()) ++repeated;
        first.reset();
        if (seed % 3 == 0) s.w.RestartNode(4);
        REQUIRE(s.w.AwaitNodes());
        bool some = s.Copy(4).tail() > Offset();
        Rehomed rehomed = s.MustRehome();
        CHECK(s.Nodes() == std::vector<uint64_t>{1, 4, 3});
        if (some) {
          ++saved;
          CHECK(rehomed.bytes < 60 * 20);
        }
        s.w.CrashNode(1);
        s.w.CrashNode(3);
        s.CheckAll();
      },
      3 * kSeeds);
  CHECK(repeated > 5);
  CHECK(saved > 5);
}

TEST_CASE("Electing rehome: two who move it at once both come to an end, and each home has all") {
  ForEachKind([](const ReplicaKind& kind, uint64_t seed) {
    Scene s(seed, kind);
    s.Fill(40);
    s.Seal();
    s.w.CrashNode(2);
    std::unique_ptr<KindClient> other = s.w.NewClient("c2");
    RehomeRequest request = s.Request();
    if (seed % 2 == 0) request.policy.candidates = {NodeId(5)};
    auto second = StartTask(other->env, other->kind->Rehome(request));
    auto first = StartTask(s.client->env, s.client->kind->Rehome(s.Request()));
    REQUIRE(s.w.Until([&] { return first->has_value() && second->has_value(); }));
    REQUIRE((*first)->ok());
    REQUIRE((*second)->ok());
    CHECK(((**first)->params != (**second)->params) == (seed % 2 == 0));
    s.w.CrashNode(1);
    s.w.CrashNode(3);
    s.CheckAll((**first)->params);
    s.CheckAll((**second)->params);
  });
}

TEST_CASE("Electing rehome: one that was dropped is not made again, and copies go with it") {
  ForEachKind(
      [](const ReplicaKind& kind, uint64_t seed) {
        Scene s(seed, kind);
        s.Fill(5);
        s.Seal();
        s.w.CrashNode(2);
        s.MustRehome();
        CHECK(s.Copy(4).whole());
        for (uint64_t node : {1, 3, 4, 5}) {
          auto& host = *s.w.node(node)->host;
          Task<Status> dropping = host.Drop("races", SegmentIndex(0), SegmentIndex(5));
          REQUIRE(RunTask(s.w.world, s.w.env(node), std::move(dropping))->ok());
        }
        s.w.RunFor(milliseconds(100));
        CHECK_FALSE(s.Copy(4).begun());
        CHECK(s.w.node(4)->host->Loglets().empty());
        CHECK(absl::IsFailedPrecondition(s.Rehome().status()));
      },
      1);
}

TEST_CASE("Electing rehome: a silent member keeps its place where it is to, or nobody can come") {
  ForEachKind(
      [](const ReplicaKind& kind, uint64_t seed) {
        Scene s(seed, kind, 3);
        s.Fill(5);
        s.Seal();
        std::string before = s.params;
        s.w.CrashNode(3);
        CHECK(s.MustRehome().what.empty());
        CHECK(s.params == before);
        s.w.CrashNode(2);
        CHECK(absl::IsUnavailable(s.Rehome().status()));
        Scene wide(seed, kind);
        wide.Fill(5);
        wide.Seal();
        wide.w.CrashNode(3);
        RehomeRequest request = wide.Request();
        request.replace_silent = false;
        CHECK(wide.w.Run(*wide.client, wide.client->kind->Rehome(request))->params == wide.params);
        request.replace_silent = true;
        request.only_plan = true;
        auto planned = wide.w.Run(*wide.client, wide.client->kind->Rehome(request));
        CHECK(planned->what == "node 3 does not answer, node 4 takes its place");
        CHECK_FALSE(wide.Copy(4).begun());
        request.only_plan = false;
        request.give_up = [] { return true; };
        CHECK(absl::IsCancelled(
            wide.w.Run(*wide.client, wide.client->kind->Rehome(request)).status()));
      },
      1);
}

TEST_CASE("Electing rehome: records that nobody has any more are lost, with their range") {
  ForEachKind(
      [](const ReplicaKind& kind, uint64_t seed) {
        Scene s(seed, kind);
        s.Fill(5);
        s.Seal();
        for (uint64_t node : {1, 2, 3}) {
          s.w.CrashNode(node);
          s.w.WipeNode(node);
        }
        s.w.RunFor(seconds(1));
        Status lost = s.Rehome().status();
        INFO(lost.ToString());
        CHECK(absl::IsDataLoss(lost));
        CHECK(Message(lost).find(absl::StrCat("[0, ", s.end.value(), ")")) != std::string::npos);
      },
      1);
}

TEST_CASE("Race 55: a copy that is half filled tells no tail to a client with the old chain") {
  ForEachKind([](const ReplicaKind& kind, uint64_t seed) {
    Scene s(seed, kind);
    s.Fill(30);
    s.Seal();
    s.w.CrashNode(3);
    RehomeRequest plan = s.Request();
    plan.only_plan = true;
    Params params =
        *loglets::electing::DecodeParams(s.w.Run(*s.client, s.client->kind->Rehome(plan))->params);
    params.first_leader = NodeId(4);
    std::unique_ptr<KindClient> mover = s.w.NewClient("c2");
    StartTask(mover->env, mover->kind->Rehome(s.Request()));
    REQUIRE(s.w.Until([&] { return s.Copy(4).tail() > Offset(); }));
    mover->env.Crash();
    for (uint64_t node : {1, 2}) s.w.CrashNode(node);
    std::shared_ptr<Loglet> stale = s.w.Open(*s.client, loglets::electing::EncodeParams(params));
    CHECK(absl::IsUnavailable(s.w.Run(*s.client, stale->CheckTail()).status()));
  });
}

}  // namespace
}  // namespace vlog::testing::electing_rehome_test

// The invariants of an archive while keepers crash and pause, and the store misbehaves:
//   1. Nodes delete only what the chain calls evicted, and that is in the store.
//   2. The published commits alone describe every LSN exactly once.
//   3. A store error is never shown as a gap.
#include "scenario/archive_world.h"
#include "scenario/full_size.h"

namespace vlog::testing::archive_faults_test {
namespace {

const std::vector<std::string> kKinds = {"raft", "sequencer", "paxos"};
const std::vector<std::string> kAllKinds = server::NamesOf(server::HostableKinds());

uint64_t NodeOfHost(const std::string& host) {
  for (uint64_t node : {1, 2, 3}) {
    if (host == NodeWorld::Host(node)) return node;
  }
  return 0;
}

// The node stops soon after its request, so also during the change of the chain that follows it.
void Strike(ArchiveWorld& world, uint64_t node, bool crash) {
  env::SimWorld& sim = world.nodes.world;
  Instant soon = sim.now() + std::chrono::microseconds(sim.RandomBelow(2) * sim.RandomBelow(6000));
  sim.StartTimer(world.bucket->life, soon, [&world, &sim, node, crash] {
    if (!world.nodes.IsUp(node)) return;
    if (!crash) return sim.Pause(world.nodes.env(node).life(), sim.now() + seconds(8));
    world.nodes.Crash(node);
    sim.StartTimer(world.bucket->life, sim.now() + seconds(6),
                   [&world, node] { world.nodes.Start(node); });
  });
}

// False once the run makes fewer requests than `step`.
bool StrikeAtStep(uint64_t step, bool crash) {
  CAPTURE(step, crash);
  ArchiveWorld world(step);
  world.bucket->conditional = step % 2 == 0;
  world.TurnOn();
  uint64_t requests = 0;
  world.bucket->hook = [&](const std::string& host, const std::string&) {
    if (++requests == step) Strike(world, NodeOfHost(host), crash);
    return Duration(0);
  };
  for (uint64_t round = 0; round < 6; ++round) {
    world.Append(3);
    world.Swap(kKinds[round % 3]);
    if (round == 3) world.Trim(11);
    world.nodes.RunUntil([&, until = world.nodes.world.now() + seconds(2)] {
      return world.nodes.world.now() >= until;
    });
    if (requests >= step) world.CheckStore(0);
  }
  world.bucket->hook = nullptr;
  world.nodes.RunFor(seconds(9));
  world.Append(1);
  world.ArchiveNow();
  world.CheckStore(0);
  world.CheckReads(11);
  REQUIRE(world.Verify().empty());
  return requests >= step;
}

TEST_CASE("Archive: the keeper crashes after each request to the store", "[sweep]") {
  uint64_t step = 1;
  while (StrikeAtStep(step, /*crash=*/true)) step += AtFullSize() ? 1 : 3;
  CHECK(step > 60);
}

TEST_CASE("Archive: the keeper pauses after each request to the store, and goes on after another",
          "[sweep]") {
  uint64_t step = 1;
  while (StrikeAtStep(step, /*crash=*/false)) step += AtFullSize() ? 1 : 3;
  CHECK(step > 60);
}

TEST_CASE("Archive: the keeper crashes while it trims evicted records, and another finishes it") {
  for (uint64_t steps = 0, after = 0; after < 3; steps += 8) {
    CAPTURE(steps);
    ArchiveWorld world(1);
    for (const std::string& kind : kKinds) {
      world.Append(3);
      world.Swap(kind);
    }
    world.TurnOn(virtuallog::kForever, /*local_for=*/seconds(2));
    world.ArchiveNow();
    uint64_t keeper = world.Kept().keeper.value();
    world.log->WatchChain();
    REQUIRE(
        world.nodes.RunUntil([&] { return world.log->known_chain()->keeping()->evicted > Lsn(); }));
    for (uint64_t step = 0; step < steps; ++step) world.nodes.world.Step();
    after += world.log->known_chain()->segments().size() == 1;
    world.nodes.Crash(keeper);
    world.CheckReads(0);
    world.nodes.RunFor(seconds(10));
    CHECK(world.Kept().evicted == Lsn(9));
    CHECK(world.log->known_chain()->first_lsn() == Lsn(9));
    world.CheckStore(0);
  }
}

// What the model knows of the log and its table.
struct Model {
  uint64_t trim_point = 0;
  uint64_t table_begin = 0;
};

void TurnOffAndOn(ArchiveWorld& world, Model* model) {
  KeepRequest off = RequestTo(KeepRequest::What::kArchiveOff, world.Kept().archive->table);
  off.force = true;
  (void)world.Retry([&] { return world.log->AskKeeper(off); });
  model->trim_point = world.Retry([&] { return world.log->TrimPoint(); })->value();
  model->table_begin = model->trim_point;
  world.TurnOn();
}

void TakeRandomStep(ArchiveWorld& world, Model* model) {
  env::SimWorld& sim = world.nodes.world;
  uint64_t draw = sim.RandomBelow(100);
  if (draw < 35) {
    world.Append(1 + static_cast<int>(sim.RandomBelow(6)), 1 + 20 + sim.RandomBelow(900));
  } else if (draw < 50) {
    world.Swap(kAllKinds[sim.RandomBelow(kAllKinds.size())]);
  } else if (draw < 58) {
    uint64_t to = sim.RandomBelow(world.written.size() + 1);
    model->trim_point = std::max(model->trim_point, to);
    REQUIRE(world.Trim(to) == Lsn(model->trim_point));
  } else if (draw < 68 && world.nodes.IsUp(1) && world.nodes.IsUp(2) && world.nodes.IsUp(3)) {
    Strike(world, std::max<uint64_t>(world.Kept().keeper.value(), 1), sim.Chance(0.5));
  } else if (draw < 71) {
    world.MoveClocks(hours(26));
  } else if (draw < 73) {
    world.nodes.RunFor(seconds(10));  // every node is needed for a new table
    TurnOffAndOn(world, model);
  } else if (draw < 74) {
    world.nodes.RunFor(seconds(10));
    (void)world.Retry([&] { return world.user.cluster->DeleteLog("a"); });
    world.Create();
    *model = Model();
    world.TurnOn();
  } else if (draw < 78) {
    bool recalls = draw < 77;
    (void)world.Retry([&] {
      return world.Transfer(recalls ? KeepRequest::What::kRecall : KeepRequest::What::kRepair);
    });
    world.CheckReads(model->trim_point);
    model->table_begin = model->trim_point;
    world.TurnOn();
  } else if (draw < 89) {
    world.CheckReads(model->trim_point);
  } else {
    world.CheckStore(model->table_begin);
  }
  world.nodes.RunFor(milliseconds(sim.RandomBelow(1500)));
}

TEST_CASE("Archive: a store that loses replies, beside crashes, swaps, trims, off and delete") {
  for (uint64_t seed = 1; seed <= 40; ++seed) {
    CAPTURE(seed);
    ArchiveWorld world(seed);
    world.bucket->conditional = seed % 2 == 0;
    world.TurnOn();
    world.bucket->unreliable = 0.04;
    Model model;
    for (int step = 0; step < 80; ++step) TakeRandomStep(world, &model);
    world.bucket->unreliable = 0;
    world.ArchiveNow();
    world.CheckStore(model.table_begin);
    world.CheckReads(model.trim_point);
    REQUIRE(world.Verify().empty());
  }
}

TEST_CASE("Archive: a reader at the edge of an eviction sees no gap") {
  ArchiveWorld world(1);
  world.TurnOn();
  for (int round = 0; round < 4; ++round) {
    world.Append(5);
    world.ArchiveNow();
    Lsn last(world.written.size() - 1);
    for (int after = 0; after<20; after += world.log->known_chain()->keeping()->evicted> last) {
      std::unique_ptr<virtuallog::Reader> reader = world.log->NewReader(last);
      auto item = world.user.Run(reader->Next());
      REQUIRE(item.ok());
      REQUIRE_FALSE(item->gap.has_value());
    }
  }
}

TEST_CASE("Archive: a sweep leaves the file of an upload in flight, and deletes that of a loser") {
  for (bool loses : {false, true}) {
    CAPTURE(loses);
    NodeWorld nodes(1);
    Bucket bucket(nodes.world);
    Embedded home(nodes, bucket);
    virtuallog::SharedLog* log = *home.Run(home.directory->OpenLog("a", true));
    REQUIRE(home.Run(log->SetArchive({"cold"})).ok());
    bucket.refused = {"embedded"};  // the test drives two archivers in place of the keeper
    for (uint64_t lsn = 0; lsn < 2; ++lsn) REQUIRE(home.Run(log->AppendAt(Lsn(lsn), {"r"})).ok());
    auto slow = DriverOf(bucket, SmallLimits(), "slow")(*home.env, nullptr);
    auto other = DriverOf(bucket, SmallLimits(), "other")(*home.env, nullptr);
    int requests = 0;
    bucket.hook = [&](const std::string& host, const std::string& object) {
      bool read_back = host == "slow" && object.ends_with(".parquet") && ++requests == 2;
      return read_back ? Duration(minutes(1)) : Duration(0);
    };
    WallTime now = home.env->WallNow();
    Outcome<Status> upload = StartTask(*home.env, slow->Upload(log, {{{1, Lsn(2)}}}, now));
    REQUIRE(nodes.RunUntil([&] { return requests == 2; }));
    if (loses) REQUIRE(home.Run(other->Upload(log, {{{1, Lsn(1)}}}, now)).ok());
    REQUIRE(home.Run(other->Maintain(log, {now.unix_millis + 1'000'000'000})).ok());
    nodes.RunFor(minutes(2));
    CHECK((*upload)->code() == (loses ? absl::StatusCode::kAborted : absl::StatusCode::kOk));
    CHECK(bucket.Named("/data/").size() == 1);
    bucket.refused.clear();
    REQUIRE(home.Run(log->ArchiveNow()).ok());
    KeepRequest verify = RequestTo(KeepRequest::What::kVerify);
    verify.from = Lsn();
    CHECK(home.Run(log->AskKeeper(verify))->notes.empty());
    home.env->Crash();
  }
}

TEST_CASE("Archive: a node is killed with two uploads in flight, and more waiting") {
  ArchiveWorld world(1);
  std::map<std::string, int> uploads;
  world.bucket->hook = [&uploads](const std::string& host, const std::string& object) {
    if (!object.ends_with(".parquet")) return Duration(0);
    ++uploads[host];
    return Duration(seconds(20));
  };
  std::vector<virtuallog::SharedLog*> logs;
  for (int i = 0; i < 12; ++i) {
    logs.push_back(
        world.log =
            world.user.Run(world.user.cluster->OpenOrCreateLog(absl::StrCat("b", i))).value());
    REQUIRE(world.user.Run(world.log->AppendAt(Lsn(), {"r"})).ok());
    world.TurnOn();
  }
  uint64_t busy = 0;
  REQUIRE(world.nodes.RunUntil([&] {
    busy = busy % 3 + 1;
    return uploads[world.nodes.env(busy).ProcessName()] >= 2;
  }));
  world.nodes.RunFor(seconds(5));
  CHECK(uploads[world.nodes.env(busy).ProcessName()] == 2);
  world.nodes.Kill(busy);
  world.bucket->hook = nullptr;
  world.nodes.RunFor(minutes(2));
  world.written = {{0, "r"}};
  for (virtuallog::SharedLog* log : logs) {
    world.log = log;
    CHECK(world.Kept().evicted == Lsn(1));
    world.CheckReads(0);
  }
}

}  // namespace
}  // namespace vlog::testing::archive_faults_test

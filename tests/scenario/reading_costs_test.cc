// What reading costs, in round trips and in bytes.
#include "scenario/reading_world.h"
#include "smr/replica.h"

namespace vlog::testing::reading {
namespace {

constexpr Duration kTrip = milliseconds(100);

double Trips(Duration time) { return std::chrono::duration<double>(time) / kTrip; }

double MedianTrips(std::vector<Duration> times) {
  std::ranges::sort(times);
  return Trips(times.at(times.size() / 2));
}

Follower& FarFollower(World& world) {
  world.nodes.fabric.AddDelay("reader", "", kTrip / 2);
  return world.NewFollower("reader");
}

TEST_CASE("Reading: a distant reader has a record half a round trip after its acknowledgement") {
  const std::string kind = GENERATE(Kinds());
  const Duration pause = milliseconds(GENERATE(5, 500));
  CAPTURE(kind, pause);
  World world(kind);
  Follower& follower = FarFollower(world);
  follower.by_position = GENERATE(false, true);
  follower.Start();
  for (const Instant end = world.now() + seconds(4); world.now() < end; world.nodes.RunFor(pause))
    world.Send();
  world.CatchUp(follower);
  std::vector<Duration> lags;
  for (size_t i = 0; i < world.acked.size(); ++i)
    lags.push_back(follower.times[i] - world.acked[i]);
  CHECK(MedianTrips(lags) <= 0.6);
}

TEST_CASE("Reading: a distant reader that is behind gets 3.6 MB a round trip") {
  const std::string kind = GENERATE(Kinds());
  CAPTURE(kind);
  World world(kind);
  world.Write(300, 200'000);
  Follower& follower = FarFollower(world);
  follower.Start();
  world.CatchUp(follower);
  CHECK(40 / Trips(follower.times.back() - follower.times[99]) >= 3.6);
  CHECK(world.nodes.fabric.TrafficOf("reader").received < 62'000'000);
}

TEST_CASE("Reading: catching up over 40 segments takes at most 10 round trips") {
  const std::string kind = GENERATE(Kinds());
  CAPTURE(kind);
  World world(kind);
  for (int segment = 0; segment < 40; ++segment) {
    world.Write(5);
    world.Swap(kind);
  }
  Follower& follower = FarFollower(world);
  follower.Start();
  CHECK(Trips(world.CatchUp(follower)) <= 10);
}

struct NoState final : smr::SmallMachine {
  std::string Apply(const smr::Entry& /*entry*/) override { return ""; }
  [[nodiscard]] std::string Save() const override { return ""; }
  Status Restore(std::string_view /*saved*/) override { return absl::OkStatus(); }
};

struct Site {
  Site(World& world, const std::string& host)
      : person(world.Join(host)),
        replica(person
                    .Run(smr::Replica::Start(*person.Run(person.cluster->OpenLog("a")).value(),
                                             machine, {}))
                    .value()) {}
  Site(const Site&) = delete;
  Site& operator=(const Site&) = delete;
  ~Site() { person.env->Crash(); }

  Task<bool> Call(bool reads) {
    const Instant began = person.env->scheduler().Now();
    Status done;
    if (reads) done = co_await replica->Sync(Instant::Max());
    if (!reads) done = (co_await replica->Propose(command, Instant::Max())).status();
    if (done.ok()) times.push_back(person.env->scheduler().Now() - began);
    co_return done.ok();
  }

  Person& person;
  NoState machine;
  std::unique_ptr<smr::Replica> replica;
  const std::string command = std::string(1000, 'x');
  std::vector<Duration> times;
};

void InRegions(NodeWorld& nodes) {
  nodes.fabric.SetZoneDelay("east", kTrip / 2, kTrip / 2);
  nodes.SetZones([](uint64_t node) { return std::array{"east", "west", "north"}.at(node - 1); });
  for (const char* host : {"west", "south"}) nodes.fabric.SetZone(host, host);
}

TEST_CASE("Reading: a command or a linearizable read beside a follower in another region") {
  const std::string kind = GENERATE(Kinds());
  const bool reads = GENERATE(false, true);
  const bool alone = reads && GENERATE(false, true);
  CAPTURE(kind, reads, alone);
  World world(kind, false, InRegions);
  Site east(world, "east");
  Site west(world, "west");
  for (int i = 0; i < 150; ++i) {
    if (!alone) StartTask(*east.person.env, east.Call(false));
    world.nodes.RunFor(milliseconds(7 + i % 13));
    StartTask(*west.person.env, west.Call(reads));
    world.nodes.RunFor(milliseconds(12));
  }
  world.nodes.RunFor(seconds(1));
  REQUIRE(west.times.size() == 150);
  CHECK(MedianTrips(west.times) <= (reads && kind != "raft" && kind != "paxos" ? 1.2 : 2.2));
}

TEST_CASE("Reading: connecting and opening a small replica from afar") {
  const std::string kind = GENERATE(Kinds());
  const std::string host = GENERATE("west", "south");
  CAPTURE(kind, host);
  World world(kind, false, InRegions);
  Site east(world, "east");
  for (int i = 10; i > 0; --i) StartTask(*east.person.env, east.Call(false));
  world.nodes.RunFor(seconds(3));
  const Instant began = world.now();
  const Site far(world, host);
  // Two more are the handshakes of TCP, with the seed and then with all nodes.
  CHECK(Trips(world.now() - began) - 2 <= 10);
}

TEST_CASE("Reading: the only writer of a state machine does not get its commands back") {
  World world(GENERATE(Protocols()));
  Site site(world, "site");
  for (int i = 0; i < 1000; ++i) REQUIRE(site.person.Run(site.Call(false)));
  CHECK(world.Stats().pushed_bytes < 100'000);
}

}  // namespace

}  // namespace vlog::testing::reading

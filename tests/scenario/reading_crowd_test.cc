// Many readers of one log, and one reader of many logs.
#include "scenario/full_size.h"
#include "scenario/reading_world.h"
#include "virtuallog/read_window_core.h"

namespace vlog::testing::reading {
namespace {

TEST_CASE("Reading in a crowd: all continue after a swap, a killed node and a full restart",
          "[crowd]") {
  const bool tls = GENERATE(false, true);
  const size_t count = AtFullSize() ? 1000 : 100;
  CAPTURE(tls);
  World world(tls ? "raft" : "sequencer", tls);
  // Every second one stops after its first record.
  for (size_t i = 0; i < count; ++i)
    world.NewFollower(absl::StrCat("reader", i)).Start(i % 2 == 0 ? 1 : UINT64_MAX);
  world.Write(1);
  world.nodes.RunFor(seconds(1));
  world.Write(20, 10'000);
  world.nodes.RunFor(seconds(9));
  CHECK(world.Stats().streams == count / 2);
  CHECK(world.Stats().pushed_bytes < count / 2 * (201'000 + virtuallog::ReadWindow::kUsual));
  for (Follower& each : world.followers) {
    if (each.ended->has_value()) each.Start();
  }
  auto all_go_on = [&] {
    world.Write(3);
    for (const Follower& each : world.followers) world.CatchUp(each);
  };
  all_go_on();
  world.Swap(tls ? "sequencer" : "paxos");
  all_go_on();
  world.nodes.Kill(1);
  all_go_on();
  for (uint64_t node : {2, 3}) world.nodes.Kill(node);
  world.nodes.RunFor(milliseconds(500));
  world.nodes.StartAll();
  all_go_on();
  world.nodes.RunFor(seconds(5));
  CHECK(world.Stats().streams == count);
}

TEST_CASE("Reading in a crowd: a process that follows many logs has a bounded read-ahead",
          "[crowd]") {
  const size_t count = AtFullSize() ? 5000 : 1100;
  World world("sequencer");
  Person& user = *world.user;
  std::vector<virtuallog::SharedLog*> logs;
  logs.reserve(count);
  for (size_t i = 0; i < count; ++i)
    logs.push_back(user.Run(user.cluster->CreateLog(absl::StrCat("log", i), {})).value());
  for (virtuallog::SharedLog* log : logs) world.followers.emplace_back(*log, Lsn()).Start();
  world.nodes.RunFor(seconds(1));
  CHECK(world.Stats().streams == count);
  CHECK(ReadAheadOf(user) <= virtuallog::ReadWindow::kProcess);
  for (size_t i = 0; i < logs.size(); i += 20) {
    REQUIRE(user.Run(logs[i]->AppendAt(Lsn(), {"0 " + std::string(200'000, 'x')})).ok());
    REQUIRE(ReadAheadOf(user) <= virtuallog::ReadWindow::kProcess);
  }
  world.nodes.RunFor(seconds(1));
  CHECK(std::cmp_equal(std::ranges::count(world.followers, 1, &Follower::next), count / 20));
}

}  // namespace

}  // namespace vlog::testing::reading

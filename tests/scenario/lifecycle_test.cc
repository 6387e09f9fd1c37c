// Random schedules of lifecycle events under one client that lives through all of them.
// VLOG_LIFECYCLE_SEEDS=FIRST-LAST chooses the seeds.
#include "scenario/lifecycle.h"

#include <catch2/catch.hpp>
#include <cstdlib>
#include <random>

#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"

namespace vlog::testing::lifecycle {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr std::array<const char*, 3> kLogletTypes = {"sequencer", "raft", "paxos"};

class Schedule {
 public:
  explicit Schedule(uint64_t seed)
      : random_(seed),
        world_(seed, seed % 2 == 0 ? 3 : 1, OfKind(kLogletTypes[seed % 3]), seconds(15)),
        nodes_(world_.nodes) {
    for (; next_node_ <= (seed % 2 == 0 ? 3 : 1); ++next_node_) members_.push_back(next_node_);
  }

  void Run() {
    world_.Append();
    for (int step = 0; step < 10; ++step) {
      Act();
      for (uint64_t left = Below(3); left > 0; --left) world_.Append();
      nodes_.RunFor(milliseconds(Below(3000)));
    }
    AwaitClean();
    world_.CheckAll();
  }

 private:
  uint64_t Below(uint64_t bound) { return random_() % bound; }
  uint64_t AnyMember() { return members_[Below(members_.size())]; }
  uint64_t OtherThan(uint64_t node) { return members_[members_[0] == node ? 1 : 0]; }

  bool ClientKnowsOtherThan(uint64_t node) {
    return std::any_of(members_.begin(), members_.end(), [&](uint64_t other) {
      return other != node && world_.user.cluster->members().nodes.contains(NodeId(other));
    });
  }

  // Operators repeat a command that was refused or interrupted.
  void Insist(Operation operation, uint64_t node, uint64_t seed) {
    Status done = Operate(nodes_, seed, operation, node);
    for (int attempt = 0; attempt < 5 && !done.ok(); ++attempt) {
      nodes_.RunFor(seconds(3));
      done = Operate(nodes_, seed, operation, node);
    }
    INFO(history_ << ": " << done.ToString());
    REQUIRE(done.ok());
  }

  // The status must become clean, and a clean status must be true.
  void AwaitClean() {
    std::string problems = "not asked";
    for (int look = 0; look < 40 && !problems.empty(); ++look) {
      nodes_.RunFor(seconds(3));
      (void)world_.user.Run(world_.log->CheckTail());
      problems = Problems(world_);
    }
    INFO(history_);
    REQUIRE(problems == "");  // NOLINT(readability-container-size-empty): shows them
    nodes_.RunFor(seconds(1));
    REQUIRE(FewestStoredReplicas(world_, members_) >= std::min<size_t>(3, members_.size()));
  }

  void Restart(uint64_t node) {
    nodes_.SetPeers(node, members_);
    nodes_.Start(node);
    REQUIRE(nodes_.AwaitJoined());
  }

  void Act() {
    uint64_t node = AnyMember();
    uint64_t event = Below(8);
    bool redundant = members_.size() >= 3;
    if (event <= 1 && members_.size() < 5) {
      Note("add", next_node_);
      StartEmpty(nodes_, next_node_, node);
      Insist(client::Undrain, next_node_, next_node_);
      members_.push_back(next_node_++);
    } else if (event == 2 && members_.size() > 1) {
      bool dead = redundant && Below(2) == 0;
      Note(dead ? "remove dead" : "remove", node);
      if (dead) AwaitClean();
      // An idle client refreshes its members once a minute, and must know one that stays.
      if (!ClientKnowsOtherThan(node)) nodes_.RunFor(seconds(61));
      if (dead) nodes_.Crash(node);
      Insist(members_.size() > 3 ? Remove : RemoveAnyway, node, OtherThan(node));
      nodes_.Crash(node);
      std::erase(members_, node);
    } else if (event == 3 && redundant) {
      Note("drain", node);
      Insist(client::Drain, node, node);
      world_.Append();
      Insist(client::Undrain, node, node);
    } else if (event == 4 && redundant) {
      Note("replace", node);
      AwaitClean();
      nodes_.Crash(node);
      world_.Append();
      StartEmpty(nodes_, node, OtherThan(node));
      Insist(client::ReplaceDisk, node, OtherThan(node));
    } else if (event == 5) {
      Note("crash", node);
      bool writes = redundant && world_.OpenNeeds().some_of.size() >= 3;
      nodes_.Crash(node);
      if (writes) world_.Append();
      nodes_.RunFor(seconds(Below(25)));
      Restart(node);
    } else {
      Note("swap", 0);
      (void)world_.user.Run(world_.log->Reconfigure(kLogletTypes[Below(3)], "a test"));
    }
    Note("ok", 0);
  }

  void Note(const std::string& event, uint64_t node) {
    history_ += event + (node == 0 ? "" : " " + std::to_string(node)) + ", ";
    UNSCOPED_INFO(history_);
  }

  std::mt19937_64 random_;
  OperatorWorld world_;
  NodeWorld& nodes_;
  std::vector<uint64_t> members_;
  uint64_t next_node_ = 1;
  std::string history_;
};

std::pair<uint64_t, uint64_t> LifecycleSeeds() {
  const char* text = std::getenv("VLOG_LIFECYCLE_SEEDS");  // NOLINT(concurrency-mt-unsafe)
  std::pair<std::string, std::string> ends = absl::StrSplit(text == nullptr ? "1-24" : text, '-');
  std::pair<uint64_t, uint64_t> seeds;
  REQUIRE(absl::SimpleAtoi(ends.first, &seeds.first));
  REQUIRE(absl::SimpleAtoi(ends.second, &seeds.second));
  return seeds;
}

TEST_CASE("Lifecycle: after random membership changes every record has its replicas") {
  uint64_t seed =
      GENERATE(Catch::Generators::range(LifecycleSeeds().first, LifecycleSeeds().second + 1));
  CAPTURE(seed);
  Schedule(seed).Run();
}

}  // namespace
}  // namespace vlog::testing::lifecycle

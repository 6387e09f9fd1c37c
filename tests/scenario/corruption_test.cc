// Corruption on running nodes: the scrubber, repairs, and the evidence before a replica is dropped.
#include <catch2/catch.hpp>

#include "absl/strings/match.h"
#include "client/rehome.h"
#include "client/scrub.h"
#include "scenario/lifecycle.h"

namespace vlog::testing::corruption_test {
namespace {

using namespace lifecycle;
using std::chrono::minutes;
using std::chrono::seconds;

// Records of 20 KB, which a striped log keeps in its stripes.
struct Scene : OperatorWorld {
  explicit Scene(client::NewLog made, uint64_t count = 3)
      : OperatorWorld(1, count, std::move(made)) {
    Write(6);
  }

  void Write(int count) {
    for (int i = 0; i < count; ++i) {
      acknowledged.push_back(
          absl::StrCat("<record ", acknowledged.size(), ">", std::string(20000, '.')));
      REQUIRE(user.Run(appender->Append(acknowledged.back())).ok());
    }
    nodes.RunFor(seconds(1));
  }

  // Every copy of the record on the node. Returns how many there are.
  int Flip(uint64_t node, int record) {
    std::string mark = absl::StrCat("<record ", record, ">");
    int copies = 0;
    for (const std::string& file : nodes.image(node).names()) {
      std::string data = nodes.image(node).contents(file);
      for (size_t at = data.find(mark); at != std::string::npos; at = data.find(mark, at + 1)) {
        nodes.image(node).FlipBit(file, at + 100 + flips);
        ++copies;
      }
    }
    ++flips;
    return copies;
  }
  client::ScrubProgress Verify() {
    return user.Run(client::ScrubNodes(*user.cluster, 0, [](auto&) {}, {}));
  }
  server::JournalStatus Journal(uint64_t node) { return nodes.node(node)->status().journal; }
  void CheckProblem(const std::string& text) {
    std::string problems = Problems(*this);
    CAPTURE(problems, log->known_chain()->last().made.kind);
    CHECK(absl::StrContains(problems, text));
  }
  void Restart(uint64_t node) {
    nodes.Crash(node);
    nodes.Start(node);
    REQUIRE(nodes.AwaitJoined());
    Problems(*this);  // the user finds out that its connections are gone
  }

  uint64_t flips = 0;
};

client::NewLog OnFirstNode(const std::string& kind) {
  client::NewLog made = OfKind(kind);
  made.placement.nodes = {NodeId(1)};
  made.policy = loglets::Policy{kind, 1, 1, 0, {NodeId(1)}};
  return made;
}

TEST_CASE("Corruption: it is logged, counted, shown, remembered and repaired, also in a patch") {
  Scene scene(OfKind(GENERATE("sequencer", "ledger", "isr", "striped", "raft", "paxos")));
  for (int copies = 1; copies <= 2; ++copies) {
    REQUIRE(scene.Flip(3, 2) == copies);
    CHECK(scene.Verify().at(NodeId(3)).found == 1);
    CHECK(absl::StrContains(scene.nodes.log(), "found corrupt entries in the journal"));
    if (copies == 1) {
      scene.Restart(3);
      CHECK_FALSE(scene.nodes.node(3)->status().lost_votes);
      CHECK(scene.Journal(3).damaged == 1);
      scene.CheckProblem("node 3 has corrupt records");
    }
    scene.nodes.RunFor(minutes(1));
    CHECK(scene.Journal(3).damaged == 0);
    CHECK_FALSE(absl::StrContains(Problems(scene), "node 3"));
  }
  scene.Flip(1, 2);
  scene.Flip(2, 2);
  scene.CheckAll();
}

TEST_CASE("Corruption: a replica with eight patches survives a kill") {
  Scene scene(OfKind(GENERATE("sequencer", "raft")));
  for (int copies = 1; copies <= 8; ++copies) {
    REQUIRE(scene.Flip(3, 2) == copies);
    scene.Verify();
    scene.nodes.RunFor(minutes(1));
  }
  scene.Restart(3);
  CHECK(scene.Journal(3).damaged == 0);
  scene.Flip(1, 2);
  scene.Flip(2, 2);
  scene.CheckAll();
}

TEST_CASE("Corruption: an entry with the records of many writers is repaired") {
  Scene scene(OfKind("sequencer"));
  std::vector<std::unique_ptr<virtuallog::Appender>> writers(64);
  for (auto& each : writers) each = scene.log->NewAppender();
  const uint64_t before = scene.Journal(3).stats.bytes;
  scene.acknowledged.resize(6 + 2 * writers.size());
  for (size_t i = 0; i < 2 * writers.size(); ++i) {
    const std::string record = absl::StrCat("<record ", 100 + i, ">", std::string(88, '.'));
    writers[i % 64]->Append(record, [&scene, record](StatusOr<Lsn> at) {
      scene.acknowledged.at(at.value().value()) = record;
    });
    if (i % 64 == 63) scene.nodes.RunFor(std::chrono::milliseconds(100));
  }
  CHECK((scene.Journal(3).stats.bytes - before) / 128 < 150);
  REQUIRE(scene.Flip(3, 200) == 1);
  CHECK(scene.Verify().at(NodeId(3)).found == 1);
  scene.nodes.RunFor(minutes(1));
  scene.Restart(3);
  scene.nodes.RunFor(seconds(1));  // for the reader to reconnect
  scene.Flip(1, 210);
  scene.Flip(2, 190);
  scene.CheckAll();
  scene.user.env->Crash();
}

TEST_CASE("Corruption: replicas repair each other, around a record that none of them has") {
  Scene scene(OfKind(GENERATE("sequencer", "striped", "raft", "paxos")));
  REQUIRE(scene.user.Run(scene.log->Reconfigure("", "test")).ok());
  for (int node : {1, 2, 3}) {
    scene.Flip(node, 0);
    scene.Flip(node, node);
  }
  scene.Verify();
  scene.nodes.RunFor(minutes(1));
  scene.CheckProblem("has corrupt records");
  for (int node : {1, 2, 3}) CHECK(scene.Flip(node, node) == 2);
}

TEST_CASE("Corruption: a range that can be read again is forgotten") {
  Scene scene(OnFirstNode(GENERATE("sequencer", "raft")));
  scene.Flip(1, 2);
  CHECK(scene.Verify().at(NodeId(1)).status.corrupt_replicas == 1);
  scene.Restart(1);
  scene.flips = 0;
  scene.Flip(1, 2);
  scene.CheckAll();
  CHECK(scene.Verify().at(NodeId(1)).status.corrupt_replicas == 0);
}

TEST_CASE("Corruption: a surplus replica stays while its successor cannot be read",
          "[reaches delete-refused-corrupt]") {
  Scene scene(OnFirstNode(GENERATE("sequencer", "raft")));
  scene.nodes.SetSetting("storage-scrub-every", "0s");
  for (uint64_t node : {2, 3}) scene.Restart(node);
  scene.nodes.RunFor(seconds(30));
  REQUIRE(Operate(scene.nodes, 2, client::Drain, 1).ok());
  REQUIRE(scene.user.Run(client::Rehome(*scene.user.cluster, {}, Ignore)).value().moved == 1);
  REQUIRE(scene.Flip(2, 2) + scene.Flip(3, 2) == 1);
  scene.nodes.RunFor(minutes(3));
  CHECK_FALSE(absl::StrContains(scene.nodes.log(), "deleted a surplus replica"));
  scene.CheckProblem("has corrupt records");
}

TEST_CASE("Corruption: a shrink reads the disks that remain, and not an open descriptor") {
  client::NewLog made = OfKind(GENERATE("sequencer", "raft"));
  made.policy = loglets::Policy{made.kind, 4, 3, 0, {}};
  Scene scene(made, 4);
  scene.Write(500);
  scene.CheckAll();
  scene.nodes.image(1).Truncate("journal/0000000000000001.seg", 0);
  scene.Flip(2, 2);
  scene.Flip(3, 2);
  REQUIRE(Operate(scene.nodes, 1, RemoveAnyway, 4) == absl::OkStatus());
  for (uint64_t node : {2, 3, 4}) scene.nodes.Crash(node);
  CHECK(scene.Flip(1, 2) == 1);
}

TEST_CASE("Corruption: the last voters are verified before the others go") {
  Scene scene(OfKind("sequencer"));
  const std::string file = "journal/0000000000000001.seg";
  SECTION("a corrupt vote is not replayed") {
    scene.nodes.image(1).FlipBit(file, scene.nodes.image(1).contents(file).find("created"));
    for (uint64_t node : {3, 2}) REQUIRE(Operate(scene.nodes, 1, RemoveAnyway, node).ok());
    CHECK(scene.Journal(1).scrub.found == 1);
    for (uint64_t node : {3, 2}) scene.nodes.Crash(node);
    scene.Restart(1);
    CHECK_FALSE(scene.nodes.node(1)->status().lost_votes);
  }
  SECTION("a node that could not start again is not relied on") {
    scene.nodes.image(1).Truncate(GENERATE("journal/meta", "identity"), 0);
    CHECK(
        absl::StrContains(Message(Operate(scene.nodes, 1, RemoveAnyway, 3)), "cannot start again"));
    CHECK(scene.Journal(1).damaged == 1);
  }
  SECTION("a node does not go on in a file that is gone") {
    scene.nodes.image(1).Truncate(file, 0);
    CHECK_FALSE(Operate(scene.nodes, 2, RemoveAnyway, 3).ok());
    CHECK(scene.nodes.node(1)->status().state == server::NodeState::kFailed);
  }
}

TEST_CASE("Scrubber: it starts by itself, keeps its rate and resumes after a restart") {
  Scene scene(OnFirstNode("sequencer"));
  scene.Write(700);
  scene.nodes.SetSetting("storage-scrub-rate", "1MiB");
  REQUIRE(scene.nodes.Stop(1).ok());
  scene.Flip(1, 690);
  scene.Restart(1);
  scene.nodes.RunFor(seconds(70));
  server::ScrubStatus before = scene.Journal(1).scrub;
  CHECK(before.files_done == 2);
  CHECK(before.bytes <= 11 << 20);
  CHECK(before.found == 0);
  scene.Restart(1);
  scene.nodes.RunFor(seconds(8));
  server::ScrubStatus after = scene.Journal(1).scrub;
  CHECK(after.finished == before.begun);
  CHECK(after.bytes < 7 << 20);
  CHECK(after.found == 1);

  // A missing file shows at the next start, although no pass is due.
  REQUIRE(scene.nodes.Stop(1).ok());
  scene.nodes.image(1).Truncate("journal/0000000000000002.seg", 0);
  scene.Restart(1);
  scene.nodes.RunFor(seconds(2));
  CHECK(scene.Journal(1).scrub.found == 1);
  CHECK(scene.Journal(1).scrub.begun == before.begun);
}

TEST_CASE("Scrubber: records that a replica has skipped are no corruption") {
  Scene scene(OfKind("sequencer"));
  scene.nodes.Crash(3);
  scene.Write(50);
  scene.Restart(3);
  scene.Write(5);
  for (const auto& [node, scrub] : scene.Verify()) CHECK(scrub.status.found == 0);
}

TEST_CASE("Parts: stripes that an interrupted move has left behind are under-replicated") {
  Scene scene(OnFirstNode("striped"));
  virtuallog::ReconfigureRequest wider;
  wider.policy = loglets::Policy{"striped", 3, 2, 0, {}};
  REQUIRE(scene.user.Run(scene.log->Reconfigure(wider)).ok());
  virtuallog::RehomeOrder order;
  order.grow = true;
  order.give_up = [&scene] { return scene.log->known_chain()->segments()[0].rehomed.has_value(); };
  REQUIRE(absl::IsCancelled(scene.user.Run(scene.log->Rehome(order)).status()));
  CHECK(Problems(scene) == "it has 1 of the 3 copies that it should have;");
  scene.nodes.RunFor(minutes(1));
  CHECK(Problems(scene).empty());
  CHECK(FewestStoredReplicas(scene, {1, 2, 3}) == 3);
}

TEST_CASE("Parts: an in-sync set that has shrunk below its minimum can be trimmed") {
  client::NewLog made = OfKind("isr");
  made.policy = loglets::Policy{"isr", 5, 5, 0, {}};
  Scene scene(made, 5);
  virtuallog::ReconfigureRequest fewer;
  fewer.policy = loglets::Policy{"isr", 3, 3, 0, {}};
  CHECK(absl::IsInvalidArgument(scene.user.Run(scene.log->Reconfigure(fewer))));
  fewer.allow_fewer_copies = true;
  REQUIRE(scene.user.Run(scene.log->Reconfigure(fewer)).ok());
  for (uint64_t node : {5, 4}) REQUIRE(Operate(scene.nodes, 1, Remove, node) == absl::OkStatus());
  CHECK(scene.user.Run(scene.log->Trim(Lsn(3))).value_or(Lsn()) == Lsn(3));
}

}  // namespace

}  // namespace vlog::testing::corruption_test

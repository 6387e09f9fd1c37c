// The replicas that each operation needs, the guard of swaps, and the quorum across types.
#include "loglets/quorums.h"

#include <catch2/catch.hpp>
#include <fstream>

#include "absl/strings/str_split.h"
#include "client/cluster_admin.h"
#include "client/swap.h"
#include "scenario/lifecycle.h"
#include "sim/runner/experiment.h"
#include "sim/scenario/parse.h"
#include "source_path.h"
#include "virtuallog/swap_guard.h"

namespace vlog::testing::quorums_test {
namespace {

using loglets::Operation;
using std::chrono::seconds;

constexpr std::array<const char*, 6> kAllTypes = {"sequencer", "raft", "paxos",
                                                  "ledger",    "isr",  "striped"};

client::NewLog Replicated(const std::string& kind, uint32_t quorum, uint32_t replicas) {
  client::NewLog made = lifecycle::OfKind(kind);
  made.placement.sequencer = NodeId(1);
  made.policy = {.kind = kind, .copies = replicas, .write_quorum = quorum};
  return made;
}

struct QuorumScene : OperatorWorld {
  QuorumScene(uint64_t count, client::NewLog made) : OperatorWorld(1, count, std::move(made)) {
    Append();
  }

  virtuallog::Chain Chain() { return *user.Run(log->ReadChain()).value(); }
  loglets::Needs Needs() {
    return virtuallog::NeedsOfProposal(user.cluster->factory(), Chain().last().made);
  }
  // As `vlog reconfigure` does it, or else as the libraries do.
  Status Swap(const std::string& kind, bool planned_first) {
    virtuallog::ReconfigureRequest request{.kind = kind};
    if (planned_first) {
      auto plan = user.Run(client::PlanSwap(*user.cluster, "a", {request}));
      if (!plan.ok()) return plan.status();
      if (!plan->refusals.empty()) return absl::UnavailableError(plan->refusals.front());
      request = plan->request;
    }
    return user.Run(log->Reconfigure(request));
  }
};

RunReport RunText(const std::string& text) {
  const StatusOr<scenario::Scenario> parsed = scenario::ParseScenario(text, "test");
  REQUIRE(parsed.status() == absl::OkStatus());
  return RunExperiment(*parsed, 1, {});
}

TEST_CASE("Quorums: the manual's table says what each type needs") {
  std::ifstream page(SourcePath("docs/concepts/guarantees.md"));
  std::map<std::string, std::vector<std::string>> rows;
  for (std::string line; std::getline(page, line);) {
    const std::vector<std::string> cells = absl::StrSplit(line, " | ");
    if (cells.size() == 4) rows[cells[0].substr(2)] = {cells[1], cells[2], cells[3]};
  }
  const std::map<std::string, Operation> operations = {
      {"Append", Operation::kAppend}, {"Tail check", Operation::kTailCheck},
      {"Read", Operation::kRead},     {"Trim", Operation::kTrim},
      {"Seal", Operation::kSeal},     {"Failover", Operation::kFailover}};
  const std::string kind = GENERATE(from_range(kAllTypes));
  const uint32_t quorum = kind == "raft" ? 3 : GENERATE(2U, 3U, 4U);
  const loglets::Needs needs = QuorumScene(5, Replicated(kind, quorum, 5)).Needs();
  const std::map<std::string, size_t> values = {{"W", quorum},
                                                {"N − W + 1", 6 - quorum},
                                                {"max(W, N − W + 1)", std::max(quorum, 6 - quorum)},
                                                {"The minimum", quorum},
                                                {"One", 1}};
  const size_t column = kind == "isr" ? 2 : kind == "raft" || kind == "paxos" ? 1 : 0;
  for (const auto& [name, operation] : operations) {
    CAPTURE(kind, quorum, name);
    const std::string cell = rows.at(name).at(column);
    CHECK(ReplicasNeeded(needs.groups().front(), operation) ==
          values.at(cell.substr(0, cell.find(" |"))));
  }
}

TEST_CASE("Quorums: appends, reads and a failover tolerate the same only with a majority or more") {
  const auto tolerance = [](client::NewLog made, uint64_t down) {
    const auto found =
        ToleranceOf(QuorumScene(5, std::move(made)).Needs(),
                    [down](const loglets::NodeLife& life) { return life.node != NodeId(down); });
    return std::array{found->appends, found->reads, found->failover};
  };
  using Spare = std::array<int64_t, 3>;
  CHECK(tolerance(Replicated("sequencer", 3, 5), 0) == Spare{2, 2, 2});
  CHECK(tolerance(Replicated("sequencer", 2, 5), 0) == Spare{3, 1, 1});
  CHECK(tolerance(Replicated("sequencer", 1, 5), 5) == Spare{3, -1, -1});
  CHECK(tolerance(Replicated("sequencer", 1, 5), 1) == Spare{-1, -1, -1});
  CHECK(tolerance(Replicated("paxos", 2, 5), 5) == Spare{0, 0, 0});
  CHECK(tolerance(Replicated("isr", 3, 5), 1) == Spare{1, 1, 1});
  client::NewLog one_leader = Replicated("paxos", 3, 5);
  one_leader.policy->options = "acceptors=2,3,4,5";
  CHECK(tolerance(one_leader, 0) == Spare{0, 0, 0});
}

TEST_CASE("Quorums: a swap that cannot be sealed is refused, and appends go on") {
  const std::string kind = GENERATE("sequencer", "ledger", "striped");
  const auto [quorum, count] = GENERATE(std::pair(1U, 3U), std::pair(2U, 5U));
  const bool planned_first = GENERATE(false, true);
  CAPTURE(kind, quorum, planned_first);
  QuorumScene scene(count, Replicated(kind, quorum, count));
  for (uint64_t down = 0; down < quorum; ++down) scene.nodes.Kill(count - down);
  const virtuallog::Chain before = scene.Chain();
  const Status refused = scene.Swap("sequencer", planned_first);
  CHECK(absl::IsUnavailable(refused));
  CHECK_THAT(Message(refused), Catch::Contains("the open segment cannot be sealed"));
  CHECK(scene.Chain().last().index == before.last().index);
  CHECK_FALSE(scene.Chain().intent().has_value());
  scene.Append();
  scene.nodes.Start(count);
  scene.nodes.RunFor(seconds(3));
  CHECK(scene.Swap("sequencer", planned_first) == absl::OkStatus());
  scene.Append();
  scene.CheckAll();
}

TEST_CASE("Quorums: neither a claim, a trim nor a swap stops a log that cannot be sealed") {
  const std::string fault = GENERATE("kill 3", "pause 3", "disk 3 hangs");
  const std::string log = GENERATE("ledger, 1/3", "sequencer, 1/3");
  const std::string certificates = GENERATE("", "certificates required\n");
  CAPTURE(fault, log, certificates);
  const RunReport report =
      RunText("log " + log + ", led by 1\nwrite 1 writer, 60 B, 50/s\n" + certificates + "100ms " +
              fault + "\n3s trim\n4s swap to sequencer\n12s end\nexpect pause < 500ms\n");
  CHECK(report.why.empty());
  CHECK(report.swaps == 0);
}

TEST_CASE("Quorums: an idle owner keeps a ledger that cannot be sealed") {
  const std::string fault = GENERATE("kill", "pause");
  const RunReport report = RunText("log ledger, 1/3\nwrite 1 writer, 60 B, 20/s\n4s " + fault +
                                   " 3\n5s load 0.01/s\n75s load 20/s\n85s end\n");
  CHECK(report.why.empty());
}

TEST_CASE("Quorums: a slow disk delays the swap of a log that needs it, and does not prevent it") {
  const RunReport report = RunText(
      "log sequencer, 1/3, led by 1\nwrite 1 writer, 60 B, 50/s\n100ms disk 3 slow by 600ms\n"
      "2s swap to sequencer\n12s end\nexpect swaps >= 1\n");
  CHECK(report.why.empty());
}

TEST_CASE("Quorums: every pair of types tolerates the same failures, and needs no flag") {
  const uint32_t count = GENERATE(3U, 4U, 5U, 7U);
  const bool planned_first = GENERATE(false, true);
  // Without a policy, a log has at most five replicas.
  QuorumScene scene(count, count > 5 ? Replicated("sequencer", 0, count) : client::NewLog());
  for (const char* from : kAllTypes) {
    for (const char* to : kAllTypes) {
      for (const char* kind : {from, to}) {
        CAPTURE(count, planned_first, from, to, kind);
        REQUIRE(scene.Swap(kind, planned_first) == absl::OkStatus());
        const loglets::Needs needs = scene.Needs();
        REQUIRE(needs.replica_count() == count);
        REQUIRE(needs.promised() == count / 2 + 1);
        REQUIRE(scene.Chain().policy().write_quorum == 0);
        REQUIRE(scene.Chain().policy().copies == (count > 5 ? count : 0));
      }
    }
  }
}

TEST_CASE("Quorums: an in-sync set keeps its minimum while nodes fail, and gives it back") {
  const bool planned_first = GENERATE(false, true);
  const uint64_t down_before = GENERATE(0U, 1U, 2U);
  const std::string back = GENERATE("sequencer", "raft", "striped");
  CAPTURE(planned_first, down_before, back);
  QuorumScene scene(5, client::NewLog());
  const auto kill = [&scene](uint64_t node) {
    scene.nodes.Kill(node);
    scene.nodes.RunFor(seconds(1));
    scene.Append();
  };
  for (uint64_t i = 0; i < down_before; ++i) kill(5 - i);
  REQUIRE(scene.Swap("isr", planned_first) == absl::OkStatus());
  for (uint64_t i = down_before; i < 2; ++i) kill(5 - i);
  CHECK(scene.Needs().min_in_sync == 3);
  if (GENERATE(false, true)) {
    for (const uint64_t node : {4, 5}) scene.nodes.Start(node);
    scene.nodes.RunFor(seconds(90));
    CHECK(scene.Needs().replica_count() == 5);
    CHECK(scene.Needs().min_in_sync == 3);
  }
  REQUIRE(scene.Swap(back, planned_first) == absl::OkStatus());
  CHECK(scene.Needs().replica_count() == 5);
  CHECK(scene.Needs().acknowledging() == 3);
  scene.Append();
  scene.CheckAll();
}

TEST_CASE("Quorums: a log that leaves an in-sync set for named nodes gets their majority") {
  const auto [before, after] = GENERATE(std::pair(3U, 5U), std::pair(5U, 3U));
  QuorumScene scene(5, Replicated("isr", 0, before));
  virtuallog::ReconfigureRequest request{.kind = "sequencer", .allow_fewer_copies = after < before};
  for (uint64_t node = 1; node <= after; ++node) request.placement.nodes.emplace_back(node);
  REQUIRE(scene.user.Run(scene.log->Reconfigure(request)) == absl::OkStatus());
  CHECK(scene.Needs().replica_count() == after);
  CHECK(scene.Needs().acknowledging() == after / 2 + 1);
}

TEST_CASE("Quorums: a named replication replaces the minimum that an in-sync set has inherited") {
  QuorumScene scene(5, client::NewLog());
  REQUIRE(scene.Swap("isr", /*planned_first=*/true) == absl::OkStatus());
  REQUIRE(scene.user.Run(client::SetReplication(&*scene.user.cluster, "a", {5, 5})).ok());
  CHECK(scene.Needs().min_in_sync == 4);
}

TEST_CASE("Quorums: a busy log answers its reads while a follower is down") {
  const std::string log = GENERATE("sequencer", "ledger", "striped");
  const RunReport report =
      RunText("log " + log +
              ", led by 1\nzones a 1, b 2, c 3\ndelay 0.2ms, 1ms between zones\n"
              "write 2 writers, 100 B, 2100/s\nmix 5 % reads\n200ms crash 3\n7s end\n");
  CHECK(report.why.empty());
}

TEST_CASE("Quorums: a reader of a log without tail checks leaves the frozen replicas alone") {
  const RunReport report = RunText(
      "nodes 5\nlog sequencer, 2/5, led by 1\ndelay 1ms\nwrite 1 writer, 100 B, 300/s\n"
      "read 3 readers\n300ms pause 4\n300ms pause 5\n7s phase steady\n20s end\n"
      "expect delivery max < 20ms in steady\n");
  CHECK(report.why.empty());
}

}  // namespace
}  // namespace vlog::testing::quorums_test

// The reconciler's problems and steps for one segment.
#include "virtuallog/reconciler_core.h"

#include <catch2/catch.hpp>

namespace vlog::virtuallog::reconciler_core_test {
namespace {

using loglets::Inventory;
using loglets::NodeLife;
using std::chrono::seconds;

std::vector<NodeId> Nodes(const std::vector<uint64_t>& numbers) {
  std::vector<NodeId> nodes;
  nodes.reserve(numbers.size());
  for (uint64_t number : numbers) nodes.emplace_back(number);
  return nodes;
}

NodeLife Life(uint64_t node) { return {NodeId(node), Incarnation(), DiskId(node)}; }

// A segment of 100 records whose replicas all answer and are complete.
struct Scene {
  Scene(const std::vector<uint64_t>& replicas, const std::vector<uint64_t>& nodes, bool sealed) {
    for (uint64_t node : replicas) {
      segment.needs.some_of.push_back(Life(node));
      segment.inventories.push_back(
          {NodeId(node), Inventory::State::kServes, Offset(), Offset(), Offset(100)});
    }
    segment.needs.least = replicas.size() / 2 + 1;
    segment.base = Lsn(50);
    segment.committed = Offset(100);
    if (sealed) segment.end = Lsn(150);
    cluster.in_service = Nodes(nodes);
  }

  void Lose(uint64_t node, bool overdue) {
    states[NodeId(node)] = Liveness::kSuspected;
    if (overdue) cluster.overdue[Life(node)] = seconds(60);
  }

  Verdict Judge() {
    cluster.liveness = [this](const NodeLife& life) { return states[life.node]; };
    return Reconcile(TargetOf(policy, segment.needs), segment, cluster);
  }

  std::string Faults() {
    std::string text;
    for (const Problem& problem : Judge().problems) {
      text += std::string(text.empty() ? "" : " ") + ToString(problem.fault);
    }
    return text;
  }

  Step NextStep() { return Judge().step.value_or(Step{Fault::kUnknown, "none"}); }

  loglets::Policy policy;
  SegmentState segment;
  ClusterState cluster;
  std::map<NodeId, Liveness> states;
};

TEST_CASE("Reconciler: each part is judged by its own replicas and offsets") {
  const bool sealed = GENERATE(true, false);
  Scene scene({1, 2, 3}, {1, 2, 3}, sealed);
  std::vector<loglets::Needs> parts(2, scene.segment.needs);
  scene.segment.needs.parts = parts;
  scene.segment.committed_in_parts[1] = Offset(7);
  for (Inventory each : std::vector(scene.segment.inventories)) {
    each.part = 1;
    each.tail = Offset(7);
    scene.segment.inventories.push_back(each);
  }
  CHECK(scene.Faults().empty());
  scene.segment.inventories.back().tail = Offset(6);
  CHECK(scene.Faults() == (sealed ? "incomplete" : "lagging"));
  scene.segment.needs.parts[1].some_of.pop_back();
  CHECK(scene.Faults() == "too_few");
  CHECK(scene.NextStep().cause == Fault::kTooFew);
}

TEST_CASE("Reconciler: only complete replicas on all nodes are clean, and unknown is not") {
  Scene scene({1, 2, 3}, {1, 2, 3, 4}, GENERATE(true, false));
  CHECK(scene.Faults().empty());
  CHECK(scene.NextStep().reason == "none");
  scene.segment.inventories[2].state = Inventory::State::kSilent;
  CHECK(scene.Faults() == "unknown");
  scene.segment.inventories.clear();
  CHECK(scene.Faults() == "unknown unknown unknown");
  CHECK(scene.NextStep().reason == "none");
  scene.segment.needs = loglets::Needs();
  CHECK(scene.Faults() == "unknown");
}

TEST_CASE("Reconciler: a hole is repaired unless it is trimmed, and an active segment is sealed") {
  bool sealed = GENERATE(true, false);
  Scene scene({1, 2, 3}, {1, 2, 3}, sealed);
  scene.segment.inventories[2].holds_from = Offset(40);
  CHECK(scene.Faults() == "incomplete");
  CHECK(scene.NextStep().cause == Fault::kIncomplete);
  CHECK(scene.NextStep().nodes == (sealed ? Nodes({}) : Nodes({1, 2, 3})));
  scene.segment.inventories[0].trim = Offset(40);
  CHECK(scene.Faults().empty());
  scene.segment.inventories[1].tail = Offset(99);
  CHECK(scene.Faults() == (sealed ? "incomplete" : "lagging"));
  CHECK(scene.Judge().step.has_value() == sealed);
}

TEST_CASE("Reconciler: the members of a sealed in-sync set complete each other while one is down") {
  Scene scene({1, 2, 3}, {1, 2, 3}, true);
  scene.segment.needs.least = 3;
  scene.segment.needs.min_in_sync = 2;
  scene.segment.least_copies = 1;
  scene.Lose(1, true);
  CHECK(scene.NextStep().urgent);
  scene.segment.least_copies = 2;
  CHECK(scene.NextStep().reason == "none");
  scene.segment.inventories[2].tail = Offset(99);
  CHECK(scene.NextStep().reason == "node 3 lacks records");
}

TEST_CASE("Reconciler: a segment grows to three replicas as far as nodes are in service") {
  bool sealed = GENERATE(true, false);
  CHECK(Scene({1}, {1}, sealed).Faults().empty());
  Scene scene({1}, {1, 2, 3, 4}, sealed);
  CHECK(scene.Faults() == "too_few");
  CHECK(scene.NextStep().cause == Fault::kTooFew);
  if (!sealed) CHECK(scene.NextStep().nodes == Nodes({1, 2, 3}));
  scene.cluster.in_service.reset();
  CHECK(scene.Judge().wants_nodes);
  scene.policy.copies = 1;
  CHECK(scene.Faults().empty());
  scene.policy.copies = 2;
  CHECK(scene.Judge().wants_nodes);
}

TEST_CASE("Reconciler: a replica is replaced only when it is overdue and a spare answers") {
  bool sealed = GENERATE(true, false);
  Scene scene({1, 2, 3}, {1, 2, 3, 4, 5}, sealed);
  if (!sealed) scene.segment.needs.all_of = {Life(1)};
  scene.Lose(2, false);
  CHECK(scene.Faults() == "unavailable");
  CHECK(scene.NextStep().reason == "none");
  scene.Lose(2, true);
  CHECK(scene.NextStep().gone == std::vector<NodeLife>{Life(2)});
  CHECK_THAT(scene.NextStep().reason, Catch::Contains("node 2 has been down for 60 s"));
  if (!sealed) CHECK(scene.NextStep().nodes == Nodes({1, 3, 4}));
  scene.policy.candidates = Nodes({5});
  if (!sealed) CHECK(scene.NextStep().nodes == Nodes({1, 3, 5}));
  scene.Lose(4, false);
  scene.Lose(5, false);
  CHECK(scene.NextStep().reason == "none");
}

TEST_CASE("Reconciler: a sealed segment waits for a replica that left only recently") {
  Scene scene({1, 2, 3, 4, 5}, {1, 2, 3, 4, 5, 6, 7}, true);
  scene.Lose(2, true);
  scene.Lose(3, false);
  CHECK(scene.NextStep().reason == "none");
  scene.segment.least_copies = 1;
  CHECK(scene.NextStep().reason == "too few replicas were up when it was sealed");
  CHECK(scene.NextStep().gone.empty());
}

TEST_CASE("Reconciler: failures never lower the number of replicas") {
  Scene scene({1, 2, 3, 4, 5}, {1, 2, 3, 4, 5, 6}, false);
  scene.Lose(2, true);
  scene.Lose(5, true);
  CHECK(scene.NextStep().nodes == Nodes({1, 3, 4, 6, 2}));
  Scene drained({1, 2, 3, 4}, {1, 2, 3, 4, 5}, false);
  CHECK(drained.NextStep().nodes == Nodes({1, 2, 3, 4, 5}));
}

TEST_CASE("Reconciler: the policy's write quorum returns when all replicas answer") {
  Scene scene({1, 2, 3}, {1, 2, 3}, false);
  scene.policy.write_quorum = scene.policy.copies = 3;
  CHECK(scene.NextStep().cause == Fault::kLowQuorum);
  scene.Lose(3, true);
  CHECK(scene.Faults() == "unavailable low_quorum");
  CHECK(scene.NextStep().reason == "none");
}

TEST_CASE("Reconciler: a drain lowers the write quorum to a majority of at least three") {
  loglets::Needs four = Scene({1, 2, 3, 4}, {}, false).segment.needs;
  loglets::Needs two = Scene({1, 2}, {}, false).segment.needs;
  loglets::Policy policy;
  CHECK(QuorumAfterDrain(policy, four, 4, false) == 3);
  CHECK(QuorumAfterDrain(policy, four, 3, false) == 2);
  CHECK(QuorumAfterDrain(policy, two, 1, false) == 2);
  CHECK(QuorumAfterDrain(policy, two, 1, true) == 1);
  policy.write_quorum = 3;
  CHECK(QuorumAfterDrain(policy, four, 3, true) == 3);
}

}  // namespace
}  // namespace vlog::virtuallog::reconciler_core_test

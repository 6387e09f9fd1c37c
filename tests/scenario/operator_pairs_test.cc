// Two operators' commands overlap, and either may be killed. The cluster must end as safe as after
// one of their serial orders. VLOG_FULL_SIZE=1 runs every pair, with more timings.
#include <catch2/catch.hpp>
#include <cstdlib>

#include "client/purge.h"
#include "client/rebalance.h"
#include "client/rehome.h"
#include "client/swap.h"
#include "scenario/full_size.h"
#include "scenario/lifecycle.h"

namespace vlog::testing::operator_pairs_test {
namespace {

using client::Cluster;

template <typename T>
Task<Status> StatusOf(Task<T> task) {
  T result = co_await std::move(task);
  co_return vlog::internal::ToStatus(result);
}

Task<Status> Swap(Cluster* cluster, client::SwapWish wish) {
  StatusOr<client::SwapPlan> plan = co_await client::PlanSwap(*cluster, "a", std::move(wish));
  VLOG_CO_RETURN_IF_ERROR(plan);
  if (!plan->refusals.empty()) co_return absl::UnavailableError(plan->refusals[0]);
  StatusOr<virtuallog::SharedLog*> log = co_await cluster->OpenLog("a");
  VLOG_CO_RETURN_IF_ERROR(log);
  co_return co_await (*log)->Reconfigure(plan->request);
}

struct Command {
  std::string name;
  std::function<Task<Status>(Cluster&)> run;
  uint64_t node = 0;
};

Command OnNode(const char* verb, lifecycle::Operation operation, uint64_t node) {
  return {absl::StrCat(verb, " ", node),
          [=](Cluster& c) { return StatusOf(operation(c, NodeId(node), Ignore)); }, node};
}

Command Swapping(const char* name, const char* kind, loglets::Placement placement) {
  client::SwapWish wish;
  wish.request.kind = kind;
  wish.request.reason = name;
  wish.request.placement = std::move(placement);
  return {name, [wish](Cluster& c) { return Swap(&c, wish); }};
}

// Every run pairs the first few.
constexpr size_t kAlwaysPaired = 6;
std::vector<Command> Commands() {
  return {OnNode("drain", client::Drain, 2),
          OnNode("drain", client::Drain, 3),
          OnNode("remove", lifecycle::Remove, 2),
          OnNode("remove", lifecycle::Remove, 4),
          OnNode("undrain", client::Undrain, 2),
          Swapping("move", "", {{NodeId(1), NodeId(2), NodeId(4)}}),
          OnNode("remove", lifecycle::Remove, 3),
          OnNode("undrain", client::Undrain, 4),
          OnNode("replace-disk", client::ReplaceDisk, 3),
          Swapping("swap", "paxos", {}),
          Swapping("raise the quorum", "", {{}, 3}),
          {"create", [](Cluster& c) { return StatusOf(c.CreateLog("c")); }},
          {"delete", [](Cluster& c) { return StatusOf(c.DeleteLog("b")); }},
          {"purge", [](Cluster& c) { return StatusOf(client::Purge(&c, false, Ignore)); }},
          {"rebalance", [](Cluster& c) { return StatusOf(client::Rebalance(&c, false, nullptr)); }},
          {"rehome", [](Cluster& c) { return StatusOf(client::Rehome(c, {}, Ignore)); }}};
}

// Counts, of which higher ones are safer.
using Safety = std::map<std::string, size_t>;

bool IsAsSafe(const Safety& got, const Safety& serial) {
  return std::ranges::all_of(
      got, [&](const auto& each) { return each.second >= serial.at(each.first); });
}

std::string Text(const Safety& safety) {
  std::string text;
  for (const auto& [what, count] : safety) absl::StrAppend(&text, what, " ", count, "; ");
  return text;
}

struct Scene : OperatorWorld {
  // The logs are on nodes 1 to 3. Node 4 is running, and in service if `spare`.
  Scene(uint64_t seed, bool spare, bool lost_disk)
      : OperatorWorld(seed, 4,
                      {"sequencer", {{NodeId(1), NodeId(2), NodeId(3)}}, loglets::Policy()}) {
    REQUIRE(user.Run(client::Drain(*user.cluster, NodeId(4), Ignore)).ok());
    for (const char* name : {"b", "gone"})
      REQUIRE(user.Run(user.cluster->CreateLog(name, lifecycle::OfKind("raft"))).ok());
    REQUIRE(user.Run(user.cluster->DeleteLog("gone")).ok());
    if (spare) REQUIRE(user.Run(client::Undrain(*user.cluster, NodeId(4), Ignore)).ok());
    Append();
    REQUIRE(user.Run(log->Reconfigure("sequencer", "a test")).ok());
    Append();
    nodes.RunFor(std::chrono::milliseconds(100));
    if (lost_disk) nodes.Crash(3);
    if (lost_disk) lifecycle::StartEmpty(nodes, 3, 1);
    for (Person& each : operators) each.Connect(1);
  }

  Outcome<Status> Begin(size_t who, const Command& command) {
    return StartTask(*operators[who].env, command.run(*operators[who].cluster));
  }
  Duration Await(const Outcome<Status>& call) {
    const Instant began = nodes.world.now();
    REQUIRE(nodes.RunUntil([&] { return call->has_value(); }));
    return nodes.world.now() - began;
  }
  void PassPartOf(Duration time) {
    nodes.RunFor(Duration(nodes.world.RandomBelow(time.count() + 1)));
  }

  // `stopped`: operators were told that these nodes may be stopped.
  Safety Measure(const std::set<uint64_t>& stopped = {}) {
    const client::ClusterView view = user.Run(client::Look(*user.cluster, {}));
    REQUIRE(view.metastore.ok());
    REQUIRE(view.unreadable.empty());
    std::set<uint64_t> remaining = {1, 2, 3, 4};
    for (const Replica& each : view.directory.retired) {
      if (each == metastore::RemovalOf(each.node)) remaining.erase(each.node.value());
    }
    const std::vector<NodeId> in_service = view.InService();
    Safety safety = {{"independent of stopped nodes", 1}};
    auto note = [&](const char* what, size_t count) {
      size_t& least = safety.try_emplace(what, 3).first->second;
      least = std::min(least, count);
    };
    auto uses = [&](const char* what, const std::vector<NodeId>& used) {
      note(what, used.size());
      for (NodeId node : used) {
        const bool off =
            stopped.contains(node.value()) && std::ranges::count(in_service, node) == 0;
        if (off || !remaining.contains(node.value())) note("independent of stopped nodes", 0);
      }
    };
    uses("in service", in_service);
    uses("voters", client::NodesOf(view.voters.acceptors));
    for (const client::LogView& each : view.logs) {
      if (each.open_segment() == nullptr) continue;
      uses("voters", client::NodesOf(each.acceptors.acceptors));
      uses("replicas", client::NodesWithCopies(each.open_segment()->needs));
      note("write quorum", std::min<size_t>(2, each.open_segment()->needs.acknowledging()));
    }
    const StoredReplicas stored(nodes, remaining);
    size_t copies = 3;
    while (!stored.FindUnderReplicated(view.logs[0], Lsn(2), copies).empty()) --copies;
    note("stored copies", copies);
    CheckAll();
    return safety;
  }

  std::array<Person, 2> operators = {Person(nodes, "first"), Person(nodes, "second")};
};

void CheckPair(const std::array<Command, 2>& pair, bool spare, uint64_t timings) {
  CAPTURE(pair[0].name, pair[1].name, spare);
  const bool lost_disk = std::ranges::count(pair, "replace-disk 3", &Command::name) > 0;
  std::array<Duration, 2> takes = {};
  std::array<Safety, 2> alone;
  std::array<Safety, 2> serial;
  for (size_t first : {0, 1}) {
    Scene scene(1, spare, lost_disk);
    takes[first] = scene.Await(scene.Begin(first, pair[first]));
    alone[first] = scene.Measure();
    scene.Await(scene.Begin(1 - first, pair[1 - first]));
    serial[first] = scene.Measure();
  }
  for (uint64_t seed = 0; seed < 3 * timings; ++seed) {
    const size_t killed = seed % 3;  // 2: neither
    const size_t first = seed % 2;
    Scene scene(seed + 1, spare, lost_disk);
    std::array<Outcome<Status>, 2> calls;
    calls[first] = scene.Begin(first, pair[first]);
    if (seed >= 3) scene.PassPartOf(takes[first]);
    calls[1 - first] = scene.Begin(1 - first, pair[1 - first]);
    if (killed < 2) scene.PassPartOf(takes[killed]);
    if (killed < 2) scene.operators[killed].env->Crash();
    std::set<uint64_t> stopped;
    std::string outcomes;
    for (size_t who : {0, 1}) {
      if (who == killed) continue;
      scene.Await(calls[who]);
      const Status outcome = calls[who]->value_or(absl::UnknownError(""));
      outcomes += outcome.ToString() + "; ";
      if (outcome.ok() && pair[who].name.starts_with("drain")) stopped.insert(pair[who].node);
    }
    scene.nodes.RunFor(std::chrono::seconds(1));
    const Safety got = scene.Measure(stopped);
    CAPTURE(seed, outcomes, Text(got), Text(serial[0]), Text(serial[1]));
    // A killed command may have done nothing.
    CHECK((IsAsSafe(got, serial[0]) || IsAsSafe(got, serial[1]) ||
           (killed < 2 && IsAsSafe(got, alone[1 - killed]))));
  }
}

TEST_CASE("Operators: overlapping commands end as safe as in some order", "[pairs]") {
  const bool all = AtFullSize();
  std::vector<Command> commands = Commands();
  if (!all) commands.resize(kAlwaysPaired);
  for (size_t i = 0; i < commands.size(); ++i) {
    for (size_t j = i; j < commands.size(); ++j) {
      for (bool spare : {false, true}) CheckPair({commands[i], commands[j]}, spare, all ? 3 : 1);
    }
  }
}

}  // namespace
}  // namespace vlog::testing::operator_pairs_test

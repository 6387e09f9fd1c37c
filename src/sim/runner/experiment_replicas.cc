// After the healing, the replicas of each open segment must catch up, and all replicas must agree.
// The last reads cannot show that, because any quorum serves them.
#include <algorithm>
#include <utility>

#include "sim/runner/experiment_run.h"
#include "sim/scenario/values.h"

namespace vlog::testing {
namespace {

constexpr char kCatchUpRule[] = "catch-up";
// A leader that rests, or that has met a full disk, pauses for up to 30 s.
constexpr Duration kLongestPause = std::chrono::seconds(40);
constexpr Duration kFirstLook = std::chrono::milliseconds(20);
constexpr Duration kRarestLook = std::chrono::seconds(1);

using Positions = ReplicaOracle::Positions;

// Names a replica that has not reached what was committed at `first`.
std::string FindLagging(const Positions& first, const Positions& now) {
  for (const auto& [part, nodes] : now) {
    if (!first.contains(part)) continue;
    Offset wanted;
    for (const auto& [node, position] : first.at(part))
      wanted = std::max(wanted, position.committed);
    for (const auto& [node, position] : nodes) {
      if (position.reached >= wanted) continue;
      return absl::StrCat("node ", node.value(), " stays at offset ", position.reached.value(),
                          " of ", wanted.value(),
                          part == 0 ? "" : absl::StrCat(" in stripe ", part));
    }
  }
  return "";
}

}  // namespace

Task<Status> Experiment::AwaitReplicas(LabClient* client, std::string name,
                                       std::map<std::string, virtuallog::Chain>* chains) {
  const StatusOr<virtuallog::SharedLog*> log = co_await client->cluster().OpenLog(name);
  // The final checks report a log that does not work.
  if (!log.ok()) co_return absl::OkStatus();
  // An idle log elects no leader.
  (void)co_await (*log)->CheckTail();
  const virtuallog::Segment open = (*log)->known_chain()->last();
  const Positions first = oracle_.PositionsOf(name, open);
  std::string lagging;
  Instant moved_at = world().now();
  for (Duration pause = kFirstLook;; pause = std::min(2 * pause, kRarestLook)) {
    chains->insert_or_assign(name, *(*log)->known_chain());
    if ((*log)->known_chain()->last().index != open.index) co_return absl::OkStatus();
    const std::string now = FindLagging(first, oracle_.PositionsOf(name, open));
    if (now.empty()) co_return absl::OkStatus();
    if (std::exchange(lagging, now) != now) moved_at = world().now();
    if (world().now() - moved_at > kLongestPause + availability_.stall_limit()) break;
    (void)co_await client->env().scheduler().Sleep(pause);
    (void)co_await (*log)->CheckTail();
  }
  co_return absl::DeadlineExceededError(
      absl::StrCat("all faults were healed, but in the open ", open.made.kind, " segment ",
                   open.index.value(), " of the log '", name, "', ", lagging));
}

bool Experiment::CheckReplicas(LabClient& client, const std::vector<std::string>& logs) {
  std::map<std::string, virtuallog::Chain> chains;
  for (const std::string& log : logs) {
    if (!Await(client, AwaitReplicas(&client, log, &chains), kCatchUpRule, kCatchUpLimit))
      return false;
  }
  const std::string found = chains.empty() ? "" : oracle_.FindDisagreement(chains);
  return found.empty() || Fail(RunInspector::kAgreementRule, found);
}

}  // namespace vlog::testing

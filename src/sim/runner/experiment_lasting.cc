// The phase of `lasting`: every client must be served although a minority of the nodes stays
// faulty.
#include "sim/runner/experiment_run.h"
#include "sim/runner/lasting_faults.h"
#include "sim/scenario/parse.h"

namespace vlog::testing {
namespace {

constexpr char kLastingRule[] = "lasting faults";
constexpr uint64_t kMostNewSegments = 6;
// A swap that began before the faults may still open a segment on the minority.
constexpr Duration kLateSwaps = std::chrono::seconds(1);
constexpr int kMostDraws = 100;

}  // namespace

Experiment::Chains Experiment::NewestChains() const {
  std::vector<virtuallog::SharedLog*> logs = clients_->logs();
  for (virtuallog::SharedLog* log : operators_->logs()) logs.push_back(log);
  for (const auto& driver : drivers_) logs.push_back(&driver->log());
  std::ranges::stable_sort(logs, {}, &virtuallog::SharedLog::chain_version);
  Chains chains;
  for (const virtuallog::SharedLog* log : logs) chains[log->name()] = log->known_chain();
  return chains;
}

bool Experiment::CanServeUnder(const LastingFaults& lasting) const {
  for (const auto& [name, chain] : NewestChains()) {
    for (const virtuallog::Segment& segment : chain->segments()) {
      if (!lasting.Spares(roles_.NeedsOf(segment), segment.index == chain->last().index))
        return false;
    }
  }
  return true;
}

void Experiment::Outlast() {
  Actions actions = NewActions();
  env::RandomStream& random = world().Stream(kLastingRule);
  const auto run_to = [this](Instant end) {
    return RunUntil([&] { return world().now() >= end; }, scenario_.lasting);
  };
  operators_->Stop();
  for (int draws = 0; draws < kMostDraws; ++draws) {
    const LastingFaults lasting(scenario_, RolesNow().leader, random);
    if (!CanServeUnder(lasting)) continue;
    faults_.Heal();
    const WallTime healed_at = nodes_.env(1).WallNow();
    std::string faults;
    for (scenario::Event event : lasting.events()) {
      if (!actions.Do(&event, random).ok()) continue;
      history_.Note(scenario::Print(event));
      absl::StrAppend(&faults, faults.empty() ? "" : "; ", scenario::Print(event));
    }
    const Instant began = world().now();
    std::map<std::string, SegmentIndex> before;
    for (const auto& [name, chain] : NewestChains()) before[name] = chain->last().index;
    if (!run_to(began + kLateSwaps)) return;
    if (!CanServeUnder(lasting)) continue;
    // The clients of a log may all have been down, and have missed some swaps.
    for (const auto& [name, chain] : NewestChains()) {
      for (const virtuallog::Segment& segment : chain->segments()) {
        if (segment.made_at < healed_at) before[name] = std::max(before[name], segment.index);
      }
    }
    world().TellFault(kLastingRule);
    if (!run_to(began + scenario_.lasting)) return;
    // A node may have completed a scheduled swap even later, to a type that needs more nodes.
    const auto swapped_late = [&](const auto& log) {
      return std::ranges::any_of(log.second->segments(), [&](const virtuallog::Segment& segment) {
        return segment.index > before[log.first] && segment.made.reason.starts_with("swap to") &&
               !lasting.Spares(roles_.NeedsOf(segment), /*open=*/true);
      });
    };
    if (std::ranges::none_of(NewestChains(), swapped_late)) return JudgeLasting(before, faults);
  }
  Fail(kLastingRule, "the logs cannot do without any node; use a smaller quorum or more nodes");
}

void Experiment::JudgeLasting(std::map<std::string, SegmentIndex> before,
                              const std::string& faults) {
  std::string problems;
  std::string open;
  for (const auto& [name, chain] : NewestChains()) {
    const uint64_t last = chain->last().index.value();
    const uint64_t added = last - std::min(last, before[name].value());
    if (added > kMostNewSegments)
      absl::StrAppend(&problems, "the log ", name, " got ", added, " more segments (the last for '",
                      chain->last().made.reason, "'), ");
    absl::StrAppend(&open, open.empty() ? "" : ", ", name, " on ", chain->last().made.kind);
  }
  const uint32_t writers = scenario_.write.writers;
  const Instant since = world().now() - scenario_.lasting / 3;
  if (const std::string stuck = clients_->FindStuck(since); !stuck.empty())
    absl::StrAppend(&problems, stuck, " was not served, ");
  for (uint32_t number = 1; number <= scenario_.CountClients(); ++number) {
    const bool plain = number <= writers + scenario_.readers;
    const std::string host = clients_->HostOf(number);
    if ((!plain || !scenario_.Measures()) && seen_.AnsweredAt(host) < since)
      absl::StrAppend(&problems, host, " completed no ", plain ? "tail check, " : "write, ");
  }
  if (!problems.empty())
    Fail(kLastingRule, absl::StrCat(problems, "with ", open, " and these faults: ", faults));
}

}  // namespace vlog::testing

// The phases of `lasting` and `resting`. Although a minority of the nodes stays faulty, every
// client must be served, and then the cluster must repair itself and come to rest.
#include <bit>

#include "sim/runner/experiment_run.h"
#include "sim/runner/lasting_faults.h"
#include "sim/scenario/parse.h"
#include "sim/scenario/values.h"
#include "sim/world/stored_replicas.h"

namespace vlog::testing {
namespace {

constexpr char kLastingRule[] = "lasting faults";
constexpr uint64_t kMostNewSegments = 6;
// A swap that began before the faults may still open a segment on the minority.
constexpr Duration kLateSwaps = std::chrono::seconds(1);
constexpr int kMostDraws = 100;

constexpr char kRestRule[] = "rest";
// The cluster must be at rest for one whole window.
constexpr Duration kRestWindow = std::chrono::seconds(20);
constexpr Duration kIdleWindow = std::chrono::seconds(3);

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

// Readers cannot pass a hidden record while the nodes that repair it can reach none of its copies.
bool Experiment::WaitsForFaultyNode(const LastingFaults& lasting, const std::string& log) const {
  const std::shared_ptr<const virtuallog::Chain> chain = NewestChains()[log];
  return chain != nullptr &&
         std::ranges::any_of(chain->segments(), [&](const virtuallog::Segment& segment) {
           if (virtuallog::HasCopies(segment.least_copies, roles_.NeedsOf(segment),
                                     chain->policy()))
             return false;
           const Offset last(chain->EndOf(segment.index).value_or(Lsn()) - segment.base - 1);
           return std::ranges::none_of(
               oracle_.HoldersOf({log, segment.index, segment.made.id}, last),
               [&lasting](NodeId node) { return lasting.IsReachable(node); });
         });
}

void Experiment::Outlast() {
  Actions actions = NewActions();
  env::RandomStream& random = world().Stream(kLastingRule);
  const auto run_to = [this](Instant end) {
    return RunUntil([&] { return world().now() >= end; }, scenario_.lasting);
  };
  operators_->Stop();
  for (int draws = 0; draws < kMostDraws; ++draws) {
    LastingFaults lasting(scenario_, RolesNow().leader, random, draws < kMostDraws / 2);
    for (const uint64_t node : members_) {
      if (nodes_.HasBeenDown(node)) lasting.NoteRestart(NodeId(node));
    }
    if (!CanServeUnder(lasting)) continue;
    faults_.Heal();
    const WallTime healed_at = nodes_.env(1).WallNow();
    std::string faults;
    for (scenario::Event event : lasting.events()) {
      if (!actions.Do(&event, random.Next()).ok()) continue;
      history_.Note(scenario::Print(event));
      absl::StrAppend(&faults, faults.empty() ? "" : "; ", scenario::Print(event));
    }
    for (const auto& [node, room] : lasting.room()) {
      env::SimDiskImage& disk = nodes_.image(node.value());
      disk.SetCapacity(disk.used() + room);
      absl::StrAppend(&faults, "; disk ", node.value(), " has ", room >> 20, " MiB left at first");
    }
    const Instant began = world().now();
    std::map<std::string, SegmentIndex> before;
    for (const auto& [name, chain] : NewestChains()) before[name] = chain->last().index;
    if (!run_to(began + kLateSwaps)) return;
    if (!CanServeUnder(lasting)) continue;
    world().TellFault(kLastingRule);
    if (!run_to(began + scenario_.lasting / 5)) return;
    // The clients of a log may all have been down, and have missed some swaps. Scheduled swaps may
    // also have waited for each other until now.
    std::map<std::string, SegmentIndex> planned = before;
    for (const auto& [name, chain] : NewestChains()) {
      for (const virtuallog::Segment& segment : chain->segments()) {
        if (segment.made_at < healed_at || segment.made.reason.starts_with("swap to"))
          planned[name] = std::max(planned[name], segment.index);
      }
    }
    if (scenario_.resting > Duration(0) && random.Chance(0.3)) {
      ShakeQuietLogs(actions, random);
      faults += "; a quiet log and a short outage";
      // The outage is a second fault, with failovers of its own.
      for (auto& [name, index] : planned) index = SegmentIndex(index.value() + kMostNewSegments);
    }
    if (!run_to(began + scenario_.lasting)) return;
    // A node may have completed a scheduled swap even later, to a type that needs more nodes.
    const auto swapped_late = [&](const auto& log) {
      return std::ranges::any_of(log.second->segments(), [&](const virtuallog::Segment& segment) {
        return segment.index > before[log.first] && segment.made.reason.starts_with("swap to") &&
               !lasting.Spares(roles_.NeedsOf(segment), /*open=*/true);
      });
    };
    if (std::ranges::any_of(NewestChains(), swapped_late)) continue;
    JudgeLasting(lasting, planned, faults);
    if (scenario_.resting > Duration(0) && Fine()) AwaitRest(lasting, actions, faults);
    return;
  }
  Fail(kLastingRule, "the logs cannot do without any node; use a smaller quorum or more nodes");
}

void Experiment::JudgeLasting(const LastingFaults& lasting,
                              std::map<std::string, SegmentIndex> before,
                              const std::string& faults) {
  std::string problems;
  std::string open;
  // A slow quorum is watched for much longer. Repairs of a node that stays slow are repeated at
  // doubling intervals, and each can take two segments.
  const bool slow = scenario_.lasting_disk > Duration(0);
  const auto spans = static_cast<uint64_t>(scenario_.lasting / std::chrono::seconds(30));
  const uint64_t most = kMostNewSegments + (slow ? 2 * std::bit_width(spans) : 0);
  for (const auto& [name, chain] : NewestChains()) {
    const uint64_t last = chain->last().index.value();
    const uint64_t added = last - std::min(last, before[name].value());
    // A striped log ends a segment for its trims once a minute, with or without faults.
    const uint64_t trims = slow && chain->last().made.kind == kStripedKind ? spans / 2 : 0;
    if (added > most + trims)
      absl::StrAppend(&problems, "the log ", name, " got ", added, " more segments (the last for '",
                      chain->last().made.reason, "'), ");
    absl::StrAppend(&open, open.empty() ? "" : ", ", name, " on ", chain->last().made.kind);
  }
  const uint32_t writers = scenario_.write.writers;
  const Instant since = world().now() - scenario_.lasting / 3;
  // Appends and tail checks must go on even while readers wait at a record.
  std::set<std::string> blocked;
  for (const auto& [name, chain] : NewestChains()) {
    if (WaitsForFaultyNode(lasting, name)) blocked.insert(name);
  }
  if (const std::string stuck = clients_->FindStuck(since, blocked); !stuck.empty())
    absl::StrAppend(&problems, stuck, " was not served, ");
  for (uint32_t number = 1; number <= scenario_.CountClients(); ++number) {
    const bool plain = number <= writers + scenario_.readers;
    const std::string host = clients_->HostOf(number);
    if (!blocked.empty() && (!plain || scenario_.target == scenario::Target::kMachine)) continue;
    if ((!plain || !scenario_.Measures()) && seen_.AnsweredAt(host) < since)
      absl::StrAppend(&problems, host, " completed no ", plain ? "tail check, " : "write, ");
  }
  if (!problems.empty())
    Fail(kLastingRule, absl::StrCat(problems, "with ", open, " and these faults: ", faults));
}

void Experiment::ShakeQuietLogs(Actions& actions, env::RandomStream& random) {
  constexpr Duration kOutage = std::chrono::milliseconds(1300);
  clients_->SetLoad({scenario::Rate{{1000}}});
  std::vector<NodeId> others;
  for (const uint64_t node : members_) {
    scenario::Event cut = scenario::Cut{{NodeId(node)}, others, false, {{kOutage, kOutage}}};
    if (!others.empty() && actions.Do(&cut, random.Next()).ok())
      history_.Note(scenario::Print(cut));
    others.emplace_back(node);
  }
}

bool Experiment::MeasureIdleness() {
  const auto after_window = [this] {
    const Instant end = world().now() + kIdleWindow;
    RunUntil([&] { return world().now() >= end; });
    return Activity::Of(nodes_, members_);
  };
  const Activity before = after_window();
  rest_.Calibrate(before, after_window());
  return Fine();
}

Task<Status> Experiment::ReadChains(LabClient* client, Activity* now,
                                    std::vector<client::LogView>* logs) {
  logs->clear();
  for (const std::string& name : logs_) {
    StatusOr<virtuallog::SharedLog*> log = co_await client->cluster().OpenLog(name);
    VLOG_CO_RETURN_IF_ERROR(log);
    const auto chain = co_await (*log)->ReadChain();
    VLOG_CO_RETURN_IF_ERROR(chain);
    now->chains[name] = (*log)->chain_version();
    logs->push_back(client::ViewOf(client->cluster(), name, **chain));
  }
  co_return absl::OkStatus();
}

std::string Experiment::FindUnrepaired(const LastingFaults& lasting,
                                       const std::vector<client::LogView>& logs) {
  std::set<uint64_t> reachable = members_;
  std::erase_if(reachable, [&](uint64_t node) { return !lasting.IsReachable(NodeId(node)); });
  const StoredReplicas stored(nodes_, reachable);
  for (const client::LogView& log : logs) {
    // Strict zones may forbid the repair.
    if (log.open_segment() == nullptr || log.policy.strict_zones ||
        WaitsForFaultyNode(lasting, log.name))
      continue;
    const size_t wanted =
        std::min(virtuallog::TargetOf(log.policy, log.open_segment()->needs).replicas,
                 lasting.majority().size());
    if (std::string found = stored.FindUnrepaired(log, lasting.majority(), wanted); !found.empty())
      return found;
  }
  return "";
}

void Experiment::AwaitRest(LastingFaults lasting, Actions& actions, std::string faults) {
  env::RandomStream& random = world().Stream(kRestRule);
  // Clients may now be unable to read some segments, so only the load's end allows this.
  std::vector<scenario::Event> events;
  if (random.Chance(0.2)) events = lasting.Worsen();
  for (const scenario::Event& event : events)
    absl::StrAppend(&faults, "; later ", scenario::Print(event));
  for (uint32_t number = 1; number <= scenario_.CountClients(); ++number)
    events.emplace_back(scenario::Kill{{scenario::Process::Role::kClient, number}, {}});
  for (scenario::Event& event : events) {
    if (actions.Do(&event, random.Next()).ok()) history_.Note(scenario::Print(event));
  }
  const std::unique_ptr<LabClient> observer = Connect("rest", watched_, kRestRule);
  // A copy takes as long as its data and its disk demand, so the time in which one makes progress
  // does not count. The second limit ends a repair that starts over and over.
  Instant limit = world().now() + scenario_.resting;
  const Instant latest = limit + scenario_.resting;
  std::vector<client::LogView> logs;
  std::optional<Activity> before;
  std::string unrest = "it has not been observed for a whole window";
  while (observer != nullptr && world().now() < limit) {
    Activity now = Activity::Of(nodes_, members_);
    if (!Await(*observer, ReadChains(observer.get(), &now, &logs), kRestRule)) return;
    if (before) unrest = rest_.FindUnrest(*before, now);
    if (unrest.empty()) unrest = FindUnrepaired(lasting, logs);
    if (unrest.empty()) return;
    const auto grows = [&](const auto& disk) { return disk.second > before->used.at(disk.first); };
    if (before && (now.records > before->records || (std::ranges::any_of(now.used, grows) &&
                                                     !FindUnrepaired(lasting, logs).empty())))
      limit = std::min(limit + kRestWindow, latest);
    before = std::move(now);
    const Instant end = world().now() + kRestWindow;
    if (!RunUntil([&] { return world().now() >= end; })) return;
  }
  if (observer != nullptr) {
    Fail(kRestRule, absl::StrCat(scenario::Text(scenario_.resting), " after the load has stopped, ",
                                 unrest, ", with these faults: ", faults));
  }
}

}  // namespace vlog::testing

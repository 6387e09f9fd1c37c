#include "sim/scenario/draw.h"

#include <algorithm>
#include <random>
#include <utility>

#include "sim/scenario/check.h"

namespace vlog::scenario {
namespace {

using std::chrono::microseconds;
using std::chrono::milliseconds;

// Each aspect has its own dice, so that leaving one out does not change the others.
class AspectDice {
 public:
  AspectDice(uint64_t seed, Aspect aspect)
      : sequence_({seed, seed >> 32, static_cast<uint64_t>(aspect)}), dice_(sequence_) {}

  template <typename T>
  T OneOf(std::initializer_list<T> values) {
    return values.begin()[dice_() % values.size()];
  }
  uint64_t Below(uint64_t bound) { return dice_() % bound; }

 private:
  std::seed_seq sequence_;
  std::mt19937_64 dice_;
};

ProtocolLimits DrawLimits(AspectDice dice) {
  ProtocolLimits limits;
  limits.timeout_percent = dice.OneOf<uint32_t>({50, 100, 100, 200});
  limits.resign_percent = dice.OneOf<uint32_t>({100, 400, 1000});
  limits.window = dice.OneOf<size_t>({0, 0, 1, 2, 32});
  limits.request_bytes = dice.OneOf<size_t>({0, 0, 256, 4096});
  limits.cache_bytes = dice.OneOf<size_t>({0, 1, 16384});
  return limits;
}

// Returns false if the event never happens at that rate.
bool SlowDownSwap(uint32_t percent, Duration end, TimedEvent* event) {
  if (!std::holds_alternative<Swap>(event->event) || !Repeats(event->when)) return true;
  if (percent == 0) return false;
  if (auto* every = std::get_if<Every>(&event->when)) {
    every->period = std::min(every->period / percent, end / 100 + Duration(1)) * 100;
    return every->period < end;
  }
  uint64_t& rate = std::get<Sometimes>(event->when).a_second.thousandths;
  rate = rate * percent / 100;
  return rate > 0;
}

Process Named(const ServiceProcess& process) {
  return {Process::Role::kClient, process.number, "", process.kind};
}

// Only leases, and the services that may use them, depend on the rates of clocks.
void DrawClockRates(AspectDice dice, Scenario* scenario) {
  std::vector<Clock> clocks;
  uint32_t client = scenario->write.writers + scenario->readers;
  for (const Run& run : scenario->runs) {
    for (uint32_t i = 1; run.name == "leases" && i <= run.clients; ++i)
      clocks.push_back({.who = Process{Process::Role::kClient, client + i}});
    client += run.clients;
  }
  for (const ServiceProcess& each : scenario->ServiceProcesses())
    clocks.push_back({.who = Named(each)});
  if (clocks.empty() || dice.OneOf({true, false})) return;
  for (uint64_t node = 1; node <= scenario->nodes; ++node) clocks.push_back({NodeId(node)});
  for (Clock& clock : clocks) {
    clock.percent = dice.OneOf({-10, 0, 10});
    if (clock.percent != 0) scenario->events.push_back({At{Duration(0)}, clock});
  }
}

// One process after the other, in the first two thirds of the run.
void DrawUpgrade(AspectDice dice, Scenario* scenario) {
  const uint32_t version = scenario->service.newest_version;
  if (version == 0 || dice.Below(4) == 0) return;
  std::vector<ServiceProcess> left = scenario->ServiceProcesses();
  const Duration slot = scenario->end * 2 / 3 / static_cast<int64_t>(left.size() + 1);
  for (Duration at = slot; !left.empty(); at += slot) {
    std::swap(left[dice.Below(left.size())], left.back());
    const Duration early = slot * static_cast<int64_t>(dice.Below(100)) / 100;
    scenario->events.push_back({At{std::chrono::floor<milliseconds>(at - early)},
                                Restart{.who = Named(left.back()), .version = version}});
    left.pop_back();
  }
}

void Vary(uint64_t seed, Scenario* scenario, std::vector<size_t>* kept) {
  const std::set<Aspect> aspects = std::exchange(scenario->vary, {});
  // A drawn disk latency must not make the run a measurement.
  scenario->mode = scenario->Measures() ? Mode::kMeasuring : Mode::kChecking;
  if (aspects.contains(Aspect::kDisks)) {
    scenario->disks.latency = AspectDice(seed, Aspect::kDisks)
                                  .OneOf<Span>({Disks().latency,
                                                Disks().latency,
                                                {microseconds(100), milliseconds(2)},
                                                {milliseconds(2), milliseconds(5)},
                                                {microseconds(100), milliseconds(20)}});
  }
  if (aspects.contains(Aspect::kDelay)) {
    scenario->delay = AspectDice(seed, Aspect::kDelay)
                          .OneOf<Span>({Scenario().delay,
                                        Scenario().delay,
                                        {microseconds(20), microseconds(200)},
                                        {microseconds(100), milliseconds(5)},
                                        {milliseconds(1), milliseconds(10)}});
  }
  if (aspects.contains(Aspect::kLimits)) scenario->limits = DrawLimits({seed, Aspect::kLimits});
  if (aspects.contains(Aspect::kSwaps)) {
    const auto percent =
        AspectDice(seed, Aspect::kSwaps).OneOf<uint32_t>({0, 3, 20, 100, 100, 100});
    for (Run& run : scenario->runs) {
      if (HasRates(run)) run.swap_percent = run.swap_percent * percent / 100;
    }
    for (size_t i = scenario->events.size(); i-- > 0;) {
      if (SlowDownSwap(percent, scenario->end, &scenario->events[i])) continue;
      scenario->events.erase(scenario->events.begin() + static_cast<ptrdiff_t>(i));
      kept->erase(kept->begin() + static_cast<ptrdiff_t>(i));
    }
  }
  const auto load = AspectDice(seed, Aspect::kLoad).OneOf<uint32_t>({3, 15, 100, 100});
  for (Run& run : scenario->runs) {
    if (aspects.contains(Aspect::kLoad) && HasRates(run))
      run.load_percent = std::max(run.load_percent * load / 100, 1U);
  }
  AspectDice quorum(seed, Aspect::kQuorum);
  if (aspects.contains(Aspect::kQuorum) && scenario->lasting > Duration(0) &&
      scenario->lasting_disk == Duration(0) && quorum.OneOf({true, false, false, false, false})) {
    // A failover takes about 60 disk operations, the check allows six of them before it judges the
    // last third of the time, and repairs would take hours.
    constexpr int kOperations = 540;
    scenario->lasting_disk = milliseconds(quorum.OneOf({100, 300, 1000, 2000}));
    scenario->lasting += kOperations * scenario->lasting_disk;
    scenario->resting = Duration(0);
    // The load must be one that such a disk can carry.
    scenario->limits.window = scenario->limits.request_bytes = 0;
    if (auto* rate = std::get_if<Rate>(&scenario->write.load)) {
      const auto most = static_cast<uint64_t>(std::chrono::seconds(500) / scenario->lasting_disk);
      rate->a_second.thousandths = std::min(rate->a_second.thousandths, most);
    }
  }
  const auto power_failures = AspectDice(seed, Aspect::kPower).OneOf<uint64_t>({0, 0, 200, 500});
  if (aspects.contains(Aspect::kPower) && power_failures > 0 &&
      scenario->target != Target::kLoglet) {
    const Kill all{{Process::Role::kAll}, Span{milliseconds(1), milliseconds(50)}, /*power=*/true};
    scenario->events.push_back({Sometimes{{power_failures}}, all});
  }
  if (aspects.contains(Aspect::kClocks)) DrawClockRates({seed, Aspect::kClocks}, scenario);
  if (aspects.contains(Aspect::kUpgrade)) DrawUpgrade({seed, Aspect::kUpgrade}, scenario);
  while (kept->size() < scenario->events.size()) kept->push_back(kDrawnEvent + kept->size());
}

}  // namespace

Scenario Drawn(Scenario scenario, uint64_t seed, const std::vector<std::string>& kinds,
               std::vector<size_t>* kept) {
  std::mt19937_64 dice(seed);
  std::vector<std::string> sorted = kinds;  // The two programs list them in different orders.
  std::ranges::sort(sorted);
  if (scenario.log.kind == kAnyKind) scenario.log.kind = sorted[dice() % sorted.size()];
  const uint64_t share = std::exchange(scenario.draw, {}).thousandths;
  auto drops = [&] { return share > 0 && dice() % 100'000 >= share; };
  const size_t runs = scenario.runs.size();
  const size_t sure = runs == 0 ? 0 : dice() % runs;
  for (size_t i = runs; i-- > 0;) {
    if (i != sure && drops() && scenario.runs[i].name != "machine")
      scenario.runs.erase(scenario.runs.begin() + static_cast<ptrdiff_t>(i));
  }
  if (drops()) scenario.archive_every = Duration(0);
  if (drops()) scenario.certificates = Certificates::kNone;
  const bool both = share > 0 && scenario.Has<Admin>() && scenario.HarmsDisks();
  const bool destroys = dice() % 3 == 0;
  std::vector<TimedEvent> events;
  for (size_t i = 0; i < scenario.events.size(); ++i) {
    const TimedEvent& each = scenario.events[i];
    const auto* disk = std::get_if<Disk>(&each.event);
    bool excluded = destroys
                        ? std::holds_alternative<Admin>(each.event)
                        : disk != nullptr && disk->harms() && disk->state != Disk::State::kFails;
    if (Repeats(each.when) && (drops() || (both && excluded))) continue;
    if (share > 0 && !CheckEvent(scenario, each).ok()) continue;
    events.push_back(each);
    kept->push_back(i);
  }
  scenario.events = std::move(events);
  if (!scenario.vary.empty()) Vary(seed, &scenario, kept);
  return scenario;
}

void Prefer(const std::string& kind, Scenario* scenario) {
  scenario->log.kind = kind;
  for (TimedEvent& each : scenario->events) {
    auto* swap = std::get_if<Swap>(&each.event);
    if (swap == nullptr || !Repeats(each.when)) continue;
    for (const std::string& other : std::exchange(swap->kinds, {}))
      swap->kinds.insert(swap->kinds.end(), {kind, other});
  }
}

}  // namespace vlog::scenario

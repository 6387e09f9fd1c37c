#include "sim/scenario/draw.h"

#include <algorithm>
#include <random>
#include <utility>

#include "sim/scenario/check.h"

namespace vlog::scenario {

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
                        : disk != nullptr && !disk->passes() && disk->state != Disk::State::kFails;
    if (Repeats(each.when) && (drops() || (both && excluded))) continue;
    if (share > 0 && !CheckEvent(scenario, each).ok()) continue;
    events.push_back(each);
    kept->push_back(i);
  }
  scenario.events = std::move(events);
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

#include "sim/scenario/scenario.h"

namespace vlog::scenario {

bool Scenario::Measures() const {
  if (mode != Mode::kInferred) return mode == Mode::kMeasuring;
  auto is_figure = [](const Expectation& each) {
    return std::holds_alternative<RateAtLeast>(each) ||
           std::holds_alternative<LatencyBelow>(each) ||
           std::holds_alternative<GoodputAtLeast>(each) || std::holds_alternative<CostAtMost>(each);
  };
  return warmup > Duration(0) || link_bytes_per_second > 0 || zone_delay || batch_bytes > 0 ||
         disks != Disks() || cpu > Duration(0) || logs > 1 || read_percent != Decimal() ||
         target != Target::kLog || poisson || std::ranges::any_of(expect, is_figure);
}

bool Scenario::HarmsDisks() const {
  return std::ranges::any_of(events, [](const TimedEvent& each) {
    const auto* disk = std::get_if<Disk>(&each.event);
    return disk != nullptr && !disk->passes();
  });
}

std::string Scenario::ZoneOfClient(uint32_t number) const {
  const bool reads = number > write.writers && number <= write.writers + readers;
  if (reads && !reader_zones.empty())
    return reader_zones[(number - write.writers - 1) % reader_zones.size()];
  if (!client_zones.empty()) return client_zones[(number - 1) % client_zones.size()];
  return zones.empty() ? "" : zones.front().name;
}

}  // namespace vlog::scenario

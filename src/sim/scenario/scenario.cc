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
    return disk != nullptr && disk->harms();
  });
}

std::optional<ServiceProcess> Scenario::ServiceProcessOf(uint32_t client) const {
  const std::vector<ServiceProcess> all = ServiceProcesses();
  const size_t others = CountClients() - all.size();
  return client > others ? std::optional(all.at(client - others - 1)) : std::nullopt;
}

std::vector<uint32_t> Scenario::ClientsOf(const Process& who) const {
  const std::vector<ServiceProcess> all = ServiceProcesses();
  const bool single = who.number != 0 && who.number != Process::kEvery;
  std::vector<uint32_t> clients;
  auto client = static_cast<uint32_t>(CountClients() - all.size());
  for (const ServiceProcess& each : all) {
    ++client;
    if (each.kind == who.kind && (!single || each.number == who.number)) clients.push_back(client);
  }
  return clients;
}

std::string Scenario::ZoneOfClient(uint32_t number) const {
  if (const auto process = ServiceProcessOf(number); process && process->node != 0)
    return ZoneOf(NodeId(process->node));
  const bool reads = number > write.writers && number <= write.writers + readers;
  if (reads && !reader_zones.empty())
    return reader_zones[(number - write.writers - 1) % reader_zones.size()];
  if (!client_zones.empty()) return client_zones[(number - 1) % client_zones.size()];
  return zones.empty() ? "" : zones.front().name;
}

}  // namespace vlog::scenario

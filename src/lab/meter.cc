#include "lab/meter.h"

#include <algorithm>

#include "lab/clients.h"

namespace vlog::testing {

void SetUpHardware(const scenario::Scenario& scenario, NodeWorld* nodes) {
  // Small journal files are reused often, which finds bugs but costs more than real ones do.
  if (!Measures(scenario)) nodes->SetSegmentBytes(2 * MaxBatchBytes(scenario.write.bytes));
  nodes->fabric.SetDelay(scenario.delay.least, scenario.delay.most);
  nodes->fabric.SetBandwidth(scenario.link_bytes_per_second);
  nodes->SetZones([&scenario](uint64_t node) { return scenario.ZoneOf(NodeId(node)); });
  if (const std::optional<scenario::Span>& far = scenario.zone_delay) {
    nodes->fabric.SetZoneDelay(scenario.zones.front().name, far->least, far->most);
  }
  nodes->TuneDisks([&disks = scenario.disks](env::SimDiskImage& image) {
    image.SetLatency(disks.latency.least, disks.latency.most);
    image.SetBandwidth(disks.bytes_per_second);
  });
}

void Meter::Add(uint64_t order, HostBytes now) {
  env::SimFabric::Traffic traffic = nodes_.fabric.TrafficOf(now.host);
  now.sent = traffic.sent;
  now.received = traffic.received;
  Count& count = counts_[order];
  count.total.host = now.host;
  if (warm_) {
    count.total.sent += now.sent - count.last.sent;
    count.total.received += now.received - count.last.received;
    // A new disk counts from zero.
    count.total.written +=
        now.written - (now.written >= count.last.written ? count.last.written : 0);
  }
  count.last = std::move(now);
}

void Meter::Sample() {
  for (uint64_t node : members_) {
    Add(node, {NodeWorld::Host(node), 0, 0,
               nodes_.HasDisk(node) ? nodes_.image(node).bytes_written() : 0});
  }
  for (uint32_t client = 1; client <= scenario_.write.writers + scenario_.readers; ++client) {
    Add(uint64_t{UINT32_MAX} + client, {Clients::HostOf(scenario_, client)});
  }
  warm_ = nodes_.world.now() >= seen_.start() + scenario_.warmup;
}

std::vector<Acknowledgement> Meter::Acknowledgements() const {
  std::vector<Acknowledgement> all;
  for (const SeenAppend& append : seen_.appends()) {
    if (!append.at || !append.ended) continue;
    all.push_back({*append.ended - seen_.start(), *append.ended - append.sent});
  }
  std::ranges::stable_sort(all, {}, &Acknowledgement::at);
  return all;
}

Figures Meter::Finish(Duration ended) const {
  Figures figures;
  if (!warm_ || ended <= scenario_.warmup) return figures;
  std::vector<Acknowledgement> all = Acknowledgements();
  figures.appends = MeasureAppends(all, scenario_.warmup, ended);
  Instant start = seen_.start();
  trace::PauseFinder pauses;
  pauses.Start(start + scenario_.warmup);
  for (const Acknowledgement& each : all) {
    if (each.at < scenario_.warmup || pauses.last_ack() >= start + ended) continue;
    pauses.NoteAck(start + (each.at - each.latency), start + each.at);
  }
  pauses.Finish(start + ended);
  figures.stall = pauses.Longest().value_or(trace::Pause()).length;
  for (const auto& [order, count] : counts_) figures.hosts.push_back(count.total);
  return figures;
}

}  // namespace vlog::testing

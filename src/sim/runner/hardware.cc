#include "sim/runner/hardware.h"

#include <algorithm>

#include "sim/runner/clients.h"

namespace vlog::testing {

void SetUpHardware(const scenario::Scenario& scenario, NodeWorld* nodes) {
  // Small journal files are reused often, which finds bugs but costs more than real ones do.
  // Snapshots need larger ones.
  auto small = [](const scenario::Run& run) { return run.name == "mixed" || run.name == "rivals"; };
  if (!scenario.Measures() && scenario.service.empty() && std::ranges::all_of(scenario.runs, small))
    nodes->SetSegmentBytes(2 * MaxBatchBytes(scenario.write.bytes));
  nodes->SetProtocolLimits(scenario.limits);
  nodes->fabric.SetDelay(scenario.delay.least, scenario.delay.most);
  nodes->fabric.SetBandwidth(scenario.link_bytes_per_second);
  nodes->SetZones([&scenario](uint64_t node) { return scenario.ZoneOf(NodeId(node)); });
  if (const std::optional<scenario::Span>& far = scenario.zone_delay) {
    nodes->fabric.SetZoneDelay(scenario.zones.front().name, far->least, far->most);
  }
  for (uint32_t client = 1; client <= scenario.CountClients() && !scenario.zones.empty(); ++client)
    nodes->fabric.SetZone(Clients::HostOf(scenario, client), scenario.ZoneOfClient(client));
  nodes->TuneDisks([&disks = scenario.disks](env::SimDiskImage& image) {
    image.SetLatency(disks.latency.least, disks.latency.most);
    image.SetBandwidth(disks.bytes_per_second);
  });
}

void HardwareCounters::Add(uint64_t order, measure::HostBytes now) {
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

void HardwareCounters::Sample(Duration since_start) {
  for (uint64_t node : members_) {
    Add(node, {NodeWorld::Host(node), 0, 0,
               nodes_.HasDisk(node) ? nodes_.image(node).bytes_written() : 0});
  }
  for (uint32_t client = 1; client <= scenario_.CountClients(); ++client) {
    Add(uint64_t{UINT32_MAX} + client, {Clients::HostOf(scenario_, client)});
  }
  if (resends_ != nullptr) {
    last_ = {.counted = true,
             .requests = requests_,
             .record_bytes = resends_->record_bytes(),
             .resent_bytes = resends_->resent_bytes()};
    if (!warm_) cold_ = last_;
    std::map<std::string, uint64_t> queued = nodes_.fabric.QueuedBytes();
    for (uint64_t node : members_) {
      if (!warm_ || !nodes_.IsUp(node) || nodes_.node(node) == nullptr) continue;
      uint64_t& peak = counts_[node].total.queued;
      peak = std::max(peak,
                      queued[NodeWorld::Host(node)] + nodes_.node(node)->journal().QueuedBytes());
    }
  }
  warm_ = since_start >= scenario_.warmup;
}

void HardwareCounters::AddTo(measure::Figures* figures) const {
  figures->traffic = last_.Since(cold_);
  for (const auto& [order, count] : counts_) figures->hosts.push_back(count.total);
}

}  // namespace vlog::testing

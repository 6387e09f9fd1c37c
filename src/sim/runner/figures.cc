#include "sim/runner/figures.h"

#include <algorithm>
#include <cmath>

namespace vlog::testing {

AppendFigures MeasureAppends(const std::vector<Acknowledgement>& all, Duration from, Duration to) {
  std::vector<Duration> latencies;
  for (const Acknowledgement& each : all) {
    if (each.at >= from && each.at < to) latencies.push_back(each.latency);
  }
  std::ranges::sort(latencies);
  AppendFigures figures{latencies.size(), to - from};
  for (size_t i = 0; i < figures.latency.size() && !latencies.empty(); ++i) {
    double rank =
        std::ceil(scenario::kPercentiles[i].share * static_cast<double>(latencies.size()));
    figures.latency[i] = latencies[static_cast<size_t>(rank) - 1];
  }
  return figures;
}

double Figures::CostOf(scenario::CostAtMost::What what) const {
  using What = scenario::CostAtMost::What;
  if (what == What::kRequests) return static_cast<double>(requests);
  if (what == What::kResent)
    return 100 * static_cast<double>(resent_bytes) /
           std::max(static_cast<double>(record_bytes), 1.0);
  uint64_t most = 0;
  for (const HostBytes& host : hosts) most = std::max(most, host.queued);
  return static_cast<double>(most) / (1 << 20);
}

double GoodputOf(const AppendFigures& appends, const scenario::Writers& writers) {
  if (writers.writers == 0) return 0;
  return appends.rate() * static_cast<double>(writers.bytes.least + writers.bytes.most) / 2;
}

void PutFigures(std::string* out, const Figures& figures) {
  PutFixed(out, figures.appends.acked);
  PutFixed(out, figures.appends.period.count());
  for (Duration each : figures.appends.latency) PutFixed(out, each.count());
  PutFixed(out, figures.stall.count());
  for (uint64_t count : {figures.requests, figures.record_bytes, figures.resent_bytes})
    PutFixed(out, count);
  PutFixed(out, static_cast<uint64_t>(figures.hosts.size()));
  for (const HostBytes& host : figures.hosts) {
    PutString(out, host.host);
    for (uint64_t bytes : {host.sent, host.received, host.written, host.queued})
      PutFixed(out, bytes);
  }
}

Figures GetFigures(Decoder& in) {
  Figures figures;
  figures.appends.acked = in.Fixed<uint64_t>();
  figures.appends.period = Duration(in.Fixed<int64_t>());
  for (Duration& each : figures.appends.latency) each = Duration(in.Fixed<int64_t>());
  figures.stall = Duration(in.Fixed<int64_t>());
  for (uint64_t* count : {&figures.requests, &figures.record_bytes, &figures.resent_bytes})
    *count = in.Fixed<uint64_t>();
  for (auto count = in.Fixed<uint64_t>(); in.ok() && count > 0; --count) {
    HostBytes& host = figures.hosts.emplace_back();
    host.host = in.String();
    for (uint64_t* bytes : {&host.sent, &host.received, &host.written, &host.queued})
      *bytes = in.Fixed<uint64_t>();
  }
  return figures;
}

}  // namespace vlog::testing

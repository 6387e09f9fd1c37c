// What a gateway exports to Prometheus; see docs/develop/http.md.
#ifndef VLOG_TOOLS_VLOG_SERVE_METRICS_H_
#define VLOG_TOOLS_VLOG_SERVE_METRICS_H_

#include "server/metrics.h"
#include "vlog/serve/request.h"

namespace vlog::cli::serve {

// No label holds a client's text, so the number of series is bounded.
struct Metrics {
  void Count(Order::Verb verb, int status, Duration took);

  server::MetricsRegistry registry;
  server::Counter& appended = registry.AddCounter("vlog_gateway_appended_records_total",
                                                  "Records whose append was acknowledged.");
  server::Counter& streamed_bytes = registry.AddCounter("vlog_gateway_streamed_bytes_total",
                                                        "Bytes sent to readers and followers.");
  server::Counter& cut_reads = registry.AddCounter("vlog_gateway_cut_reads_total",
                                                   "Reads that ended before their last record.");
  server::Gauge& healthy = registry.AddGauge("vlog_gateway_healthy", "1 if /healthz passes.");
  server::Gauge& requests = registry.AddGauge("vlog_gateway_requests_in_flight",
                                              "Requests in flight, including followers.");
  server::Gauge& followers = registry.AddGauge("vlog_gateway_followers", "Open event streams.");
  server::Gauge& logs =
      registry.AddGauge("vlog_gateway_open_logs", "Logs that the gateway has open.");
  server::Gauge& record_bytes = registry.AddGauge(
      "vlog_gateway_record_bytes", "Bytes of records that are cached or being sent.");
  server::Gauge& body_bytes =
      registry.AddGauge("vlog_gateway_body_bytes", "Bytes reserved for the bodies of appends.");
  // By verb and status, because the registry's own lookup is too slow for each request.
  std::map<std::pair<Order::Verb, int>, std::pair<server::Counter*, Histogram*>> responses;
};

}  // namespace vlog::cli::serve

#endif  // VLOG_TOOLS_VLOG_SERVE_METRICS_H_

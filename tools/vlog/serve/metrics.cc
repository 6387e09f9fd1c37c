#include "vlog/serve/metrics.h"

namespace vlog::cli::serve {

void Metrics::Count(Order::Verb verb, int status, Duration took) {
  auto& [count, time] = responses[{verb, status}];
  if (count == nullptr) {
    count = &registry.AddCounter("vlog_gateway_responses_total",
                                 "Responses by operation and HTTP status.",
                                 {{"operation", NameOf(verb)}, {"status", std::to_string(status)}});
    time = &registry.AddHistogram("vlog_gateway_response_seconds",
                                  "Time from the header of a request to that of its response.",
                                  server::kNanoseconds, {{"operation", NameOf(verb)}});
  }
  count->Add();
  time->Record(took.count());
}

}  // namespace vlog::cli::serve

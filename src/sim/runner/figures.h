// What one run measured, from the end of its warm-up to its end. Pure.
#ifndef VLOG_SIM_RUNNER_FIGURES_H_
#define VLOG_SIM_RUNNER_FIGURES_H_

#include <array>
#include <string>
#include <vector>

#include "base/coding.h"
#include "base/time.h"
#include "sim/scenario/scenario.h"

namespace vlog::testing {

// Of the appends that were acknowledged in a period.
struct AppendFigures {
  uint64_t acked = 0;
  Duration period{0};
  std::array<Duration, scenario::kPercentiles.size()> latency = {};  // 0 without appends

  double rate() const {
    return acked == 0 ? 0
                      : static_cast<double>(acked) / std::chrono::duration<double>(period).count();
  }
};

struct Acknowledgement {
  Duration at;  // since the start of the run
  Duration latency;
};

// Of those in [from, to).
AppendFigures MeasureAppends(const std::vector<Acknowledgement>& all, Duration from, Duration to);

struct HostBytes {
  std::string host;
  uint64_t sent = 0;
  uint64_t received = 0;
  uint64_t written = 0;  // to its disk
  uint64_t queued = 0;   // at its peak, in its journal and its connections
};

struct Figures {
  AppendFigures appends;
  Duration stall{0};             // the longest
  std::vector<HostBytes> hosts;  // nodes, then clients; empty if the run ended in its warm-up
  uint64_t requests = 0;
  uint64_t record_bytes = 0;  // on the network; see Resends
  uint64_t resent_bytes = 0;

  // In the unit of its expectation.
  double CostOf(scenario::CostAtMost::What what) const;
};

// The bytes of acknowledged records per second, by their mean size.
double GoodputOf(const AppendFigures& appends, const scenario::Writers& writers);

void PutFigures(std::string* out, const Figures& figures);
Figures GetFigures(Decoder& in);

}  // namespace vlog::testing

#endif  // VLOG_SIM_RUNNER_FIGURES_H_

// Sets up the hardware that a scenario describes, and measures what a run does with it.
#ifndef VLOG_SIM_RUNNER_METER_H_
#define VLOG_SIM_RUNNER_METER_H_

#include <map>
#include <set>
#include <string>

#include "sim/runner/figures.h"
#include "sim/runner/observations.h"
#include "sim/runner/resends.h"
#include "sim/world/node_world.h"

namespace vlog::testing {

// Before any node starts. The scenario outlives the nodes.
void SetUpHardware(const scenario::Scenario& scenario, NodeWorld* nodes);

// Thread rule: the world's. All that is given outlives it.
class Meter {
 public:
  Meter(const scenario::Scenario& scenario, NodeWorld& nodes, const std::set<uint64_t>& members,
        const Observations& seen)
      : scenario_(scenario), nodes_(nodes), members_(members), seen_(seen) {}

  // Now and then from the start of the run on, at the end of its warm-up, and at its end.
  void Sample();
  // Also samples the traffic and the queues. `resends` outlives it.
  void WatchTraffic(const Resends* resends) { resends_ = resends; }
  void OnRequest() { ++requests_; }

  // All appends of the run that were acknowledged.
  std::vector<Acknowledgement> Acknowledgements() const;
  // `ended`: since the start.
  Figures Finish(Duration ended) const;

 private:
  struct Count {
    HostBytes last;   // the counters at the last sample
    HostBytes total;  // since the warm-up
  };

  void Add(uint64_t order, HostBytes now);

  const scenario::Scenario& scenario_;
  NodeWorld& nodes_;
  const std::set<uint64_t>& members_;
  const Observations& seen_;
  std::map<uint64_t, Count> counts_;  // nodes, then clients
  bool warm_ = false;
  const Resends* resends_ = nullptr;
  uint64_t requests_ = 0;
  Figures cold_;  // the traffic at the end of the warm-up, and at the last sample
  Figures last_;
};

}  // namespace vlog::testing

#endif  // VLOG_SIM_RUNNER_METER_H_

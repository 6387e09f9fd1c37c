// Sets up the hardware that a scenario describes, and measures what a run does with it.
#ifndef VLOG_LAB_METER_H_
#define VLOG_LAB_METER_H_

#include <map>
#include <set>
#include <string>

#include "harness/node_world.h"
#include "lab/figures.h"
#include "lab/observations.h"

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
};

}  // namespace vlog::testing

#endif  // VLOG_LAB_METER_H_

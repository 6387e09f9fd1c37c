// When the events of a scenario are due that depend on time alone. Pure.
#ifndef VLOG_SIM_RUNNER_AGENDA_H_
#define VLOG_SIM_RUNNER_AGENDA_H_

#include <cstddef>
#include <functional>
#include <vector>

#include "sim/scenario/scenario.h"

namespace vlog::testing {

struct DueEvent {
  Duration at{0};    // since the start
  size_t event = 0;  // which of Scenario::events
  friend bool operator==(const DueEvent&, const DueEvent&) = default;
};

// Uniform in [0, 1), anew at each call, for the event of this number.
using DrawFor = std::function<double(size_t event)>;

// By time; what is due at one moment stands in the order of the file. Events that wait for a
// message are not in it.
std::vector<DueEvent> MakeAgenda(const scenario::Scenario& scenario, const DrawFor& draw);

}  // namespace vlog::testing

#endif  // VLOG_SIM_RUNNER_AGENDA_H_

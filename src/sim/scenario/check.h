// Whether what a scenario says fits together: its nodes, clients, phases and times.
#ifndef VLOG_SIM_SCENARIO_CHECK_H_
#define VLOG_SIM_SCENARIO_CHECK_H_

#include <string>
#include <vector>

#include "base/status.h"
#include "sim/scenario/event.h"
#include "sim/scenario/scenario.h"

namespace vlog::scenario {

// What there is where a scenario is to run. Where a list is empty, any name will do.
struct Vocabulary {
  std::vector<std::string> kinds;     // of loglets
  std::vector<std::string> messages;  // for `when MESSAGE reaches N`
  std::vector<std::string> workloads = {};
  Service service = {};
};

// kInvalidArgument: it names a kind or a message that is not there.
Status CheckWords(const Vocabulary& known, const Log& log);
Status CheckWords(const Vocabulary& known, const Run& run);
Status CheckWords(const Vocabulary& known, const TimedEvent& event);

// kInvalidArgument: it names a node or client that `scenario` does not have, or comes after its
// end. Of `scenario` only the settings, the end and the `add` events count.
Status CheckEvent(const Scenario& scenario, const TimedEvent& event);

// kInvalidArgument: the first segment is to live where no node is.
Status CheckLog(const Scenario& scenario);
// kInvalidArgument: the line that begins with this word does not fit the others.
Status CheckSetting(const Scenario& scenario, std::string_view setting);

// Whether the run can fit into memory.
Status CheckSize(const Scenario& scenario);

// kInvalidArgument: nothing in `scenario` can make it come true.
Status CheckExpectation(const Scenario& scenario, const Expectation& expectation);

}  // namespace vlog::scenario

#endif  // VLOG_SIM_SCENARIO_CHECK_H_

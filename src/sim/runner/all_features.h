// What vlog-sim has beyond the programs of users.
#ifndef VLOG_SIM_RUNNER_ALL_FEATURES_H_
#define VLOG_SIM_RUNNER_ALL_FEATURES_H_

#include "sim/runner/lab_kinds.h"

namespace vlog::testing {

// Adds archives, and the workload kv where Lua is installed.
LabKinds WithAllFeatures(LabKinds kinds);

}  // namespace vlog::testing

#endif  // VLOG_SIM_RUNNER_ALL_FEATURES_H_

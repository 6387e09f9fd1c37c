// `vlog-sim --enumerate`: runs the cells of cells.h for each loglet type and each quorum that it
// accepts.
#ifndef VLOG_SIM_RUNNER_ENUMERATION_H_
#define VLOG_SIM_RUNNER_ENUMERATION_H_

#include <cstdint>
#include <vector>

#include "base/status.h"
#include "sim/runner/lab_kinds.h"

namespace vlog::testing {

// On clusters of these sizes, and only for `kinds.loglet` if that is set. Returns the exit status,
// as Play::Run() does. kInvalidArgument: no type has a cell.
StatusOr<int> Enumerate(const LabKinds& kinds, const std::vector<uint32_t>& sizes, int jobs);

}  // namespace vlog::testing

#endif  // VLOG_SIM_RUNNER_ENUMERATION_H_

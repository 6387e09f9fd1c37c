#include "sim/runner/all_features.h"

#include <utility>

#include "sim/runner/simulate.h"
#include "sim/workloads/workload.h"

namespace vlog::testing {

LabKinds WithAllFeatures(LabKinds kinds) {
#ifdef VLOG_SIMULATES_KV
  kinds.workloads["kv"] = NewKvWorkload;
#endif
  return WithArchives(std::move(kinds));
}

}  // namespace vlog::testing

// What a replica tells the simulator's inspector.
#ifndef VLOG_SMR_INSPECTION_H_
#define VLOG_SMR_INSPECTION_H_

#include <functional>

#include "smr/applier.h"
#include "virtuallog/shared_log.h"

namespace vlog::smr {

// For Directions::inspect. Null unless an inspector watches the replicas of this process.
std::function<void(const Applied&)> InspectEntries(virtuallog::SharedLog& log, Machine& machine);
void InspectStop(virtuallog::SharedLog& log, const Status& why);

}  // namespace vlog::smr

#endif  // VLOG_SMR_INSPECTION_H_

// Holders of one consumer in the client processes of a simulated cluster. They are killed and
// paused while the source, the state and the output are swapped between all loglet types.
#ifndef VLOG_TESTING_CONSUMER_SIM_H_
#define VLOG_TESTING_CONSUMER_SIM_H_

#include "testing/sim.h"

namespace vlog::testing {

SimVerdict RunConsumerSim(const SimScenario& scenario, uint64_t seed);

}  // namespace vlog::testing

#endif  // VLOG_TESTING_CONSUMER_SIM_H_

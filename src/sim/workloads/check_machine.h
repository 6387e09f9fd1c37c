// Finds most ways in which a state machine breaks its contract, for the tests of whoever writes
// one. It applies the same commands in several runs: without a break, with snapshots and restarts
// in between, and with a store that is reopened. It also enables each known version and runs
// pending timers. Each result and all bytes of the states are compared.
#ifndef VLOG_SIM_WORKLOADS_CHECK_MACHINE_H_
#define VLOG_SIM_WORKLOADS_CHECK_MACHINE_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

#include "smr/machine.h"

namespace vlog::testing {

struct CheckMachineOptions {
  uint64_t seed = 1;  // of the commands, their times and the restarts
  int commands = 1000;
};

// `make`: an empty machine; if it has a store, on one of its own. `command`: the next one, made of
// a random number. OK, or what differed first: kInternal.
Status CheckMachine(const std::function<std::unique_ptr<smr::Machine>()>& make,
                    const std::function<std::string(uint64_t random)>& command,
                    CheckMachineOptions options = CheckMachineOptions());

}  // namespace vlog::testing

#endif  // VLOG_SIM_WORKLOADS_CHECK_MACHINE_H_

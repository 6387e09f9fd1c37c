// A user's state machine, as the simulator needs it.
#ifndef VLOG_SIM_WORKLOADS_SIM_MACHINE_H_
#define VLOG_SIM_WORKLOADS_SIM_MACHINE_H_

#include <functional>
#include <memory>
#include <string>

#include "smr/machine.h"

namespace vlog::testing {

struct SimMachine {
  // An empty machine. One with a store gets a new store at each call.
  std::function<std::unique_ptr<smr::Machine>()> make;
  // The next command, which follows from the random number alone.
  std::function<std::string(uint64_t random)> command;
  // Optional. It must hold on each replica after each command, tick and loaded snapshot.
  std::function<bool(const smr::Machine& machine)> invariant = {};
  // Optional. It reads the machine as the application does, which must not change the state.
  std::function<void(smr::Machine& machine, uint64_t random)> query = {};
  // In place of `command`. It also sees the machine of the replica that will propose the command,
  // which may lag, and can so use the results of earlier ones.
  std::function<std::string(const smr::Machine& machine, uint64_t random)> command_for = {};
  // The replicas have ReplicaOptions::sessions, and send and retry their commands in sessions.
  bool sessions = false;
};

}  // namespace vlog::testing

#endif  // VLOG_SIM_WORKLOADS_SIM_MACHINE_H_

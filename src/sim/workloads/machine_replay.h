// Applies recorded entries to a state machine, without a log, and writes down what it does. A
// deterministic machine gives the same transcript in every pass and in every process.
#ifndef VLOG_SIM_WORKLOADS_MACHINE_REPLAY_H_
#define VLOG_SIM_WORKLOADS_MACHINE_REPLAY_H_

#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "sim/workloads/sim_machine.h"

namespace vlog::testing {

struct RecordedEntry {
  Lsn lsn;
  WallTime time;
  std::optional<std::string> command;  // none: it only tells the time
};
using MachineScript = std::vector<RecordedEntry>;

void PutEntry(std::string* out, const RecordedEntry& entry);
// Of consecutive entries with one LSN, the last counts.
MachineScript DecodeScript(std::string_view bytes);

enum class Pass : char {
  kPlain,
  kTwice,     // the second machine sees what the first has left in globals
  kQueries,   // between the entries
  kRestarts,  // from snapshots, in new machines; only the latest machine is in use
  kStore,     // several entries in each commit, with the checks of StoreTrial
};

struct Transcript {
  std::string rule;  // as in RunReport; "": the machine has not failed
  std::string why;
  // How to report each, and its value. Both are empty where this pass could not look.
  std::vector<std::pair<std::string, std::string>> seen = {};

  // Fails at the first difference, unless it has failed already. `how` describes its own `pass`.
  void CompareWith(const Transcript& plain, Pass pass, const std::string& how);
};

// After the script, it sets the log's clock back and runs the pending timers. If the machine knows
// later versions, further machines apply the script while those are enabled. `on_call` is told what
// the machine is about to do.
Transcript ReplayMachine(const SimMachine& machine, const MachineScript& script, Pass pass,
                         const std::function<void(const std::string&)>& on_call = nullptr);

}  // namespace vlog::testing

#endif  // VLOG_SIM_WORKLOADS_MACHINE_REPLAY_H_

#include "sim/workloads/check_machine.h"

#include <random>

#include "sim/workloads/machine_replay.h"

namespace vlog::testing {

Status CheckMachine(const std::function<std::unique_ptr<smr::Machine>()>& make,
                    const std::function<std::string(uint64_t random)>& command,
                    CheckMachineOptions options) {
  if (!make || !command)
    return absl::InvalidArgumentError("CheckMachine needs both `make` and `command`");
  constexpr uint64_t kMaxPauseMs = 1000;  // between two commands, by the log's clock
  std::mt19937_64 dice(options.seed);
  MachineScript script;
  WallTime time{1};
  for (int i = 0; i < options.commands; ++i) {
    time.unix_millis += static_cast<int64_t>(dice() % kMaxPauseMs);
    script.push_back({Lsn(script.size()), time, command(dice())});
  }
  const SimMachine machine{std::cref(make), nullptr};
  const Transcript plain = ReplayMachine(machine, script, Pass::kPlain);
  Transcript found{plain.rule, plain.why};
  for (const auto& [pass, how] : {std::pair(Pass::kPlain, "in a second run"),
                                  std::pair(Pass::kRestarts, "in a second run with restarts"),
                                  std::pair(Pass::kStore, "with a store that is reopened")}) {
    if (!found.rule.empty()) break;
    found = ReplayMachine(machine, script, pass);
    found.CompareWith(plain, pass, how);
  }
  return found.rule.empty() ? absl::OkStatus() : absl::InternalError(found.rule + ": " + found.why);
}

}  // namespace vlog::testing

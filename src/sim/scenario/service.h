// The processes of a user's service. The program declares them, and its scenarios name them.
#ifndef VLOG_SIM_SCENARIO_SERVICE_H_
#define VLOG_SIM_SCENARIO_SERVICE_H_

#include <cstdint>
#include <string>
#include <vector>

#include "base/status.h"

namespace vlog::scenario {

struct ProcessKind {
  std::string name;
  uint32_t count = 0;  // 0: one on each node
  friend bool operator==(const ProcessKind&, const ProcessKind&) = default;
};

struct ServiceProcess {
  std::string kind;
  uint32_t number = 0;  // within its kind, from 1
  uint64_t node = 0;    // whose faults it shares; 0: none
  [[nodiscard]] std::string name() const { return kind + std::to_string(number); }
};

struct Service {
  std::vector<ProcessKind> kinds;
  std::vector<std::string> logs;
  uint32_t newest_version = 0;

  [[nodiscard]] bool empty() const { return kinds.empty(); }
  // In the order of their kinds, for a cluster that starts with so many nodes.
  [[nodiscard]] std::vector<ServiceProcess> Processes(uint32_t nodes) const;
  // kInvalidArgument: a scenario could not name its processes.
  [[nodiscard]] Status CheckKinds() const;
  // The text of a scenario.
  [[nodiscard]] std::string RandomSchedule() const;
  friend bool operator==(const Service&, const Service&) = default;
};

}  // namespace vlog::scenario

#endif  // VLOG_SIM_SCENARIO_SERVICE_H_

// The cells of the availability enumeration. Each is a scenario in which some nodes stay dead,
// frozen or distant, and which expects every operation that loglets/quorums.h allows to end in
// time. Pure.
#ifndef VLOG_SIM_RUNNER_CELLS_H_
#define VLOG_SIM_RUNNER_CELLS_H_

#include <cstdint>
#include <string>
#include <vector>

#include "loglets/copies.h"

namespace vlog::testing {

// A log with a replica on each node of its cluster.
struct CellLog {
  std::string kind;
  uint32_t nodes = 0;
  std::string replication;  // as in a scenario: "2/3"
  loglets::Needs needs;     // of its first segment
  bool relays = false;      // a record may pass through all replicas in turn
};

struct Cell {
  std::string name;  // "sequencer 2/3, node 3 frozen"
  std::string text;  // of its scenario
};

// The lines that every cell of this log begins with. They do not depend on `log.needs`.
std::string CellSettings(const CellLog& log);

std::vector<Cell> CellsOf(const CellLog& log);

}  // namespace vlog::testing

#endif  // VLOG_SIM_RUNNER_CELLS_H_

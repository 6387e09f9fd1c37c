// Compares the replicas that the processes of a service run: the result of each command, and a
// sample of their states.
#ifndef VLOG_SIM_RUNNER_REPLICA_AGREEMENT_H_
#define VLOG_SIM_RUNNER_REPLICA_AGREEMENT_H_

#include <map>
#include <string>

#include "env/inspector.h"

namespace vlog::testing {

class ReplicaAgreement {
 public:
  // Returns how the entry differs from what another replica had there, or "".
  std::string Compare(const env::AppliedEntry& entry);

 private:
  struct Seen {
    std::string process;
    std::string value;
  };
  struct Machine {
    std::map<Lsn, Seen> results;
    std::map<Lsn, Seen> states;
    Lsn next_state;  // the first entry at which a new sample is due
  };

  std::map<std::string, Machine> machines_;
};

}  // namespace vlog::testing

#endif  // VLOG_SIM_RUNNER_REPLICA_AGREEMENT_H_

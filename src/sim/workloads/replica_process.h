// A replica in a simulated client process, and the work that it is given.
#ifndef VLOG_SIM_WORKLOADS_REPLICA_PROCESS_H_
#define VLOG_SIM_WORKLOADS_REPLICA_PROCESS_H_

#include <functional>
#include <memory>
#include <string>

#include "sim/workloads/replica_machines.h"
#include "sim/workloads/workload.h"
#include "smr/replica.h"

namespace vlog::testing {

// What runs in the process.
struct ReplicaProgram {
  std::string life;  // makes its commands unique
  std::unique_ptr<JudgedMachine> machine;
  std::function<std::string(uint64_t random)> command;
  bool checks_clock = true;  // with most node clocks wrong, it could not start
  bool sessions = false;
};

// Thread rule: the world's. All arguments outlive it.
class ReplicaProcess {
 public:
  ReplicaProcess(Workload& workload, LabClient& client, MachineJudge& judge, ReplicaProgram program)
      : workload_(workload), client_(client), judge_(judge), program_(std::move(program)) {}

  Task<Status> Start();
  // Commands and reads, until it dies or Rest().
  void Work();
  void Rest() { rests_ = true; }
  // Puts rules in force, if it lives long enough.
  void Enable(uint32_t version) { StartTask(env(), replica_->Enable(version)); }
  // One command and one read, which must succeed.
  Task<Status> FinalCheck();

  env::SimEnv& env() { return client_.env(); }
  const JudgedMachine& machine() const { return *program_.machine; }
  smr::Replica& replica() { return *replica_; }
  bool started() const { return replica_ != nullptr; }
  smr::ReplicaStatus status() const { return replica_->status(); }

 private:
  Task<Status> Propose(Duration patience);
  Task<StatusOr<std::string>> ProposeInSession(std::string command, Instant deadline);
  Task<Status> Read(Duration patience);
  Task<Status> Run();

  Workload& workload_;
  LabClient& client_;
  MachineJudge& judge_;
  const ReplicaProgram program_;
  std::unique_ptr<smr::Replica> replica_;
  std::vector<std::pair<smr::SessionId, uint64_t>> idle_sessions_;  // with their last numbers
  uint64_t commands_ = 0;
  bool rests_ = false;
};

}  // namespace vlog::testing

#endif  // VLOG_SIM_WORKLOADS_REPLICA_PROCESS_H_

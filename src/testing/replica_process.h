// One client process of a simulated cluster with a replica, and the work that it is given.
#ifndef VLOG_TESTING_REPLICA_PROCESS_H_
#define VLOG_TESTING_REPLICA_PROCESS_H_

#include <memory>
#include <string>
#include <vector>

#include "smr/replica.h"
#include "testing/log_process.h"
#include "testing/replica_machines.h"

namespace vlog::testing {

inline constexpr char kMachineLog[] = "machine";

// What runs in the process.
struct ReplicaProgram {
  uint32_t knows = 0;                  // rules up to this version
  env::SimDiskImage* store = nullptr;  // null: its state is in memory
  MachineQuirks quirks = {};
  bool checks_clock = true;  // with most node clocks wrong, it could not start
};

struct ReplicaCounts {
  uint64_t acked = 0;
  SwapCounts swaps;
};

// Thread rule: the world's. Judge, counts and store outlive it.
class ReplicaProcess : public LogProcess {
 public:
  ReplicaProcess(NodeWorld& nodes, const std::string& host, uint64_t seeds, MachineJudge& judge,
                 ReplicaCounts& counts, ReplicaProgram program);
  ~ReplicaProcess();

  // Whether it has begun to work; an error: its start has failed.
  StatusOr<bool> Advance();
  // Commands, reads and swaps to `kinds`, until it dies.
  void Work(const std::vector<std::string>& kinds);
  // Puts rules in force, if it lives long enough.
  void Enable(uint32_t version) { StartTask(*env, replica_->Enable(version)); }
  // One command and one read, which must succeed.
  Task<Status> FinalCheck();

  const JudgedMachine& machine() const { return *machine_; }
  smr::Replica& replica() { return *replica_; }
  bool started() const { return replica_ != nullptr; }
  smr::ReplicaStatus status() const { return replica_->status(); }

 private:
  Task<Status> Propose(std::string command, Duration patience);
  Task<Status> Read(Duration patience);
  Task<Status> Run();

  const std::string host_;
  const bool checks_clock_;
  MachineJudge& judge_;
  ReplicaCounts& counts_;
  const std::unique_ptr<JudgedMachine> machine_;
  Outcome<StatusOr<std::unique_ptr<smr::Replica>>> starting_;
  std::unique_ptr<smr::Replica> replica_;
  uint64_t commands_ = 0;
};

}  // namespace vlog::testing

#endif  // VLOG_TESTING_REPLICA_PROCESS_H_

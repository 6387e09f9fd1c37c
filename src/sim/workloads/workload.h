// A workload is what a scenario names after `run`: an application on the simulated cluster, and the
// checks of its guarantees. The runner starts, kills and pauses its clients. It also gives it a
// driver, which is one more process that no event touches.
#ifndef VLOG_SIM_WORKLOADS_WORKLOAD_H_
#define VLOG_SIM_WORKLOADS_WORKLOAD_H_

#include <functional>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "sim/workloads/sim_machine.h"
#include "sim/world/history_recorder.h"
#include "sim/world/lab_client.h"

namespace vlog::testing {

// To be called when an operation ends, with a position unless it has failed. If it is destroyed
// first, the operation was abandoned.
using Served = std::function<void(std::optional<Lsn> at)>;

// All of it outlives the workload.
struct WorkloadContext {
  NodeWorld& nodes;
  const scenario::Scenario& scenario;
  HistoryRecorder& history;
  scenario::Run run;
  uint64_t seed;
  std::vector<std::string> kinds;  // that the scenario swaps to
  // Shrinking keeps the `rule`, so it must not vary between runs.
  std::function<void(const std::string& rule, const std::string& why)> fail;
  // Call it when an operation begins.
  std::function<Served(const std::string& host)> begin;
};

// Thread rule: the world's. It outlives its processes, which have the log `run.name` open.
class Workload {
 public:
  explicit Workload(WorkloadContext context) : context_(std::move(context)) {}
  virtual ~Workload() = default;

  // Swaps, policies and archives apply to these.
  virtual std::vector<std::string> logs() const { return {context_.run.name}; }
  // Before any client starts.
  virtual Task<Status> Begin(LabClient* /*driver*/) { co_return absl::OkStatus(); }
  // One life of the client `number`, from 0. After OK its other tasks go on. After an error that
  // may pass it is restarted, and any other fails the run.
  virtual Task<Status> Run(uint32_t number, LabClient* process) = 0;
  virtual void AfterStep() {}
  // Of the program that the client runs from its next start on.
  virtual void SetVersion(uint32_t /*number*/, uint32_t /*version*/) {}
  // The last check, once all faults are healed. It fails the run if it does not end.
  virtual Task<Status> Finish(LabClient* driver) = 0;
  // What Finish() waits for.
  virtual std::string DescribeStall() const { return ""; }

  void Heal() { healing_ = true; }
  bool TakeRestart(uint32_t number) { return !restarts_.empty() && restarts_.erase(number) > 0; }
  // Fails the run unless it is OK.
  void Check(const Status& status) const {
    if (!status.ok()) Fail(Message(status));
  }
  void Fail(const std::string& why) const { context_.fail("workload " + context_.run.name, why); }
  // The scenario judges progress under lasting faults, so the workload should not stall by itself.
  bool steady() const { return context_.scenario.lasting > Duration(0); }
  // What a slow quorum adds to a command: a few commits, each of which may start a journal file.
  Duration slowness() const {
    constexpr int kDiskOperations = 30;
    return kDiskOperations * context_.scenario.lasting_disk;
  }
  // Whether a fault of this name happens now.
  bool Happens(const char* fault, double chance);
  const WorkloadContext& context() const { return context_; }
  env::SimWorld& world() const { return context_.nodes.world; }

 protected:
  static constexpr Duration kLease = std::chrono::milliseconds(600);
  // Connections are made again and leaders replaced within this time after the healing.
  static constexpr Duration kRecoveryTime = std::chrono::seconds(5);

  bool healing() const { return healing_; }
  // After this step, if it is up.
  void RestartClient(uint32_t number) { restarts_.insert(number); }
  void RestartClients();
  Task<Status> Nap(LabClient* process, uint64_t most_millis);
  // A name that no other life of any process has.
  std::string NewLifeName(LabClient* process);

 private:
  const WorkloadContext context_;
  std::set<uint32_t> restarts_;
  uint64_t lives_ = 0;
  bool healing_ = false;
};

std::unique_ptr<Workload> NewMixedWorkload(WorkloadContext context);
std::unique_ptr<Workload> NewRivalsWorkload(WorkloadContext context);
std::unique_ptr<Workload> NewReplicaWorkload(WorkloadContext context);
std::unique_ptr<Workload> NewMistakesWorkload(WorkloadContext context);
std::unique_ptr<Workload> NewMachineWorkload(WorkloadContext context, SimMachine machine);
std::unique_ptr<Workload> NewConsumerWorkload(WorkloadContext context);
std::unique_ptr<Workload> NewLeaseWorkload(WorkloadContext context);
std::unique_ptr<Workload> NewSessionWorkload(WorkloadContext context);
std::unique_ptr<Workload> NewFlowWorkload(WorkloadContext context);
// In VirtualLog::kv_workload.
std::unique_ptr<Workload> NewKvWorkload(WorkloadContext context);

}  // namespace vlog::testing

#endif  // VLOG_SIM_WORKLOADS_WORKLOAD_H_

// A user's service as the workload of one run; see service.h.
#ifndef VLOG_SIM_RUNNER_SERVICE_RUN_H_
#define VLOG_SIM_RUNNER_SERVICE_RUN_H_

#include <memory>
#include <string>
#include <vector>

#include "sim/runner/service.h"
#include "sim/workloads/workload.h"

namespace vlog::testing {

// What scenarios know of it.
scenario::Service Declared(const SimService& service);

// Thread rule: the world's. The service outlives it.
class ServiceRun final : public Workload {
 public:
  // `elapsed`: the time since the scenario's start.
  ServiceRun(WorkloadContext context, const SimService& service, std::function<Duration()> elapsed);

  [[nodiscard]] std::vector<std::string> logs() const override { return service_.logs; }
  Task<Status> Run(uint32_t number, LabClient* client) override;
  void AfterStep() override;
  Task<Status> Finish(LabClient* driver) override;
  void SetVersion(uint32_t number, uint32_t version) override { all_.at(number).version = version; }

 private:
  friend class SimProcess;
  struct Member {
    scenario::ServiceProcess who;
    const SimKind* kind = nullptr;
    uint32_t version = 0;
    std::weak_ptr<SimProcess> process = {};  // of its last life, which may be over
    bool stopping = false;
    env::LifeId returned = 0;  // the last life in which it has returned
    Duration pause{0};         // before its next life, after an error
    int failed_stops = 0;
  };

  Task<Status> RunGuarded(const SimKind* kind, SimProcess* process);
  Task<Status> AwaitProgress(LabClient* driver);
  Task<bool> StopKind(const SimKind* kind, LabClient* driver);
  void CheckThreads() const;
  void CheckNotes() const;
  // It has not returned, and its node has not left the cluster.
  [[nodiscard]] bool Lingers(const Member& member) const;
  void Note(const std::string& process, std::string text);
  void FailAt(const std::string& rule, const std::string& process, const std::string& why) const;

  const SimService& service_;
  const std::function<Duration()> elapsed_;
  std::vector<Member> all_;
  std::map<env::LifeId, std::string> names_;
  std::vector<NotedEvent> notes_;
  size_t note_bytes_ = 0;
  uint64_t progress_ = 0;
  const size_t threads_;  // of the simulator itself
};

}  // namespace vlog::testing

#endif  // VLOG_SIM_RUNNER_SERVICE_RUN_H_

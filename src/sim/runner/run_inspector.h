// The inspector of an experiment. It samples the invariants of the cores, compares what the
// processes must agree on, and has what they rely on checked against the disks.
#ifndef VLOG_SIM_RUNNER_RUN_INSPECTOR_H_
#define VLOG_SIM_RUNNER_RUN_INSPECTOR_H_

#include <cstdint>
#include <map>
#include <random>
#include <set>
#include <string>
#include <vector>

#include "env/inspector.h"
#include "sim/runner/replica_agreement.h"
#include "sim/runner/replica_oracle.h"
#include "sim/runner/run_report.h"
#include "sim/scenario/scenario.h"

namespace vlog::testing {

// Thread rule: the world's. All that is given outlives it.
class RunInspector final : public env::Inspector {
 public:
  static constexpr char kAgreementRule[] = "agreement";
  static constexpr char kDurabilityRule[] = "durability";

  RunInspector(const scenario::Scenario& scenario, uint64_t seed, ReplicaOracle& oracle,
               RunReport& report);

  [[nodiscard]] const ProtocolLimits& limits() const override { return limits_; }
  void OnElected(const env::Election& election) override;
  void OnAcknowledged(env::Acknowledgement batch) override;
  void OnDelivered(env::Acknowledgement batch) override;
  void OnSealed(const env::SealedLoglet& sealed) override;
  void OnPromised(const env::Promiser& who, const env::Promise& answered,
                  const env::Promise& stored) override;
  void OnRecovered(const env::Promiser& who, const env::Promise& held) override;
  [[nodiscard]] bool WatchesReplicasOf(const std::string& process) const override {
    return service_.contains(process);
  }
  void OnApplied(const env::AppliedEntry& entry) override;
  void OnReplicaStopped(const std::string& process, const Status& why) override;

  void WatchElections(std::function<void(const env::Election&)> tell) {
    elected_ = std::move(tell);
  }
  // After a disk that lies has lost power. Fails the run unless each batch that was acknowledged
  // while a disk lied still has its promised copies.
  void CheckAfterLies();

  // After each step.
  void Turn() {
    if (!due_.empty()) CheckAcknowledged();
  }

 private:
  bool IsCheckDue(size_t bytes) override;
  void Compare(const std::string& subject, const std::string& value, const Basis& basis) override;
  void CheckAcknowledged();

  const ProtocolLimits limits_;
  const bool measures_;
  ReplicaOracle& oracle_;
  RunReport& report_;
  std::minstd_rand dice_;  // The run must not depend on the samples.
  std::map<std::string, std::string> agreed_;
  std::set<std::string> service_;  // the names of its processes
  std::function<void(const env::Election&)> elected_;
  std::vector<env::Acknowledgement> doubtful_;  // acknowledged while a disk lied
  ReplicaAgreement replicas_;
  // The last answered promise of each replica, by subject.
  std::map<std::string, std::map<Replica, env::Promise>> promises_;
  std::map<LogletId, Offset> delivered_;  // of marked segments: the highest batch that was checked
  int eager_ = 0;                         // so many more acknowledgements are all checked
  uint64_t skips_ = 0;                    // so many more are not checked
  uint64_t checked_ = 0;
  uint64_t next_disk_read_ = 0;              // in `checked_`
  std::vector<env::Acknowledgement> due_;    // of this step
  std::vector<env::Acknowledgement> older_;  // a sample, which seals and moves must preserve
};

}  // namespace vlog::testing

#endif  // VLOG_SIM_RUNNER_RUN_INSPECTOR_H_

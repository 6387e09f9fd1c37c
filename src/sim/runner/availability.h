// Judges whether the log of an experiment serves while nothing keeps it from serving.
#ifndef VLOG_SIM_RUNNER_AVAILABILITY_H_
#define VLOG_SIM_RUNNER_AVAILABILITY_H_

#include <cstdint>
#include <functional>
#include <string>

#include "base/time.h"
#include "loglets/quorums.h"
#include "sim/runner/call_tally.h"
#include "sim/runner/run_report.h"
#include "sim/scenario/scenario.h"

namespace vlog::testing {

class Faults;

// Whether a connected majority of the nodes is well, and has the replicas that the operation needs.
bool HasWellReplicas(const Faults& faults, const loglets::Needs& needs,
                     loglets::Operation operation);

// The rules, which hold without an `expect`:
// - No append and no swap fails without a fault.
// - While their replicas are well, appends do not wait longer than the stall limit without any
//   being acknowledged.
// - The same holds for the other calls of each client. None fails either, once its replicas have
//   been well and nothing has changed for the stall limit.
// Pure.
class Availability {
 public:
  static constexpr char kRule[] = "availability";

  explicit Availability(const scenario::Scenario& scenario);

  // Failures can follow a fault for so long, and a failover can take so long.
  [[nodiscard]] Duration stall_limit() const { return stall_limit_; }

  struct Sample {
    Duration at{0};          // since the start
    bool faulty = false;     // some fault lasts
    bool may_serve = false;  // appends wait, and the nodes that they need are well
    uint64_t acked = 0;
    Duration changed_at{-1};  // the faults, or the segments while a fault lasted
  };
  // At short intervals, and after each event.
  void Look(const Sample& sample, RunReport* report);
  // After each Look(), for each type of call of each client. `may_serve` says whether the client
  // and the nodes that the call needs are well.
  void LookAtCalls(const std::string& host, CallType type, CallTally* calls,
                   const std::function<bool()>& may_serve, RunReport* report) const;
  void OnEvent(Duration at, const scenario::Event& event);
  // `what`, as "an append", has failed at that time. REQUIRES: no fault began since the last
  // Look() or OnEvent().
  void OnFailure(Duration at, const std::string& what, const Status& why, RunReport* report) const;
  // The same for a stall of a registered protocol. The onset of an overload may cause one.
  void OnStall(Duration at, const std::string& what, RunReport* report);
  // Whether no fault or overload can have made a node unfit at that time.
  bool AllAreFit(Duration at) const;

 private:
  const bool has_bottleneck_;
  bool may_overload_;
  Duration stall_limit_;
  Duration excused_until_{-1};
  Duration moved_at_{0};  // the last acknowledgement, or the last time that none was due
  uint64_t acked_ = 0;
  Duration unsettled_until_{-1};
  Duration looked_at_{0};
  Duration interval_{0};  // between the last two samples
};

}  // namespace vlog::testing

#endif  // VLOG_SIM_RUNNER_AVAILABILITY_H_

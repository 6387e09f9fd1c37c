// Judges whether the log of an experiment serves while nothing keeps it from serving.
#ifndef VLOG_SIM_RUNNER_AVAILABILITY_H_
#define VLOG_SIM_RUNNER_AVAILABILITY_H_

#include <cstdint>
#include <string>

#include "base/time.h"
#include "sim/runner/run_report.h"
#include "sim/scenario/scenario.h"

namespace vlog::testing {

class Clients;
class Faults;
class Observations;

// Whether a writer waits, and the nodes that a failover needs are well.
bool MayServe(const scenario::Scenario& scenario, Clients& clients, Faults& faults,
              const Observations& seen);

// The rules, which hold without an `expect`:
// - No append and no swap fails without a fault.
// - While a connected majority could serve, appends do not wait longer than the stall limit without
//   any being acknowledged.
// Pure.
class Availability {
 public:
  static constexpr char kRule[] = "availability";

  explicit Availability(const scenario::Scenario& scenario);

  // Failures can follow a fault for so long, and a failover can take so long.

  struct Sample {
    Duration at{0};          // since the start
    bool faulty = false;     // some fault lasts
    bool may_serve = false;  // appends wait, and the nodes that they need are well
    uint64_t acked = 0;
  };
  // At short intervals, and after each event.
  void Look(const Sample& sample, RunReport* report);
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
};

}  // namespace vlog::testing

#endif  // VLOG_SIM_RUNNER_AVAILABILITY_H_

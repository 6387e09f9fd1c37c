// Runs the load generator as a Setup says, and puts what it measures into a Result.
#ifndef VLOG_TOOLS_VLOG_BENCH_WRITERS_H_
#define VLOG_TOOLS_VLOG_BENCH_WRITERS_H_

#include <vector>

#include "sim/measure/load.h"
#include "vlog/bench/result.h"

namespace vlog::cli::bench {

// Each run has a new log, so its records need no other number.
inline constexpr uint64_t kRunNumber = 1;
// Waking more often would cost the nodes on this machine processor time.
inline constexpr Duration kLoadTick = std::chrono::microseconds(200);

// Thread rule: the scheduler's. All that it is given outlives it. Finish() is awaited before it is
// destroyed.
class Writers {
 public:
  // `result` has its setup. With `deliveries`, the setup's readers are timed and reads are checked.
  Writers(async::Scheduler& scheduler, measure::Outlets outlets, Result* result,
          measure::Deliveries* deliveries = nullptr);

  // Starts the meter and the schedule.
  void Start(Instant now, Instant end);
  // Before Run(). `seconds` is the CPU time of the servers so far.
  void MeasureCpu(std::function<double()> seconds) { cpu_seconds_ = std::move(seconds); }
  // Sends until that end, the setup's last record or Stop(). Without a plan, it also stops at the
  // first append that fails.
  Task<void> Run();
  // Optional, after Run(): gives all that was due a bounded time, and then closes the meter.
  Task<void> Drain();
  void Stop() { load_.Stop(); }
  void SetLoad(const scenario::Load& load);
  Task<void> Finish();

  measure::Load& load() { return load_; }
  // After Finish().
  const std::vector<Written>& written() const { return written_; }

 private:
  measure::LoadOptions OptionsWith(measure::Deliveries* deliveries);

  async::Scheduler& scheduler_;
  Result* const result_;
  std::vector<Written> written_;
  measure::Schedule schedule_;
  measure::Load load_;
  std::function<double()> cpu_seconds_;
};

}  // namespace vlog::cli::bench

#endif  // VLOG_TOOLS_VLOG_BENCH_WRITERS_H_

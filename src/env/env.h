// The world of one node: scheduler and monotonic clock, wall clock, randomness, disk, network.
// Everything above env/ reaches the world through this and nothing else, so that env/sim can
// replace it.
#ifndef VLOG_ENV_ENV_H_
#define VLOG_ENV_ENV_H_

#include <cstdint>
#include <memory>
#include <string>

#include "async/scheduler.h"
#include "base/severity.h"
#include "base/step_watch.h"
#include "base/time.h"
#include "env/disk.h"
#include "env/network.h"

namespace vlog::env {

class Inspector;
class Worker;

// Thread rule: as the scheduler's. An Env outlives all that was built on it.
class Env {
 public:
  virtual ~Env() = default;
  virtual async::Scheduler& scheduler() = 0;
  virtual Disk& disk() = 0;
  virtual Network& network() = 0;
  // As the scheduler's clock, but it goes on while the machine is suspended.
  virtual Instant NowWithSleep() { return scheduler().Now(); }
  // May jump; for policy and for people.
  virtual WallTime WallNow() = 0;
  // Uniform over all 64-bit values; never zero, so that zero can mean "none" in random ids.
  virtual uint64_t RandomId() = 0;
  // Uniform in [0, bound). REQUIRES: bound > 0.
  uint64_t RandomBelow(uint64_t bound) { return RandomId() % bound; }
  // A thread for calls that block (env/worker.h). It goes before this. By default there is none and
  // they block the executor.
  virtual std::unique_ptr<Worker> NewWorker();
  // One line for the operator; see env/real/logging.h. By default it is dropped.
  virtual void Warn(const std::string& /*line*/) {}
  virtual void Log(Severity severity, const std::string& line) {
    if (severity >= Severity::kWarning) Warn(line);
  }
  // Watches the entries that a state machine of `log` applies, and warns if one takes too long.
  // By default nobody watches.
  virtual std::unique_ptr<StepWatch> WatchEntries(const std::string& /*log*/) {
    return std::make_unique<StepWatch>();
  }

  // This process, for messages and for the chain's "who".
  virtual std::string ProcessName() = 0;

  // Null unless a simulator checks this run; see env/inspector.h.
  virtual Inspector* inspector() { return nullptr; }
};

}  // namespace vlog::env

#endif  // VLOG_ENV_ENV_H_

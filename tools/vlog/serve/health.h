// Whether the gateway can use its store. One probe runs at a time, however often clients ask.
#ifndef VLOG_TOOLS_VLOG_SERVE_HEALTH_H_
#define VLOG_TOOLS_VLOG_SERVE_HEALTH_H_

#include <functional>
#include "async/task_group.h"
#include "env/env.h"

namespace vlog::cli::serve {

// Thread rule: the Env's executor. Await Close() before destroying it.
class Health {
 public:
  // Without a probe it always passes.
  Health(env::Env& env, std::function<Task<Status>()> probe)
      : env_(env), probe_(std::move(probe)), tasks_(env.scheduler()) {}

  // Starts a probe if one is due.
  void Tick();
  [[nodiscard]] bool passes() const { return !probe_ || env_.scheduler().Now() < passes_until_; }
  Task<void> Close() { return tasks_.Join(); }

 private:
  Task<void> Probe();

  env::Env& env_;
  const std::function<Task<Status>()> probe_;
  Instant next_probe_;  // Max while one runs
  Instant passes_until_;
  bool failing_ = false;
  async::TaskGroup tasks_;
};

}  // namespace vlog::cli::serve

#endif  // VLOG_TOOLS_VLOG_SERVE_HEALTH_H_

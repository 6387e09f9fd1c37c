// Waits for a change of some keys, between two reads of them.
#ifndef VLOG_ENGINE_KEY_WATCH_H_
#define VLOG_ENGINE_KEY_WATCH_H_

#include <memory>
#include <string>
#include <vector>

#include "async/event.h"
#include "engine/engine.h"

namespace vlog::engine {

// Take hints(), read the keys, and pass the number to Wait() if nothing has changed.
class KeyWatch {
 public:
  KeyWatch(Engine& engine, async::Scheduler& scheduler, const std::vector<std::string>& keys);

  uint64_t hints() const { return hints_; }
  // For a change that this process has made or seen.
  void Hint();
  // OK: read again. kDeadlineExceeded at `deadline`; kCancelled.
  Task<Status> Wait(uint64_t seen, Instant deadline);

 private:
  async::Scheduler& scheduler_;
  async::Event hinted_;
  uint64_t hints_ = 0;
  std::vector<std::shared_ptr<void>> watches_;
};

}  // namespace vlog::engine

#endif  // VLOG_ENGINE_KEY_WATCH_H_

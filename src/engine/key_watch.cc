#include "engine/key_watch.h"

#include <algorithm>

namespace vlog::engine {

// The watches of an isolated member are silent.
constexpr Duration kReadWithoutHint = std::chrono::seconds(5);

KeyWatch::KeyWatch(Engine& engine, async::Scheduler& scheduler,
                   const std::vector<std::string>& keys)
    : scheduler_(scheduler), hinted_(scheduler) {
  for (const std::string& key : keys) watches_.push_back(engine.Watch(key, [this] { Hint(); }));
}

void KeyWatch::Hint() {
  ++hints_;
  hinted_.NotifyAll();
}

Task<Status> KeyWatch::Wait(uint64_t seen, Instant deadline) {
  Status waited;
  Instant until = std::min(deadline, scheduler_.Now() + kReadWithoutHint);
  if (hints_ == seen) waited = co_await hinted_.Wait(until);
  if (absl::IsCancelled(waited)) co_return waited;
  if (scheduler_.Now() >= deadline)
    co_return absl::DeadlineExceededError(
        "timed out waiting for a change in the engine (etcd or ZooKeeper)");
  co_return absl::OkStatus();
}

}  // namespace vlog::engine

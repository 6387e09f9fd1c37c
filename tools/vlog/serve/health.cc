#include "vlog/serve/health.h"

namespace vlog::cli::serve {
namespace {

constexpr Duration kProbeEvery = std::chrono::seconds(1);
// A single failure, as during a failover, must not take every gateway out of service.
constexpr Duration kProbeHolds = std::chrono::seconds(6);

}  // namespace

void Health::Tick() {
  const bool silent = !passes() && passes_until_ != Instant();
  if (silent && !std::exchange(failing_, true))
    env_.Warn("the gateway cannot use its store: it does not answer");
  if (!probe_ || env_.scheduler().Now() < next_probe_) return;
  next_probe_ = Instant::Max();
  tasks_.Spawn(Probe());
}

Task<void> Health::Probe() {
  const Status result = co_await probe_();
  next_probe_ = env_.scheduler().Now() + kProbeEvery;
  if (result.ok()) passes_until_ = env_.scheduler().Now() + kProbeHolds;
  if (std::exchange(failing_, !result.ok()) == !result.ok()) co_return;
  env_.Warn(result.ok() ? "the gateway can use its store again"
                        : "the gateway cannot use its store: " + Message(result));
}

}  // namespace vlog::cli::serve

// How long the operations of a simulated disk take.
#include <algorithm>

#include "env/sim/sim_disk.h"

namespace vlog::env {

Duration SimDisk::DrawLatency() {
  auto spread = static_cast<uint64_t>((image_.max_latency_ - image_.min_latency_).count());
  return image_.min_latency_ + Duration(static_cast<int64_t>(image_.random_->Below(spread + 1)));
}

Task<Status> SimDisk::Latency(bool reads) {
  return image_.hung_
             ? Turn()
             : scheduler_.Sleep(DrawLatency() + (reads ? image_.read_delay_ : Duration(0)));
}

Task<Status> SimDisk::Turn(uint64_t written_bytes) {
  return image_.hung_ || served_ < tickets_ ? TurnAfterHang(tickets_++, written_bytes)
                                            : Occupy(written_bytes);
}

Task<Status> SimDisk::TurnAfterHang(uint64_t ticket, uint64_t written_bytes) {
  while (image_.hung_ || served_ < ticket) {
    Duration poll = std::chrono::microseconds(image_.hung_ ? 5000 : 100);
    Status slept = co_await scheduler_.Sleep(poll);
    VLOG_CO_RETURN_IF_ERROR(slept);
  }
  ++served_;
  co_return co_await Occupy(written_bytes);
}

Task<Status> SimDisk::Occupy(uint64_t written_bytes) {
  Duration latency = DrawLatency();
  if (image_.bandwidth_ > 0) {
    latency += Duration(static_cast<int64_t>(written_bytes * 1'000'000'000 / image_.bandwidth_));
  }
  // One nanosecond apart at least, so that turns never tie.
  busy_until_ = std::max(busy_until_, scheduler_.Now()) + latency + Duration(1);
  return scheduler_.SleepUntil(busy_until_);
}

}  // namespace vlog::env

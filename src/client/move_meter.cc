#include "client/move_meter.h"

#include <algorithm>

#include "loglets/on_nodes/move_wire.h"

namespace vlog::client {

void MoveMeter::End(const LogletId& segment, bool succeeded) {
  const uint64_t bytes = running_.extract(segment).mapped().bytes;
  if (succeeded) finished_ += bytes;
  if (!succeeded) total_ -= bytes;
}

void MoveMeter::Tick() {
  async::Scheduler& scheduler = cluster_.env().scheduler();
  if (!tell_ || scheduler.stopping()) return;
  rpc::Peers& peers = cluster_.nodes().peers();
  uint64_t done = finished_;
  for (const auto& [segment, move] : running_) {
    done += static_cast<uint64_t>(move.share * static_cast<double>(move.bytes));
    auto heard = [weak = weak_from_this(),
                  id = segment](const StatusOr<loglets::MoveAdvice>& told) {
      const std::shared_ptr<MoveMeter> self = weak.lock();
      if (self == nullptr || !told.ok() || !self->running_.contains(id)) return;
      self->running_[id].share = std::max(self->running_[id].share, told->done);
    };
    for (const NodeId node : peers.Nodes()) {
      loglets::on_nodes::SendMoveReport(&scheduler, &peers, loglets::on_nodes::kMoveProgressMethod,
                                        node, {segment}, heard);
    }
  }
  tell_(done, total_);
  scheduler.StartTimer(scheduler.Now() + loglets::kMoveHeartbeat / 2, [weak = weak_from_this()] {
    if (const std::shared_ptr<MoveMeter> self = weak.lock()) self->Tick();
  });
}

}  // namespace vlog::client

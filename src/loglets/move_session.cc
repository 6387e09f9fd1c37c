#include "loglets/move_session.h"

#include <algorithm>
#include <utility>
#include <vector>

namespace vlog::loglets {
namespace {

// For a node that gives no advice.
constexpr uint64_t kUnadvisedRate = uint64_t{50} << 20;
constexpr uint64_t kUrgentBytes = uint64_t{16} << 20;
constexpr Duration kGiveUpPoll = std::chrono::milliseconds(100);

}  // namespace

double ShareOf(Offset from, Offset at, Offset to) {
  if (at >= to) return 1;
  return at <= from ? 0 : static_cast<double>(at - from) / static_cast<double>(to - from);
}

MoveSession::MoveSession(async::Scheduler& scheduler, Options options)
    : scheduler_(scheduler),
      options_(std::move(options)),
      began_(scheduler.Now()),
      advised_(scheduler) {}

std::shared_ptr<MoveSession> MoveSession::Of(async::Scheduler& scheduler,
                                             const RehomeRequest& request) {
  if (request.session != nullptr) return request.session;
  return std::make_shared<MoveSession>(scheduler, Options{.give_up = request.give_up});
}

void MoveSession::Hold(NodeId node) {
  if (!nodes_.contains(node)) Send(node, /*awaited=*/false);
}

void MoveSession::End() {
  options_.report = nullptr;
  options_.give_up = [] { return true; };
}

Status MoveSession::CheckWanted() const {
  if (!options_.give_up || !options_.give_up()) return absl::OkStatus();
  return absl::CancelledError("re-replication was cancelled");
}

Status MoveSession::Check() const {
  if (yielded_) return absl::AbortedError("another process is re-replicating the segment");
  return CheckWanted();
}

Task<Status> MoveSession::AwaitTurn() {
  auto taken = [](const auto& each) { return each.second.advice.yield; };
  Status status;
  while (status.ok() && std::ranges::any_of(nodes_, taken)) {
    status = co_await scheduler_.Sleep(kGiveUpPoll);
    status.Update(CheckWanted());
  }
  co_return status;
}

void MoveSession::Send(NodeId node, bool awaited, Offset verified) {
  if (!options_.report || scheduler_.stopping()) return;
  if (!std::exchange(beats_, true)) Beat();
  Node& state = nodes_[node];
  if (!awaited && std::exchange(state.beating, true)) return;
  MoveReport report = options_.subject;
  // Short moves may overlap, which costs less than waiting for a claim to expire.
  if (scheduler_.Now() - began_ < kMoveHeartbeat) report.mover = 0;
  report.verified = verified;
  if (awaited) {
    ++state.awaited;
    report.bytes = std::exchange(state.unreported, 0);
    bytes_ += report.bytes;
  }
  options_.report(node, report,
                  [weak = weak_from_this(), node, awaited,
                   bytes = report.bytes](const StatusOr<MoveAdvice>& advice) {
                    const std::shared_ptr<MoveSession> self = weak.lock();
                    if (self == nullptr || !self->options_.report) return;
                    if (awaited) --self->nodes_[node].awaited;
                    if (!awaited) self->nodes_[node].beating = false;
                    self->Take(node, bytes, advice);
                  });
}

void MoveSession::Take(NodeId node, uint64_t bytes, const StatusOr<MoveAdvice>& advice) {
  Node& state = nodes_[node];
  const uint64_t rate = state.advice.rate;
  // A node that fails to answer keeps its rate, of which this move takes its share.
  const uint64_t assumed = rate == 0 ? kUnadvisedRate : 1 + rate / kMovesAtOnce;
  const std::chrono::microseconds pause(bytes * 1'000'000 / assumed);
  state.advice = advice.value_or(MoveAdvice{.pause = pause, .rate = rate});
  // A reloaded rate ends the pause that the old one asked for.
  if (bytes > 0 || state.advice.rate != rate)
    state.ready_at = scheduler_.Now() + state.advice.pause;
  yielded_ = yielded_ || state.advice.yield;
  advised_.NotifyAll();
}

void MoveSession::Beat() {
  scheduler_.StartTimer(scheduler_.Now() + kMoveHeartbeat, [weak = weak_from_this()] {
    const std::shared_ptr<MoveSession> self = weak.lock();
    if (self == nullptr) return;
    self->beats_ = false;
    for (const auto& [node, state] : self->nodes_) self->Send(node, /*awaited=*/false);
  });
}

Task<Status> MoveSession::AwaitNode(NodeId node) {
  const Node& state = nodes_[node];
  while (Check().ok() && (!options_.urgent || bytes_ > kUrgentBytes)) {
    const Instant ready_at = state.awaited > 0 ? Instant::Max() : state.ready_at;
    if (ready_at <= scheduler_.Now()) break;
    Status waited = co_await advised_.Wait(std::min(ready_at, scheduler_.Now() + kGiveUpPoll));
    if (absl::IsCancelled(waited)) co_return waited;
  }
  co_return Check();
}

void MoveSession::SetDone(double share) {
  options_.subject.done =
      (static_cast<double>(options_.part) + share) / static_cast<double>(options_.parts);
}

Task<Status> MoveSession::PaceCopy(double share) {
  SetDone(share / 2);
  std::vector<NodeId> used;
  for (const auto& [node, state] : nodes_) {
    if (state.unreported > 0) used.push_back(node);
  }
  for (const NodeId node : used) Send(node, /*awaited=*/true);
  for (const NodeId node : used) {
    Status ready = co_await AwaitNode(node);
    VLOG_CO_RETURN_IF_ERROR(ready);
  }
  co_return Check();
}

Task<Status> MoveSession::PaceCheck(NodeId node, Offset verified, double share) {
  SetDone((1 + share) / 2);
  Send(node, /*awaited=*/true, verified);
  return AwaitNode(node);
}

Task<Offset> MoveSession::ResumeCheck(NodeId node, uint64_t check) {
  // A second verification in one session follows a repair, and reads everything.
  const bool first = !std::exchange(nodes_[node].checked, true);
  options_.subject.check = check;
  if (!first || options_.urgent) co_return Offset();
  Send(node, /*awaited=*/true);
  const Status ready = co_await AwaitNode(node);
  co_return ready.ok() ? nodes_[node].advice.verified : Offset();
}

}  // namespace vlog::loglets

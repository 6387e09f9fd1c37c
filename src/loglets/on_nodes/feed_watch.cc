// Subscribers do not poll, and a replica can fall behind, or miss a commit or a seal (race 53). So
// the node checks the tail for all of them, and serves an open loglet only while its replica
// reaches the results. These times ignore the node's load, which a faulty link or disk raises.
#include "loglets/on_nodes/feeds.h"

#include "async/yield.h"
#include "base/send_window.h"

namespace vlog::loglets::on_nodes {
namespace {

constexpr Backoff kQuietChecks{std::chrono::milliseconds(300), std::chrono::seconds(5)};
constexpr Duration kActiveChecks = std::chrono::seconds(1);
constexpr Duration kTimeToReach = std::chrono::milliseconds(500);
constexpr Duration kLongestLoad = std::chrono::seconds(1);

}  // namespace

void Feed::LookAt(Instant when) {
  if (when < look_.due())
    look_.Set(feeds_.context_.env.scheduler(), when, weak_from_this(), &Feed::Look);
}

void Feed::EndIf(const std::function<Status(const Reader&)>& fault) {
  for (auto next = readers_.begin(); next != readers_.end();) {
    const auto each = next++;
    if (const Status why = fault(each->second); !why.ok()) Remove(each->first, why);
  }
}

void Feed::Judge() {
  if (verdict_at_ == Instant::Max()) return;
  const bool reached = checked_ <= source_->Stand().committed;
  if (!reached && Now() < verdict_at_) return LookAt(verdict_at_);
  // An unanswered check stays in force, so that no second one runs beside it.
  verdict_at_ = checked_ == kMaxOffset ? Now() + kQuietChecks.first : Instant::Max();
  LookAt(verdict_at_);
  if (reached) return;
  // A log server may have records without knowing that they are committed.
  const bool lacks = checked_ == kMaxOffset || Lacks(checked_, source_->Stand());
  EndIf([&](const Reader& reader) {
    // A reader that is behind the replica loses nothing by it yet.
    if (reader.demand.from < committed_) return absl::OkStatus();
    return !lacks && std::max(reader.demand.from, reader.demand.proven) >= checked_
               ? absl::OkStatus()
               : absl::UnavailableError("the replica has not reached the log's tail in time");
  });
}

void Feed::Look() {
  Judge();
  const HostContext& context = feeds_.context_;
  const RoundTrip trip = context.peers.round_trip();
  const Instant now = Now();
  const bool quiet = now >= quiet_since_ + kQuietChecks.After(quiet_checks_ + 1);
  const bool due = quiet || active_since_ <= now - kActiveChecks;
  const bool checks = due && verdict_at_ == Instant::Max() && !source_->Stand().sealed;
  EndIf([&](const Reader& reader) {
    if (reader.loads_since < now - trip.Nested(kLongestLoad))
      return absl::UnavailableError("the replica's disk is too slow for the subscription");
    if (reader.loads_since != Instant::Max()) LookAt(now + kQuietChecks.first);
    if (!due) return absl::OkStatus();
    Status may = reader.request.Check(id_.log);
    if (!may.ok() || !checks || checker_ != nullptr) return may;
    may = context.Believes(reader.request, id_, reader.params);
    if (may.ok()) checker_ = feeds_.open_(id_, reader.params);
    if (checker_ == nullptr)
      may.Update(absl::InvalidArgumentError("the loglet's parameters are invalid"));
    return may;
  });
  if (readers_.empty()) return;
  if (quiet) {
    quiet_since_ = now;
    ++quiet_checks_;
    DropCache();
  }
  if (checks) {
    active_since_ = Instant::Max();
    checked_ = kMaxOffset;
    verdict_at_ = now + kTimeToReach + 4 * DistanceOf(trip);
    LookAt(verdict_at_);
    feeds_.tasks_.Spawn(CheckTail(shared_from_this()));
  }
  const Instant next = quiet_since_ + kQuietChecks.After(quiet_checks_ + 1);
  LookAt(quiet_checks_ > 1 ? async::TickAfter(next - Duration(1), context.peers.identity().node)
                           : next);
}

// The result is never adopted or passed on. It only sends the readers to check for themselves.
Task<void> Feed::CheckTail(std::shared_ptr<Feed> self) {
  const HostContext& context = self->feeds_.context_;
  (void)co_await async::Yield(context.env.scheduler());
  const StatusOr<Tail> tail = co_await self->checker_->CheckTail();
  if (!tail.ok() || tail->sealed) {
    self->EndAll(tail.ok() ? absl::OkStatus() : absl::UnavailableError(Message(tail.status())));
    co_return;
  }
  self->checked_ = tail->offset;
}

}  // namespace vlog::loglets::on_nodes

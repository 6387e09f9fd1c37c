// Subscribers do not poll, and a replica can miss a commit or a seal (race 53). So the node checks
// the tail of a quiet loglet, once for all of them.
#include "loglets/on_nodes/feeds.h"

#include "async/yield.h"

namespace vlog::loglets::on_nodes {
namespace {

constexpr Backoff kQuietChecks{std::chrono::milliseconds(300), std::chrono::seconds(5)};
constexpr Duration kLongestLoad = std::chrono::seconds(1);

}  // namespace

void Feed::LookAt(Instant when) {
  if (when >= look_at_) return;
  look_at_ = when;
  feeds_.context_.env.scheduler().StartTimer(when, [weak = weak_from_this(), when] {
    const std::shared_ptr<Feed> self = weak.lock();
    if (self != nullptr && self->look_at_ == when) self->Look();
  });
}

void Feed::EndIf(const std::function<Status(const Reader&)>& fault) {
  for (auto next = readers_.begin(); next != readers_.end();) {
    const auto each = next++;
    if (const Status why = fault(each->second); !why.ok()) Remove(each->first, why);
  }
}

void Feed::Look() {
  look_at_ = Instant::Max();
  const HostContext& context = feeds_.context_;
  const RoundTrip trip = context.peers.round_trip();
  const Instant now = Now();
  const Duration patience = trip.Nested(kQuietChecks.After(quiet_checks_ + 1));
  const bool quiet = now >= quiet_since_ + patience;
  const bool checks = quiet && !checking_ && !source_->Stand().sealed;
  EndIf([&](const Reader& reader) {
    if (reader.loads_since < now - trip.Nested(kLongestLoad))
      return absl::UnavailableError("the replica's disk is too slow for the subscription");
    if (reader.loads_since != Instant::Max()) LookAt(now + kQuietChecks.first);
    if (!quiet) return absl::OkStatus();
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
    checking_ = true;
    feeds_.tasks_.Spawn(CheckTail(shared_from_this()));
  }
  LookAt(quiet_since_ + trip.Nested(kQuietChecks.After(quiet_checks_ + 1)));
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
  self->checking_ = false;
  if (tail->offset <= self->source_->Stand().committed) co_return;
  // The news of that commit may be on its way.
  const Instant until =
      self->Now() + context.peers.round_trip().Needed().Nested(RoundTrip::kUsualLoad);
  context.env.scheduler().StartTimer(until, [weak = self->weak_from_this(), tail = tail->offset] {
    const std::shared_ptr<Feed> feed = weak.lock();
    if (feed == nullptr || tail <= feed->source_->Stand().committed) return;
    feed->EndIf([tail](const Reader& reader) {
      return std::max(reader.demand.from, reader.demand.proven) >= tail
                 ? absl::OkStatus()
                 : absl::UnavailableError("the replica has missed a commit");
    });
  });
}

}  // namespace vlog::loglets::on_nodes

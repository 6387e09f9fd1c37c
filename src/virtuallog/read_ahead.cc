#include "virtuallog/read_ahead.h"

#include <algorithm>

#include "async/yield.h"
#include "base/send_window.h"

namespace vlog::virtuallog {
namespace {

constexpr size_t kMostLanes = 64;
// A state machine skips the records that it has written itself. If it needs hardly any others, it
// is cheaper to fetch those.
constexpr size_t kMostWaste = size_t{256} << 10;
constexpr size_t kWorthSkipping = 16;
constexpr Duration kAfterWaste = std::chrono::milliseconds(250);

size_t CreditOf(const loglets::StoredBatch& stored) {
  return loglets::CreditFor(stored.batch.body.size());
}

}  // namespace

loglets::StoredBatch ReadAhead::Lane::Pop() {
  loglets::StoredBatch stored = std::move(batches.front());
  batches.pop_front();
  buffered -= CreditOf(stored);
  Hold(held - CreditOf(stored));
  return stored;
}

ReadAhead::ReadAhead(LogContext& context)
    : context_(context),
      in_use_(context.budget().read_ahead),
      window_(*in_use_, Now()),
      changed_(context.env().scheduler()),
      retry_(context.env()) {}

void ReadAhead::Follow(const Segment& segment, const std::shared_ptr<loglets::Loglet>& loglet,
                       Offset at, Offset limit, Lsn until) {
  came_ = true;
  position_ = segment.base + at.value();
  for (; !lanes_.empty() && lanes_.front()->index < segment.index; lanes_.pop_front()) {
    window_.Grow(ReadWindow::kUsual / 2);
    Arrived(ReadWindow::kUsual / 2);
  }
  if (!Follows(segment)) lanes_.clear();
  const std::pair stage(segment.index, segment.index < context_.chain()->last().index);
  behind_ = stage.second || limit > (has_batches() ? lanes_.front()->batches.back().end() : at);
  if (!engaged()) {
    // A single read needs no subscription, and a failed one waits until the loglet works again.
    const bool waits = failed_in_ == stage && (!polled_ || Now() < retry_at_);
    if (waits || (at < limit && record_bytes_ == 0) || position_ >= until || context_.closing())
      return;
    lanes_.push_back(std::make_shared<Lane>(segment, in_use_));
  }
  Lane& lane = *lanes_.front();
  const bool begins = std::exchange(lane.loglet, loglet) == nullptr;
  lane.demand.from = at;
  lane.demand.proven = limit;
  if (Advance(lane, at)) {
    window_.Fit(lane.needs);
    const Lsn end = std::min(until, context_.chain()->EndOf(segment.index).value_or(until));
    Grant(lane, std::max(BytesFor(position_, end), std::min(2 * lane.needs, window_.bytes())));
    if (begins) Subscribe(lanes_.front());
    if (lane.live()) lane.subscription->Update(lane.demand);
    // The update may have delivered batches at once.
    if (Advance(lane, at) && (has_batches() || (lane.live() && lane.held >= lane.needs)))
      return LookAhead(until);
  }
  lanes_.clear();
  failed_in_ = stage;
  polled_ = false;
  retry_at_ =
      retry_.NextAttempt() + (std::exchange(wasted_, 0) > kMostWaste ? kAfterWaste : Duration(0));
}

bool ReadAhead::Advance(Lane& lane, Offset at) {
  while (!lane.batches.empty() && lane.batches.front().end() <= at)
    wasted_ += CreditOf(lane.Pop()) + ReadWindow::kLeast;
  if (at < std::max(lane.trim, lane.loglet->TrimHint())) return false;
  return lane.batches.empty() ? wasted_ <= kMostWaste : lane.batches.front().first <= at;
}

size_t ReadAhead::BytesFor(Lsn from, Lsn to) const {
  if (record_bytes_ == 0 || to <= from || to - from > window_.bytes() / record_bytes_)
    return window_.bytes();
  const size_t bytes = (to - from) * record_bytes_;
  return std::min(window_.bytes(), bytes + std::min(bytes / 4, kMostWaste) + ReadWindow::kLeast);
}

void ReadAhead::Grant(Lane& lane, size_t bytes) const {
  // A reader leaves as much free as it holds, so the shares of many readers even out.
  const size_t wanted = std::min(bytes, (ReadWindow::kProcess - *in_use_ + lane.held) / 2);
  if (!behind_) lane.probe.reset();
  const size_t most =
      std::min(wanted, lane.buffered + (lane.probe ? lane.needs : window_.in_transit()));
  // Small steps would cost a message each.
  const size_t step =
      lane.probe || lane.held < lane.needs ? 1 : std::min(wanted, window_.in_transit()) / 4;
  if (!lane.ended && most >= lane.held + step) {
    lane.demand.credit += most - lane.held;
    lane.Hold(most);
    if (lane.probe) lane.probe->asked = Now();
  }
  lane.withheld = std::max(most, lane.held) < wanted ? wanted - lane.held : 0;
}

void ReadAhead::Receive(const std::shared_ptr<Lane>& lane, loglets::Delivery delivery) {
  if (delivery.needs > 0 || !delivery.batches.empty()) lane->needs = delivery.needs;
  const size_t before = lane->buffered;
  for (loglets::StoredBatch& stored : delivery.batches)
    lane->buffered += CreditOf(lane->batches.emplace_back(std::move(stored)));
  if (const size_t bytes = lane->buffered - before; bytes > 0) {
    if (const std::optional<Probe> probe = lane->probe; probe && probe->asked) {
      window_.Probed(bytes, Now() - *probe->asked, probe->rate);
      lane->probe.reset();
    }
    Arrived(bytes);
  }
  lane->trim = std::max(lane->trim, delivery.trim);
  lane->ended = delivery.ended;
  if (lane->ended) lane->Hold(lane->buffered);
  changed_.NotifyAll();
  if (waiting || lane->withheld == 0 || lane != lanes_.front()) return;
  // The buffer goes on filling while the application works.
  context_.env().scheduler().Post([this, weak = std::weak_ptr(lane)] {
    const std::shared_ptr<Lane> open = weak.lock();
    if (open == nullptr || !open->live()) return;
    window_.Fit(open->needs);
    Grant(*open, open->held + open->withheld);
    open->subscription->Update(open->demand);
  });
}

void ReadAhead::Subscribe(const std::shared_ptr<Lane>& lane) {
  // A lane owns its subscription, and this object its lanes.
  auto deliver = [this, weak = std::weak_ptr(lane)](loglets::Delivery delivery) {
    if (const std::shared_ptr<Lane> open = weak.lock()) Receive(open, std::move(delivery));
  };
  auto spawn = [this](Task<void> task) { context_.tasks().Spawn(std::move(task)); };
  if (lane->held >= ReadWindow::kLeast)
    lane->subscription = lane->loglet->Subscribe({lane->demand, deliver, spawn});
}

void ReadAhead::LookAhead(Lsn until) {
  const std::shared_ptr<const Chain> chain = context_.chain();
  if (lanes_.back()->index == chain->last().index) return;
  size_t held = 0;
  size_t room = window_.in_transit();
  for (const std::shared_ptr<Lane>& lane : lanes_) {
    held += std::max(lane->held, ReadWindow::kLeast);
    room += lane->buffered;
  }
  room = std::min(room, window_.bytes());
  while (lanes_.size() < kMostLanes && 2 * held <= room && *in_use_ < ReadWindow::kProcess / 2) {
    if (chain->Find(lanes_.back()->index) == nullptr) return;
    const Lsn begin = chain->EndOf(lanes_.back()->index).value_or(until);
    const Segment* next = begin < until ? chain->Find(begin) : nullptr;
    if (next == nullptr || next->is_marker()) return;
    const std::optional<Lsn> end = chain->EndOf(next->index);
    Lane& lane = *lanes_.emplace_back(std::make_shared<Lane>(*next, in_use_));
    lane.demand.proven = Offset(end.value_or(begin) - begin);
    Grant(lane,
          std::max(std::min(BytesFor(begin, std::min(until, end.value_or(until))), room - held),
                   ReadWindow::kLeast));
    held += lane.held;
    context_.tasks().Spawn(Open(shared_from_this(), lanes_.back(), *next));
  }
}

Task<void> ReadAhead::Open(std::shared_ptr<ReadAhead> self, std::weak_ptr<Lane> lane,
                           Segment segment) {
  (void)co_await async::Yield(self->context_.env().scheduler());
  if (lane.expired()) co_return;
  if (segment.index == self->context_.chain()->last().index) self->context_.OpenAtOnce(segment);
  const StatusOr<std::shared_ptr<loglets::Loglet>> loglet = co_await self->context_.Open(segment);
  const std::shared_ptr<Lane> open = lane.lock();
  if (!loglet.ok() || open == nullptr || open->loglet != nullptr) co_return;
  open->loglet = *loglet;
  self->Subscribe(open);
}

std::vector<loglets::StoredBatch> ReadAhead::Take(size_t max_bytes) {
  Lane& lane = *lanes_.front();
  std::vector<loglets::StoredBatch> batches;
  for (size_t bytes = 0; !lane.batches.empty() && (batches.empty() || bytes < max_bytes);)
    bytes += batches.emplace_back(lane.Pop()).batch.body.size();
  Count(batches, lane.base);
  return batches;
}

void ReadAhead::Polled(const std::vector<loglets::StoredBatch>& batches, Lsn base) {
  polled_ = true;
  if (!batches.empty()) Arrived(Count(batches, base));
}

size_t ReadAhead::Count(const std::vector<loglets::StoredBatch>& batches, Lsn base) {
  size_t bytes = 0;
  for (const loglets::StoredBatch& stored : batches) bytes += CreditOf(stored);
  came_ = true;
  position_ = base + batches.back().end().value();
  record_bytes_ = bytes / std::max<uint64_t>(batches.back().end() - batches.front().first, 1) + 1;
  taken_ += bytes;
  wasted_ -= std::min(wasted_, kWorthSkipping * (bytes + batches.size() * ReadWindow::kLeast));
  if (behind_) window_.Grow(bytes);
  return bytes;
}

void ReadAhead::Arrived(size_t bytes) {
  window_.Arrived(bytes, DistanceOf(context_.round_trip()), Now());
}

void ReadAhead::Stop() {
  lanes_.clear();
  changed_.NotifyAll();
}

bool ReadAhead::Reaches(Lsn position) const {
  return position == position_ ||
         (position > position_ && has_batches() &&
          position <= lanes_.front()->base + lanes_.front()->batches.back().end().value());
}

bool ReadAhead::Review() {
  const bool used = std::exchange(came_, false) || waiting;
  const size_t taken = std::exchange(taken_, 0);
  if (!engaged()) return used;
  Lane& lane = *lanes_.front();
  const bool held_down = taken < 2 * std::exchange(taken_before_, taken) && lane.withheld > 0;
  if (!std::exchange(lane.probe, std::nullopt) && held_down) {
    lane.probe = Probe{window_.rate(), std::nullopt};
    taken_before_ = 0;
  }
  // Credit cannot be taken back, so a reader that no longer needs it subscribes anew.
  const bool hoards = *in_use_ > ReadWindow::kProcess * 3 / 4 &&
                      lane.demand.from >= lane.demand.proven &&
                      lane.held > std::max(taken, ReadWindow::kUsual);
  if (!used || hoards) window_ = ReadWindow(*in_use_, Now());
  if (!used || hoards || (lane.live() && lane.subscription->IsFar())) Stop();
  return used;
}

}  // namespace vlog::virtuallog

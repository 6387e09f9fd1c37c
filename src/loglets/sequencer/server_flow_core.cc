#include "loglets/sequencer/server_flow_core.h"

#include <algorithm>

#include "base/check.h"

namespace vlog::loglets::sequencer {

namespace {

constexpr Duration kQuietHeartbeat = std::chrono::seconds(1);
constexpr size_t kManyBatches = 4;
constexpr size_t kSmallStore = 16 << 10;

}  // namespace

void ServerFlowCore::Connected(Instant now) {
  Disconnected();
  if (state_ == State::kDown) Restart(now);
}

void ServerFlowCore::Welcomed(Instant now) {
  VLOG_CHECK(state_ == State::kDown && next_id_ == 1, "nothing was sent to the server yet");
  state_ = State::kOpen;
  last_sent_ = last_news_ = now;
}

void ServerFlowCore::Disconnected() {
  in_flight_.clear();
  with_batches_ = bytes_ = 0;
  oldest_of_connection_ = next_id_;
  restart_ = false;
  full_ = false;
  if (may_acknowledge()) state_ = State::kDown;
}

void ServerFlowCore::Restart(Instant at) {
  state_ = State::kHello;
  restart_ = true;
  restart_at_ = at;
  known_sent_ = Offset();
}

ServerFlowCore::Request ServerFlowCore::Make(Offset known, Instant now) {
  Request request;
  request.id = next_id_++;
  request.store.known_tail = known;
  if (known > known_sent_ || state_ != State::kOpen) last_news_ = now;
  known_sent_ = std::max(known_sent_, known);
  last_sent_ = now;
  in_flight_[request.id] = {0, 0};
  return request;
}

std::optional<ServerFlowCore::Request> ServerFlowCore::Next(BatchLogCore& log, Instant now) {
  if (state_ == State::kHello) {
    bool due = restart_ && in_flight_.empty() && now >= restart_at_;
    if (!due) return std::nullopt;
    restart_ = false;
    return Make(Offset(), now);
  }
  if (state_ != State::kOpen) return std::nullopt;
  if (std::exchange(committed_, log.committed()) != log.committed()) ride_.Committed(now);
  push_at_ = Instant::Max();
  if (route_lag_) {
    if (acked_ >= committed_) kept_up_at_ = now;
    next_ = std::max(next_, now - kept_up_at_ > *route_lag_ ? committed_ : acked_);
  } else if (std::optional<Request> request = NextBatches(log, now)) {
    ride_.SentRecords(now);
    return request;
  }
  // On a local network a known tail is pushed one at a time; what follows it carries the next.
  Offset known = std::min(log.committed(), next_);
  bool push = (waiters_ || known_sent_ < prompted_to_) && known > known_sent_;
  if (const Instant opens = pushes_.OpensAt(in_flight_.size() - with_batches_, distance_);
      push && now < opens) {
    push_at_ = opens;
    push = false;
  }
  if (push && now < ride_.waits_until()) {
    push_at_ = ride_.waits_until();
    push = false;
  }
  bool beat = in_flight_.empty() && now >= next_beat();
  if (push) pushes_.Sent(now);
  if (push || beat) return Make(known, now);
  return std::nullopt;
}

void ServerFlowCore::NoteCrowding(const std::vector<PlacedBatch>& batches, size_t bytes) {
  crowded_ = batches.size() >= kManyBatches && bytes < kSmallStore &&
             batches.front().batch.header.writer != batches.back().batch.header.writer;
}

bool ServerFlowCore::Gathers() const {
  return crowded_ && distance_ == Duration(0) && network_ > Duration(0) &&
         reply_time_ > 4 * network_;
}

std::optional<ServerFlowCore::Request> ServerFlowCore::NextBatches(BatchLogCore& log, Instant now) {
  const bool gathers = with_batches_ > 0 && Gathers();
  const bool waits = !gathers && next_ < log.next() && bytes_ < options_.window_bytes;
  opens_at_ = waits ? window_.OpensAt(with_batches_, distance_) : Instant::Max();
  if (now < opens_at_) return std::nullopt;
  opens_at_ = Instant::Max();
  // What is committed and was dropped here need not reach a slow server: it skips to the rest.
  next_ = std::max(next_, log.first_kept());
  if (next_ >= log.next()) return std::nullopt;
  if (!log.BeginsBatch(next_)) {
    state_ = State::kLost;  // its tail is none of ours
    return std::nullopt;
  }
  Offset begin = next_;
  std::vector<PlacedBatch> batches = log.Send(begin, options_.request_bytes);
  Offset end = batches.back().end();
  Request request = Make(std::min(log.committed(), end), now);
  last_news_ = now;
  InFlight& sent = in_flight_[request.id];
  sent.batches = batches.size();
  for (const PlacedBatch& placed : batches) sent.bytes += placed.batch.body.size();
  sent.sent = now;
  NoteCrowding(batches, sent.bytes);
  ++with_batches_;
  window_.Sent(now);
  bytes_ += sent.bytes;
  next_ = end;
  request.store.batches = std::move(batches);
  return request;
}

void ServerFlowCore::OnWord(const ServerWord& word, Offset assigned) {
  switch (word.code) {
    case ServerCode::kSealed:
    case ServerCode::kGone:
      if (state_ != State::kLost) state_ = State::kSealed;
      return;
    case ServerCode::kWrongDisk:
    case ServerCode::kFenced:
    case ServerCode::kMalformed:
      state_ = State::kLost;
      return;
    default:
      break;
  }
  if (!word.sealed && word.durable_tail > assigned) {
    state_ = State::kLost;
    return;
  }
  waiters_ = word.waiters;
  unwatched_ = word.unwatched && takes_prompts_;
  lacks_newest_ =
      word.holds_from >= word.durable_tail && word.durable_tail > word.trim && !word.syncing_from;
  if (word.sealed && state_ != State::kLost) state_ = State::kSealed;
  // Only an unsealed server acknowledges: a sealed one may have been repaired.
  if (!word.sealed) stored_ = std::max(stored_, word.durable_tail);
  // A heartbeat commits nothing for a protocol, or it would hide that protocol's cost and mistakes.
  acked_ = std::max(acked_, route_lag_ ? std::min(stored_, committed_) : stored_);
}

void ServerFlowCore::OnRouted(const std::vector<PlacedBatch>& batches, size_t bytes, Instant now) {
  NoteCrowding(batches, bytes);
  if (timed_.first <= routed_) timed_ = {batches.back().end(), now};
  if (acked_ >= batches.front().first) last_sent_ = now;
  last_news_ = now;
}

void ServerFlowCore::OnRoutedWord(const ServerWord& word, Offset assigned, Instant now) {
  OnWord(word, assigned);
  if (word.code == ServerCode::kFull) full_ = true;
  const bool counts = word.code == ServerCode::kOk && !word.sealed && word.durable_tail <= assigned;
  if (!counts || word.durable_tail <= routed_) return;
  if (routed_ < timed_.first && timed_.first <= word.durable_tail)
    reply_time_ = now - timed_.second;
  routed_ = word.durable_tail;
  acked_ = std::max(acked_, routed_);
  full_ = false;
  last_sent_ = last_news_ = kept_up_at_ = now;
}

void ServerFlowCore::OnReply(RequestId id, const ServerWord& word, Offset assigned, Instant now) {
  auto it = in_flight_.find(id);
  if (it == in_flight_.end()) return;  // of an older connection
  if (word.code == ServerCode::kFull) full_ = true;
  if (it->second.batches > 0) {
    if (word.code == ServerCode::kOk) full_ = false;
    --with_batches_;
    reply_time_ = now - it->second.sent;
    bytes_ -= it->second.bytes;
  }
  in_flight_.erase(it);
  if (word.durable_tail > std::max(stored_, word.known_tail)) kept_up_at_ = now;
  OnWord(word, assigned);
  Instant again = now + (word.code == ServerCode::kFull ? options_.full_retry : options_.retry);
  if (state_ == State::kHello && !restart_) {
    if (word.code == ServerCode::kOk) {
      state_ = State::kOpen;
      next_ = word.durable_tail;
      known_sent_ = word.known_tail;
      return;
    }
    Restart(again);
  }
  bool refused = word.code == ServerCode::kGap || word.code == ServerCode::kFull;
  if (refused && state_ == State::kOpen) Restart(again);
}

Instant ServerFlowCore::due() const {
  if (state_ == State::kHello) return restart_ && in_flight_.empty() ? restart_at_ : Instant::Max();
  if (state_ != State::kOpen) return Instant::Max();
  return std::min(push_at_, in_flight_.empty() ? next_beat() : opens_at_);
}

Instant ServerFlowCore::next_beat() const {
  constexpr Duration kNoticeGrid = std::chrono::milliseconds(10);
  // Pauses double at first, and then grow faster.
  const Duration idle = last_sent_ - last_news_;
  // A server that has all records and knows the tail has nothing to learn or to report.
  const bool current = !route_lag_ && std::min(known_sent_, acked_) >= next_;
  // Over a long distance, a prompt would cost the reader a round trip.
  const bool defers = unwatched_ && acked_ >= next_ && distance_ == Duration(0);
  Duration least = defers ? on_nodes::kUnwatchedNotice : options_.heartbeat;
  least = std::min(current ? kQuietHeartbeat : least, options_.rarest_heartbeat);
  const Duration pause =
      std::clamp(idle > 4 * options_.heartbeat ? 4 * idle : idle, least, options_.rarest_heartbeat);
  Instant beat = last_sent_ + pause;
  if (aligned_) beat = beat + (kNoticeGrid - beat.since_start() % kNoticeGrid) % kNoticeGrid;
  return std::max(beat, ride_.waits_until());
}

void ServerFlowCore::CheckInvariants() const {
  size_t with_batches = 0;
  size_t bytes = 0;
  for (const auto& [id, sent] : in_flight_) {
    VLOG_CHECK(id >= oldest_of_connection_, "a new connection begins empty");
    with_batches += sent.batches > 0;
    bytes += sent.bytes;
  }
  VLOG_CHECK(with_batches == with_batches_ && bytes == bytes_, "what is in flight is counted");
  VLOG_CHECK(with_batches_ <= window_.most(), "the window holds");
  VLOG_CHECK(known_sent_ <= std::max(next_, acked_) || state_ != State::kOpen,
             "a known tail lies below what was sent");
}

}  // namespace vlog::loglets::sequencer

#include "rpc/call_table.h"

#include <algorithm>
#include <vector>

namespace vlog::rpc {
namespace {

Status WithCode(const Status& why, absl::StatusCode code, const std::string& context) {
  Status status(code, context + vlog::Message(why));
  why.ForEachPayload([&status](auto url, const auto& payload) { status.SetPayload(url, payload); });
  return status;
}

Status TimedOut() {
  return env::DisconnectError(env::Disconnect::kSilent, "no reply by the deadline");
}

}  // namespace

Status UnknownFate(const Status& why) {
  return WithCode(why, absl::StatusCode::kUnknown, "outcome unknown: ");
}

Status NotSent(const Status& why) {
  // A refused handshake keeps its code: to try again at once would not help.
  bool refused = RefusalOf(why) != Refusal::kNone;
  return WithCode(why, refused ? why.code() : absl::StatusCode::kUnavailable, "not sent: ");
}

Status CallTable::Admit(const Call& call, const ChannelLimits& limits, size_t unsent) const {
  size_t payload = call.payload.size();
  if (call.header.size() > limits.max_header_bytes || payload > limits.max_payload_bytes) {
    return absl::InvalidArgumentError(absl::StrCat(
        "the request is too large: header and payload have ", call.header.size(), " + ", payload,
        " bytes; the limits are ", limits.max_header_bytes, " + ", limits.max_payload_bytes));
  }
  size_t pending = std::max(bytes_, unsent) + call.header.size() + payload;
  if (calls_.size() >= limits.max_pending_calls || pending > limits.max_pending_bytes) {
    return absl::ResourceExhaustedError(
        absl::StrCat("too many pending requests: ", calls_.size(), " calls, ", bytes_, " bytes"));
  }
  return absl::OkStatus();
}

uint64_t CallTable::Add(const Call& call, CallDone done) {
  uint64_t id = next_id_++;
  Entry& entry = calls_[id];
  entry.done = std::move(done);
  entry.deadline = call.deadline;
  entry.bytes = call.header.size() + call.payload.size();
  bytes_ += entry.bytes;
  entry.added = scheduler_.Now();
  if (call.stream != nullptr) streams_[id] = call.stream;
  if (call.deadline != Instant::Max()) {
    entry.expiry = call.stream != nullptr ? Expiry::kWithConnection : call.expiry;
    if (call.expiry == Expiry::kWithoutProgress) entry.timeout = call.deadline - scheduler_.Now();
    entry.deadline = call.deadline - postponed_;
    index_at_ = std::min(index_at_, entry.deadline);
    Arm();
  }
  return id;
}

std::shared_ptr<Stream> CallTable::StreamOf(uint64_t id) const {
  auto open = streams_.find(id);
  return open == streams_.end() ? nullptr : open->second;
}

Instant CallTable::WaitsSince() const {
  constexpr Duration kLongWait = std::chrono::seconds(20);
  Instant since = Instant::Max();
  for (const auto& [id, entry] : calls_) {
    if (entry.timeout < kLongWait && !streams_.contains(id)) since = std::min(since, entry.added);
  }
  return since;
}

void CallTable::MarkSent(uint64_t id, uint64_t end) {
  auto it = calls_.find(id);
  if (it == calls_.end()) return;
  Entry& entry = it->second;
  entry.sent = true;
  entry.end = end;
  if (entry.expiry == Expiry::kWithConnection)
    deadlines_.erase({std::exchange(entry.deadline, Instant::Max()), id});
}

CallTable::Entry CallTable::Take(Calls::iterator it) {
  constexpr size_t kKeptBuckets = 4096;
  Entry entry = std::move(it->second);
  if (entry.deadline != Instant::Max()) deadlines_.erase({entry.deadline, it->first});
  bytes_ -= entry.bytes;
  streams_.erase(it->first);
  calls_.erase(it);
  if (calls_.empty() && calls_.bucket_count() > kKeptBuckets) calls_ = Calls();
  return entry;
}

std::vector<CallTable::Entry> CallTable::TakeAll() {
  std::vector<uint64_t> ids;
  ids.reserve(calls_.size());
  for (const auto& [id, entry] : calls_) ids.push_back(id);
  std::ranges::sort(ids);
  std::vector<Entry> entries;
  entries.reserve(ids.size());
  for (const uint64_t id : ids) entries.push_back(Take(calls_.find(id)));
  return entries;
}

void CallTable::Finish(uint64_t id, StatusOr<Reply> result) {
  auto it = calls_.find(id);
  if (it == calls_.end()) return;
  answered_ = {id, scheduler_.Now()};
  Entry entry = Take(it);
  entry.done(std::move(result));
}

void CallTable::FailAll(const Status& why) {
  std::vector<Entry> entries = TakeAll();
  Status unknown = UnknownFate(why);
  Status not_sent = NotSent(why);
  for (Entry& entry : entries) entry.done(entry.sent ? unknown : not_sent);
}

void CallTable::CancelAll(const Status& why) {
  for (Entry& entry : TakeAll()) entry.done(why);
}

void CallTable::Arm() {
  // Deadlines mostly come in order: the timer that is set is early enough, and sets the next.
  Instant first = deadlines_.empty() ? index_at_ : std::min(index_at_, deadlines_.begin()->first);
  if (first == Instant::Max()) return;
  first = first + postponed_;
  if (first < expiry_.due()) expiry_.Set(scheduler_, first, weak_from_this(), &CallTable::Expire);
}

void CallTable::IndexDeadlines() {
  for (const auto& [id, entry] : calls_) {
    if (id >= indexed_to_ && entry.deadline != Instant::Max())
      deadlines_.emplace(entry.deadline, id);
  }
  indexed_to_ = next_id_;
  index_at_ = Instant::Max();
}

bool CallTable::Extend(uint64_t id, Entry& entry) {
  if (!entry.sent || entry.expiry != Expiry::kWithoutProgress) return false;
  const Movement movement = movement_ ? movement_() : Movement();
  Instant moved = movement.inbound;
  if (!std::exchange(entry.delivered, movement.delivered >= entry.end))
    moved = std::max(moved, movement.outbound);
  if (answered_.first < id) moved = std::max(moved, answered_.second);
  moved = std::max(moved, entry.added) + movement.stall;
  if (moved + entry.timeout <= scheduler_.Now()) return false;
  deadlines_.erase({entry.deadline, id});
  entry.deadline = moved + entry.timeout - postponed_;
  deadlines_.emplace(entry.deadline, id);
  return true;
}

void CallTable::Expire() {
  Instant now = scheduler_.Now() - postponed_;
  if (index_at_ <= now) IndexDeadlines();
  std::vector<Entry> expired;
  while (!deadlines_.empty() && deadlines_.begin()->first <= now) {
    auto due = calls_.find(deadlines_.begin()->second);
    if (Extend(due->first, due->second)) continue;
    if (due->second.sent && expired_) expired_(due->first);
    expired.push_back(Take(due));
  }
  Arm();
  for (Entry& entry : expired) {
    entry.done(entry.sent ? UnknownFate(TimedOut()) : NotSent(TimedOut()));
  }
}

Task<StatusOr<Reply>> RunCall(async::Scheduler& scheduler,
                              absl::AnyInvocable<void(CallDone)> start) {
  using Completer = async::Completer<StatusOr<Reply>>;
  auto begin = [start = std::move(start)](Completer completer) mutable {
    start([completer = std::move(completer)](StatusOr<Reply> reply) mutable {
      completer(std::move(reply));
    });
  };
  return Completer::Await(scheduler, std::move(begin));
}

}  // namespace vlog::rpc

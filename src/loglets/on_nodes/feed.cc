#include "loglets/on_nodes/feed.h"

#include <algorithm>

#include "loglets/on_nodes/feeds.h"

namespace vlog::loglets::on_nodes {
namespace {

// A push to many readers is followed by a pause, in which appends go on and records gather.
constexpr Duration kPausePerReader = std::chrono::microseconds(30);
constexpr int64_t kFewReaders = 8;
constexpr Duration kLookForRoom = std::chrono::milliseconds(5);
// For so long, and a few round trips, a replica may lack a record that is known to be committed.
constexpr Duration kLongestLag = std::chrono::milliseconds(50);

}  // namespace

Feed::Feed(Feeds& feeds, LogletId id, std::shared_ptr<FeedSource> source)
    : feeds_(feeds),
      id_(std::move(id)),
      source_(std::move(source)),
      account_(feeds.context_.cache,
               [this] {
                 cache_.clear();
                 cached_bytes_ = 0;
               }),
      quiet_since_(Now()) {}

Instant Feed::Now() const { return feeds_.context_.env.scheduler().Now(); }

void Feed::Add(rpc::Request request, SubscribeRequest wanted, rpc::Responder respond) {
  const uint64_t number = next_reader_++;
  const std::shared_ptr<rpc::Stream> stream = request.stream;
  // This makes the node read the chain before its first tail check.
  if (readers_.empty() && !source_->Stand().sealed)
    (void)feeds_.context_.Believes(request, id_, wanted.params);
  readers_.emplace(number, Reader{std::move(request), std::move(respond), std::move(wanted.params),
                                  wanted.demand});
  quiet_checks_ = 0;
  LookAt(Now());
  Changed();
  stream->Listen([weak = weak_from_this(), number](const std::string& header, const Bytes&) {
    if (const auto self = weak.lock()) self->Update(number, header);
  });
}

void Feed::Update(uint64_t number, const std::string& header) {
  auto found = readers_.find(number);
  if (found == readers_.end()) return;
  const StatusOr<Demand> update = DecodeDemand(header);
  if (header.empty() || !update.ok()) return Remove(number, update.status());
  Reader& reader = found->second;
  if (update->from > reader.demand.from) reader.needs = 0;
  reader.demand = {std::max(reader.demand.from, update->from),
                   std::max(reader.demand.proven, update->proven),
                   std::max(reader.demand.credit, update->credit)};
  Chunk chunk;
  if (const auto end = Serve(number, reader, source_->Stand(), &chunk)) Remove(number, *end);
}

void Feed::PumpAt(Instant when) {
  if (pump_posted_ || when >= pump_.due()) return;
  async::Scheduler& scheduler = feeds_.context_.env.scheduler();
  if (when > Now())
    return pump_.Set(scheduler, when, weak_from_this(), [](Feed& self) { self.Pump(Chunk()); });
  pump_.Cancel(scheduler);
  pump_posted_ = true;
  scheduler.Post([weak = weak_from_this()] {
    const std::shared_ptr<Feed> self = weak.lock();
    if (self == nullptr) return;
    self->pump_posted_ = false;
    self->Pump(Chunk());
  });
}

void Feed::Pump(Chunk chunk) {
  const Standing standing = source_->Stand();
  if (std::exchange(committed_, standing.committed) != standing.committed) {
    quiet_since_ = Now();
    active_since_ = std::min(active_since_, quiet_since_);
    if (std::exchange(quiet_checks_, 0) > 0) LookAt(Now());
  }
  const std::optional<Offset> only = chunk.from_disk ? std::optional(chunk.from) : std::nullopt;
  std::vector<std::pair<uint64_t, Status>> ended;
  uint64_t passed = UINT64_MAX;
  int64_t served = 0;
  for (auto& [number, reader] : readers_) {
    const Offset from = reader.demand.from;
    if (only.value_or(from) == from) {
      if (auto end = Serve(number, reader, standing, &chunk))
        ended.emplace_back(number, *std::move(end));
    }
    served += reader.demand.from > from ? 1 : 0;
    if (reader.needs == 0) passed = std::min(passed, reader.position);
  }
  if (served > kFewReaders) pause_until_ = Now() + served * kPausePerReader;
  TrimCache(passed);
  for (const auto& [number, why] : ended) Remove(number, why);
}

Offset Feed::LimitOf(const Reader& reader, const Standing& standing) {
  return standing.takes_proofs ? std::max(standing.committed, reader.demand.proven)
                               : standing.committed;
}

std::optional<Status> Feed::Serve(uint64_t number, Reader& reader, const Standing& standing,
                                  Chunk* chunk) {
  const Offset& from = reader.demand.from;
  const Offset limit = LimitOf(reader, standing);
  const bool trimmed = standing.trim > reader.told_trim;
  if (from < limit || trimmed) {
    if (Status may = reader.request.Check(id_.log); !may.ok()) return may;
  }
  if (trimmed) Tell(reader, standing, reader.needs);
  if (from < standing.trim) return absl::OkStatus();
  // The shared chunk stays as it is for the next reader.
  for (Chunk own; from < limit; chunk = &own) {
    if (reader.credit() < reader.needs) return std::nullopt;
    if (chunk->from != from || chunk->batches.empty()) {
      if (reader.loads_since != Instant::Max() || !HasRoom(reader, 0)) return std::nullopt;
      const std::pair<uint64_t, uint64_t> place = source_->Locate(from, limit);
      if (place.first >= place.second)
        return absl::UnavailableError("the replica lacks the next record");
      *chunk = FromCache(reader, limit, place);
    }
    if (!chunk->batches.empty()) {
      if (!Send(reader, standing, chunk)) return Blocked(reader);
      const auto rest = chunk->batches.begin() + static_cast<ptrdiff_t>(chunk->encoded);
      own = Chunk{from, {rest, chunk->batches.end()}, reader.position, chunk->from_disk};
      continue;
    }
    if (chunk->position >= DurableEnd(standing.stream)) return Lag(reader, standing);
    if (!HasRoom(reader, kMostPushBytes)) return Blocked(reader);
    reader.loads_since = Now();
    LookAt(Now() + kLongestLag);
    if (feeds_.Enqueue(Load(weak_from_this(), number))) return std::nullopt;
    return absl::ResourceExhaustedError("too many subscriptions wait for the disk");
  }
  // A reader that returns to a replica too early leaves it again before it needs a record.
  if (from < reader.demand.proven || Lacks(reader.demand.proven, standing))
    return Lag(reader, standing);
  // The reply must not overtake a push that a rate limit holds.
  return standing.sealed && HasRoom(reader, 0) ? std::optional(absl::OkStatus()) : std::nullopt;
}

bool Feed::Lacks(Offset end, const Standing& standing) const {
  if (standing.sealed || end <= std::max(standing.committed, standing.trim)) return false;
  return !standing.takes_proofs ||
         source_->Locate(Offset(end.value() - 1), end).first >= DurableEnd(standing.stream);
}

std::optional<Status> Feed::Lag(Reader& reader, const Standing& standing) {
  if (reader.goal <= reader.demand.from && !Lacks(reader.goal, standing)) {
    reader.goal = std::max(standing.committed, reader.demand.proven);
    reader.goal_at = Now();
  }
  const Instant until =
      reader.goal_at + feeds_.context_.peers.round_trip().Needed().Nested(kLongestLag);
  if (Now() >= until) return absl::UnavailableError("the replica lags behind the log's tail");
  PumpAt(until);
  return std::nullopt;
}

// If its connection is empty, other readers have taken the room, and this one is better off
// polling.
std::optional<Status> Feed::Blocked(Reader& reader) {
  const bool starves = reader.credit() >= reader.needs && reader.request.stream->HasRoom(0);
  reader.blocked_since = starves ? std::min(reader.blocked_since, Now()) : Instant::Max();
  if (reader.blocked_since > Now() - kLongestLag) return std::nullopt;
  return absl::ResourceExhaustedError("too many pushed records wait for other readers");
}

bool Feed::HasRoom(const Reader& reader, size_t bytes) {
  const bool room = reader.request.stream->HasRoom(bytes);
  if (!room) PumpAt(Now() + kLookForRoom);
  return room;
}

bool Feed::Send(Reader& reader, const Standing& standing, Chunk* chunk) {
  const Offset limit = LimitOf(reader, standing);
  size_t count = 0;
  size_t bytes = 0;
  size_t needs = 0;
  for (const StoredBatch& stored : chunk->batches) {
    const size_t cost = CreditFor(stored.batch.body.size());
    if (stored.first >= limit || (count > 0 && bytes + cost > kMostPushBytes)) break;
    if (bytes + cost > reader.credit()) {
      needs = cost;
      break;
    }
    bytes += cost;
    ++count;
  }
  if (count > 0) {
    if (!HasRoom(reader, bytes)) return false;
    if (std::exchange(chunk->encoded, count) != count)
      chunk->message =
          EncodePush(std::span(chunk->batches).first(count), standing.committed, standing.trim, 0);
    reader.request.stream->Send(chunk->message, chunk->from_disk);
    reader.used += bytes;
    reader.needs = 0;
    reader.blocked_since = Instant::Max();
    reader.demand.from = chunk->batches[count - 1].end();
    reader.position = chunk->position + (reader.demand.from - chunk->from);
  }
  if (needs > 0) Tell(reader, standing, needs);
  return count > 0;
}

void Feed::Tell(Reader& reader, const Standing& standing, size_t needs) {
  if (!HasRoom(reader, 0)) return;
  reader.request.stream->Send(EncodePush({}, standing.committed, standing.trim, needs));
  reader.needs = needs;
  reader.told_trim = standing.trim;
}

void Feed::Remove(uint64_t number, const Status& why) {
  auto removed = readers_.extract(number);
  if (removed.empty()) return;
  removed.mapped().respond(why.ok() ? StatusOr<rpc::Message>(rpc::Message()) : why);
  if (!readers_.empty()) return;
  source_->SetFeed(nullptr);
  feeds_.feeds_.erase(id_);
}

void Feed::EndAll(const Status& why) {
  const std::shared_ptr<Feed> self = shared_from_this();
  while (!readers_.empty()) Remove(readers_.begin()->first, why);
}

}  // namespace vlog::loglets::on_nodes

#include <algorithm>

#include "absl/strings/str_format.h"
#include "smr/catch_all.h"
#include "smr/replica_impl.h"

namespace vlog::smr {
namespace {

// From one chunk to the next, at 32 MiB/s, unless the log takes twice as much.
constexpr Duration kChunkTime = std::chrono::milliseconds(2);
constexpr int kMostChunks = 16;  // under way

}  // namespace

// Pieces of an image are read where the machine lives, and let go of there.
void Replica::Impl::DropKept() {
  std::shared_ptr<Kept> dropped = std::exchange(kept, nullptr);
  if (dropped == nullptr) return;
  if (worker == nullptr) return dropped->source.Drop();
  // Also if the thread ends before it comes to that.
  struct Dropping {
    explicit Dropping(std::shared_ptr<Kept> kept) : kept(std::move(kept)) {}
    ~Dropping() { kept->source.Drop(); }
    std::shared_ptr<Kept> kept;
  };
  auto dropping = std::make_shared<Dropping>(std::move(dropped));
  worker->Start([dropping] { dropping->kept->source.Drop(); }, [] {});
}

Task<StatusOr<std::string>> Replica::Impl::NextChunk(Self self, std::shared_ptr<Kept> kept) {
  Instant began = self->scheduler.Now();
  absl::AnyInvocable<StatusOr<std::string>()> next = [kept] { return kept->source.NextChunk(); };
  StatusOr<std::string> chunk;
  if (self->stored == nullptr || kept->source.buffered()) {
    chunk = next();
  } else {
    chunk = co_await self->worker->Call<StatusOr<std::string>>(std::move(next));
  }
  self->image_cost += self->scheduler.Now() - began;
  if (chunk.ok() || self->kept != kept) co_return chunk;
  self->Warn("no snapshot was taken: " + Message(chunk.status()));
  if (kept->writes) self->claim_error = chunk.status();
  co_return chunk;
}

void Replica::Impl::OnImageRecord(const Applied& applied) {
  if (const std::optional<Heartbeat>& beat = applied.heartbeat) {
    ++beats;
    if (beat->relayed || beat->replica != open_claim.replica) return;
    open_saves_no_more = !beat->saving && open_beat != WallTime();
    // A time far ahead would keep a dead replica's claim alive.
    if (beat->saving) open_beat = std::max(std::min(beat->time, clock.Now()), place().time);
    return;
  }
  const ImageWord& word = applied.step.word;
  bool own = word.replica == id;
  if (applied.claim_counts()) OpenClaim(word);
  if (word.claim == open_claim.claim && !applied.step.range) open_heard = place().time;
  bool of_kept = kept != nullptr && kept->claim == word.claim;
  switch (*applied.image) {
    case RecordKind::kClaim:
    case RecordKind::kResolve:
      if (applied.step.counts) OnClaim(word, applied.image == RecordKind::kResolve);
      return;
    case RecordKind::kHere:
      if (!of_kept || kept->writes || kept->checks) return;
      if (!own) return DropKept();  // another one checks
      kept->checks = true;
      return log.Spawn(CheckImage(shared_from_this(), kept));
    case RecordKind::kEnd:
      if (of_kept) kept->expected = applied.step.sum;
      return Judge();
    case RecordKind::kGood:
      if (!applied.step.counts) return;
      image_time = place().machine_time();
      attempts = word.claim < open_claim.claim ? 1 : 0;
      if (written == word.claim) ++stats.images_made;
      if (own) check_trim_at = Instant();
      return;
    case RecordKind::kDiffers:
    case RecordKind::kMismatch:
      if (written == word.claim || (own && compared == word.claim)) ++stats.images_differing;
      return;
    case RecordKind::kWanted:
      // A replica before a hole asks again and again while the image is on its way.
      if (ClaimIsAlive() && open_claim.claim >= applied.step.range->to) return;
      if (place().position > replays_until) wanted = place().position;
      return;
    default:
      return;
  }
}

void Replica::Impl::OpenClaim(const ImageWord& claim) {
  attempts = claim.replica == ReplicaId() ? 0 : attempts + 1;  // an operator withdraws an order
  if (attempts > 1 && started && claim.claim >= replays_until) {
    Warn(absl::StrFormat(
        "the snapshot that replica %016x claimed at entry %d was not completed, so replica %016x "
        "begins attempt %d; see 'vlog smr status'",
        open_claim.replica.value(), open_claim.claim.value(), claim.replica.value(), attempts));
  }
  open_claim = claim;
  open_beat = WallTime();
  open_saves_no_more = false;
  apply_time = Duration(0);
  beats = 0;
}

// The latest claim wins, so that two claimants never approve their own images.
void Replica::Impl::OnClaim(const ImageWord& claim, bool resolves) {
  if (!started || appender == nullptr || claim.claim < replays_until) return;
  if (place().diverged() && !resolves) return;
  DropKept();
  // A slow replica that saved for every claim would never catch up.
  const bool stale = place().time < slow_until;
  if ((resolves || passive || stale) && claim.replica != id) return;
  for (Heartbeat beat : place().heartbeats.all()) {
    beat.relayed = true;
    if (claim.replica == id && beat.needs) AppendBeat(beat, [](const StatusOr<Lsn>&) {});
  }
  ++freezes;
  struct Freezing {
    std::unique_ptr<Image> image;
    Status frozen;
  };
  auto freezing = std::make_shared<Freezing>();
  Self self = shared_from_this();
  auto freeze = [self, freezing] {
    freezing->frozen =
        CatchAll("the state machine", [&] { freezing->image = self->machine.Freeze(); });
  };
  auto keep = [self, freezing, claim, resolves, at = place(), began = scheduler.Now()] {
    --self->freezes;
    if (self->ended() || self->kept != nullptr) return;
    if (!freezing->frozen.ok() && claim.replica == self->id) self->claim_error = freezing->frozen;
    if (!freezing->frozen.ok())
      return self->Warn("no snapshot was taken: " + Message(freezing->frozen));
    self->NoteCost(began, /*of_load=*/false);
    self->Keep(std::make_shared<Kept>(Kept{claim.claim, ImageSource(at, std::move(freezing->image)),
                                           claim.replica == self->id, resolves, at.format < 2}));
  };
  if (stored != nullptr) return worker->Start(std::move(freeze), std::move(keep));
  freeze();
  keep();
}

void Replica::Impl::Keep(std::shared_ptr<Kept> frozen) {
  kept = std::move(frozen);
  if (kept->writes) return log.Spawn(WriteImage(shared_from_this(), kept));
  if (kept->elects) return Say(RecordKind::kHere, kept->claim);
  kept->checks = true;
  log.Spawn(CheckImage(shared_from_this(), kept));
}

// `done` must not own the replica, which owns it until the append ends.
void Replica::Impl::AppendImageRecord(RecordKind kind, std::string_view body,
                                      virtuallog::RecordDone done) {
  if (images != nullptr) images->Append(EncodeRecord(kind, clock.Now(), body), std::move(done));
}

void Replica::Impl::Say(RecordKind kind, Lsn claim) {
  auto said = [weak = weak_from_this(), kind, claim](const StatusOr<Lsn>& lsn) {
    Self self = weak.lock();
    if (self == nullptr || lsn.ok() || kind != RecordKind::kHere) return;
    bool offered = self->kept != nullptr && self->kept->claim == claim;
    if (offered) self->DropKept();
  };
  AppendImageRecord(kind, EncodeWord({claim, id}), std::move(said));
}

Task<void> Replica::Impl::WriteImage(Self self, std::shared_ptr<Kept> kept) {
  bool more = true;
  while (more && !kept->failed && self->kept == kept) {
    Instant began = self->scheduler.Now();
    uint32_t number = kept->source.chunks();
    StatusOr<std::string> bytes = co_await NextChunk(self, kept);
    if (self->kept != kept) co_return;
    more = bytes.ok() && !bytes->empty();
    kept->failed = kept->failed || !bytes.ok();
    if (!more) break;
    ++kept->under_way;
    auto taken = [weak = self->weak_from_this(), kept](const StatusOr<Lsn>& lsn) {
      --kept->under_way;
      kept->failed = kept->failed || !lsn.ok();
      Self alive = weak.lock();
      if (alive == nullptr) return;
      alive->log_full = alive->log_full || absl::IsResourceExhausted(lsn.status());
      alive->moved.NotifyAll();
    };
    self->AppendImageRecord(RecordKind::kChunk, EncodeChunk({kept->claim, number, *bytes}),
                            std::move(taken));
    co_await GiveWay(self, kept, began);
  }
  while (kept->under_way > 0 && self->kept == kept) co_await Look(self);
  if (self->kept == kept && !kept->failed) {
    self->written = kept->claim;
    ImageEnd end{kept->claim, kept->source.chunks(), kept->source.sum()};
    self->AppendImageRecord(RecordKind::kEnd, EncodeEnd(end),
                            [kept](const StatusOr<Lsn>& lsn) { kept->failed = !lsn.ok(); });
    co_await AwaitVerdict(self, kept);
  }
  if (self->kept == kept) self->DropKept();
}

// The writer approves its own image if no other replica judges it in time.
Task<void> Replica::Impl::AwaitVerdict(Self self, std::shared_ptr<Kept> kept) {
  while (self->kept == kept && !kept->failed && !kept->expected) co_await Look(self);
  Instant ended = self->scheduler.Now();
  while (self->kept == kept && !kept->failed) {
    const ClaimsCore& claims = self->place().claims;
    const ClaimsCore::Claim* claim = claims.Find(kept->claim);
    if (claim == nullptr || claim->good) co_return;
    if (self->place().diverged() && !kept->resolves) co_return;
    // In format 1 a late `differs` would revoke the image after a trim has relied on it.
    bool promised = kept->elects && claims.Answered(kept->claim);
    if (promised && !self->ClaimIsAlive()) co_return;
    Duration left = kept->resolves ? Duration(0) : ended + self->Grace() - self->scheduler.Now();
    if (!promised && left <= Duration(0)) co_return self->Say(RecordKind::kGood, kept->claim);
    Duration pause = promised ? kLook : std::min(left, kLook);
    co_await Look(self, pause);
  }
}

// Chunks follow each other with pauses: a command that is synced together with one waits for its
// bytes too.
Task<void> Replica::Impl::GiveWay(Self self, std::shared_ptr<Kept> kept, Instant began) {
  Instant next = began + kChunkTime;
  for (;;) {
    bool full = kept->under_way >= kMostChunks;
    Duration left = next - self->scheduler.Now();
    bool on = !full && left <= Duration(0);
    if (self->kept != kept || kept->under_way == 0 || on) break;
    if (full) left = kLook;
    co_await Look(self, left);
  }
  Instant now = self->scheduler.Now();
  Duration pause = std::min(now - began, next - now);
  if (pause > Duration(0)) (void)co_await self->scheduler.Sleep(pause);
}

Task<void> Replica::Impl::Look(Self self, Duration longest) {
  Status waited = co_await self->moved.Wait(self->scheduler.Now() + longest);
  // The process stops: whoever looks again and again would never end.
  if (absl::IsCancelled(waited) && !self->ended()) self->Stop(waited);
}

Task<void> Replica::Impl::CheckImage(Self self, std::shared_ptr<Kept> kept) {
  while (self->kept == kept) {
    StatusOr<std::string> chunk = co_await NextChunk(self, kept);
    if (self->kept != kept) co_return;
    if (!chunk.ok()) co_return self->DropKept();
    if (chunk->empty()) {
      kept->summed = true;
      co_return self->Judge();
    }
    Status others = co_await self->scheduler.Sleep(Duration(0));  // come first
    if (!others.ok()) co_return;
  }
}

void Replica::Impl::Judge() {
  if (kept == nullptr || !kept->summed || !kept->expected) return;
  const ClaimsCore::Claim* claim = place().claims.Find(kept->claim);
  bool same = kept->expected == kept->source.sum();
  // A verdict that decides nothing any more still tells the operator who agrees with whom.
  bool approves = same && claim != nullptr && !claim->good;
  if (!approves || !place().diverged()) {
    compared = kept->claim;
    RecordKind differs = kept->elects ? RecordKind::kDiffers : RecordKind::kMismatch;
    Say(same ? RecordKind::kGood : differs, kept->claim);
  }
  DropKept();
}

}  // namespace vlog::smr

#include <algorithm>

#include "smr/replica_impl.h"

namespace vlog::smr {

void Replica::Impl::DropKept() {
  snapshots.Dropped();
  Thaw();
}

// Pieces of an image are read where the machine lives, and let go of there.
void Replica::Impl::Thaw() {
  std::shared_ptr<Kept> dropped = std::exchange(kept, nullptr);
  if (dropped == nullptr) return;
  if (worker == nullptr) return dropped->Drop();
  // Also if the thread ends before it comes to that.
  struct Dropping {
    explicit Dropping(std::shared_ptr<Kept> kept) : kept(std::move(kept)) {}
    ~Dropping() { kept->Drop(); }
    std::shared_ptr<Kept> kept;
  };
  auto dropping = std::make_shared<Dropping>(std::move(dropped));
  worker->Start([dropping] { dropping->kept->Drop(); }, [] {});
}

void Replica::Impl::CarryOut(const SnapshotCore::Output& output) {
  if (!output.warning.empty()) Warn(output.warning);
  if (output.say) Say(*output.say);
  if (output.drop) Thaw();
  for (const Heartbeat& beat : output.relay) AppendBeat(beat, [](const StatusOr<Lsn>&) {});
  if (output.claim) Claim(*output.claim);
  if (output.freeze) Freeze(*output.freeze, output.saves);
  if (output.write) log.Spawn(WriteImage(shared_from_this(), kept));
  if (output.read) log.Spawn(CheckImage(shared_from_this(), kept));
  if (output.check_trim) check_trim_at = Instant();
}

void Replica::Impl::Freeze(Lsn claim, bool saves) {
  kept = std::make_shared<Kept>();
  kept->claim = claim;
  Self self = shared_from_this();
  auto freeze = [self, state = kept, saves, at = place()] {
    // A rehearsal may have waited behind a turn that failed.
    state->frozen = self->whole.ok() ? state->Freeze(self->machine, at, saves) : self->whole;
  };
  auto report = [self, state = kept] {
    if (self->kept != state || self->ended()) return;
    self->CarryOut(state->frozen.ok() ? self->snapshots.Frozen(self->view(), state->comparison)
                                      : self->snapshots.Failed(self->view(), state->frozen));
  };
  if (stored != nullptr) return worker->Start(std::move(freeze), std::move(report));
  freeze();
  report();
}

Task<bool> Replica::Impl::ReadKept(Self self, std::shared_ptr<Kept> kept,
                                   std::function<Status()> read) {
  if (self->kept != kept) co_return false;
  const Instant began = self->scheduler.Now();
  absl::AnyInvocable<Status()> call = [kept, read = std::move(read)] { return read(); };
  Status result;
  if (self->stored == nullptr) {
    result = call();
  } else {
    result = co_await self->worker->Call<Status>(std::move(call));
  }
  if (self->kept != kept) co_return false;
  self->snapshots.SpentSaving(self->scheduler.Now() - began);
  if (!result.ok()) self->CarryOut(self->snapshots.Failed(self->view(), result));
  co_return result.ok();
}

Task<bool> Replica::Impl::SkimAll(Self self, std::shared_ptr<Kept> kept, ImageSource* source) {
  auto more = std::make_shared<StatusOr<bool>>(true);
  const std::function<Status()> skim = [self, source, more] {
    const Instant until = self->scheduler.Now() + (self->stored == nullptr ? kTurn / 4 : kLongTurn);
    const uint64_t enough = source->sum().bytes + kFewChunks * kChunkBytes;
    do {
      *more = source->Skim();
    } while (more->value_or(false) && source->sum().bytes < enough &&
             self->scheduler.Now() < until);
    return more->status();
  };
  for (;;) {
    const bool read = co_await ReadKept(self, kept, skim);
    if (!read || !**more) co_return read;
    Status others = co_await self->scheduler.Sleep(Duration(0));  // come first
    if (!others.ok()) co_return false;
  }
}

// `done` must not own the replica, which owns it until the append ends.
void Replica::Impl::AppendImageRecord(RecordKind kind, std::string_view body,
                                      virtuallog::RecordDone done) {
  if (images != nullptr) images->Append(EncodeRecord(kind, clock.Now(), body), std::move(done));
}

void Replica::Impl::Say(SnapshotCore::Word word) {
  auto said = [weak = weak_from_this(), word](const StatusOr<Lsn>& lsn) {
    Self self = weak.lock();
    if (self == nullptr || lsn.ok() || word.kind != RecordKind::kHere) return;
    bool offered = self->kept != nullptr && self->kept->claim == word.claim;
    if (offered) self->DropKept();
  };
  const WallTime time = word.vouches ? WallTime() : std::max(clock.Now(), WallTime{1});
  images->Append(EncodeRecord(word.kind, time, EncodeWord({word.claim, id})), std::move(said));
}

void Replica::Impl::AppendForKept(RecordKind kind, std::string_view body) {
  ++kept->under_way;
  AppendImageRecord(
      kind, body,
      [weak = weak_from_this(), state = kept, bytes = body.size()](const StatusOr<Lsn>& lsn) {
        --state->under_way;
        Self self = weak.lock();
        if (self == nullptr) return;
        const RoundTrip trip = self->log.round_trip();
        if (lsn.ok())
          state->transit.Arrived(bytes, DistanceOf(trip), trip.write_latency(),
                                 self->scheduler.Now());
        self->snapshots.NoteRoom(lsn.status());
        if (!lsn.ok() && self->kept == state)
          self->CarryOut(self->snapshots.Failed(self->view(), lsn.status()));
        self->moved.NotifyAll();
      });
}

Task<void> Replica::Impl::WriteImage(Self self, std::shared_ptr<Kept> kept) {
  bool works = self->kept == kept;
  if (kept->digest) works = co_await SkimAll(self, kept, &*kept->digest);
  if (!works) co_return;
  ImageDigest digest{kept->claim, std::nullopt};
  if (kept->digest) digest.sum = kept->digest->sum();
  if (kept->comparison != Comparison::kBytes)
    self->AppendForKept(RecordKind::kDigest, EncodeDigest(digest));

  ImageSource& image = *kept->image;
  // Small or slow pieces do not keep commands waiting for a whole chunk.
  const std::function<Status()> fill = [self, &image] {
    const Instant until = self->scheduler.Now() + kTurn;
    Status read;
    while (read.ok() && !image.buffered()) {
      read = image.ReadPiece();
      if (self->scheduler.Now() >= until) break;
    }
    return read;
  };
  while (self->kept == kept) {
    if (!image.buffered()) {
      works = co_await ReadKept(self, kept, fill);
      Status others = co_await self->scheduler.Sleep(Duration(0));  // come first
      if (!works || !others.ok()) co_return;
      continue;
    }
    const std::string chunk = image.NextChunk().value();
    if (chunk.empty()) break;
    self->AppendForKept(RecordKind::kChunk, EncodeChunk({kept->claim, image.chunks() - 1, chunk}));
    kept->window.Sent(self->scheduler.Now());
    co_await AwaitWindow(self, kept);
  }
  while (kept->under_way > 0 && self->kept == kept) co_await Look(self);
  if (self->kept != kept) co_return;
  self->snapshots.Wrote(image.sum());
  self->AppendForKept(RecordKind::kEnd, EncodeEnd({kept->claim, image.chunks(), image.sum()}));
  co_await AwaitVerdict(self, kept);
  if (self->kept == kept) self->DropKept();
}

// The writer approves its own image if no other replica judges it in time.
Task<void> Replica::Impl::AwaitVerdict(Self self, std::shared_ptr<Kept> kept) {
  while (self->kept == kept && self->snapshots.phase() == SnapshotCore::Phase::kWriting)
    co_await Look(self);
  Instant ended = self->scheduler.Now();
  while (self->kept == kept) {
    const std::optional<Duration> left = self->snapshots.GraceLeft(self->view(), ended);
    if (!left) co_return;
    if (left == Duration(0)) co_return self->Say(self->snapshots.Approval(self->place()));
    const Duration pause = std::min(*left, kLook);
    co_await Look(self, pause);
  }
}

// Commands have an appender of their own, so they wait behind one window of chunks at most.
Task<void> Replica::Impl::AwaitWindow(Self self, std::shared_ptr<Kept> kept) {
  while (self->kept == kept) {
    const Instant now = self->scheduler.Now();
    Instant opens = kept->window.OpensAt(kept->under_way, DistanceOf(self->log.round_trip()));
    if (!kept->transit.HasRoom(kept->under_way, kept->under_way * kChunkBytes))
      opens = Instant::Max();
    if (opens <= now) break;
    const Duration pause = std::min(opens, now + kLook) - now;
    co_await Look(self, pause);
  }
}

Task<void> Replica::Impl::Look(Self self, Duration longest) {
  Status waited = co_await self->moved.Wait(self->scheduler.Now() + longest);
  // The process stops: whoever looks again and again would never end.
  if (absl::IsCancelled(waited) && !self->ended()) self->Stop(waited);
}

Task<void> Replica::Impl::CheckImage(Self self, std::shared_ptr<Kept> kept) {
  bool read = true;
  if (kept->digest) read = co_await SkimAll(self, kept, &*kept->digest);
  if (kept->image && read) read = co_await SkimAll(self, kept, &*kept->image);
  if (read)
    self->CarryOut(
        self->snapshots.Read(self->view(), (kept->image ? kept->image : kept->digest)->sum()));
}

}  // namespace vlog::smr

#include <algorithm>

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
  snapshots.Dropped();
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
  self->snapshots.SpentSaving(self->scheduler.Now() - began);
  if (chunk.ok() || self->kept != kept) co_return chunk;
  self->CarryOut(self->snapshots.Failed(chunk.status()));
  co_return chunk;
}

void Replica::Impl::CarryOut(const SnapshotCore::Output& output) {
  if (!output.warning.empty()) Warn(output.warning);
  if (output.say) Say(output.say->kind, output.say->claim);
  if (output.drop) DropKept();
  for (const Heartbeat& beat : output.relay) AppendBeat(beat, [](const StatusOr<Lsn>&) {});
  if (output.write) log.Spawn(WriteImage(shared_from_this(), kept));
  if (output.read) log.Spawn(CheckImage(shared_from_this(), kept));
  if (output.check_trim) check_trim_at = Instant();
}

void Replica::Impl::OnImageRecord(const Applied& applied) {
  const SnapshotCore::Output output = snapshots.Take(view(), applied);
  CarryOut(output);
  if (!output.freeze) return;
  const SnapshotCore::Freezing what{applied.step.word, applied.image == RecordKind::kResolve,
                                    place().format < 2, scheduler.Now()};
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
  auto keep = [self, freezing, what, at = place()] {
    const SnapshotCore::Output next = self->snapshots.Frozen(self->view(), what, freezing->frozen);
    if (next.say || next.write || next.read)
      self->kept = std::make_shared<Kept>(
          Kept{what.claim.claim, ImageSource(at, std::move(freezing->image))});
    self->CarryOut(next);
  };
  if (stored != nullptr) return worker->Start(std::move(freeze), std::move(keep));
  freeze();
  keep();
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
      alive->snapshots.NoteRoom(lsn.status());
      alive->moved.NotifyAll();
    };
    self->AppendImageRecord(RecordKind::kChunk, EncodeChunk({kept->claim, number, *bytes}),
                            std::move(taken));
    co_await GiveWay(self, kept, began);
  }
  while (kept->under_way > 0 && self->kept == kept) co_await Look(self);
  if (self->kept == kept && !kept->failed) {
    self->snapshots.Wrote();
    ImageEnd end{kept->claim, kept->source.chunks(), kept->source.sum()};
    self->AppendImageRecord(RecordKind::kEnd, EncodeEnd(end),
                            [kept](const StatusOr<Lsn>& lsn) { kept->failed = !lsn.ok(); });
    co_await AwaitVerdict(self, kept);
  }
  if (self->kept == kept) self->DropKept();
}

// The writer approves its own image if no other replica judges it in time.
Task<void> Replica::Impl::AwaitVerdict(Self self, std::shared_ptr<Kept> kept) {
  while (self->kept == kept && !kept->failed &&
         self->snapshots.phase() == SnapshotCore::Phase::kWriting)
    co_await Look(self);
  Instant ended = self->scheduler.Now();
  while (self->kept == kept && !kept->failed) {
    const std::optional<Duration> left = self->snapshots.GraceLeft(self->view(), ended);
    if (!left) co_return;
    if (left == Duration(0)) co_return self->Say(RecordKind::kGood, kept->claim);
    const Duration pause = std::min(*left, kLook);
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
    if (chunk->empty())
      co_return self->CarryOut(self->snapshots.Read(self->view(), kept->source.sum()));
    Status others = co_await self->scheduler.Sleep(Duration(0));  // come first
    if (!others.ok()) co_return;
  }
}

}  // namespace vlog::smr

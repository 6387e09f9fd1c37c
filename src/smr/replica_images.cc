#include <algorithm>

#include "smr/replica_impl.h"

namespace vlog::smr {
namespace {

// All replicas see at once that an image is due.
constexpr uint64_t kClaimSpreadMillis = 1000;
// From one chunk to the next, at 32 MiB/s, unless the log takes twice as much.
constexpr Duration kChunkTime = std::chrono::milliseconds(2);
constexpr int kMostChunks = 16;  // under way
// Who waits for an image asks again when nothing has happened for so long.
constexpr Duration kAskAgain = std::chrono::seconds(30);
// Commands end when so many times as much is covered by no image as makes one due.
constexpr uint64_t kMostDue = 8;
constexpr uint64_t kAlwaysRoom = 64 << 20;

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
  if (self->worker == nullptr) co_return kept->source.NextChunk();
  absl::AnyInvocable<StatusOr<std::string>()> next = [kept] { return kept->source.NextChunk(); };
  co_return co_await self->worker->Call<StatusOr<std::string>>(std::move(next));
}

void Replica::Impl::OnImageRecord(const Applied& applied) {
  if (*applied.image == RecordKind::kWanted || *applied.image == RecordKind::kLoss) {
    return OnLost(applied);
  }
  ++image_records;
  image_heard = scheduler.Now();
  const ImageWord& word = applied.word;
  bool own = word.replica == id;
  switch (*applied.image) {
    case RecordKind::kClaim:
      if (applied.claim_counts) OnClaim(word);
      return;
    case RecordKind::kHere: {
      bool offered = kept != nullptr && kept->claim == word.claim && !kept->writes && !kept->checks;
      if (!offered) return;
      if (!own) return DropKept();  // another one checks
      kept->checks = true;
      return log.Spawn(CheckImage(shared_from_this(), kept));
    }
    case RecordKind::kEnd:
      if (written == word.claim && place().claims.Alone(id)) Say(RecordKind::kGood, *written);
      return Judge();
    case RecordKind::kGood:
      if (written == word.claim) ++stats.images_made;
      if (own && options.trim) log.Spawn(TrimBehindImages(shared_from_this()));
      return;
    case RecordKind::kDiffers:
      if (written != word.claim && compared != word.claim) return;
      differs = true;
      ++stats.images_differing;
      return;
    default:
      return;
  }
}

void Replica::Impl::OnClaim(const ImageWord& claim) {
  bool busy = kept != nullptr && kept->writes;
  if (!started || appender == nullptr || busy) return;
  DropKept();
  if (stored == nullptr) return Keep(claim, ImageSource(place(), machine.Freeze()));
  auto image = std::make_shared<std::unique_ptr<Image>>();
  Self self = shared_from_this();
  worker->Start([self, image] { *image = self->machine.Freeze(); },
                [self, image, claim, at = place()] {
                  bool late = self->ended() || self->kept != nullptr;
                  if (!late) self->Keep(claim, ImageSource(at, std::move(*image)));
                });
}

void Replica::Impl::Keep(const ImageWord& claim, ImageSource source) {
  kept = std::make_shared<Kept>(
      Kept{claim.claim, scheduler.Now(), std::move(source), claim.replica == id});
  if (kept->writes) return log.Spawn(WriteImage(shared_from_this(), kept));
  Say(RecordKind::kHere, claim.claim);
}

bool Replica::Impl::ClaimDue() {
  const ClaimsCore& claims = place().claims;
  const ClaimsCore::Claim* newest = claims.newest();
  // There is one, or it is being made.
  if (wanted && newest != nullptr && newest->at >= *wanted) wanted.reset();
  if (wanted) return claims.in_force() < wanted;
  return claims.Due(options.image_every_bytes);
}

void Replica::Impl::ClaimSoon() {
  if (!started || appender == nullptr || ended() || claiming) return;
  const ClaimsCore& claims = place().claims;
  // Its claimant has gone.
  bool over = kept != nullptr && !kept->writes && claims.in_force() != kept->claim;
  if (over) DropKept();
  if (kept != nullptr || !ClaimDue()) return;
  claiming = true;
  Duration spread = std::chrono::milliseconds(log.env().RandomBelow(kClaimSpreadMillis));
  scheduler.StartTimer(scheduler.Now() + spread, [weak = weak_from_this()] {
    Self self = weak.lock();
    if (self == nullptr) return;
    self->claiming = false;
    if (self->ended() || !self->ClaimDue()) return;
    self->claiming = true;
    ImageClaim claim{self->id, self->options.image_every_bytes, self->wanted.has_value()};
    auto claimed = [weak](const StatusOr<Lsn>&) {
      if (Self self = weak.lock()) self->claiming = false;
    };
    self->AppendImageRecord(RecordKind::kClaim, EncodeClaim(claim), std::move(claimed));
  });
}

bool Replica::Impl::TooMuchToReplay() const {
  if (!started || !options.trim) return false;
  const ClaimsCore& claims = place().claims;
  const ClaimsCore::Claim* newest = claims.newest();
  uint64_t covered = newest == nullptr ? uncovered_from : newest->commands;
  uint64_t due = std::max(options.image_every_bytes, claims.image_bytes());
  return claims.commands() - covered > std::max(kMostDue * due, kAlwaysRoom);
}

void Replica::Impl::AskForImage() {
  Instant now = scheduler.Now();
  if (!TooMuchToReplay() || now - image_heard < kAskAgain) return;
  image_heard = now;
  ImageClaim claim{id, options.image_every_bytes, true};
  AppendImageRecord(RecordKind::kClaim, EncodeClaim(claim), [](const StatusOr<Lsn>&) {});
}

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
    auto taken = [self, kept](const StatusOr<Lsn>& lsn) {
      --kept->under_way;
      kept->failed = kept->failed || !lsn.ok();
      self->moved.NotifyAll();
    };
    self->AppendImageRecord(RecordKind::kChunk, EncodeChunk({kept->claim, number, *bytes}),
                            std::move(taken));
    co_await GiveWay(self, kept, began);
  }
  while (kept->under_way > 0 && self->kept == kept) co_await Look(self);
  // Who has a state to compare has to say so first.
  while (!kept->failed && self->kept == kept && !self->place().claims.Answered(kept->claim) &&
         self->scheduler.Now() < kept->since + self->options.image_grace) {
    co_await Look(self);
  }
  if (self->kept != kept) co_return;
  if (!kept->failed) {
    self->written = kept->claim;
    ImageEnd end{kept->claim, kept->source.chunks(), kept->source.sum()};
    self->AppendImageRecord(RecordKind::kEnd, EncodeEnd(end), [](const StatusOr<Lsn>&) {});
  }
  self->DropKept();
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
  if (kept == nullptr || !kept->summed) return;
  const ClaimsCore::Claim* claim = place().claims.Find(kept->claim);
  if (claim != nullptr && !claim->sum) return;  // the end comes later
  if (claim != nullptr) {
    compared = kept->claim;
    bool good = claim->sum == kept->source.sum();
    Say(good ? RecordKind::kGood : RecordKind::kDiffers, kept->claim);
  }
  DropKept();
}

Task<void> Replica::Impl::TrimBehindImages(Self self) {
  const ClaimsCore::Claim* second = self->place().claims.second();
  if (second == nullptr) co_return;
  // What failed comes with the next image.
  StatusOr<Lsn> trimmed = co_await self->log.Trim(second->at);
  (void)trimmed;
}

Task<Status> Replica::Impl::MakeImage(Self self, Instant deadline) {
  if (self->reads_only()) {
    co_return absl::FailedPreconditionError("the log is only read here");
  }
  Lsn from = self->place().position;
  bool asked = false;
  uint64_t seen = self->image_records;
  Instant quiet_since = self->scheduler.Now();
  auto refused = std::make_shared<Status>();
  while (!self->ended()) {
    const ClaimsCore::Claim* newest = self->place().claims.newest();
    if (newest != nullptr && newest->at >= from) co_return absl::OkStatus();
    if (!refused->ok() && !MayPass(*refused)) co_return *refused;
    bool differs = self->differs && self->written && *self->written >= from;
    if (differs) {
      co_return absl::InternalError("another replica has a different state; see status()");
    }
    Instant now = self->scheduler.Now();
    if (now >= deadline) co_return absl::DeadlineExceededError("no image is whole yet");
    bool writes = self->kept != nullptr && self->kept->writes;
    if (writes || self->image_records != seen) quiet_since = now;
    seen = self->image_records;
    std::optional<Lsn> in_force = self->place().claims.in_force();
    bool made = in_force && *in_force >= from;
    bool quiet = now - quiet_since >= kAskAgain + self->options.image_grace;
    if (!writes && (quiet || (!asked && !made))) {
      asked = true;
      quiet_since = now;
      ImageClaim claim{self->id, self->options.image_every_bytes, true};
      auto claimed = [refused](const StatusOr<Lsn>& lsn) { *refused = lsn.status(); };
      self->AppendImageRecord(RecordKind::kClaim, EncodeClaim(claim), std::move(claimed));
    }
    Status waited = co_await self->moved.Wait(std::min(deadline, now + kLook));
    if (absl::IsCancelled(waited)) co_return waited;
  }
  co_return self->WhyEnded();
}

}  // namespace vlog::smr

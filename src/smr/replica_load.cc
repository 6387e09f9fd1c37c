// An image on its way from the log into the machine.
#include "smr/image_reader.h"
#include "smr/replica_impl.h"

namespace vlog::smr {
namespace {

// Until a store has taken something of what waits for it.
constexpr Duration kFullPause = std::chrono::milliseconds(1);

class FedImage final : public Image {
 public:
  explicit FedImage(env::Feed& feed) : feed_(feed) {}
  StatusOr<std::string> Next() override { return feed_.Take(); }

 private:
  env::Feed& feed_;
};

// On the machine's thread. `from`: where it stands.
StatusOr<StorePlace> ReplaceState(GuardedStore& machine, Applier& applier, StorePlace from,
                                  Place place, Image& image) {
  from.loading = true;  // a crash in between loads again
  Status done = machine.Commit(EncodeRows(from, from.place));
  if (done.ok()) done = machine.Persist();
  if (done.ok()) done = WithRepair(applier.Load(std::move(place), image));
  // Only its end tells whether it was whole, and a machine may not read so far.
  for (bool more = true; done.ok() && more;) {
    StatusOr<std::string> rest = image.Next();
    done = rest.status();
    more = rest.ok() && !rest->empty();
  }
  VLOG_RETURN_IF_ERROR(done);
  StorePlace now{applier.place(), std::nullopt};
  done = machine.ReadWakes(&now.wakes);
  if (done.ok()) done = machine.Commit(EncodeLoadedRows(now, from.place));
  if (done.ok()) done = machine.Persist();
  if (!done.ok()) return WithRepair(done);
  return now;
}

}  // namespace

struct Replica::Impl::Loading {
  Place place;
  std::shared_ptr<env::Feed> feed;
  StatusOr<StorePlace> result = absl::UnknownError("the snapshot has not been loaded yet");
  bool ended = false;  // and `result` may be read
};

Task<StatusOr<bool>> Replica::Impl::LoadImage(Self self, Lsn tail, Found found) {
  for (Lsn verify_below = self->hole ? kMaxLsn : Lsn();; found = nullptr) {
    // Any image will do for a state that is invalid.
    const Lsn from =
        !self->is_whole() || self->rebuilds != nullptr ? Lsn() : self->place().position;
    StatusOr<Found> opened = found;
    if (found == nullptr)
      opened = co_await OpenImage(self->log, from, tail, verify_below, self->only_counts());
    VLOG_CO_RETURN_IF_ERROR(opened);
    if (self->ended()) co_return self->WhyEnded();
    found = *opened;
    const Survey& survey = found->search.survey();
    if (!found->reader && !self->is_whole() && !self->hole) self->hole = survey.gap;
    if (!found->reader) co_return false;
    self->Foresee(survey, survey.tail);
    const Instant began = self->scheduler.Now();
    Status loaded = co_await Load(self, found);
    self->snapshots.EndLoad(self->view(), began);
    if (self->ended()) co_return self->WhyEnded();  // the machine may be gone too
    if (!found->reader->incomplete()) {
      VLOG_CO_RETURN_IF_ERROR(loaded);
      break;
    }
    verify_below = std::max(verify_below, found->place.position);
    StatusOr<Lsn> now = co_await self->log.CheckTail();
    tail = now.value_or(survey.tail);
    if (!now.ok() && !env::IsTransient(now.status())) co_return now.status();
  }
  self->TakeSeen(*found);
  ++self->stats.images_loaded;
  self->snapshots.Loaded(self->place());
  self->TellCovered();
  if (self->ended()) co_return self->WhyEnded();
  self->clock.Reached(self->place().time, self->place().clock_offset);
  self->Progress();
  if (self->snapshots.beats().sent().loading) self->Beat();
  self->Apply();
  co_return true;
}

Task<Status> Replica::Impl::Load(Self self, Found found) {
  const Place& place = found->place;
  // The log may have got another owner in what this replica has missed.
  Status fits = self->CheckOwner(found->owner(), Survey());
  if (fits.ok()) fits = self->applier.CheckVersion(place.position, place.version);
  VLOG_CO_RETURN_IF_ERROR(fits);
  if (self->only_counts()) co_return self->applier.Reset(place, /*from_image=*/true);
  const Lsn claim = found->claim().at;
  const uint32_t loads = self->snapshots.BeginLoad(claim);
  if ((loads > 1 || self->started) && self->halted.ok()) {
    self->Warn(absl::StrCat(
        "the log was trimmed before this replica had caught up, so it loads the snapshot at entry ",
        claim.value(), " (attempt ", loads, "); see 'vlog smr status'"));
  }
  if (self->stored != nullptr) co_return co_await Replace(self, found);
  LoadedImage whole;
  for (bool more = true; more;) {
    StatusOr<std::string> piece = co_await found->reader->Next();
    VLOG_CO_RETURN_IF_ERROR(piece);
    more = !piece->empty();
    whole.Add(*std::move(piece));
  }
  // Nothing can be sent while this machine loads.
  if (self->snapshots.HoldsForLoad()) co_await FlushBeat(self);
  if (self->ended()) co_return self->WhyEnded();
  self->DropKept();
  co_return WithRepair(self->applier.Load(place, whole));
}

Task<Status> Replica::Impl::Replace(Self self, Found found) {
  while ((self->turning || self->persisting) && !self->ended()) co_await Look(self);
  if (self->ended()) co_return self->WhyEnded();
  VLOG_CO_RETURN_IF_ERROR(self->store_error);
  self->phase = StorePhase::kLoading;
  self->DropKept();
  auto loading = std::make_shared<Loading>();
  loading->place = found->place;
  loading->feed = self->worker->NewFeed();
  Status read = co_await Pour(self, found, loading);
  while (!loading->ended && !self->ended()) co_await Look(self);
  if (self->ended()) co_return self->WhyEnded();
  self->phase = StorePhase::kPartial;
  VLOG_CO_RETURN_IF_ERROR(read);  // that is no fault of the store's
  const StatusOr<StorePlace>& now = loading->result;
  if (now.ok()) self->phase = StorePhase::kWhole;
  if (now.ok()) self->Publish(*now);
  if (!now.ok()) self->StoreFails(now.status());
  co_return now.status();
}

Task<Status> Replica::Impl::Pour(Self self, Found found, std::shared_ptr<Loading> loading) {
  bool begun = false;
  for (bool more = true; more && !loading->ended;) {
    StatusOr<std::string> piece = co_await found->reader->Next();
    if (self->ended()) co_return self->WhyEnded();
    more = piece.ok() && !piece->empty();
    if (more) {
      loading->feed->Put(*std::move(piece));
    } else {
      loading->feed->End(piece.status());
    }
    if (!more || loading->feed->full()) {
      if (!std::exchange(begun, true)) self->StartLoading(loading);
    }
    VLOG_CO_RETURN_IF_ERROR(piece);
    while (!loading->ended && loading->feed->full()) {
      Status slept = co_await self->scheduler.Sleep(kFullPause);
      VLOG_CO_RETURN_IF_ERROR(slept);
      if (self->ended()) co_return self->WhyEnded();
    }
  }
  co_return absl::OkStatus();
}

void Replica::Impl::StartLoading(std::shared_ptr<Loading> loading) {
  Self self = shared_from_this();
  auto load = [self, loading, from = StorePlace{published, std::nullopt}] {
    FedImage image(*loading->feed);
    loading->result =
        ReplaceState(*self->stored, self->applier, from, std::move(loading->place), image);
    self->whole = loading->result.status();
  };
  auto ended = [self, loading] {
    loading->ended = true;
    self->moved.NotifyAll();
  };
  worker->Start(std::move(load), std::move(ended));
}

}  // namespace vlog::smr

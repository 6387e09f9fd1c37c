// The start of a replica: whose log it is, whose store, and which commands are to be skipped.
#include "absl/strings/str_cat.h"
#include "env/start_threads.h"
#include "smr/image_reader.h"
#include "smr/replica_impl.h"
#include "smr/session_machine.h"

namespace vlog::smr {
namespace {

// A replay downloads the snapshot too, so it pays only if little precedes that.
bool IsFarBehind(const Place& store, const FoundImage& found) {
  const ClaimsCore& claims = found.place.claims;
  uint64_t missed = claims.commands() - store.claims.commands();
  if (claims.newest() != nullptr && claims.newest()->end > store.position)
    missed += claims.newest()->sum->bytes;
  return missed > std::clamp<uint64_t>(found.claim().sum->bytes / 4, kFewChunks * kChunkBytes,
                                       SeenRecords::kMostBytes / 2);
}

}  // namespace

Task<StatusOr<std::unique_ptr<Replica>>> Replica::Impl::Start(Self self, CallLimit limit) {
  async::TaskGroup beside(self->scheduler);
  if (!self->reads_only()) beside.Spawn(CheckClockAtStart(self));
  if (!self->options.only_status) beside.Spawn(self->log.CheckTrims());
  StatusOr<Lsn> tail = co_await self->log.CheckTail();
  co_await beside.Join();
  // Trims ask for the status, and must not wait for a repair.
  if (tail.ok() && self->options.only_status) tail = co_await self->log.FindFirstHidden(*tail);
  VLOG_CO_RETURN_IF_ERROR(tail);
  if (self->gone) co_return self->WhyEnded();
  Status threads;
  if (self->stored != nullptr)
    threads =
        env::StartThreads([&] { self->StartWorkers(self->log.env(), self->stored->durable()); });
  VLOG_CO_RETURN_IF_ERROR(threads);
  std::unique_ptr<Replica> replica(new Replica(self));
  self->begun = true;
  self->Begin(self, *tail);
  Status ended;
  while (ended.ok() && !self->ended() &&
         (!self->opened || !self->is_whole() || self->place().position < self->replays_until))
    ended = co_await self->Await(&self->moved, limit);
  if (ended.ok()) ended = self->WhyEnded();
  if (ended.ok()) ended = self->CheckDowntime();
  if (!ended.ok()) {
    co_await Release(self);
    co_return ended;
  }
  self->started = true;
  self->snapshots.Started(self->place());
  self->WarnOfLead();
  self->WakeLater();
  self->Upkeep();
  co_return std::move(replica);
}

Task<Status> Replica::Impl::Prepare(Self self, Lsn tail) {
  if (self->name.size() > kMaxNameBytes) {
    co_return absl::InvalidArgumentError(
        absl::StrCat("the name of a state machine must be at most ", kMaxNameBytes, " bytes",
                     self->wrapper != nullptr ? ", with its suffix '+sessions'" : ""));
  }
  StatusOr<StorePlace> store = StorePlace();
  if (self->stored != nullptr) store = co_await Open(self);
  VLOG_CO_RETURN_IF_ERROR(store);
  StoreFacts facts{.tail = tail};
  StatusOr<StoreFate> fate = DecideFate(*store, facts);
  VLOG_CO_RETURN_IF_ERROR(fate);
  const Place& place = store->place;
  if (!self->reads_only()) {
    Status checked;
    if (!self->clock_confirmed) checked = co_await CheckClock(self);
    VLOG_CO_RETURN_IF_ERROR(checked);
    if (self->ended()) co_return self->WhyEnded();
    StatusOr<Lsn> claimed = tail;
    if (tail == Lsn()) claimed = co_await ClaimLog(self);
    VLOG_CO_RETURN_IF_ERROR(claimed);
    tail = *claimed;
  }

  LagMeter& lag = self->snapshots.lag();
  const auto checked_ago =
      (self->scheduler.Now() - lag.current_at()) / std::chrono::milliseconds(1);
  lag.Set({tail, lag.current_at(), {self->clock.Now().unix_millis - checked_ago}});
  StatusOr<StoreFacts::Origin> origin = StoreFacts::Origin::kUnknown;
  if (store->last && !store->loading) origin = co_await CheckOrigin(self, *store->last);
  VLOG_CO_RETURN_IF_ERROR(origin);
  facts.origin = *origin;
  fate = DecideFate(*store, facts);
  VLOG_CO_RETURN_IF_ERROR(fate);

  const bool same_log = *origin == StoreFacts::Origin::kSame;
  const Lsn from =
      same_log ? Lsn(place.position.value() - (MayBeWritersRows(*store) ? 1 : 0)) : Lsn();
  const Lsn verify_below = self->options.only_status ? kMaxLsn : Lsn();
  StatusOr<Found> opened =
      co_await OpenImage(self->log, from, tail, verify_below, self->only_counts());
  VLOG_CO_RETURN_IF_ERROR(opened);
  FoundImage& found = **opened;
  const Survey& newest = found.search.survey();
  if (self->options.only_status) self->surveyed = std::make_shared<Survey>(newest);

  facts.snapshot = found.place.position;
  facts.searched = true;
  facts.has_gap = newest.gap.has_value();
  facts.far_behind =
      facts.snapshot > place.position && self->options.trim && IsFarBehind(place, found);
  Owner owner = found.owner();
  facts.owner = owner;
  facts.has_no_trace = owner.log_id == 0 && !newest.has_foreign && facts.snapshot == Lsn();
  fate = DecideFate(*store, facts);
  VLOG_CO_RETURN_IF_ERROR(fate);
  if (self->stored != nullptr) self->phase = fate->phase();

  const bool loads = fate->step != StoreFate::Step::kResume;
  StatusOr<Survey> ahead = newest;
  if (!loads) ahead = co_await found.search.SurveyFrom(place.position);
  VLOG_CO_RETURN_IF_ERROR(ahead);
  if (self->ended()) co_return self->WhyEnded();
  if (fate->keeps_owner) owner = ahead->OwnerAfter(place.owner, place.position);
  Status owned = self->CheckOwner(owner, same_log ? Survey() : newest);
  VLOG_CO_RETURN_IF_ERROR(owned);

  self->Foresee(*ahead, newest.tail);
  // The effect of a command that was skipped too late comes only from a snapshot.
  StatusOr<bool> loaded = false;
  if (loads || ahead->last_kept >= std::optional(place.position))
    loaded = co_await LoadImage(self, newest.tail, *opened);
  if (!loaded.value_or(true) && self->is_whole()) self->TakeSeen(found);
  co_return loaded.status();
}

Task<StatusOr<StorePlace>> Replica::Impl::Open(Self self) {
  if (self->ended()) co_return self->WhyEnded();
  absl::AnyInvocable<StatusOr<StorePlace>()> open = [self] { return self->OpenStore(); };
  StatusOr<StorePlace> stored = co_await self->worker->Call<StatusOr<StorePlace>>(std::move(open));
  if (!stored.ok()) co_return Annotate(stored.status(), "the state machine's store");
  if (self->ended()) co_return self->WhyEnded();
  self->Publish(*stored);
  self->snapshots.Opened(stored->place);
  co_return stored;
}

Task<StatusOr<StoreFacts::Origin>> Replica::Impl::CheckOrigin(Self self, RecordId last) {
  Lsn at(self->published.position.value() - 1);
  std::unique_ptr<virtuallog::Reader> reader = ContinueAt(self->log, at);
  reader->set_read_bytes(1);
  StatusOr<virtuallog::ReadItem> item =
      absl::UnavailableError("the last applied entry has not been read yet");
  env::Retry retry = self->log.NewRetry();
  while (env::IsTransient(item.status()) && !self->ended()) {
    Instant until = retry.NextAttempt();
    item = co_await reader->Fetch(until);
    if (!item.ok()) (void)co_await self->scheduler.SleepUntil(until);
  }
  VLOG_CO_RETURN_IF_ERROR(item);
  if (item->gap) co_return StoreFacts::Origin::kUnknown;
  co_return item->runs.front().first_id == last ? StoreFacts::Origin::kSame
                                                : StoreFacts::Origin::kDiffers;
}

// If two machines start at once, the record at LSN 0 decides.
Task<StatusOr<Lsn>> Replica::Impl::ClaimLog(Self self) {
  auto outcome = std::make_shared<std::optional<Status>>();
  OwnerRecord owner{self->name, self->log.env().RandomId()};
  self->AppendImageRecord(RecordKind::kOwner, EncodeOwner(owner),
                          [weak = self->weak_from_this(), outcome](const StatusOr<Lsn>& lsn) {
                            *outcome = lsn.status();
                            if (Self alive = weak.lock()) alive->moved.NotifyAll();
                          });
  while (!outcome->has_value() && !self->ended()) co_await Look(self);
  if (self->ended()) co_return self->WhyEnded();
  // A replica may follow a log that it cannot write to.
  bool follows = absl::IsPermissionDenied(**outcome) || absl::IsFailedPrecondition(**outcome);
  if (!follows) VLOG_CO_RETURN_IF_ERROR(**outcome);
  co_return co_await self->log.CheckTail();
}

Status Replica::Impl::CheckOwner(const Owner& owner, const Survey& survey) const {
  if (options.only_status) return absl::OkStatus();
  const std::string add_sessions =
      absl::StrCat("to add sessions, stop all its replicas and run: vlog --log ", log.name(),
                   " smr adopt '", name, "' --yes");
  // Only the owner's name keeps a plain machine from the commands and snapshots of sessions.
  if (wrapper != nullptr && owner.log_id == 0 && survey.has_own)
    return absl::FailedPreconditionError("the log '" + log.name() + "' has no owner; " +
                                         add_sessions);
  if (!owner.Admits(name)) {
    std::string advice = "use another log, or 'vlog smr adopt' if the machine was renamed";
    if (owner.name == name + std::string(kSessionsSuffix)) advice = "set the option 'sessions'";
    if (name == owner.name + std::string(kSessionsSuffix)) advice = add_sessions;
    return absl::FailedPreconditionError(absl::StrCat("the log '", log.name(), "' belongs to ",
                                                      DescribeMachine(owner.name), ", not to ",
                                                      DescribeMachine(name), "; ", advice));
  }
  if (owner.log_id != 0 || !survey.has_foreign || survey.has_own) return absl::OkStatus();
  std::string foreign = "holds the records of another application";
  if (name.empty()) {
    Warn("it " + foreign + ", so this replica will never trim it");
    return absl::OkStatus();
  }
  return absl::FailedPreconditionError(absl::StrCat("the log '", log.name(), "' ", foreign,
                                                    "; give ", DescribeMachine(name),
                                                    " a log of its own"));
}

void Replica::Impl::Foresee(const Survey& survey, Lsn tail) {
  replays_until = std::max(replays_until, tail);
  for (const LostRange& range : survey.skipped.all()) directions.skipped.Add(range);
  if (!options.only_status) directions.owned_from = std::min(directions.owned_from, tail);
  if (stored == nullptr) applier.Direct(directions);
}

}  // namespace vlog::smr

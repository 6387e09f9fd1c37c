// Replicas whose machine has a store of its own and a thread for it.
#include <algorithm>

#include "base/backoff.h"
#include "smr/catch_all.h"
#include "smr/detached_read.h"
#include "smr/replica_impl.h"

namespace vlog::smr {
namespace {

constexpr size_t kStoredTurnBytes = 1 << 20;
// Further reads wait on the executor, where a timeout frees their memory.
constexpr size_t kMostVisits = 4096;
// What a crash may have to apply again.
constexpr uint64_t kPersistBytes = 64 << 20;
constexpr Backoff kReopening{std::chrono::seconds(1), std::chrono::minutes(1)};

}  // namespace

void StoreState::StartWorkers(env::Env& env, bool durable) {
  std::unique_ptr<env::Worker> first = env.NewWorker();
  if (durable) persister = env.NewWorker();
  worker = std::move(first);
  if (on_thread) worker->Start(on_thread, [] {});
  if (on_thread && persister != nullptr) persister->Start(on_thread, [] {});
}

std::unique_ptr<GuardedStore> Replica::Impl::StoreOf(Machine& machine) {
  auto* with_store = dynamic_cast<StoredMachine*>(&machine);
  return with_store == nullptr ? nullptr : std::make_unique<GuardedStore>(*with_store);
}

StatusOr<StorePlace> Replica::Impl::OpenStore() {
  whole = absl::UnavailableError("it is not open");
  StatusOr<Rows> rows = stored->Open();
  VLOG_RETURN_IF_ERROR(rows);
  StatusOr<StorePlace> stands = DecodeRows(*rows);
  VLOG_RETURN_IF_ERROR(stands);
  Status set =
      CatchAll("the state machine", [&] { stands->comparable = machine.has_comparable_images(); });
  if (set.ok()) set = applier.Reset(stands->place);
  if (set.ok() && !stands->loading) set = stored->ReadWakes(&stands->wakes);
  VLOG_RETURN_IF_ERROR(set);
  whole = stands->loading ? absl::UnavailableError("a snapshot is only partly loaded")
                          : absl::OkStatus();
  return stands;
}

Task<Status> Replica::Impl::Visit(Self self, absl::AnyInvocable<void()> visit) {
  VLOG_CO_CANCELLABLE(DetachedRead::Run(
      self->log, DetachedRead::WithoutLsn(std::move(visit)), CallLimit(),
      [&](auto own, CallLimit) { return Visit(self, DetachedRead::WithLsn(std::move(own))); }));
  if (self->gone || self->scheduler.Now() >= self->stop_at.load())
    co_return absl::CancelledError("the replica is closed");
  if (self->stored == nullptr) co_return CatchAll("the read callback", [&] { visit(); });
  absl::AnyInvocable<Status()> call = [self, visit = std::move(visit)]() mutable {
    if (self->scheduler.Now() >= self->stop_at.load())
      return absl::CancelledError("the replica is closed");
    // The turn behind which it has waited may have failed.
    if (!self->whole.ok()) return Annotate(self->whole, "the state machine's store");
    return CatchAll("the read callback", [&] { visit(); });
  };
  ++self->visits;
  Status visited = co_await self->worker->Call<Status>(std::move(call));
  if (--self->visits == kMostVisits / 2) self->moved.NotifyAll();
  co_return visited;
}

Task<Status> Replica::VisitWithin(Duration age, absl::AnyInvocable<void()> visit, CallLimit limit) {
  return Impl::VisitWithin(impl_, age, std::move(visit), limit);
}

Task<Status> Replica::Impl::VisitWithin(Self self, Duration age, absl::AnyInvocable<void()> visit,
                                        CallLimit limit) {
  VLOG_CO_CANCELLABLE(DetachedRead::Run(
      self->log, DetachedRead::WithoutLsn(std::move(visit)), limit,
      [&](auto own, CallLimit within) {
        return VisitWithin(self, age, DetachedRead::WithLsn(std::move(own)), within);
      }));
  Status ready = self->stopped.ok() ? self->halted : self->stopped;
  if (age != Duration::max()) ready = co_await Impl::SyncWithin(self, age, limit);
  while (ready.ok() && self->visits >= kMostVisits)
    ready = co_await self->Await(&self->moved, limit);
  while (ready.ok() && self->scheduler.Now() < self->visits_resume) {
    ready = co_await self->scheduler.SleepUntil(self->visits_resume);
    ready.Update(self->stopped.ok() ? self->halted : self->stopped);
  }
  VLOG_CO_RETURN_IF_ERROR(ready);
  const Instant began = self->scheduler.Now();
  Status visited = co_await Impl::Visit(self, std::move(visit));
  if (self->stored == nullptr) self->visit_time += self->scheduler.Now() - began;
  if (self->visit_time >= kLongTurn) {
    self->visit_time = Duration(0);
    self->visits_resume = self->scheduler.Now() + kTurn;
  }
  co_return visited;
}

void Replica::Impl::Publish(StorePlace stands) {
  published = std::move(stands.place);
  published_wakes = stands.wakes;
  clock.Reached(published.time, published.clock_offset);
}

void Replica::Impl::StartTurn() {
  if (turning || !is_whole() || !opened || ended() || !halted.ok()) return;
  auto turn = std::make_shared<StoredTurn>();
  Lsn next = place().position;
  size_t bytes = 0;
  while (!memory.empty() && memory.begin()->first <= next && bytes < kStoredTurnBytes) {
    virtuallog::RecordRun run = std::move(memory.extract(memory.begin()).mapped());
    if (run.end <= next) continue;
    next = run.end;
    bytes += run.body.size();
    turn->runs.push_back(std::move(run));
  }
  if (turn->runs.empty()) return;
  if (appender != nullptr) turn->own = appender->writer();
  turn->directions = directions;
  turning = true;
  Self self = shared_from_this();
  auto run = [self, turn] {
    RunTurn(self->applier, *self->stored, *turn, self->turns, self->scheduler, self->stop_at);
    self->whole = turn->committed;
  };
  worker->Start(std::move(run), [self, turn] { self->EndTurn(*turn); });
}

void Replica::Impl::EndTurn(StoredTurn& turn) {
  if (absl::IsCancelled(turn.stopped)) return;  // no turn follows StopAt()
  turning = false;
  if (ended()) return;
  if (absl::IsInternal(turn.stopped)) return Stop(turn.stopped);
  snapshots.SpentApplying(turn.took);
  if (turn.commits) ++(turn.committed.ok() ? stats.commits : stats.failed_commits);
  if (!turn.committed.ok()) return StoreFails(turn.committed);
  stats.applied += turn.stored.place.position - published.position;
  unpersisted += turn.stored.place.applied_bytes - published.applied_bytes;
  Publish(std::move(turn.stored));
  const bool works = turn.commits && store_error.ok() && published.position > failed_at;
  if (works && std::exchange(reopen_pause, Duration(0)) > Duration(0))
    Warn("the state machine's store works again");
  for (virtuallog::RecordRun& run : turn.runs) Take(std::move(run));
  for (const Applied& image : turn.images) OnImageRecord(image);
  for (auto& [seq, result, lsn] : turn.told) {
    own_end = seq + 1;
    proposals.Tell(seq, std::move(result), lsn);
    if (ended()) return;
  }
  if (!turn.stopped.ok()) return Stop(turn.stopped);
  if (turn.rebuild != nullptr) return BeginRebuild(turn.rebuild);
  bool claimed = !turn.images.empty() && turn.images.back().claim_counts();
  if (unpersisted >= kPersistBytes || claimed) Persist();
  Progress();
  StartTurn();
}

void Replica::Impl::Persist() {
  // While one runs, a later turn tries again.
  unpersisted = persisting ? kPersistBytes : 0;
  if (!store_error.ok() || std::exchange(persisting, true)) return;
  auto result = std::make_shared<Status>();
  Self self = shared_from_this();
  auto done = [self, result] {
    self->persisting = false;
    self->persist_failed = !result->ok();
    if (!result->ok() && !self->ended()) self->StoreFails(*result);
  };
  env::Worker& thread = persister != nullptr ? *persister : *worker;
  thread.Start([self, result] { *result = self->stored->Persist(); }, std::move(done));
}

void Replica::Impl::StoreFails(Status why) {
  why = Annotate(why, "the state machine's store");
  if (!started) return Stop(why);  // nobody could ask why Start() does not end
  reopen_pause = kReopening.Following(reopen_pause);
  Warn(absl::StrCat(Message(why), "; this replica waits at entry ", published.position.value(),
                    ", and reopens the store in ", reopen_pause / std::chrono::seconds(1), " s"));
  if (snapshots.phase() == SnapshotCore::Phase::kWriting)
    CarryOut(snapshots.Failed(view(), absl::UnavailableError(Message(why))));
  store_error = why;
  rewound = true;
  Halt(std::move(why));
}

Task<void> Replica::Impl::Reopen(Self self) {
  const Instant until = self->scheduler.Now() + self->reopen_pause;
  while (!self->ended() && (self->scheduler.Now() < until || self->turning || self->persisting)) {
    self->Upkeep();
    co_await Look(self);
  }
  if (self->ended()) co_return;
  self->memory.clear();
  self->seen_until = Lsn();
  self->failed_at = std::max(self->failed_at, self->published.position);
  // The store may have lost commits, and no claim is answered twice.
  self->replays_until = std::max(self->replays_until, self->failed_at);
  absl::AnyInvocable<StatusOr<StorePlace>()> open = [self, persists = self->persist_failed] {
    StatusOr<StorePlace> stands = self->OpenStore();
    const Status persisted = stands.ok() && persists ? self->stored->Persist() : absl::OkStatus();
    if (!persisted.ok()) stands = persisted;
    return stands;
  };
  StatusOr<StorePlace> stored = co_await self->worker->Call<StatusOr<StorePlace>>(std::move(open));
  if (self->ended()) co_return;
  if (!stored.ok()) co_return self->StoreFails(stored.status());
  // An operator may have replaced or deleted the store meanwhile.
  const Place& was = self->published;
  const ClaimsCore::Claim* newest = was.claims.newest();
  const StatusOr<StoreFate> fate =
      DecideFate(*stored, {.before = self->phase,
                           .snapshot = newest == nullptr ? Lsn() : newest->at + 1,
                           .owner = was.owner,
                           .owner_known_until = was.position});
  if (!fate.ok()) co_return self->StoreFails(fate.status());
  self->store_error = absl::OkStatus();
  self->persist_failed = false;
  self->phase = fate->phase();
  self->Publish(*std::move(stored));
  self->snapshots.Opened(self->published);
  // Follow() loads a snapshot if the entries that a whole store needs are trimmed.
  if (self->is_whole() && self->rebuilds == nullptr) self->Resume();
}

}  // namespace vlog::smr

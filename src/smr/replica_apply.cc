#include "async/cancellation.h"
#include "smr/image_search.h"
#include "smr/inspection.h"
#include "smr/replica_impl.h"

#include <algorithm>

#include "absl/cleanup/cleanup.h"
#include "async/await_always.h"
#include "smr/image_reader.h"

namespace vlog::smr {
namespace {

// Longer than a commit on a local network, where few large batches are best; over longer distances
// the window fills as usual.
constexpr Duration kGather = std::chrono::milliseconds(2);

// What is applied in one turn of the loop: so much, or for kTurn.
constexpr size_t kTurnBytes = 1 << 20;
// Own commands are applied from memory; only if their answers take longer the log is read.
constexpr Duration kOwnAnswer = std::chrono::milliseconds(1);

// No entry will ever be read again.
bool IsFinal(const Status& status) {
  return absl::IsNotFound(status) || absl::IsDataLoss(status) || absl::IsOutOfRange(status) ||
         absl::IsInternal(status) || absl::IsCancelled(status);
}

}  // namespace

std::unique_ptr<virtuallog::Appender> Replica::Impl::NewAppender(bool for_images) {
  virtuallog::AppenderOptions unbounded;  // who uses it keeps a bound
  unbounded.max_waiting_bytes = SIZE_MAX / 2;
  unbounded.gather = kGather;
  appenders_limit = std::min(appenders_limit, log.max_record_bytes());
  std::unique_ptr<virtuallog::Appender> made = log.NewAppender(unbounded);
  made->SeeAcknowledged([weak = weak_from_this(), for_images](virtuallog::RecordRun run) {
    Self self = weak.lock();
    if (self == nullptr || self->ended()) return;
    if (for_images && !self->chunk_cache.Admit(run.end, run.body.size(), self->place().position))
      return;
    self->Take(std::move(run));
    self->Apply();
  });
  return made;
}

void Replica::Impl::Begin(const Self& self, Lsn tail) {
  if (!reads_only()) {
    appender = NewAppender(/*for_images=*/false);
    images = NewAppender(/*for_images=*/true);
  }
  snapshots.lag().Idle(scheduler.Now());
  Pulse();
  log.Spawn(Follow(self, tail));
}

Task<Status> Replica::Impl::FollowOnce(Self self, virtuallog::Reader* reader) {
  if (self->place().position > reader->position()) reader->SkipTo(self->place().position);
  if (self->place().position < self->seen_until) {
    co_await Look(self);
    co_return absl::OkStatus();
  }
  self->caught_up = self->memory.empty() && !self->turning;
  const Instant began = self->waits_since = self->scheduler.Now();
  if (self->quiet && self->IsIdle()) self->sleeper = reader;
  // A crash destroys the reader together with this coroutine.
  const absl::Cleanup forget = [&self] { self->sleeper = nullptr; };
  const Instant until = self->sleeper != nullptr ? self->NextUpkeep(began) : began + kLook;
  Status more = co_await reader->AwaitMore(until);
  self->sleeper = nullptr;
  self->waits_since = Instant::Max();
  const Instant now = self->scheduler.Now();
  const bool waited = self->caught_up && now - began >= kWaited;
  const bool idle = self->IsIdle();
  if (waited) self->held_all = self->clock.Now();
  self->quiet = idle && now >= until && absl::IsDeadlineExceeded(more);
  if (!self->quiet) self->Wake();
  // Records that end an overdue wait may have been there for all of the delay.
  if (waited) self->snapshots.lag().Idle(!idle ? began : more.ok() ? std::min(now, until) : now);
  self->caught_up = false;
  if (more.ok() && !self->ended()) co_return co_await ReadOn(self, reader);
  co_return more;
}

Task<Status> Replica::Impl::PassGap(Self self, Status why) {
  self->rewound = true;
  StatusOr<bool> passed = false;
  if (absl::IsOutOfRange(why)) {
    // The others went on, and trimmed what their images cover.
    const std::function stopped = [&self] { return self->ended(); };
    StatusOr<Lsn> tail = co_await LearnTail(self->log, &stopped);
    VLOG_CO_RETURN_IF_ERROR(tail);
    passed = co_await LoadImage(self, *tail, nullptr);
    VLOG_CO_RETURN_IF_ERROR(passed);
  } else {
    self->Halt(why);
    passed = co_await PassHole(self);
    if (passed.value_or(false) && !self->ended()) self->Resume();
  }
  co_return passed.value_or(false) || !self->is_whole() ? absl::OkStatus() : why;
}

Task<void> Replica::Impl::Follow(Self self, Lsn tail) {
  Status opened = co_await Prepare(self, tail);
  if (!opened.ok() && !self->ended()) self->Stop(opened);
  self->opened = true;
  if (!self->ended()) self->Progress();  // a store may hold all of the log
  if (!self->ended()) self->Apply();
  std::unique_ptr<virtuallog::Reader> reader = ContinueAt(self->log, self->place().position);
  env::Retry retry(self->log.env(), &self->moved);
  const auto stop_on_error = [&self](const Status& result) {
    // A store that has failed is opened again.
    if (!result.ok() && self->store_error.ok() && !self->ended()) self->Stop(result);
  };
  while (!self->ended()) {
    if (!self->store_error.ok()) {
      co_await Reopen(self);
      continue;
    }
    if (self->rebuilds != nullptr || !self->is_whole()) {
      stop_on_error(co_await Rebuild(self));
      continue;
    }
    self->Upkeep();
    if (std::exchange(self->rewound, false)) reader = ContinueAt(self->log, self->place().position);
    Status more = co_await FollowOnce(self, reader.get());
    if (self->ended()) break;
    if (more.ok()) retry.Reset();
    if (more.ok() || absl::IsDeadlineExceeded(more) || self->rewound) continue;
    if (absl::IsOutOfRange(more) || (absl::IsDataLoss(more) && self->hole)) {
      stop_on_error(co_await PassGap(self, more));
      continue;
    }
    if (IsFinal(more)) {
      self->Stop(more);
      break;
    }
    // All of a log that has ended is applied; else it is on its way to another segment.
    Status waited = co_await retry.Pause();
    if (absl::IsCancelled(waited)) self->Stop(waited);
  }
  if (!self->gone && self->stopped.ok()) self->Stop(self->WhyEnded());
  if (self->appender == nullptr) co_return;
  // What is under way may take as long as the cluster does.
  Status why = absl::CancelledError("the replica has stopped");
  self->appender->GiveUp(why);
  co_await FlushBeat(self);  // ends its hold
  self->images->GiveUp(why);
  co_await self->appender->Close();
  self->appender.reset();
  co_await self->images->Close();
  self->images.reset();
}

Task<Status> Replica::Impl::ReadOn(Self self, virtuallog::Reader* reader) {
  bool own = self->appender != nullptr &&
             self->appender->waiting_bytes() + self->images->waiting_bytes() > 0;
  if (own) {
    Status waited = co_await self->moved.Wait(self->scheduler.Now() + kOwnAnswer);
    if (absl::IsCancelled(waited)) co_return waited;
  }
  if (self->ended() || self->rewound || self->place().position > reader->position())
    co_return absl::OkStatus();
  StatusOr<virtuallog::ReadItem> item = co_await reader->Fetch(self->scheduler.Now() + kLook);
  VLOG_CO_RETURN_IF_ERROR(item);
  if (self->ended()) co_return absl::OkStatus();
  if (item->gap) co_return self->Missing(*item->gap);
  for (virtuallog::RecordRun& run : item->runs) self->Take(std::move(run));
  self->Apply();
  // No more than one read is ahead.
  while (!self->ended() && !self->rewound && self->place().position < reader->position()) {
    Status waited = co_await self->moved.Wait(self->scheduler.Now() + kLook);
    if (absl::IsCancelled(waited)) co_return waited;
  }
  co_return absl::OkStatus();
}

Status Replica::Impl::Missing(const virtuallog::Gap& gap) {
  if (gap.end <= place().position) return absl::OkStatus();
  std::string range = absl::StrCat("[", gap.begin.value(), ", ", gap.end.value(), ")");
  if (gap.why == virtuallog::Gap::Why::kTrimmed) {
    return absl::OutOfRangeError("the entries " + range +
                                 " are trimmed, and no snapshot covers them; a replica that is "
                                 "still running takes one within a minute");
  }
  hole = LostRange{std::max(gap.begin, place().position), gap.end};
  return absl::DataLossError("the entries " + range + " are lost");
}

void Replica::Impl::Take(virtuallog::RecordRun run) {
  virtuallog::RecordRun& held = memory[run.begin];
  if (run.end > held.end) held = std::move(run);
}

void Replica::Impl::TakeSeen(FoundImage& found) {
  spans = found.search.seen().spans();
  for (virtuallog::RecordRun& run : found.search.seen().From(place().position)) {
    seen_until = run.end;
    Take(std::move(run));
  }
}

void Replica::Impl::Apply() {
  if (stored != nullptr) return StartTurn();
  if (applying || apply_posted || !opened) return;  // inside an answer, or soon
  Self self = shared_from_this();
  applying = true;
  size_t bytes = 0;
  Instant began = scheduler.Now();
  Instant turn_over = began + kTurn;
  while (!ended() && rebuilds == nullptr) {
    while (auto span = spans.extract(applier.position())) {
      stats.applied += span.mapped().end - span.key();
      applier.Count(span.mapped());
      clock.Reached(applier.place().time, applier.place().clock_offset);
    }
    while (!memory.empty() && memory.begin()->second.end <= applier.position()) {
      memory.erase(memory.begin());
    }
    if (memory.empty() || memory.begin()->first > applier.position()) break;
    const Instant now = scheduler.Now();
    if (now >= stop_at.load()) break;
    apply_posted = bytes >= kTurnBytes || now >= turn_over;
    if (apply_posted) break;
    virtuallog::RecordRun run = std::move(memory.extract(memory.begin()).mapped());
    bytes += run.body.size();
    ApplyRun(std::move(run), turn_over);
  }
  applying = false;
  const Duration took = bytes > 0 ? scheduler.Now() - began : Duration(0);
  snapshots.SpentApplying(took);
  auto resume = [self] {
    self->apply_posted = false;
    self->Apply();
  };
  if (took >= kLongTurn) {
    apply_posted = true;
    scheduler.StartTimer(began + took + kTurn, std::move(resume));
  } else if (apply_posted) {
    scheduler.Post(std::move(resume));
  }
  if (!gone) Progress();
}

void Replica::Impl::ApplyRun(virtuallog::RecordRun run, Instant turn_over) {
  VLOG_CHECK(run.begin <= applier.position(), "nothing is applied over a hole");
  bool own = appender != nullptr && run.first_id.writer == appender->writer();
  uint64_t done_before = applier.position() - run.begin;
  RecordCursor records(run.body.view());
  records.Skip(run.skipped + done_before);
  SeqNo seq = run.first_id.seq + done_before;
  for (; applier.position() < run.end && records.Next(); seq += 1) {
    StatusOr<Applied> entry = applier.Apply(records.payload());
    if (!entry.ok()) return Stop(entry.status());
    if (entry->rebuild != nullptr) return BeginRebuild(entry->rebuild);
    ++stats.applied;
    if (entry->image) OnImageRecord(*entry);
    if (own) {
      own_end = seq + 1;
      proposals.Tell(seq, entry->TakeAnswer(), entry->lsn);
      if (ended()) return;
    }
    if (scheduler.Now() >= turn_over) break;
  }
  clock.Reached(applier.place().time, applier.place().clock_offset);
  if (applier.position() < run.end) Take(std::move(run));
}

void Replica::Impl::Progress() {
  snapshots.lag().Applied(place().position);
  reads.Applied(place().position, own_end);
  moved.NotifyAll();
  WakeLater();
  Upkeep();
}

void Replica::Impl::Halt(Status why) {
  Wake();
  halted = std::move(why);
  DropKept();
  reads.EndAll(halted);
  moved.NotifyAll();
}

void Replica::Impl::Resume() {
  halted = store_error;
  hole.reset();
  rewound = true;
  TellCovered();
  if (ended()) return;
  Progress();
  Apply();
}

void Replica::Impl::Stop(Status why) {
  stopped = std::move(why);
  InspectStop(log, stopped);
  Wake();
  // Start() returns the reason, but later nobody may be asking.
  if (started && !absl::IsCancelled(stopped)) {
    log.env().Log(Severity::kError,
                  "log " + log.name() + ": this replica has stopped: " + Message(stopped));
  }
  memory.clear();
  DropKept();
  reads.EndAll(stopped);
  TellAll(
      absl::UnknownError("command outcome unknown: this replica has stopped: " + Message(stopped)));
  moved.NotifyAll();
}

void Replica::Impl::TellAll(const Status& why) {
  auto tell = [all = proposals.TakeAll(), why]() mutable {
    for (Proposer& done : all) done(why);
  };
  scheduler.Post(std::move(tell));
}

void Replica::Impl::LetGo() {
  if (std::exchange(gone, true)) return;
  stop_at = Instant();
  Wake();
  pulse.Cancel(scheduler);
  if (wake_timer != 0) scheduler.CancelTimer(wake_timer);
  memory.clear();
  DropKept();
  reads.EndAll(absl::CancelledError("the replica is closed"));
  TellAll(absl::UnknownError("command outcome unknown: the replica was closed"));
  moved.NotifyAll();
}

Task<void> Replica::Impl::Release(Self self) {
  VLOG_CO_CANCELLABLE(async::Shield(Release(self)));
  const Instant deadline = self->stop_at;
  self->LetGo();
  if (self->worker != nullptr && !std::exchange(self->releasing, true)) {
    std::optional<Task<void>> persisted;
    if (self->persister != nullptr) persisted.emplace(self->persister->Stop());
    co_await self->worker->Stop();
    if (persisted) co_await std::move(*persisted);
    self->worker = nullptr;
    self->persister = nullptr;
    for (async::Work& resume : std::exchange(self->releasers, {})) resume();
  }
  auto enlist = [&self](async::Work resume) { self->releasers.push_back(std::move(resume)); };
  if (self->worker != nullptr) co_await async::AwaitAlways(enlist);
  co_await FlushBeat(self, deadline);
}

}  // namespace vlog::smr

// Replicas before entries that nobody can read any more, which are never applied as if empty, and
// replicas whose state an operator has made invalid.
#include <algorithm>

#include "smr/image_search.h"
#include "smr/replica_impl.h"

namespace vlog::smr {
namespace {

constexpr Duration kAskAboutLossAgain = std::chrono::seconds(30);
constexpr Duration kLookAgain = std::chrono::seconds(2);
// At a start an image from the others is awaited for so long, beside its grace.
constexpr Duration kHelp = std::chrono::seconds(10);

}  // namespace

Task<StatusOr<bool>> Replica::Impl::PassHole(Self self) {
  const LostRange hole = *self->hole;
  const Instant began = self->scheduler.Now();
  std::optional<Instant> asked;
  while (!self->ended()) {
    VLOG_CO_RETURN_IF_ERROR(self->store_error);
    StatusOr<Lsn> tail = co_await self->log.CheckTail();
    StatusOr<bool> passed = false;
    if (tail.ok()) passed = co_await LoadImage(self, *tail, nullptr);
    if (!passed.ok() || *passed) co_return passed;
    StatusOr<Survey> later = Survey();
    if (tail.ok()) later = co_await SurveyAll(self->log, hole.to, *tail);
    VLOG_CO_RETURN_IF_ERROR(later);
    if (self->ended()) break;
    if (later->lost.Covers(hole)) {
      if (!self->is_whole()) co_return false;
      self->Foresee(*later, *tail);
      Status skipped = co_await Skip(self, hole.to);
      VLOG_CO_RETURN_IF_ERROR(skipped);
      co_return true;
    }
    Instant now = self->scheduler.Now();
    if (!self->started && now - began > kHelp + 2 * self->options.image_grace) co_return false;
    if (!asked || now - *asked >= kAskAboutLossAgain) {
      asked = now;
      self->AppendImageRecord(RecordKind::kWanted, EncodeRange(hole), [](const StatusOr<Lsn>&) {});
    }
    Status waited = co_await self->scheduler.Sleep(kLookAgain);
    VLOG_CO_RETURN_IF_ERROR(waited);
  }
  co_return self->WhyEnded();
}

Task<Status> Replica::Impl::Skip(Self self, Lsn to) {
  if (self->stored == nullptr) {
    self->applier.Skip(to);
    co_return absl::OkStatus();
  }
  VLOG_CO_RETURN_IF_ERROR(self->store_error);
  absl::AnyInvocable<Status()> skip = [self, to] {
    Place before = self->applier.place();
    self->applier.Skip(to);
    StorePlace stands{self->applier.place(), std::nullopt};
    self->whole = self->stored->Commit(EncodeRows(stands, before));
    return self->whole;
  };
  Status skipped = co_await self->worker->Call<Status>(std::move(skip));
  if (self->ended()) co_return self->WhyEnded();
  if (!skipped.ok()) self->StoreFails(skipped);
  VLOG_CO_RETURN_IF_ERROR(skipped);
  StorePlace stands{self->published, std::nullopt, false, self->published_wakes};
  stands.place.passed.Add({stands.place.position, to});
  stands.place.position = to;
  self->Publish(std::move(stands));
  co_return absl::OkStatus();
}

void Replica::Impl::BeginRebuild(const char* why) {
  rebuilds = why;
  rewound = true;
  memory.clear();
  seen_until = Lsn();
  Halt(absl::UnavailableError(absl::StrCat("the replica is loading a snapshot, because ", why)));
  TellAll(absl::UnknownError("command outcome unknown: " + Message(halted)));
}

Task<Status> Replica::Impl::Rebuild(Self self) {
  const char* why = self->rebuilds;
  if (self->halted.ok()) self->Halt(absl::UnavailableError("a snapshot is only partly loaded"));
  const std::function stopped = [&self] { return self->ended(); };
  StatusOr<Lsn> tail = co_await LearnTail(self->log, &stopped);
  if (self->ended()) co_return absl::OkStatus();
  VLOG_CO_RETURN_IF_ERROR(tail);
  StatusOr<bool> loaded = co_await LoadImage(self, *tail, nullptr);
  if (!loaded.value_or(true) && !self->is_whole() && self->hole) loaded = co_await PassHole(self);
  VLOG_CO_RETURN_IF_ERROR(loaded);
  if (self->ended()) co_return absl::OkStatus();
  if (!*loaded && !self->is_whole()) {
    const std::string lost = self->hole ? absl::StrCat("; the entries [", self->hole->from.value(),
                                                       ", ", self->hole->to.value(), ") are lost")
                                        : "";
    co_return absl::DataLossError(
        "loading a snapshot into the state machine's store was interrupted, and the log no longer "
        "has a snapshot" +
        lost + "; restart with an empty store");
  }
  if (!*loaded) {
    co_return absl::FailedPreconditionError(
        absl::StrCat("at entry ", self->place().position.value(), " ", why,
                     ", and the log has no snapshot: start it again (with an empty store, if the "
                     "state machine has one)"));
  }
  if (std::exchange(self->rebuilds, nullptr) != nullptr) {
    self->Warn(absl::StrCat("this replica has loaded a snapshot, because ", why));
    ++self->stats.rebuilds;
  }
  self->Resume();
  co_return absl::OkStatus();
}

}  // namespace vlog::smr

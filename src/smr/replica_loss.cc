// Replicas before entries that nobody can read any more. They are never applied as if empty.
#include <algorithm>

#include "smr/accept_loss.h"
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
    StatusOr<Lsn> tail = co_await self->log.CheckTail();
    StatusOr<bool> passed = false;
    if (tail.ok()) passed = co_await LoadImage(self, *tail);
    if (!passed.ok() || *passed) co_return passed;
    if (tail.ok()) passed = co_await IsVoid(self->log, hole, *tail);
    VLOG_CO_RETURN_IF_ERROR(passed);
    if (self->ended()) break;
    if (*passed) {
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
  self->void_here.push_back(*self->hole);
  if (self->stored == nullptr) {
    self->applier.Skip(to);
    co_return absl::OkStatus();
  }
  absl::AnyInvocable<Status()> skip = [self, to, ranges = self->void_here] {
    self->applier.Skip(to);
    StorePlace stands{self->applier.place(), std::nullopt};
    stands.skipped = ranges;  // it may meet the operator's word only in its next life
    self->whole = self->stored->Commit(EncodeRows(stands));
    return self->whole;
  };
  Status skipped = co_await self->worker->Call<Status>(std::move(skip));
  if (self->ended()) co_return self->WhyEnded();
  if (!skipped.ok()) co_return skipped;
  StorePlace stands{self->published, std::nullopt, false, self->published_wakes};
  stands.place.position = to;
  self->Publish(std::move(stands));
  co_return absl::OkStatus();
}

void Replica::Impl::OnLost(const Applied& applied) {
  if (!applied.lost) return;
  if (*applied.image == RecordKind::kWanted) {
    // He asks again and again, and another claim would end the image that is on its way.
    bool comes = place().claims.in_force() >= applied.lost->to &&
                 scheduler.Now() - image_heard < kAskAboutLossAgain + options.image_grace;
    if (!comes) wanted = place().position;
    return;
  }
  auto covers = [&](const LostRange& passed) {
    return passed.from <= applied.lost->from && passed.to >= applied.lost->to;
  };
  if (std::any_of(void_here.begin(), void_here.end(), covers)) return;
  // It knows what the others never will.
  Stop(absl::FailedPreconditionError(
      absl::StrCat("the entries [", applied.lost->from.value(), ", ", applied.lost->to.value(),
                   ") are void by an operator's word, and this replica has applied them: start it "
                   "again, a machine with a store with an empty one")));
}

}  // namespace vlog::smr

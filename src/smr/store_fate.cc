#include "smr/store_fate.h"

#include "absl/strings/str_cat.h"

namespace vlog::smr {
namespace {

using Origin = StoreFacts::Origin;
using Step = StoreFate::Step;

Status OfAnotherLog(const std::string& why) {
  return absl::FailedPreconditionError(
      "cannot resume the state machine from its stored state: the store belongs to another log: " +
      why);
}

Step StepOf(const StorePlace& store, const StoreFacts& facts) {
  const Lsn position = store.place.position;
  // A failed Load() may have removed or replaced the rows too.
  if (store.loading || facts.before.value_or(StorePhase::kWhole) != StorePhase::kWhole)
    return Step::kLoad;
  if (position == Lsn()) return facts.snapshot == Lsn() ? Step::kCatchUp : Step::kLoad;
  const bool is_verified = facts.origin == Origin::kSame;
  if (MayBeWritersRows(store) && !facts.before && facts.snapshot >= position) return Step::kLoad;
  const bool skips = facts.snapshot > position && (!is_verified || facts.far_behind);
  return skips ? Step::kCatchUp : Step::kResume;
}

// A log ID is missing from whatever stands before the first owner.
bool OwnersDiffer(const Place& store, const Owner& owner, Lsn known_until) {
  if (store.owner.log_id == owner.log_id) return false;
  if (store.owner.log_id == 0) return owner.since < store.position;
  return owner.log_id != 0 || store.owner.since < known_until;
}

}  // namespace

bool MayBeWritersRows(const StorePlace& store) {
  const std::optional<Lsn> claim = store.place.claims.undecided();
  if (store.comparable) return false;
  return store.last && claim && *claim + 1 == store.place.position;
}

StatusOr<StoreFate> DecideFate(const StorePlace& store, const StoreFacts& facts) {
  const Lsn position = store.place.position;
  if (position > facts.tail) {
    return absl::FailedPreconditionError(absl::StrCat(
        "the state machine's stored applied position is ", position.value(),
        ", but the log ends at ", facts.tail.value(), ": the store belongs to another log"));
  }
  if (facts.origin == Origin::kDiffers) {
    return OfAnotherLog(
        absl::StrCat("entry ", position.value() - 1,
                     " differs from the last entry that the state machine applied"));
  }
  StoreFate fate{StepOf(store, facts)};
  // Such rows are the store's own only if the log proves that there was nothing to load.
  if (facts.searched && fate.step == Step::kResume && MayBeWritersRows(store) &&
      (facts.has_gap || facts.origin != Origin::kSame)) {
    return absl::FailedPreconditionError(
        absl::StrCat("the state machine's store may hold only a part of the snapshot at entry ",
                     position.value() - 1,
                     ", and the entries that would tell are trimmed or lost. The store is "
                     "unchanged; start this replica "
                     "again when another one has taken a snapshot ('vlog smr snapshot')"));
  }
  // A forced trim can remove every trace of the owner. A store that stands at the trim point then
  // holds the only copy of the state, and one that stands before it cannot go on anyway.
  fate.keeps_owner = fate.step == Step::kResume &&
                     (facts.origin == Origin::kSame || (store.last && facts.has_no_trace));
  if (facts.owner && !fate.keeps_owner &&
      OwnersDiffer(store.place, *facts.owner, facts.owner_known_until))
    return OfAnotherLog("the stored and the actual log IDs differ");
  return fate;
}

}  // namespace vlog::smr

// The decision between resuming, loading and refusing a store.
#include "smr/store_fate.h"

#include <catch2/catch.hpp>

namespace vlog::smr::store_fate_test {
namespace {

using Origin = StoreFacts::Origin;

const Owner kOurs{"db", 7, Lsn()};
const Owner kTheirs{"db", 8, Lsn()};

StorePlace At(uint64_t position, const Owner& owner = kOurs) {
  StorePlace store{{}, RecordId{}};
  store.place.position = Lsn(position);
  store.place.owner = owner;
  return store;
}

StorePlace BehindClaim(uint64_t position, bool has_last = true) {
  StorePlace store = At(position);
  store.place.claims.Claimed(Lsn(position - 1), {ReplicaId(1), 1000, true});
  if (!has_last) store.last.reset();
  return store;
}

StorePlace Marked(StorePlace store) {
  store.loading = true;
  return store;
}

StorePlace Comparable(StorePlace store) {
  store.comparable = true;
  return store;
}

std::string FateOf(const StorePlace& store, const StoreFacts& facts) {
  const StatusOr<StoreFate> fate = DecideFate(store, facts);
  if (!fate.ok()) return absl::IsFailedPrecondition(fate.status()) ? "refuse" : "error";
  if (fate->step == StoreFate::Step::kResume) return "resume";
  return fate->step == StoreFate::Step::kLoad ? "load" : "catch up";
}

TEST_CASE("Store fate: one table for starting and reopening") {
  struct Row {
    const char* what;
    StorePlace store;
    StoreFacts facts;
    const char* fate;
  };
  const Origin same = Origin::kSame;
  const StorePhase whole = StorePhase::kWhole;
  const Owner adopted{"db", 7, Lsn(20)};
  const std::vector<Row> rows = {
      {"new, without a snapshot", {}, {.owner = kOurs}, "catch up"},
      {"new", {}, {.snapshot = Lsn(5), .owner = kOurs}, "load"},
      {"current", At(10), {.tail = Lsn(10), .origin = same, .owner = kOurs}, "resume"},
      {"a little behind", At(10), {.origin = same, .snapshot = Lsn(15)}, "resume"},
      {"far behind", At(10), {.origin = same, .snapshot = Lsn(15), .far_behind = true}, "catch up"},
      {"behind a trim", At(10), {.snapshot = Lsn(15), .owner = kOurs}, "catch up"},
      {"marked as loading", Marked(At(10)), {.origin = same}, "load"},
      {"a writer's rows", BehindClaim(10), {.origin = same, .snapshot = Lsn(10)}, "load"},
      {"a writer's rows, older", BehindClaim(10), {.origin = same, .snapshot = Lsn(15)}, "load"},
      {"a writer's rows, a gap",
       BehindClaim(10),
       {.origin = same, .searched = true, .has_gap = true},
       "refuse"},
      {"a writer's rows, trimmed", BehindClaim(10), {.searched = true}, "refuse"},
      {"comparable snapshots hold no rows",
       Comparable(BehindClaim(10)),
       {.origin = same, .snapshot = Lsn(10)},
       "resume"},
      {"own rows behind an open claim",
       BehindClaim(10),
       {.origin = same, .searched = true},
       "resume"},
      {"a completed load", BehindClaim(10, false), {.snapshot = Lsn(10), .owner = kOurs}, "resume"},
      {"beyond the tail", At(10), {.tail = Lsn(9)}, "refuse"},
      {"another last record", At(10), {.origin = Origin::kDiffers}, "refuse"},
      {"another log ID", At(10), {.owner = kTheirs}, "refuse"},
      {"another log ID, marked", Marked(At(10)), {.owner = kTheirs}, "refuse"},
      {"a log without an ID", At(10), {.owner = Owner()}, "refuse"},
      {"the only copy", At(10), {.owner = Owner(), .has_no_trace = true}, "resume"},
      {"an ID that the search has not read", At(10), {.origin = same, .owner = Owner()}, "resume"},
      {"before the first owner", At(10, {}), {.owner = adopted}, "resume"},
      {"no ID behind the first owner", At(30, {}), {.owner = adopted}, "refuse"},
      {"reopened", At(10), {.before = whole, .snapshot = Lsn(5), .owner = kOurs}, "resume"},
      {"reopened at its own claim",
       BehindClaim(10),
       {.before = whole, .snapshot = Lsn(10)},
       "resume"},
      {"reopened after a failed load", At(10), {.before = StorePhase::kPartial}, "load"},
      {"reopened empty", {}, {.before = whole, .snapshot = Lsn(5), .owner = kOurs}, "load"},
      {"reopened as another's", At(10, kTheirs), {.before = whole, .owner = kOurs}, "refuse"},
      {"reopened with a commit that seemed to fail",
       At(30, adopted),
       {.before = whole, .owner = Owner(), .owner_known_until = Lsn(15)},
       "resume"},
  };
  for (const Row& row : rows) {
    CAPTURE(row.what);
    CHECK(FateOf(row.store, row.facts) == row.fate);
  }
}

}  // namespace
}  // namespace vlog::smr::store_fate_test

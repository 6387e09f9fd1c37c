#include "sim/workloads/store_trial.h"

#include <algorithm>
#include <array>
#include <numeric>

#include "absl/strings/str_cat.h"
#include "smr/catch_all.h"

namespace vlog::testing {
namespace {

constexpr char kStoreRule[] = "the store's contract";
constexpr char kReturnsRows[] =
    "; the store must return the rows of its commits byte for byte, without the deleted ones";
constexpr char kKeepsRows[] =
    "; an unfinished load must keep the rows, unless it leaves a new store";
constexpr char kKeeps[] = "; the store must keep a commit's state together with its rows";
constexpr char kDiscards[] = "; opening the store must discard all that is not committed";

// A replica's own names. It writes the first in each commit.
constexpr std::array kRowNames = {"place", "last", "heartbeats", "skipped", "loading"};
constexpr size_t kLargeRowBytes = 70'000;

// Holds every byte value if it is long enough, and begins with a NUL and invalid UTF-8.
std::string BinaryValue(uint64_t number, size_t bytes) {
  std::string value(bytes, 0);
  std::iota(value.begin(), value.end(), 0);
  return absl::StrCat(std::string("\0\xff", 2), number, value);
}

smr::Rows Changed(smr::Rows rows, const smr::Rows& changes) {
  for (const auto& [name, value] : changes) {
    rows[name] = value;
    if (value.empty()) rows.erase(name);
  }
  return rows;
}

std::string RowText(const smr::Rows& rows, const std::string& name) {
  const auto row = rows.find(name);
  return row == rows.end() ? "missing" : absl::StrCat(row->second.size(), " bytes ", row->second);
}

}  // namespace

StoreTrial::StoreTrial(const MachineDriver& driver, smr::StoredMachine& store, Begin begin)
    : driver_(driver), store_(store), begin_(std::move(begin)) {
  if (!begin_("the snapshot of a new store")) return;
  empty_ = driver_.Save(store_);
  Commit("the store was opened", DrawChanges());
  driver_.Compare("the state after a commit of rows alone", committed_.state, empty_.state(),
                  "; a comparable snapshot or a digest must leave the replica's rows out",
                  kStoreRule);
  Persist();
}

void StoreTrial::Transact(const std::string& what, absl::FunctionRef<void(bool)> apply) {
  const Committed before = committed_;
  if (durable_) {
    apply(false);
    const std::string when = "without a commit of " + what;
    if (const std::optional<smr::Rows> rows = Reopen(when)) ExpectRows(*rows, before.rows, when);
    ExpectState(before, when, kDiscards);
  }
  apply(true);
  const smr::Rows changes = DrawChanges();
  Commit(what, changes);
  // The first transaction is reopened both before and after Persist(), and the others in turn.
  const uint64_t turn = transactions_++;
  if (durable_ && turn % 2 == 0) {
    const std::string when = "after the commit of " + what;
    const std::optional<smr::Rows> rows = Reopen(when);
    // A commit that was not persisted may be lost, but only as a whole.
    const bool lost = rows == before.rows;
    if (rows && !lost) ExpectRows(*rows, committed_.rows, when);
    ExpectState(lost ? before : committed_, when, kKeeps);
    if (lost) {
      committed_ = before;
      apply(false);
      Commit(what, changes);
    }
  }
  Persist();
  if (!durable_ || (turn % 2 == 0 && turn > 0)) return;
  const std::string when = absl::StrCat("after ", what, " was committed and persisted");
  if (const std::optional<smr::Rows> rows = Reopen(when)) ExpectRows(*rows, committed_.rows, when);
  ExpectState(committed_, when, kKeeps);
}

void StoreTrial::InterruptLoad(const std::string& after) {
  if (!begin_("the snapshot after " + after)) return;
  const MachineDriver::Saved saved = driver_.Save(store_);
  const smr::Rows mark = AllRows(/*loading=*/true);
  Commit(after, mark);
  Persist();
  // The checksum fails only after the last piece, and either Commit() or Open() can come next.
  for (const size_t bytes : {saved.bytes.size() / 2, saved.bytes.size()}) {
    const std::string what = "an interrupted load of the snapshot after " + after;
    if (begin_(what)) MachineDriver::LoadInPart(store_, saved, bytes);
    const bool reopens = durable_ && (loads_ + (bytes == saved.bytes.size() ? 1 : 0)) % 2 == 0;
    const std::optional<smr::Rows> rows = reopens ? Reopen("after " + what) : std::nullopt;
    // A store may start anew for a load, and other snapshots may bring rows of their own.
    if (rows && (rows->empty() ? !IsEmpty() : store_.has_comparable_images()))
      ExpectRows(*rows, committed_.rows, "after " + what, kKeepsRows);
    // A store may keep the load's error until it is opened again.
    const auto commit = [&] { return store_.Commit(mark); };
    const bool committed = durable_ && !reopens && begin_("the commit after " + what) &&
                           smr::CallMachine("Commit", commit).ok();
    if (durable_ && !reopens && !committed) Reopen("after " + what);
    if (!committed && begin_("the commit after " + what)) driver_.Commit(store_, what, mark);
    Persist();
  }
  ++loads_;
  // Only a change of the state shows whether a load reaches the disk.
  Load(empty_, "the snapshot of a new store");
  Commit("a load", mark);
  Persist();
  Load(saved, "the snapshot after " + after);
}

void StoreTrial::Load(const MachineDriver::Saved& saved, const std::string& what) {
  const smr::Rows rows = AllRows(/*loading=*/false);
  if (begin_("a load of " + what))
    driver_.Load(store_, saved, rows,
                 "; loading must replace the whole state, also after an interrupted load");
  if (begin_("the snapshot after a load of " + what)) committed_ = Observe(Changed({}, rows));
  Persist();
  if (!durable_) return;
  const std::string when = "after a load of " + what;
  if (const std::optional<smr::Rows> found = Reopen(when))
    ExpectRows(*found, committed_.rows, when);
  ExpectState(committed_, when, kKeeps);
}

// Around a load, a replica writes all rows that it needs, because the load may replace them.
smr::Rows StoreTrial::AllRows(bool loading) {
  smr::Rows rows = {{kRowNames[0], BinaryValue(commits_++, 100)},
                    {"loading", loading ? "yes" : ""}};
  for (const char* name : kRowNames) rows.try_emplace(name);
  return rows;
}

StoreTrial::Committed StoreTrial::Observe(smr::Rows rows) const {
  return {std::move(rows), driver_.StateOf(store_), driver_.Wakes(store_), store_.version()};
}

bool StoreTrial::IsEmpty() {
  MachineDriver::SetVersion(store_, 0);
  const bool empty = driver_.StateOf(store_) == empty_.state();
  MachineDriver::SetVersion(store_, committed_.version);
  return empty;
}

// Any two commits in a row overwrite a row, leave one as it is, and create or delete others.
smr::Rows StoreTrial::DrawChanges() {
  const uint64_t number = commits_++;
  smr::Rows changes = {{kRowNames[0], BinaryValue(number, 256 - number % 200)}};
  changes[kRowNames[1]] = number % 2 == 0 ? BinaryValue(number, 14) : "";
  if (number % 3 == 0)
    changes[kRowNames[2]] = BinaryValue(number, number == 0 ? kLargeRowBytes : 1);
  if (number % 4 == 1) changes[kRowNames[3]] = number % 8 == 1 ? "" : BinaryValue(number, 0);
  return changes;
}

void StoreTrial::Commit(const std::string& after, const smr::Rows& changed) {
  if (begin_("the commit after " + after)) driver_.Commit(store_, after, changed);
  if (begin_("the snapshot after " + after))
    committed_ = Observe(Changed(committed_.rows, changed));
}

void StoreTrial::Persist() {
  if (begin_("persisting the store"))
    driver_.Guard("persisting the store", [this] { return store_.Persist(); });
}

std::optional<smr::Rows> StoreTrial::Reopen(const std::string& when) {
  const std::string what = "reopening the store " + when;
  std::optional<smr::Rows> own;
  if (!begin_(what)) return own;
  driver_.Guard(what, [&] {
    StatusOr<smr::Rows> rows = store_.Open();
    if (rows.ok()) own = *rows;
    return rows.status();
  });
  // A replica ignores rows that it does not know.
  if (own)
    std::erase_if(*own,
                  [](const auto& row) { return std::ranges::count(kRowNames, row.first) == 0; });
  return own;
}

void StoreTrial::ExpectRows(const smr::Rows& found, const smr::Rows& expected,
                            const std::string& when, const char* duty) const {
  for (const char* name : kRowNames) {
    driver_.Compare(absl::StrCat("the row '", name, "' of the store, reopened ", when, ","),
                    RowText(found, name), RowText(expected, name),
                    duty == nullptr ? kReturnsRows : duty, kStoreRule);
  }
}

void StoreTrial::ExpectState(const Committed& expected, const std::string& when, const char* duty) {
  MachineDriver::SetVersion(store_, expected.version);
  if (!begin_("the snapshot of the store, reopened " + when)) return;
  const Committed found = Observe({});
  driver_.Compare(absl::StrCat("the state of the store, reopened ", when, ","), found.state,
                  expected.state, duty, kStoreRule);
  driver_.Compare(absl::StrCat("wakes() of the store, reopened ", when, ","),
                  std::to_string(found.wakes.unix_millis),
                  std::to_string(expected.wakes.unix_millis), duty, kStoreRule);
}

}  // namespace vlog::testing

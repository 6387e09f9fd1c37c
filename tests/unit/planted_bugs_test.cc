// One planted bug for each duty of a state machine and of its store, which CheckMachine must name.
// machines_test.py has those that only another process shows, and protocols_test.cc those of
// protocols.
#include <catch2/catch.hpp>
#include <stdexcept>

#include "absl/strings/str_cat.h"
#include "base/coding.h"
#include "sim/workloads/check_machine.h"

namespace vlog::testing::planted_bugs_test {
namespace {

struct State {
  int64_t total = 0;
  int64_t count = 0;  // from version 1 on
  int64_t alarm = INT64_MAX;
};

struct Contents {
  State state;
  smr::Rows rows;
};

class Pieces final : public smr::Image {
 public:
  explicit Pieces(std::function<std::string()> bytes) : bytes_(std::move(bytes)) {}
  StatusOr<std::string> Next() override { return bytes_ ? std::exchange(bytes_, nullptr)() : ""; }

 private:
  std::function<std::string()> bytes_;
};

// Adds up the lengths of its commands, and halves the sum an hour after the last one. `trait` names
// its bug, or a way in which it differs and is still correct.
class Ledger final : public smr::StoredMachine {
 public:
  explicit Ledger(std::string trait) : trait_(std::move(trait)) {}

  [[nodiscard]] uint32_t known_version() const override {
    return Has("many versions") ? UINT32_MAX : 2;
  }
  [[nodiscard]] bool has_durable_store() const override { return !Has("in memory"); }
  [[nodiscard]] bool has_comparable_images() const override { return !Has("files"); }

  std::string Apply(const smr::Entry& entry) override {
    if (Has("command throws") && entry.command.size() == 3) throw std::runtime_error("oops");
    if (Has("upgrade skips a step") && version() > 0 && !migrated_)
      throw std::runtime_error("oops");
    if (Has("rolls back") && entry.command.size() == 3) state_ = disk_.state;
    state_.total += std::ssize(entry.command);
    state_.count += version() > 0 ? 1 : 0;
    state_.alarm = entry.time.unix_millis + 3'600'000;
    if (Has("commits by itself")) disk_.state = state_;
    const int64_t total = Has("misses its own writes") ? disk_.state.total : state_.total;
    return absl::StrCat(total, " ", Has("random result") ? Noise() : 0, " ",
                        Has("field is not saved") ? ++unsaved_ : 0);
  }
  [[nodiscard]] WallTime wakes() const override {
    return {Has("stale timer") ? std::max(state_.alarm, stale_alarm_) : state_.alarm};
  }
  void Tick(const smr::Entry& /*entry*/) override {
    if (Has("timer throws")) throw std::runtime_error("oops");
    state_.total = state_.total / 2 + (Has("random timer") ? Noise() : 0);
    if (!Has("timer stays")) state_.alarm = INT64_MAX;
  }
  void Rebased(Duration delta) override {
    if (Has("random rebase")) state_.total += Noise();
    if (state_.alarm != INT64_MAX) state_.alarm -= delta / std::chrono::milliseconds(1);
  }
  void VersionEnabled(uint32_t before) override {
    migrated_ = before > 0 || version() == 1;
    state_.count += Has("random upgrade") && version() == 2 ? Noise() : 1;
    if (Has("upgrade commits by itself")) disk_.state = state_;
  }

  std::unique_ptr<smr::Image> Freeze() override {
    if (Has("snapshot is not frozen"))
      return std::make_unique<Pieces>([this, in = version()] { return Encode(in); });
    std::string bytes = Encode(version());
    if (Has("history in the snapshot")) bytes += std::to_string(loads_);
    if (Has("files") || Has("rows in the snapshot")) {
      for (const auto& [name, value] : disk_.rows) {
        PutString(&bytes, name);
        PutString(&bytes, value);
      }
    }
    return std::make_unique<Pieces>([bytes] { return bytes; });
  }
  std::unique_ptr<smr::Image> FreezeDigest() override {
    return std::make_unique<Pieces>([bytes = Encode(version())] { return bytes; });
  }

  Status Load(smr::Image& image) override {
    ++loads_;
    if (!Has("keeps a partial load")) incoming_.clear();
    if (Has("loads in place") || Has("load drops the rows")) disk_.state.total = state_.total = -1;
    if (Has("starts anew for a load")) disk_ = {};
    if (Has("load drops the rows")) disk_.rows.clear();
    stuck_ = Has("stuck after a failed load") || Has("keeps the error of a load");
    for (StatusOr<std::string> piece; (piece = image.Next()) != StatusOr<std::string>("");) {
      VLOG_RETURN_IF_ERROR(piece);
      incoming_ += *piece;
    }
    stuck_ = false;
    unwritten_ = Has("loads only into memory");
    const std::string bytes = std::exchange(incoming_, "");
    Decoder in(bytes);
    state_.total = in.Fixed<int64_t>() + (Has("load merges") ? state_.total : 0);
    state_.count = version() > 0 && !Has("load ignores the version") ? in.Fixed<int64_t>() : 0;
    state_.alarm = Has("timer is not saved") ? INT64_MAX : in.Fixed<int64_t>();
    if (Has("files")) disk_.rows.clear();
    while (Has("files") && in.remaining() > 0) {
      const std::string name(in.String());
      disk_.rows[name] = in.String();
    }
    return absl::OkStatus();
  }

  StatusOr<smr::Rows> Open() override {
    const bool again = std::exchange(opened_, true);
    if (again && (Has("locks itself out") || Has("in memory")))
      return absl::UnavailableError("it is locked");
    if (Has("keeps the error of a load")) stuck_ = false;
    if (Has("loses what is not persisted")) disk_ = persisted_;
    if (Has("persists only its rows")) disk_.state = {};
    if (Has("rows wait for Persist")) disk_.rows = persisted_.rows;
    if (again) stale_alarm_ = state_.alarm == INT64_MAX ? 0 : state_.alarm;
    if (!Has("keeps uncommitted work")) state_ = disk_.state;
    return Has("forgets the rows") ? smr::Rows() : disk_.rows;
  }
  Status Commit(const smr::Rows& changed) override {
    if (stuck_) return absl::InternalError("a transaction is open");
    if (Has("replaces all rows")) disk_.rows.clear();
    for (const auto& [name, value] : changed) {
      if (value.empty() && !Has("ignores deletions")) disk_.rows.erase(name);
      if (value.empty() || (Has("never overwrites") && disk_.rows.contains(name))) continue;
      disk_.rows[name] = value.substr(0, Has("cuts long rows") ? 65'535 : value.size());
      if (Has("rows as text")) disk_.rows[name].resize(value.find('\0'));
    }
    if (!std::exchange(unwritten_, false)) disk_.state = state_;
    return absl::OkStatus();
  }
  Status Persist() override {
    persisted_ = disk_;
    return Has("cannot persist") ? absl::UnimplementedError("oops") : absl::OkStatus();
  }

 private:
  [[nodiscard]] bool Has(std::string_view trait) const { return trait_ == trait; }
  static int64_t Noise() {
    static int64_t calls = 0;
    return ++calls;
  }
  [[nodiscard]] std::string Encode(uint32_t version) const {
    std::string bytes;
    PutFixed(&bytes, state_.total);
    if (version > 0) PutFixed(&bytes, state_.count);
    if (!Has("timer is not saved")) PutFixed(&bytes, state_.alarm);
    return bytes;
  }

  const std::string trait_;
  State state_;
  Contents disk_;
  Contents persisted_;
  std::string incoming_;
  int64_t stale_alarm_ = 0;
  int unsaved_ = 0;
  int loads_ = 0;
  bool migrated_ = true;
  bool opened_ = false;
  bool stuck_ = false;
  bool unwritten_ = false;
};

Status Check(const std::string& trait, int commands) {
  return CheckMachine([&trait] { return std::make_unique<Ledger>(trait); },
                      [](uint64_t random) { return std::string(1 + random % 3, 'x'); },
                      {.commands = commands});
}

TEST_CASE("Planted bugs: the check names the duty that each one breaks") {
  constexpr char kDeterministic[] = "must depend only on the previous state and the entry";
  constexpr char kReplaces[] = "loading must replace the whole state";
  constexpr char kRows[] = "must return the rows of its commits";
  constexpr char kDiscards[] = "must discard all that is not committed";
  constexpr char kKeeps[] = "must keep a commit's state together with its rows";
  const std::vector<std::pair<std::string, std::string>> bugs = {
      {"random result", kDeterministic},
      {"random timer", kDeterministic},
      {"random rebase", kDeterministic},
      {"random upgrade", kDeterministic},
      {"command throws", "throws: oops"},
      {"timer throws", "throws: oops"},
      {"upgrade skips a step", "throws: oops (in version 2)"},
      {"field is not saved", "a snapshot must hold the whole state"},
      {"timer is not saved", "a snapshot must hold the timers"},
      {"snapshot is not frozen", "a frozen snapshot must not change"},
      {"history in the snapshot", kReplaces},
      {"load merges", kReplaces},
      {"load ignores the version", kReplaces},
      {"keeps a partial load", kReplaces},
      {"stuck after a failed load", "the commit after an interrupted load"},
      {"rows in the snapshot", "must leave the replica's rows out"},
      {"forgets the rows", kRows},
      {"replaces all rows", kRows},
      {"ignores deletions", kRows},
      {"never overwrites", kRows},
      {"rows as text", kRows},
      {"cuts long rows", kRows},
      {"load drops the rows", "an unfinished load must keep the rows"},
      {"commits by itself", kDiscards},
      {"upgrade commits by itself", kDiscards},
      {"keeps uncommitted work", kDiscards},
      {"stale timer", kDiscards},
      {"persists only its rows", kKeeps},
      {"rows wait for Persist", kKeeps},
      {"loads only into memory", kKeeps},
      {"rolls back", "must not depend on where the commits fall"},
      {"misses its own writes", "must not depend on where the commits fall"},
      {"locks itself out", "fails: it is locked"},
      {"cannot persist", "persisting the store fails: oops"}};
  for (const int commands : {30, 1000}) {
    for (const auto& [bug, duty] : bugs) {
      CAPTURE(bug, commands);
      CHECK_THAT(Message(Check(bug, commands)), Catch::Contains(duty));
    }
  }
}

TEST_CASE("Planted bugs: a machine passes in every way that the contract allows") {
  const std::string trait = GENERATE("", "in memory", "files", "many versions", "timer stays",
                                     "loads in place", "keeps the error of a load",
                                     "starts anew for a load", "loses what is not persisted");
  const int commands = GENERATE(0, 1, 30, 1000);
  CAPTURE(trait, commands);
  CHECK(Message(Check(trait, commands)).empty());
}

}  // namespace
}  // namespace vlog::testing::planted_bugs_test

#include "sim/workloads/machine_replay.h"

#include <algorithm>
#include <array>
#include <numeric>
#include <random>
#include <span>

#include "absl/strings/str_cat.h"
#include "base/coding.h"
#include "base/crc32c.h"
#include "sim/workloads/machine_driver.h"
#include "sim/workloads/store_trial.h"

namespace vlog::testing {
namespace {

// A short script has a snapshot after each entry, and a long one after one in twenty.
constexpr size_t kSnapshots = 100;
constexpr size_t kMostEntriesPerSnapshot = 20;
constexpr size_t kMostKeptBytes = 16 << 10;  // of one value
constexpr int kQueriesPerEntry = 8;
// Together, these bound the number of times that a store is reopened.
constexpr size_t kTransactions = 16;
constexpr size_t kInterruptedLoads = 2;
constexpr uint32_t kMostUpgrades = 16;
constexpr int kMostLastTicks = 8;
constexpr size_t kEntriesAfterJump = 100;
// A later timer stands for "never".
constexpr int64_t kLongestTimerMillis = int64_t{100} * 366 * 24 * 3600 * 1000;
constexpr int64_t kRebaseMillis = 1000;

// By Pass.
constexpr std::array kDuties = {
    "results and state must depend only on the previous state and the entry",
    "a machine must keep no state outside its object", "a query must not change the state",
    "a snapshot must hold the whole state, and equal states must give equal bytes",
    "results must not depend on where the commits fall, or on work that was never committed"};

struct Step {
  RecordedEntry entry;
  uint32_t enables = 0;       // this version
  int64_t rebase_millis = 0;  // by which it sets the log's clock back

  [[nodiscard]] std::string Text() const {
    const std::string at = absl::StrCat(" at LSN ", entry.lsn.value());
    if (enables > 0) return absl::StrCat("the upgrade to version ", enables, at);
    if (rebase_millis > 0) return "the rebase of the log's clock" + at;
    return EntryText({entry.lsn, entry.time, entry.command.value_or("")},
                     entry.command.has_value());
  }
};
using Steps = std::vector<Step>;

// The first `entries` of the script, with `versions` enabled at even distances. If `at_once`, they
// precede the first entry. An upgrade takes an LSN of its own, as in a log.
Steps StepsOf(const MachineScript& script, size_t entries, const std::vector<uint32_t>& versions,
              bool at_once) {
  Steps steps;
  size_t enabled = 0;
  RecordedEntry last{Lsn(), script.empty() ? WallTime() : script.front().time, std::nullopt};
  for (size_t i = 0; i <= entries; ++i) {
    while (enabled < versions.size() &&
           (at_once || i * (versions.size() + 1) >= (enabled + 1) * entries)) {
      if (!steps.empty())
        last = {steps.back().entry.lsn + 1, steps.back().entry.time, std::nullopt};
      steps.push_back({last, versions[enabled++]});
    }
    if (i < entries)
      steps.push_back({{script[i].lsn + enabled, script[i].time, script[i].command}});
  }
  return steps;
}

// One machine's way through some steps. It adds to the transcript, unless that has failed.
class Replayer {
 public:
  Replayer(const SimMachine& user, Pass pass, std::function<void(const std::string&)> on_call,
           Transcript* transcript)
      : pass_(pass),
        on_call_(std::move(on_call)),
        transcript_(*transcript),
        driver_(user, [this](const std::string& rule, const std::string& why) {
          if (transcript_.rule.empty()) transcript_ = {rule, why + note_};
        }) {}

  // Returns the highest version that the machine knows.
  uint32_t Run(const Steps& steps) {
    if (Begin("a new machine")) machine_ = driver_.Make();
    if (!Begin("the snapshot of a new machine")) return 0;
    auto* stored = dynamic_cast<smr::StoredMachine*>(machine_.get());
    if (pass_ == Pass::kStore && stored == nullptr) return 0;
    const uint32_t known = machine_->known_version();
    empty_ = driver_.Save(*machine_);
    See("the snapshots of a new machine differ", empty_.state());
    if (pass_ == Pass::kStore)
      store_.emplace(driver_, *stored, [this](const std::string& what) { return Begin(what); });
    one_in_ = std::min(steps.size() / kSnapshots + 1, kMostEntriesPerSnapshot);
    // The sizes cycle, so that a short script also has commits of one entry and of several.
    const size_t unit = steps.size() / (2 * kTransactions) + 1;
    std::span<const Step> rest(steps);
    for (size_t turn = 0; !rest.empty() && transcript_.rule.empty(); ++turn) {
      const size_t size = std::min(rest.size(), unit * (3 - turn % 3));
      Play(rest.first(size), /*last=*/size == rest.size());
      if (store_ && turn < kInterruptedLoads - 1) store_->InterruptLoad(rest[size - 1].Text());
      rest = rest.subspan(size);
    }
    if (!steps.empty()) Finish(steps.front().entry.time, steps.back());
    return known;
  }

 private:
  // False: the machine has failed, and gets no more calls.
  bool Begin(const std::string& what) const {
    if (on_call_ && transcript_.rule.empty()) on_call_(what + note_);
    return transcript_.rule.empty();
  }

  void See(const std::string& what, const std::string& value) {
    transcript_.seen.emplace_back(
        what + note_,
        value.size() <= kMostKeptBytes
            ? value
            : absl::StrCat(value.substr(0, kMostKeptBytes), "... with checksum ", Crc32c(value)));
  }

  void Finish(WallTime began, const Step& last) {
    if (store_) store_->InterruptLoad(last.Text());
    Step step{{last.entry.lsn + 1, last.entry.time, std::nullopt}};
    step.rebase_millis = std::min(kRebaseMillis, began.unix_millis);  // No time becomes negative.
    Play({&step, 1}, /*last=*/true);
    step.entry.time.unix_millis -= std::exchange(step.rebase_millis, 0);
    const int64_t never = step.entry.time.unix_millis + kLongestTimerMillis;
    for (int i = 0; i < kMostLastTicks && Begin("wakes()"); ++i) {
      const WallTime wakes = driver_.Wakes(*machine_);
      if (wakes.unix_millis > never) break;
      step.entry = {step.entry.lsn + 1, std::max(wakes, step.entry.time), std::nullopt};
      Play({&step, 1}, /*last=*/true);
    }
  }

  // Only the pass kStore commits these steps together.
  void Play(std::span<const Step> steps, bool last) {
    const auto apply = [&](bool counts) {
      for (const Step& step : steps) {
        Apply(step, counts);
        const bool ends = &step == &steps.back();
        if (counts && !store_) Commit(step, last && ends);
        if (counts && store_ && !ends && Saves(step, false)) transcript_.seen.emplace_back();
      }
    };
    if (!store_) return apply(true);
    const std::string first = steps.size() == 1 ? "" : steps.front().Text() + " to ";
    store_->Transact(first + steps.back().Text(), apply);
    Commit(steps.back(), last);
  }

  void Apply(const Step& step, bool counts) {
    const std::string what = step.Text();
    const std::string command = step.entry.command.value_or("");
    const smr::Entry tick{step.entry.lsn, step.entry.time, ""};
    if (step.enables > 0 && Begin(what)) driver_.Enable(*machine_, step.enables);
    if (!transcript_.rule.empty()) return;
    note_ = machine_->version() == 0 ? "" : absl::StrCat(" (in version ", machine_->version(), ")");
    if (Begin(EntryText(tick, /*command=*/false)) && tick.time >= driver_.Wakes(*machine_))
      driver_.Apply(*machine_, tick, /*command=*/false);
    if (step.rebase_millis > 0 && Begin(what))
      driver_.Rebase(*machine_, std::chrono::milliseconds(step.rebase_millis));
    if (step.entry.command && Begin(what)) {
      const std::string result =
          driver_.Apply(*machine_, {tick.lsn, tick.time, command}, /*command=*/true);
      if (counts) See("the results differ for " + what, result);
    }
    if (counts && Begin("wakes() after " + what)) {
      See("the values of wakes() differ after " + what,
          std::to_string(driver_.Wakes(*machine_).unix_millis));
    }
  }

  [[nodiscard]] bool Saves(const Step& step, bool last) const {
    return last || step.enables > 0 || std::mt19937_64(~step.entry.lsn.value())() % one_in_ == 0;
  }

  // Also makes the checks that a replica's reads and snapshots could make between two commits.
  void Commit(const Step& step, bool last) {
    const std::string what = step.Text();
    if (!store_ && Begin("the commit after " + what)) driver_.Commit(*machine_, what);
    if (!Begin("the checks after " + what)) return;
    driver_.CheckInvariant(*machine_, "after " + what);
    if (frozen_ != nullptr) CheckFrozen(what);
    std::mt19937_64 dice(step.entry.lsn.value());
    for (int i = 0;
         pass_ == Pass::kQueries && i < kQueriesPerEntry && Begin("a query after " + what); ++i)
      driver_.Query(*machine_, dice());
    if (Saves(step, last)) Save(what);
  }

  void CheckFrozen(const std::string& what) {
    const std::string digest = driver_.BytesOf(std::exchange(frozen_digest_, nullptr));
    const std::string bytes = driver_.BytesOf(std::exchange(frozen_, nullptr));
    driver_.Compare("a snapshot that was frozen before " + what, saved_.digest ? digest : bytes,
                    saved_.state(), "; a frozen snapshot must not change with later entries");
    if (!saved_.digest) return;
    // Only a load shows which state such bytes hold.
    const MachineDriver::Saved now = driver_.Save(*machine_);
    if (transcript_.rule.empty()) {
      driver_.Load(*machine_, {bytes, digest, saved_.version}, {},
                   "; a frozen snapshot must not change with later entries, and loading must "
                   "replace the whole state");
    }
    if (transcript_.rule.empty()) driver_.Load(*machine_, now);
  }

  void Save(const std::string& what) {
    if (Begin("the snapshot after " + what)) saved_ = driver_.Save(*machine_);
    See("the snapshots differ after " + what, saved_.state());
    if (pass_ != Pass::kRestarts || !Begin("the restart after " + what)) return;
    const WallTime wakes = driver_.Wakes(*machine_);
    driver_.Load(*machine_, empty_);
    machine_.reset();
    machine_ = driver_.Make();
    if (transcript_.rule.empty()) driver_.Load(*machine_, saved_);
    if (!transcript_.rule.empty()) return;
    driver_.Compare("wakes() after a snapshot was loaded",
                    std::to_string(driver_.Wakes(*machine_).unix_millis),
                    std::to_string(wakes.unix_millis), "; a snapshot must hold the timers");
    frozen_ = driver_.Freeze(*machine_);
    if (frozen_ != nullptr) frozen_digest_ = driver_.FreezeDigest(*machine_);
  }

  const Pass pass_;
  const std::function<void(const std::string&)> on_call_;
  Transcript& transcript_;
  const MachineDriver driver_;
  std::string note_;   // for each message
  size_t one_in_ = 1;  // of the steps is followed by a snapshot
  std::unique_ptr<smr::Machine> machine_;
  std::optional<StoreTrial> store_;  // in the pass kStore
  MachineDriver::Saved empty_;
  MachineDriver::Saved saved_;
  std::unique_ptr<smr::Image> frozen_;  // of saved_, and read only after the next entry
  std::unique_ptr<smr::Image> frozen_digest_;
};

Transcript ReplayOnce(const SimMachine& machine, const MachineScript& script, Pass pass,
                      const std::function<void(const std::string&)>& on_call) {
  Transcript transcript;
  const auto run = [&](size_t entries, const std::vector<uint32_t>& versions, bool at_once) {
    return Replayer(machine, pass, on_call, &transcript)
        .Run(StepsOf(script, entries, versions, at_once));
  };
  const uint32_t known = run(script.size(), {}, false);
  if (known == 0) return transcript;
  // Of very many versions, it takes the newest ones.
  std::vector<uint32_t> versions(std::min(known, kMostUpgrades));
  std::iota(versions.begin(), versions.end(), known - std::min(known, kMostUpgrades) + 1);
  run(script.size(), versions, false);
  run(std::min(script.size(), kEntriesAfterJump), {known}, true);
  return transcript;
}

}  // namespace

void PutEntry(std::string* out, const RecordedEntry& entry) {
  PutFixed(out, entry.lsn.value());
  PutFixed(out, entry.time.unix_millis);
  PutFixed(out, static_cast<uint8_t>(entry.command.has_value()));
  if (entry.command) PutString(out, *entry.command);
}

MachineScript DecodeScript(std::string_view bytes) {
  MachineScript script;
  for (Decoder in(bytes); in.remaining() > 0;) {
    RecordedEntry entry{Lsn(in.Fixed<uint64_t>()), {in.Fixed<int64_t>()}, std::nullopt};
    if (in.Fixed<uint8_t>() != 0) entry.command = in.String();
    if (!in.ok()) break;
    if (!script.empty() && script.back().lsn == entry.lsn) script.pop_back();
    script.push_back(std::move(entry));
  }
  return script;
}

void Transcript::CompareWith(const Transcript& plain, Pass pass, const std::string& how) {
  const auto [own, other] = std::ranges::mismatch(
      seen, plain.seen, [](const auto& a, const auto& b) { return a.first.empty() || a == b; });
  if (!rule.empty() || own == seen.end() || other == plain.seen.end()) return;
  rule = kReplicasDiffer;
  why = absl::StrCat(own->first, " ", how, ": ", DifferenceText(own->second, other->second), "; ",
                     kDuties.at(static_cast<size_t>(pass)));
}

Transcript ReplayMachine(const SimMachine& machine, const MachineScript& script, Pass pass,
                         const std::function<void(const std::string&)>& on_call) {
  if (pass == Pass::kTwice) ReplayOnce(machine, script, pass, on_call);
  return ReplayOnce(machine, script, pass, on_call);
}

}  // namespace vlog::testing

#include "sim/workloads/machine_replay.h"

#include <algorithm>
#include <random>

#include "absl/strings/str_cat.h"
#include "base/coding.h"
#include "base/crc32c.h"
#include "sim/workloads/machine_driver.h"

namespace vlog::testing {
namespace {

// A short script has a snapshot after each entry, and a long one after one in twenty.
constexpr size_t kSnapshots = 100;
constexpr size_t kMostEntriesPerSnapshot = 20;
constexpr size_t kMostKeptBytes = 16 << 10;  // of one value
constexpr int kQueriesPerEntry = 8;
constexpr int kMostReopens = 16;

class Replayer {
 public:
  Replayer(const SimMachine& user, Pass pass, std::function<void(const std::string&)> on_call)
      : pass_(pass),
        on_call_(std::move(on_call)),
        driver_(user, [this](const std::string& rule, const std::string& why) {
          if (transcript_.rule.empty()) transcript_ = {rule, why};
        }) {}

  Transcript Run(const MachineScript& script) {
    if (Begin("a new machine")) machine_ = driver_.Make();
    if (Begin("the snapshot of a new machine")) empty_ = driver_.Save(*machine_);
    See("the snapshots of a new machine differ", empty_.state());
    const size_t one_in = std::min(script.size() / kSnapshots + 1, kMostEntriesPerSnapshot);
    std::mt19937_64 dice(script.empty() ? 0 : script.back().time.unix_millis);
    for (size_t i = 0; i < script.size() && transcript_.rule.empty(); ++i) {
      const std::string what = Apply(script[i]);
      if (dice() % one_in == 0 || i + 1 == script.size())
        Save(what, i + 1 < script.size() ? &script[i + 1] : nullptr);
    }
    return std::move(transcript_);
  }

 private:
  // False: the machine has failed, and gets no more calls.
  bool Begin(const std::string& what) const {
    if (on_call_) on_call_(what);
    return transcript_.rule.empty();
  }

  void See(std::string what, const std::string& value) {
    transcript_.seen.emplace_back(
        std::move(what),
        value.size() <= kMostKeptBytes
            ? value
            : absl::StrCat(value.substr(0, kMostKeptBytes), "... with checksum ", Crc32c(value)));
  }

  // Returns a description of the entry.
  std::string Apply(const RecordedEntry& recorded) {
    const std::string command = recorded.command.value_or("");
    const smr::Entry entry{recorded.lsn, recorded.time, command};
    std::string what = EntryText(entry, recorded.command.has_value());
    if (Begin(EntryText(entry, /*command=*/false)) && entry.time >= machine_->wakes())
      driver_.Feed(*machine_, {entry.lsn, entry.time, ""}, /*command=*/false);
    if (recorded.command && Begin(what))
      See("the results differ for " + what, driver_.Feed(*machine_, entry, /*command=*/true));
    if (!Begin("the checks after " + what)) return what;
    driver_.CheckInvariant(*machine_, "after " + what);
    if (frozen_ != nullptr) CheckFrozen(what);
    std::mt19937_64 dice(entry.lsn.value());
    for (int i = 0;
         pass_ == Pass::kQueries && i < kQueriesPerEntry && Begin("a query after " + what); ++i)
      driver_.Query(*machine_, dice());
    See("the values of wakes() differ after " + what,
        std::to_string(machine_->wakes().unix_millis));
    return what;
  }

  void CheckFrozen(const std::string& what) {
    const std::string digest = driver_.BytesOf(std::exchange(frozen_digest_, nullptr));
    const std::string bytes = driver_.BytesOf(std::exchange(frozen_, nullptr));
    driver_.Compare("a snapshot that was frozen before " + what, saved_.digest ? digest : bytes,
                    saved_.state());
    if (!saved_.digest) return;
    // Only a load shows which state such bytes hold.
    const MachineDriver::Saved now = driver_.Save(*machine_);
    if (transcript_.rule.empty()) driver_.Load(*machine_, {bytes, digest});
    if (transcript_.rule.empty()) driver_.Load(*machine_, now);
  }

  void Save(const std::string& what, const RecordedEntry* next) {
    if (Begin("the snapshot after " + what)) saved_ = driver_.Save(*machine_);
    See("the snapshots differ after " + what, saved_.state());
    if (pass_ != Pass::kRestarts || !Begin("the restart after " + what)) return;
    driver_.Load(*machine_, empty_);
    machine_.reset();
    machine_ = driver_.Make();
    if (transcript_.rule.empty()) driver_.Load(*machine_, saved_);
    if (transcript_.rule.empty() && next != nullptr && next->command && reopens_++ < kMostReopens)
      driver_.CheckStore(*machine_, {next->lsn, next->time, *next->command});
    if (transcript_.rule.empty()) frozen_ = driver_.Freeze(*machine_);
    if (frozen_ != nullptr) frozen_digest_ = driver_.FreezeDigest(*machine_);
  }

  const Pass pass_;
  const std::function<void(const std::string&)> on_call_;
  const MachineDriver driver_;
  Transcript transcript_;
  int reopens_ = 0;
  std::unique_ptr<smr::Machine> machine_;
  MachineDriver::Saved empty_;
  MachineDriver::Saved saved_;
  std::unique_ptr<smr::Image> frozen_;  // of saved_, and read only after the next entry
  std::unique_ptr<smr::Image> frozen_digest_;
};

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

void Transcript::CompareWith(const Transcript& plain, const std::string& how) {
  const auto [own, other] = std::ranges::mismatch(seen, plain.seen);
  if (!rule.empty() || own == seen.end() || other == plain.seen.end()) return;
  rule = kReplicasDiffer;
  why = absl::StrCat(own->first, " ", how, ": ", DifferenceText(own->second, other->second));
}

Transcript ReplayMachine(const SimMachine& machine, const MachineScript& script, Pass pass,
                         const std::function<void(const std::string&)>& on_call) {
  if (pass == Pass::kTwice) Replayer(machine, pass, on_call).Run(script);
  return Replayer(machine, pass, on_call).Run(script);
}

}  // namespace vlog::testing

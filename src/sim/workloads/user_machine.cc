#include "sim/workloads/user_machine.h"

#include <utility>

#include "base/coding.h"
#include "env/real/child_runs.h"
#include "sim/workloads/machine_replay.h"

namespace vlog::testing {

// The user's machine sees a command without the word in front that makes it unique.
class UserMachines::Copy final : public JudgedMachine, public smr::SmallMachine {
 public:
  Copy(UserMachines& all, MachineJudge& judge)
      : JudgedMachine(judge, 0), all_(all), own_(all.driver_.Make()) {
    VLOG_CHECK(own_ != nullptr, "SimMachine::make must return a machine");
  }

  smr::Machine& machine() override { return *this; }
  [[nodiscard]] const smr::Machine& own() const { return *own_; }
  JudgedState state() const override { return state_; }
  std::string name() const override { return own_->name(); }
  WallTime wakes() const override { return own_->wakes(); }
  void Tick(const smr::Entry& entry) override { Follow(entry, /*command=*/false); }
  std::string Apply(const smr::Entry& entry) override {
    Follow({entry.lsn, entry.time, entry.command.substr(entry.command.find(' ') + 1)}, true);
    return Judge(entry, 0, &state_);
  }

  bool has_comparable_images() const override { return own_->has_comparable_images(); }
  std::unique_ptr<smr::Image> FreezeDigest() override { return all_.driver_.FreezeDigest(*own_); }
  std::string Save() const override {
    std::string saved;
    PutFixed(&saved, state_.end.value());
    PutFixed(&saved, state_.sum);
    const MachineDriver::Saved own = all_.driver_.Save(*own_);
    bool level = at_ && *at_ == all_.results_.rbegin()->first;
    if (level) Compare("the snapshot", own.state(), all_.driver_.StateOf(*all_.reference_));
    if (own.digest) PutString(&saved, *own.digest);
    return saved + own.bytes;
  }

  Status Restore(std::string_view saved) override {
    Decoder in(saved);
    state_.end = Lsn(in.Fixed<uint64_t>());
    state_.sum = in.Fixed<uint64_t>();
    at_.reset();
    MachineDriver::Saved own;
    if (!has_comparable_images()) own.digest = in.String();
    own.bytes = in.Raw(in.remaining());
    all_.driver_.Load(*own_, own);
    return CheckLoaded(state_, 0);
  }

 private:
  void Follow(const smr::Entry& entry, bool command) {
    at_ = Place(entry.lsn, command);
    auto [expected, first] = all_.results_.try_emplace(*at_);
    if (first) {
      std::string note;
      PutEntry(&note, {entry.lsn, entry.time,
                       command ? std::optional<std::string>(entry.command) : std::nullopt});
      env::ChildRuns::Note(note);
      expected->second = all_.driver_.Feed(*all_.reference_, entry, command);
    }
    const std::string what = EntryText(entry, command);
    Compare("the result of " + what, all_.driver_.Feed(*own_, entry, command), expected->second);
    if (first)
      Compare("wakes() after " + what, std::to_string(wakes().unix_millis),
              std::to_string(all_.reference_->wakes().unix_millis));
    all_.driver_.CheckInvariant(*own_, "after " + what);
  }

  void Compare(const std::string& what, std::string_view found, std::string_view expected) const {
    all_.driver_.Compare(what, found, expected,
                         loaded() > 0 ? " on a replica that has loaded a snapshot" : "");
  }

  UserMachines& all_;
  const std::unique_ptr<smr::Machine> own_;
  JudgedState state_;
  std::optional<Place> at_;  // of the last entry since a snapshot was loaded
};

UserMachines::UserMachines(SimMachine user, const WorkloadContext& context)
    : driver_(std::move(user), context.fail), reference_(driver_.Make()) {
  VLOG_CHECK(reference_ != nullptr, "SimMachine::make must return a machine");
}

void UserMachines::Equip(ReplicaProgram* program, MachineJudge& judge) {
  auto copy = std::make_unique<Copy>(*this, judge);
  program->command = [this, &own = copy->own()](uint64_t random) {
    return driver_.NewCommand(own, random);
  };
  program->machine = std::move(copy);
  program->sessions = driver_.sessions();
}

}  // namespace vlog::testing

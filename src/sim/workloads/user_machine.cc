#include "sim/workloads/user_machine.h"

#include <bit>
#include <exception>
#include <utility>

#include "base/coding.h"
#include "sim/scenario/line_reader.h"

namespace vlog::testing {
namespace {

// In pieces of other sizes than those that the machine has made.
class PiecesOf final : public smr::Image {
 public:
  explicit PiecesOf(std::string_view bytes) : rest_(bytes) {}
  StatusOr<std::string> Next() override {
    std::string piece(rest_.substr(0, size_ *= 3));
    rest_.remove_prefix(piece.size());
    return piece;
  }

 private:
  std::string_view rest_;
  size_t size_ = 3;
};

Status CommitIfStored(smr::Machine& machine) {
  auto* stored = dynamic_cast<smr::StoredMachine*>(&machine);
  return stored == nullptr ? absl::OkStatus() : stored->Commit(smr::Rows());
}

}  // namespace

// The user's machine sees a command without the word in front that makes it unique.
class UserMachines::Copy final : public JudgedMachine, public smr::SmallMachine {
 public:
  Copy(UserMachines& all, MachineJudge& judge)
      : JudgedMachine(judge, 0), all_(all), own_(all.Make()) {}

  smr::Machine& machine() override { return *this; }
  JudgedState state() const override { return state_; }
  std::string name() const override { return own_->name(); }
  WallTime wakes() const override { return own_->wakes(); }
  void Tick(const smr::Entry& entry) override { Follow(entry, /*command=*/false); }
  std::string Apply(const smr::Entry& entry) override {
    Follow({entry.lsn, entry.time, entry.command.substr(entry.command.find(' ') + 1)}, true);
    return Judge(entry, 0, &state_);
  }

  std::string Save() const override {
    frozen_.reset();
    std::string saved;
    PutFixed(&saved, state_.end.value());
    PutFixed(&saved, state_.sum);
    std::string bytes = all_.SnapshotOf(*own_);
    bool level = at_ && *at_ == all_.results_.rbegin()->first;
    if (level) Compare("the snapshot", bytes, all_.SnapshotOf(*all_.reference_));
    frozen_ = own_->Freeze();
    frozen_bytes_ = bytes;
    return saved + bytes;
  }

  Status Restore(std::string_view saved) override {
    Decoder in(saved);
    state_.end = Lsn(in.Fixed<uint64_t>());
    state_.sum = in.Fixed<uint64_t>();
    at_.reset();
    frozen_.reset();
    const std::string_view bytes = in.Raw(in.remaining());
    all_.Load(*own_, bytes);
    Status loaded = CheckLoaded(state_, 0);
    Compare("the state", all_.SnapshotOf(*own_), bytes);
    CheckInvariant("after a snapshot was loaded");
    return loaded;
  }

 private:
  void Follow(const smr::Entry& entry, bool command) {
    const Place place(entry.lsn, command);
    at_ = place;
    std::string result = all_.Feed(*own_, entry, command);
    auto [expected, first] = all_.results_.try_emplace(place);
    if (first) expected->second = all_.Feed(*all_.reference_, entry, command);
    std::string what = absl::StrCat(command ? scenario::Quoted(entry.command) : "the tick",
                                    " at LSN ", entry.lsn.value());
    if (frozen_ != nullptr)
      Compare("a snapshot that was frozen before " + what,
              all_.BytesOf(std::exchange(frozen_, nullptr)), frozen_bytes_);
    Compare("the result of " + what, result, expected->second);
    if (first)
      Compare("wakes() after " + what, std::to_string(wakes().unix_millis),
              std::to_string(all_.reference_->wakes().unix_millis));
    CheckInvariant("after " + what);
    if (first && std::has_single_bit(all_.results_.size())) all_.CheckReload();
  }

  void Compare(const std::string& what, std::string_view found, std::string_view expected) const {
    constexpr size_t kContextBytes = 20;
    if (found == expected) return;
    auto equal = static_cast<size_t>(std::ranges::mismatch(found, expected).in1 - found.begin());
    size_t from = equal - std::min(equal, kContextBytes);
    all_.context_.fail(
        "replicas differ",
        absl::StrCat(what, from == 0 ? "" : absl::StrCat(" from byte ", from), " is ",
                     scenario::Quoted(found.substr(from)), " instead of ",
                     scenario::Quoted(expected.substr(from)),
                     loaded() > 0 ? " on a replica that has loaded a snapshot" : ""));
  }

  void CheckInvariant(const std::string& when) const {
    bool holds = true;
    if (all_.user_.invariant)
      all_.Guard("the invariant", [&] { holds = all_.user_.invariant(*own_); });
    if (!holds) all_.context_.fail("the machine's invariant", "it does not hold " + when);
  }

  UserMachines& all_;
  const std::unique_ptr<smr::Machine> own_;
  // The last snapshot once more, which is read only after the next entry.
  mutable std::unique_ptr<smr::Image> frozen_;
  mutable std::string frozen_bytes_;
  JudgedState state_;
  std::optional<Place> at_;  // of the last entry since a snapshot was loaded
};

UserMachines::UserMachines(SimMachine user, const WorkloadContext& context)
    : user_(std::move(user)),
      context_(context),
      reference_(Make()),
      empty_(SnapshotOf(*reference_)) {}

void UserMachines::Guard(std::string_view what, absl::FunctionRef<void()> call) const {
  try {
    call();
  } catch (const std::exception& error) {
    Require(absl::InternalError(std::string(what) + " throws: " + error.what()));
  } catch (...) {
    Require(absl::InternalError(std::string(what) + " throws"));
  }
}

std::string UserMachines::NewCommand(uint64_t random) const {
  std::string command;
  Guard("the command generator", [&] { command = user_.command(random); });
  return command;
}

std::string UserMachines::SnapshotOf(smr::Machine& machine) const {
  std::string bytes;
  Guard("saving a snapshot", [&] { bytes = BytesOf(machine.Freeze()); });
  return bytes;
}

void UserMachines::Load(smr::Machine& machine, std::string_view bytes) const {
  PiecesOf pieces(bytes);
  Guard("loading a snapshot", [&] {
    Require(Annotate(machine.Load(pieces), "the state machine cannot load its own snapshot"));
  });
  Require(CommitIfStored(machine));
}

void UserMachines::CheckReload() const {
  std::unique_ptr<smr::Machine> machine = Make();
  for (const std::string& bytes : {SnapshotOf(*reference_), empty_}) {
    Load(*machine, bytes);
    std::string again = SnapshotOf(*machine);
    if (again == bytes) continue;
    context_.fail("replicas differ",
                  absl::StrCat("a machine that has loaded ", scenario::Quoted(bytes), " saves ",
                               scenario::Quoted(again), "; loading must replace the whole state"));
  }
}

std::unique_ptr<JudgedMachine> UserMachines::NewReplica(MachineJudge& judge) {
  return std::make_unique<Copy>(*this, judge);
}

void UserMachines::Require(const Status& status) const {
  if (!status.ok()) context_.fail("the machine fails", Message(status));
}

std::unique_ptr<smr::Machine> UserMachines::Make() const {
  std::unique_ptr<smr::Machine> machine = user_.make();
  VLOG_CHECK(machine != nullptr, "SimMachine::make must return a machine");
  if (auto* stored = dynamic_cast<smr::StoredMachine*>(machine.get()))
    Require(stored->Open().status());
  return machine;
}

std::string UserMachines::Feed(smr::Machine& machine, const smr::Entry& entry, bool command) const {
  std::string result;
  Guard(absl::StrCat(command ? scenario::Quoted(entry.command) : "the tick", " at LSN ",
                     entry.lsn.value()),
        [&] {
          if (!command) return machine.Tick(entry);
          result = machine.Apply(entry);
        });
  Require(CommitIfStored(machine));
  return result;
}

std::string UserMachines::BytesOf(std::unique_ptr<smr::Image> image) const {
  for (std::string bytes;;) {
    StatusOr<std::string> piece = image->Next();
    Require(Annotate(piece.status(), "the state machine cannot save its state"));
    if (!piece.ok() || piece->empty()) return bytes;
    bytes += *piece;
  }
}

}  // namespace vlog::testing

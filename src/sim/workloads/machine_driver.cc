#include "sim/workloads/machine_driver.h"

#include <algorithm>
#include <exception>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "base/check.h"
#include "smr/catch_all.h"

namespace vlog::smr {

struct CheckedVersion {
  static void Set(Machine& machine, uint32_t version) { machine.version_ = version; }
};

}  // namespace vlog::smr

namespace vlog::testing {
namespace {

// In pieces of other sizes than those that the machine has made.
class PiecesOf final : public smr::Image {
 public:
  explicit PiecesOf(std::string_view bytes, Status end = Status())
      : rest_(bytes), end_(std::move(end)) {}
  StatusOr<std::string> Next() override {
    if (rest_.empty() && !end_.ok()) return end_;
    std::string piece(rest_.substr(0, size_ *= 3));
    rest_.remove_prefix(piece.size());
    return piece;
  }

 private:
  std::string_view rest_;
  Status end_;
  size_t size_ = 3;
};

std::string ApplyOrTick(smr::Machine& machine, const smr::Entry& entry, bool command) {
  if (command) return machine.Apply(entry);
  machine.Tick(entry);
  return "";
}

Status CommitIfStored(smr::Machine& machine, const smr::Rows& changed = {}) {
  auto* stored = dynamic_cast<smr::StoredMachine*>(&machine);
  return stored == nullptr ? absl::OkStatus() : stored->Commit(changed);
}

}  // namespace

std::string QuotedBytes(std::string_view bytes, size_t most) {
  return absl::StrCat("\"", absl::CHexEscape(std::string(bytes.substr(0, most))),
                      bytes.size() > most ? "\"..." : "\"");
}

std::string EntryText(const smr::Entry& entry, bool command) {
  return absl::StrCat(command ? QuotedBytes(entry.command) : "the tick", " at LSN ",
                      entry.lsn.value());
}

std::string DifferenceText(std::string_view found, std::string_view expected) {
  constexpr size_t kContextBytes = 20;
  const auto equal =
      static_cast<size_t>(std::ranges::mismatch(found, expected).in1 - found.begin());
  const size_t from = equal - std::min(equal, kContextBytes);
  return absl::StrCat(QuotedBytes(found.substr(from)), " instead of ",
                      QuotedBytes(expected.substr(from)),
                      from == 0 ? "" : absl::StrCat(" from byte ", from));
}

void MachineDriver::Guard(const std::string& what, absl::FunctionRef<Status()> call,
                          const char* duty) const {
  std::string why;
  try {
    if (Status done = call(); !done.ok()) why = " fails: " + Message(done);
  } catch (const std::exception& error) {
    why = absl::StrCat(" throws: ", error.what());
  } catch (...) {
    why = " throws";
  }
  if (!why.empty()) fail_("the machine fails", what + why + duty);
}

std::unique_ptr<smr::Machine> MachineDriver::Make() const {
  std::unique_ptr<smr::Machine> machine = user_.make();
  if (machine == nullptr) fail_("the machine fails", "`make` returned no machine");
  if (auto* stored = dynamic_cast<smr::StoredMachine*>(machine.get()))
    Guard("opening the store", [stored] { return stored->Open().status(); });
  if (machine != nullptr) (void)Wakes(*machine);
  return machine;
}

std::string MachineDriver::NewCommand(const smr::Machine& machine, uint64_t random) const {
  std::string command;
  Guard("the command generator", [&] {
    command = user_.command_for ? user_.command_for(machine, random) : user_.command(random);
    return absl::OkStatus();
  });
  return command;
}

std::string MachineDriver::Feed(smr::Machine& machine, const smr::Entry& entry,
                                bool command) const {
  std::string result;
  Guard(EntryText(entry, command), [&] {
    result = ApplyOrTick(machine, entry, command);
    return CommitIfStored(machine);
  });
  return result;
}

std::string MachineDriver::Apply(smr::Machine& machine, const smr::Entry& entry,
                                 bool command) const {
  std::string result;
  Guard(EntryText(entry, command), [&] {
    result = ApplyOrTick(machine, entry, command);
    return absl::OkStatus();
  });
  return result;
}

void MachineDriver::Enable(smr::Machine& machine, uint32_t version) const {
  const uint32_t before = machine.version();
  SetVersion(machine, version);
  Guard(absl::StrCat("the upgrade from version ", before, " to ", version), [&] {
    machine.VersionEnabled(before);
    return absl::OkStatus();
  });
}

void MachineDriver::Rebase(smr::Machine& machine, Duration delta) const {
  Guard("setting the log's clock back", [&] {
    machine.Rebased(delta);
    return absl::OkStatus();
  });
}

void MachineDriver::Commit(smr::Machine& machine, const std::string& after,
                           const smr::Rows& changed) const {
  Guard("the commit after " + after, [&] { return CommitIfStored(machine, changed); });
}

WallTime MachineDriver::Wakes(const smr::Machine& machine) const {
  WallTime wakes{INT64_MAX};
  Guard("wakes()", [&] {
    wakes = machine.wakes();
    return absl::OkStatus();
  });
  return wakes;
}

void MachineDriver::SetVersion(smr::Machine& machine, uint32_t version) {
  smr::CheckedVersion::Set(machine, version);
}

void MachineDriver::Query(smr::Machine& machine, uint64_t random) const {
  Guard("a query", [&] {
    user_.query(machine, random);
    return CommitIfStored(machine);
  });
}

std::unique_ptr<smr::Image> MachineDriver::Freeze(smr::Machine& machine) const {
  std::unique_ptr<smr::Image> image;
  Guard("saving a snapshot", [&] {
    image = machine.Freeze();
    return absl::OkStatus();
  });
  return image;
}

std::string MachineDriver::BytesOf(std::unique_ptr<smr::Image> image) const {
  std::string bytes;
  if (image == nullptr) return bytes;
  Guard("saving a snapshot", [&]() -> Status {
    for (;;) {
      StatusOr<std::string> piece = image->Next();
      if (!piece.ok() || piece->empty()) return piece.status();
      bytes += *piece;
    }
  });
  return bytes;
}

std::unique_ptr<smr::Image> MachineDriver::FreezeDigest(smr::Machine& machine) const {
  std::unique_ptr<smr::Image> image;
  Guard("the digest", [&] {
    if (!machine.has_comparable_images()) image = machine.FreezeDigest();
    return absl::OkStatus();
  });
  return image;
}

MachineDriver::Saved MachineDriver::Save(smr::Machine& machine) const {
  Saved saved{BytesOf(Freeze(machine)), std::nullopt, machine.version()};
  if (!machine.has_comparable_images()) saved.digest = StateOf(machine);
  return saved;
}

void MachineDriver::Load(smr::Machine& machine, const Saved& saved, const smr::Rows& rows,
                         const char* duty) const {
  PiecesOf pieces(saved.bytes);
  SetVersion(machine, saved.version);
  Status loaded = absl::CancelledError("it has thrown an exception");
  Guard(
      "loading its own snapshot",
      [&] {
        loaded = machine.Load(pieces);
        if (loaded.ok()) (void)machine.wakes();
        return loaded.ok() ? CommitIfStored(machine, rows) : loaded;
      },
      duty);
  if (!loaded.ok()) return;
  Compare("the state after a snapshot was loaded", StateOf(machine), saved.state(), duty);
  CheckInvariant(machine, "after a snapshot was loaded");
}

void MachineDriver::LoadInPart(smr::Machine& machine, const Saved& saved, size_t bytes) {
  PiecesOf pieces(std::string_view(saved.bytes).substr(0, bytes),
                  absl::DataLossError("the checker has interrupted this load"));
  SetVersion(machine, saved.version);
  smr::CallMachine("Load", [&] { return machine.Load(pieces); }).IgnoreError();
}

void MachineDriver::CheckInvariant(const smr::Machine& machine, const std::string& when) const {
  if (!user_.invariant) return;
  Guard("the invariant", [&] {
    if (!user_.invariant(machine)) fail_("the machine's invariant", "it does not hold " + when);
    return absl::OkStatus();
  });
}

void MachineDriver::Compare(const std::string& what, std::string_view found,
                            std::string_view expected, const std::string& note,
                            const char* rule) const {
  if (found != expected) fail_(rule, what + " is " + DifferenceText(found, expected) + note);
}

}  // namespace vlog::testing

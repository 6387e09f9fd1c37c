#include "sim/workloads/machine_driver.h"

#include <algorithm>
#include <exception>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "base/check.h"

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

void MachineDriver::Guard(const std::string& what, absl::FunctionRef<Status()> call) const {
  std::string why;
  try {
    if (Status done = call(); !done.ok()) why = " fails: " + Message(done);
  } catch (const std::exception& error) {
    why = absl::StrCat(" throws: ", error.what());
  } catch (...) {
    why = " throws";
  }
  if (!why.empty()) fail_("the machine fails", what + why);
}

std::unique_ptr<smr::Machine> MachineDriver::Make() const {
  std::unique_ptr<smr::Machine> machine = user_.make();
  if (machine == nullptr) fail_("the machine fails", "`make` returned no machine");
  if (auto* stored = dynamic_cast<smr::StoredMachine*>(machine.get()))
    Guard("opening the store", [stored] {
      Status opened = stored->Open().status();
      if (opened.ok()) (void)stored->wakes();
      return opened;
    });
  return machine;
}

std::string MachineDriver::NewCommand(uint64_t random) const {
  std::string command;
  Guard("the command generator", [&] {
    command = user_.command(random);
    return absl::OkStatus();
  });
  return command;
}

std::string MachineDriver::Feed(smr::Machine& machine, const smr::Entry& entry,
                                bool command) const {
  std::string result;
  Guard(EntryText(entry, command), [&] {
    if (command) result = machine.Apply(entry);
    if (!command) machine.Tick(entry);
    return CommitIfStored(machine);
  });
  return result;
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
  Saved saved{BytesOf(Freeze(machine)), std::nullopt};
  if (!machine.has_comparable_images()) saved.digest = StateOf(machine);
  return saved;
}

void MachineDriver::Load(smr::Machine& machine, const Saved& saved) const {
  PiecesOf pieces(saved.bytes);
  Status loaded = absl::CancelledError("it has thrown an exception");
  Guard("loading its own snapshot", [&] {
    loaded = machine.Load(pieces);
    if (loaded.ok()) (void)machine.wakes();
    return loaded.ok() ? CommitIfStored(machine) : loaded;
  });
  if (!loaded.ok()) return;
  Compare("the state after a snapshot was loaded", StateOf(machine), saved.state(),
          "; loading must replace the whole state");
  CheckInvariant(machine, "after a snapshot was loaded");
}

void MachineDriver::CheckStore(smr::Machine& machine, const smr::Entry& entry) const {
  auto* stored = dynamic_cast<smr::StoredMachine*>(&machine);
  if (stored == nullptr || !stored->has_durable_store()) return;
  const std::string name = "last";
  const std::string row("\0\xff row", 6);
  const std::string before = StateOf(machine);
  Guard("reopening the store after " + EntryText(entry, /*command=*/true), [&] {
    Status done = stored->Commit({{name, row}});
    if (done.ok()) done = stored->Persist();
    VLOG_RETURN_IF_ERROR(done);
    if (entry.time >= stored->wakes()) stored->Tick({entry.lsn, entry.time, ""});
    (void)stored->Apply(entry);
    StatusOr<smr::Rows> rows = stored->Open();
    VLOG_RETURN_IF_ERROR(rows);
    Compare("a committed row after the store was reopened", (*rows)[name], row,
            "; the store must return the rows of its commits");
    return stored->Commit({{name, ""}});
  });
  Compare("the state after the store was reopened", StateOf(machine), before,
          "; the store must keep what was committed, and discard the rest");
}

void MachineDriver::CheckInvariant(const smr::Machine& machine, const std::string& when) const {
  if (!user_.invariant) return;
  Guard("the invariant", [&] {
    if (!user_.invariant(machine)) fail_("the machine's invariant", "it does not hold " + when);
    return absl::OkStatus();
  });
}

void MachineDriver::Compare(const std::string& what, std::string_view found,
                            std::string_view expected, const std::string& note) const {
  if (found != expected)
    fail_(kReplicasDiffer, what + " is " + DifferenceText(found, expected) + note);
}

}  // namespace vlog::testing

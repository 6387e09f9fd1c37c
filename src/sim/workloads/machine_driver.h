// Calls a user's state machine, and turns its exceptions and errors into failures.
#ifndef VLOG_SIM_WORKLOADS_MACHINE_DRIVER_H_
#define VLOG_SIM_WORKLOADS_MACHINE_DRIVER_H_

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "absl/functional/function_ref.h"
#include "sim/workloads/sim_machine.h"

namespace vlog::testing {

inline constexpr char kReplicasDiffer[] = "replicas differ";

// As a C string literal, cut after `most` bytes.
std::string QuotedBytes(std::string_view bytes, size_t most = 60);
// `"take" at LSN 7` or `the tick at LSN 7`.
std::string EntryText(const smr::Entry& entry, bool command);
// `"a" instead of "b"`, from shortly before the first difference.
std::string DifferenceText(std::string_view found, std::string_view expected);

class MachineDriver {
 public:
  using Fail = std::function<void(const std::string& rule, const std::string& why)>;
  MachineDriver(SimMachine user, Fail fail) : user_(std::move(user)), fail_(std::move(fail)) {}

  [[nodiscard]] bool sessions() const { return user_.sessions; }
  std::unique_ptr<smr::Machine> Make() const;
  std::string NewCommand(const smr::Machine& machine, uint64_t random) const;
  // Applies a command or a tick, and commits it.
  std::string Feed(smr::Machine& machine, const smr::Entry& entry, bool command) const;
  // These change the state and do not commit it.
  std::string Apply(smr::Machine& machine, const smr::Entry& entry, bool command) const;
  void Enable(smr::Machine& machine, uint32_t version) const;
  void Rebase(smr::Machine& machine, Duration delta) const;
  // Does nothing for a machine without a store.
  void Commit(smr::Machine& machine, const std::string& after, const smr::Rows& changed = {}) const;
  WallTime Wakes(const smr::Machine& machine) const;
  // As a replica does before a load, and after it has opened a store.
  static void SetVersion(smr::Machine& machine, uint32_t version);
  void Query(smr::Machine& machine, uint64_t random) const;
  // Null after a failure, for which BytesOf() gives "".
  std::unique_ptr<smr::Image> Freeze(smr::Machine& machine) const;
  std::string BytesOf(std::unique_ptr<smr::Image> image) const;
  std::unique_ptr<smr::Image> FreezeDigest(smr::Machine& machine) const;
  // What replicas compare: the snapshot, or else the digest, or else nothing.
  std::string StateOf(smr::Machine& machine) const {
    return BytesOf(machine.has_comparable_images() ? Freeze(machine) : FreezeDigest(machine));
  }
  struct Saved {
    std::string bytes;
    std::optional<std::string> digest;  // if the bytes are not comparable
    uint32_t version = 0;
    const std::string& state() const { return digest ? *digest : bytes; }
  };
  Saved Save(smr::Machine& machine) const;
  // Commits `rows` with the loaded state. Also checks that the machine then has the same state, and
  // its invariant.
  void Load(smr::Machine& machine, const Saved& saved, const smr::Rows& rows = {},
            const char* duty = "; loading must replace the whole state") const;
  // A load whose snapshot ends with an error after `bytes`. The machine may fail in any way.
  static void LoadInPart(smr::Machine& machine, const Saved& saved, size_t bytes);
  void CheckInvariant(const smr::Machine& machine, const std::string& when) const;
  void Compare(const std::string& what, std::string_view found, std::string_view expected,
               const std::string& note = "", const char* rule = kReplicasDiffer) const;
  void Guard(const std::string& what, absl::FunctionRef<Status()> call,
             const char* duty = "") const;

 private:
  const SimMachine user_;
  const Fail fail_;
};

}  // namespace vlog::testing

#endif  // VLOG_SIM_WORKLOADS_MACHINE_DRIVER_H_

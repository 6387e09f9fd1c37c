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

  std::unique_ptr<smr::Machine> Make() const;
  std::string NewCommand(uint64_t random) const;
  // Applies a command or a tick.
  std::string Feed(smr::Machine& machine, const smr::Entry& entry, bool command) const;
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
    const std::string& state() const { return digest ? *digest : bytes; }
  };
  Saved Save(smr::Machine& machine) const;
  // Also checks that the machine then has the same state, and its invariant.
  void Load(smr::Machine& machine, const Saved& saved) const;
  // Checks that a durable store keeps a committed row, and drops `entry`, which it does not commit.
  // REQUIRES: no image of the machine exists.
  void CheckStore(smr::Machine& machine, const smr::Entry& entry) const;
  void CheckInvariant(const smr::Machine& machine, const std::string& when) const;
  void Compare(const std::string& what, std::string_view found, std::string_view expected,
               const std::string& note = "") const;

 private:
  void Guard(const std::string& what, absl::FunctionRef<Status()> call) const;

  const SimMachine user_;
  const Fail fail_;
};

}  // namespace vlog::testing

#endif  // VLOG_SIM_WORKLOADS_MACHINE_DRIVER_H_

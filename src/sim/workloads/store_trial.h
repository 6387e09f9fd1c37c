// Holds the store of a user's machine to its duties. It makes only calls that a replica could make.
#ifndef VLOG_SIM_WORKLOADS_STORE_TRIAL_H_
#define VLOG_SIM_WORKLOADS_STORE_TRIAL_H_

#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "sim/workloads/machine_driver.h"

namespace vlog::testing {

// The driver and the machine outlive it. REQUIRES: no image of the machine exists during a call,
// and nothing is uncommitted at its start.
class StoreTrial {
 public:
  // Announces the next call of the machine. False: it has failed, and gets no more calls.
  using Begin = std::function<bool(const std::string& what)>;

  // The store is new and open.
  StoreTrial(const MachineDriver& driver, smr::StoredMachine& store, Begin begin);

  // Commits what `apply` changes, together with changed rows. On a durable store, it first abandons
  // that work once, and reopens the store afterwards. `apply` gets true in exactly one of its
  // calls.
  void Transact(const std::string& what, absl::FunctionRef<void(bool counts)> apply);
  // Interrupts a load of the present state, then loads the state of a new store, and then the
  // present one.
  void InterruptLoad(const std::string& after);

 private:
  // What a store holds after a commit.
  struct Committed {
    smr::Rows rows;
    std::string state;
    WallTime wakes;
    uint32_t version = 0;
  };

  Committed Observe(smr::Rows rows) const;
  bool IsEmpty();
  smr::Rows DrawChanges();
  void Commit(const std::string& after, const smr::Rows& changed);
  void Persist();
  void Load(const MachineDriver::Saved& saved, const std::string& what);
  smr::Rows AllRows(bool loading);
  // The rows that the trial has ever written; none after a failure.
  std::optional<smr::Rows> Reopen(const std::string& when);
  void ExpectRows(const smr::Rows& found, const smr::Rows& expected, const std::string& when,
                  const char* duty = nullptr) const;
  void ExpectState(const Committed& expected, const std::string& when, const char* duty);

  const MachineDriver& driver_;
  smr::StoredMachine& store_;
  const Begin begin_;
  const bool durable_ = store_.has_durable_store();
  uint64_t commits_ = 0;
  uint64_t transactions_ = 0;
  uint64_t loads_ = 0;
  MachineDriver::Saved empty_;  // of the new store
  Committed committed_;
};

}  // namespace vlog::testing

#endif  // VLOG_SIM_WORKLOADS_STORE_TRIAL_H_

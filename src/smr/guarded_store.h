// The only way in which a replica calls a machine's store, so that no exception ends the process.
#ifndef VLOG_SMR_GUARDED_STORE_H_
#define VLOG_SMR_GUARDED_STORE_H_

#include "smr/catch_all.h"
#include "smr/machine.h"

namespace vlog::smr {

class GuardedStore {
 public:
  explicit GuardedStore(StoredMachine& machine) : machine_(machine) {}

  StatusOr<Rows> Open() {
    return CallMachine("Open", [this] { return machine_.Open(); });
  }
  Status Commit(const Rows& changed) {
    return CallMachine("Commit", [&] { return machine_.Commit(changed); });
  }
  Status Persist() {
    return CallMachine("Persist", [this] { return machine_.Persist(); });
  }
  Status ReadWakes(WallTime* wakes) const {
    return CatchAll("wakes", [&] { *wakes = machine_.wakes(); });
  }
  [[nodiscard]] bool durable() const { return machine_.has_durable_store(); }

 private:
  StoredMachine& machine_;
};

}  // namespace vlog::smr

#endif  // VLOG_SMR_GUARDED_STORE_H_

// Reads and trims the slots of one loglet.
#ifndef VLOG_LOGLETS_ENGINE_SLOT_STORE_H_
#define VLOG_LOGLETS_ENGINE_SLOT_STORE_H_

#include <map>
#include <memory>
#include <vector>

#include "loglets/engine/loglet_state.h"

namespace vlog::loglets::on_engine {

// The state outlives it, and it outlives its tasks.
class SlotStore {
 public:
  explicit SlotStore(LogletState& state) : state_(state) {}

  // As those of Loglet.
  Task<StatusOr<ReadResult>> Read(Offset from, Offset to, size_t max_bytes);
  Task<StatusOr<Offset>> Trim(Offset to);

 private:
  // For all three, kNotFound means that a key is missing: a fresh view tells why.
  Task<StatusOr<ReadResult>> ReadOnce(Offset from, Offset to, size_t max_bytes);
  Task<StatusOr<std::vector<Slot>>> GetSlots(uint64_t first, uint64_t end);
  // The slot that covers `offset`. REQUIRES: it is below the known tail.
  Task<StatusOr<uint64_t>> Find(Offset offset);

  Task<Status> Assemble(SlotBatch* each);
  Task<StatusOr<TrimState>> Raise(View view, Offset to);
  // Deletes the slots below the trim point. Anybody may go on where another process stopped.
  Task<Status> Sweep(View view);

  LogletState& state_;
  std::map<Offset, uint64_t> starts_;  // of the slots at which recent reads ended
};

}  // namespace vlog::loglets::on_engine

#endif  // VLOG_LOGLETS_ENGINE_SLOT_STORE_H_

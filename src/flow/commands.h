// The commands of the workflow state machine, and their encoding: the index in `Command` as one
// byte, and the fields. Every command may be applied twice. Pure.
#ifndef VLOG_FLOW_COMMANDS_H_
#define VLOG_FLOW_COMMANDS_H_

#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "flow/run_state.h"

namespace vlog::flow {

// ---- of clients ----

// The result is empty if an earlier command, with another nonce, has created the run.
struct StartRun {
  std::string id;
  std::string workflow;
  std::string input;
  uint64_t nonce = 0;
  Duration keep{0};
  static auto Fields(auto& self) {
    return std::tie(self.id, self.workflow, self.input, self.nonce, self.keep);
  }
};
struct SignalRun {
  std::string id;
  Signal signal;
  std::string signal_id;
  static auto Fields(auto& self) { return std::tie(self.id, self.signal, self.signal_id); }
};
struct CancelRun {
  std::string id;
  bool force = false;  // ends it at once, without its undos
  static auto Fields(auto& self) { return std::tie(self.id, self.force); }
};
struct RetryRun {
  std::string id;
  static auto Fields(auto& self) { return std::tie(self.id); }
};

// ---- of workers ----

// Registers a worker or renews its lease.
struct Heartbeat {
  uint64_t worker = 0;
  std::string process;
  std::vector<std::string> workflows;
  uint32_t slots = 0;
  Duration lease{0};
  static auto Fields(auto& self) {
    return std::tie(self.worker, self.process, self.workflows, self.slots, self.lease);
  }
};
struct Leave {
  uint64_t worker = 0;
  static auto Fields(auto& self) { return std::tie(self.worker); }
};
// What the owner of a run reports. It counts only under the run's epoch and at the end of its
// journal (W1), and then either appends to the journal or ends the ownership.
struct Advance {
  enum class What : uint8_t {
    kRecord,            // `entry`
    kRecordAndRelease,  // the same for a step whose thread has not returned
    kSleep,             // for `time`
    kWait,              // for the signal `entry.name`, at most for `time`
    kBackOff,           // the step or undo `entry.name` has failed with `entry.value`
    kPark,              // because of `entry.value`
    kParkInStep,        // the same after a step has begun
    kRelease,           // between two steps
    kFinish,            // with the result `entry.value`
  };
  std::string id;
  uint64_t epoch = 0;
  uint32_t index = 0;
  What what = What::kRecord;
  JournalEntry entry;
  Duration time{0};
  static auto Fields(auto& self) {
    return std::tie(self.id, self.epoch, self.index, self.what, self.entry, self.time);
  }
};

using Command = std::variant<StartRun, SignalRun, CancelRun, RetryRun, Heartbeat, Leave, Advance>;

std::string EncodeCommand(const Command& command);
std::optional<Command> DecodeCommand(std::string_view bytes);
std::string EncodeResult(const StatusOr<std::string>& result);
StatusOr<std::string> DecodeResult(std::string_view bytes);

}  // namespace vlog::flow

#endif  // VLOG_FLOW_COMMANDS_H_

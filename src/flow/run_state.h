// One run of a workflow, as every replica holds it, and the options of workflows. Pure.
#ifndef VLOG_FLOW_RUN_STATE_H_
#define VLOG_FLOW_RUN_STATE_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "base/ids.h"
#include "base/status.h"
#include "base/time.h"

namespace vlog::flow {

inline constexpr size_t kMaxNameBytes = 512;         // of run IDs, workflows, steps and signals
inline constexpr size_t kMaxValueBytes = 256 << 10;  // of inputs, results and signals
inline constexpr size_t kMaxRunEntries = 10'000;     // in one run's journal, and of its signals
inline constexpr uint64_t kMaxRunBytes = 64 << 20;
inline constexpr uint64_t kMaxStateBytes = 256 << 20;  // above it, starts and signals are refused
inline constexpr WallTime kNever{INT64_MAX};

// The numbers of both enums are stored.
enum class RunStatus : uint8_t {
  kReady,     // waits for a free worker
  kRunning,   // leased to a worker
  kSleeping,  // waits for a timer
  kWaiting,   // waits for a signal
  kRetrying,  // waits for the backoff of a failed step or undo
  kParked,    // waits for an operator
  kDone,
  kFailed,
  kCancelled,
};
enum class EntryKind : uint8_t {
  kStep,        // value: the result
  kStepFailed,  // value: the last error
  kTimer,
  kSignal,  // value: the signal's
  kTimeout,
  kFail,    // the workflow has failed, and only undos follow; value: the reason
  kCancel,  // the same for a cancellation; value: not empty if a step may have begun here
  kUndo,    // value: the index of the step
};
const char* NameOf(RunStatus status);
const char* NameOf(EntryKind kind);
// kInvalidArgument lists the names.
StatusOr<RunStatus> ParseRunStatus(std::string_view name);

struct JournalEntry {
  EntryKind kind = EntryKind::kStep;
  std::string name;
  std::string value;
  bool has_undo = false;  // of a step
  static auto Fields(auto& self) {
    return std::tie(self.kind, self.name, self.value, self.has_undo);
  }
  friend bool operator==(const JournalEntry&, const JournalEntry&) = default;
};

struct Signal {
  std::string name;
  std::string value;
  static auto Fields(auto& self) { return std::tie(self.name, self.value); }
};

// Whether an earlier owner may have begun a step, and whether that step is known to have an undo.
enum class Begun : uint8_t { kNo, kStep, kStepWithUndo };

// What is known about the first index that the journal does not have yet.
struct OpenEntry {
  std::string name;  // of the signal that is awaited, or the step that has failed or parked
  Begun begun = Begun::kNo;
  uint32_t tries = 0;   // that have failed
  uint32_t losses = 0;  // owners whose lease expired
  std::string error;    // of the last try, or why the run is parked
  static auto Fields(auto& self) {
    return std::tie(self.name, self.begun, self.tries, self.losses, self.error);
  }
};

// A finished run has no input, journal or inbox.
struct RunState {
  std::string id;
  std::string workflow;
  std::string input;
  Lsn start;           // of the command that created it
  uint64_t nonce = 0;  // random, from that command
  WallTime started;
  Duration keep{0};  // after it has finished

  RunStatus status = RunStatus::kReady;
  uint64_t owner = 0;      // the worker while it is running, else 0
  uint64_t epoch = 0;      // of the last assignment; no two assignments of a log share one
  WallTime wake = kNever;  // of its timer; once finished, when it is forgotten
  std::vector<JournalEntry> journal;
  OpenEntry open;
  std::vector<Signal> inbox;
  std::vector<std::string> signal_ids;   // of all accepted signals, sorted
  bool cancel_wanted = false;            // and not journaled yet, because it is running
  RunStatus ends_as = RunStatus::kDone;  // another status: it is being compensated
  std::string result;                    // or the reason of its failure
  uint64_t bytes = 0;                    // about what it takes in memory

  static auto Fields(auto& self) {
    return std::tie(self.id, self.workflow, self.input, self.start, self.nonce, self.started,
                    self.keep, self.status, self.owner, self.epoch, self.wake, self.journal,
                    self.open, self.inbox, self.signal_ids, self.cancel_wanted, self.ends_as,
                    self.result, self.bytes);
  }
  [[nodiscard]] bool finished() const { return status >= RunStatus::kDone; }
  [[nodiscard]] bool compensates() const { return ends_as != RunStatus::kDone; }
  // The idempotency key of the step at this index (W2).
  [[nodiscard]] std::string Key(size_t index) const;
};

// A run for people.
struct RunInfo {
  RunState state;
  std::string worker;  // the process that runs it
  // Why it has failed or does not advance: an error, or that no worker serves its workflow.
  std::string reason;
};
// `details`: with input, result, journal and inbox.
std::string RunJson(const RunInfo& run, bool details);
std::string RunsJson(const std::vector<RunInfo>& runs);

struct StartOptions {
  // How long the finished run is remembered. After that its ID starts a new run.
  Duration keep = std::chrono::hours(24);
};

struct WorkOptions {
  uint32_t threads = 4;  // runs that execute at once
  // How long the runs of a dead worker wait.
  Duration lease = std::chrono::seconds(10);
};

// Of a step, and of the workflow's code between two calls.
inline constexpr Duration kDefaultTimeout = std::chrono::minutes(10);

// Both return kInvalidArgument; `what` names the text.
Status CheckName(const char* what, std::string_view name);
Status CheckValue(const char* what, std::string_view value);

}  // namespace vlog::flow

#endif  // VLOG_FLOW_RUN_STATE_H_

// The state machine of workflows: runs, and the workers that lease them. It runs no user code.
// Pure.
//
// W1: a journal index has one result, written under the run's current epoch.
// W2: a step's key is the same on every try.
// W3: each unfinished run is ready, leased, waiting for a timer or a signal, or parked with a
//     reason. No run stays ready while a worker of its workflow has a free slot.
// W4: a signal is consumed at most once, and the log's order decides between it and the timeout.
// W5: a failure or a cancellation runs the undo of every step that may have begun (replay.h).
#ifndef VLOG_FLOW_MACHINE_H_
#define VLOG_FLOW_MACHINE_H_

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>

#include "flow/commands.h"
#include "smr/machine.h"

namespace vlog::flow {

inline constexpr char kMachineName[] = "vlog-flow";
inline constexpr uint32_t kMostLosses = 10;  // of workers at one index; then the run is parked

class Machine final : public smr::Machine {
 public:
  struct WorkerState {
    Heartbeat last;
    WallTime expiry;
    std::map<uint64_t, std::string> runs;  // IDs by epoch; follows from the runs
    static auto Fields(auto& self) { return std::tie(self.last, self.expiry); }
  };
  // Snapshots in progress share the runs, so a shared one is copied before it changes.
  using Runs = std::map<std::string, std::shared_ptr<RunState>, std::less<>>;

  [[nodiscard]] std::string name() const override { return kMachineName; }
  std::string Apply(const smr::Entry& entry) override;
  [[nodiscard]] WallTime wakes() const override;
  void Tick(const smr::Entry& entry) override;
  void Rebased(Duration delta) override;
  std::unique_ptr<smr::Image> Freeze() override;
  Status Load(smr::Image& image) override;

  // Both may be null, and are valid until the next entry.
  [[nodiscard]] const RunState* Find(std::string_view id) const;
  [[nodiscard]] const WorkerState* FindWorker(uint64_t worker) const;
  [[nodiscard]] const Runs& runs() const { return runs_; }
  // `details`: with input, result, journal and inbox.
  [[nodiscard]] RunInfo Describe(const RunState& run, bool details) const;
  // W3, and that the indexes agree with the runs. It takes time in proportion to the runs.
  [[nodiscard]] Status CheckInvariants() const;

  // Called inside Apply(), Tick() and Load(); it must only wake those who wait. The run has changed
  // its status; null: any run may have.
  std::function<void(const RunState*)> on_change = [](const RunState*) {};

 private:
  using Result = StatusOr<std::string>;
  Result Do(StartRun& command);
  Result Do(SignalRun& command);
  Result Do(CancelRun& command);
  Result Do(RetryRun& command);
  Result Do(Heartbeat& command);
  Result Do(Leave& command);
  Result Do(Advance& command);

  RunState* Edit(std::string_view id);
  void Resize(RunState& run, uint64_t bytes);
  void Append(RunState& run, JournalEntry entry);
  void JournalCancel(RunState& run);
  void Suspend(RunState& run, Advance& command);
  // Ends the ownership. A cancellation that waited for that makes the run ready instead.
  void Release(RunState& run, RunStatus status, WallTime wake = kNever);
  void Finish(RunState& run, RunStatus status);
  void Dismiss(uint64_t worker, bool lost);
  void Wake(const std::string& id);
  // The only place where a run changes its status, owner or timer.
  void Move(RunState& run, RunStatus status, WallTime wake = kNever, uint64_t owner = 0);
  void Index(const RunState& run);
  void Unindex(const RunState& run);
  // The ID of the oldest ready run that the worker serves; may be null.
  [[nodiscard]] const std::string* OldestReady(const WorkerState& worker) const;
  void Assign();
  [[nodiscard]] WallTime After(Duration time) const;

  Runs runs_;
  std::map<uint64_t, WorkerState> workers_;
  uint64_t last_epoch_ = 0;

  // These follow from the above.
  std::map<std::string, std::map<Lsn, std::string>> ready_;  // IDs by workflow and start
  std::set<std::pair<WallTime, std::string>> timers_;
  uint64_t bytes_ = 0;
  smr::Entry now_;  // that is being applied
};

Status NoSuchRun(std::string_view id);

}  // namespace vlog::flow

#endif  // VLOG_FLOW_MACHINE_H_

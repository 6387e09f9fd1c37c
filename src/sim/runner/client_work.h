// One life of a writer or reader of an experiment. Unless the scenario measures, it also looks
// again and again at the tail and the chain, for the checker.
#ifndef VLOG_SIM_RUNNER_CLIENT_WORK_H_
#define VLOG_SIM_RUNNER_CLIENT_WORK_H_

#include <memory>
#include <string>

#include "async/task_group.h"
#include "sim/measure/follower.h"
#include "sim/measure/load.h"
#include "sim/runner/call_tally.h"
#include "sim/runner/observations.h"
#include "sim/world/lab_client.h"

namespace vlog::testing {

// Unless a scenario measures, journals have small files, so that they reuse them often; these fit
// two such batches.
size_t MaxBatchBytes(const scenario::Range<uint64_t>& record_bytes);

// Thread rule: the client's executor. All that is given outlives it.
class ClientWork {
 public:
  // `life` makes the names of its handles and records unique for ever.
  ClientWork(const scenario::Scenario& scenario, LabClient& client, env::RandomStream& random,
             HistoryRecorder& history, Observations& seen, uint64_t life);

  void Write(measure::LoadOptions options, const measure::Schedule* schedule) {
    tasks_.Spawn(WriteAll(std::move(options), schedule));
  }
  void OnLoadChanged() {
    if (load_ != nullptr) load_->Wake();
  }
  // The handles of a deleted log go on slowly, to show that they never reach the next one.
  void OnLogDeleted();
  // From `position` on, which tells how far it has come.
  void Read(Lsn* position) { tasks_.Spawn(ReadAll(position)); }
  // Once, up to the tail that it saw last, or to a place below.
  void Trim(Lsn most) { tasks_.Spawn(TrimOnce(most)); }

  bool ready() const { return load_ != nullptr || follower_ != nullptr; }
  // When an operation last succeeded.
  Instant served_at() const { return load_ != nullptr ? load_->served_at() : read_at_; }
  const virtuallog::SharedLog& log() const { return log_; }
  // Of a reader.
  Lsn position() const { return follower_ == nullptr ? Lsn() : follower_->position(); }
  // For the judge. A delivery is open while an acknowledged record is ahead of the reader.
  CallTally& Sample(CallType type);

 private:
  CallTally& CallsOf(CallType type) { return calls_.at(static_cast<size_t>(type)); }
  measure::Recording RecordingOfWrites();
  Task<void> WriteAll(measure::LoadOptions options, const measure::Schedule* schedule);
  Task<void> ReadAll(Lsn* position);
  Task<void> LookOften();
  Task<void> LookAtTail(std::string handle);
  Task<void> LookAtChain();
  Task<void> TrimOnce(Lsn most);
  // False: the process stops.
  Task<bool> Sleep(Duration time);
  // The history checker knows appends, but not the records of a state machine.
  bool has_machine() const { return scenario_.target == scenario::Target::kMachine; }

  const scenario::Scenario& scenario_;
  LabClient& client_;
  virtuallog::SharedLog& log_;
  const std::string name_;  // of the log, in the history
  env::RandomStream& random_;
  HistoryRecorder& history_;
  Observations& seen_;
  const std::string life_;
  Instant read_at_;
  Lsn& acked_end_;
  std::array<CallTally, kCallNames.size()> calls_;
  Lsn sampled_position_;
  Lsn seen_tail_;
  uint64_t trims_ = 0;
  measure::Schedule slow_;
  std::unique_ptr<measure::Load> load_;
  std::unique_ptr<measure::Follower> follower_;
  async::TaskGroup tasks_;
};

}  // namespace vlog::testing

#endif  // VLOG_SIM_RUNNER_CLIENT_WORK_H_

// What the clients of an experiment do with its log, written down: they write, read, and look again
// and again at its tail and its chain.
#ifndef VLOG_SIM_RUNNER_CLIENT_WORK_H_
#define VLOG_SIM_RUNNER_CLIENT_WORK_H_

#include <functional>
#include <string>

#include "async/task_group.h"
#include "sim/scenario/scenario.h"
#include "sim/world/history_recorder.h"
#include "sim/world/lab_client.h"

namespace vlog::testing {

// Of one writer.
struct WritePlan {
  scenario::Range<uint64_t> bytes;
  Duration period{0};        // > 0: a record is due each time, whatever became of those before
  uint64_t outstanding = 0;  // else so many wait for their acknowledgement
  size_t batch_bytes = 0;    // the largest; 0: as a real writer's
};

// Whether the scenario is about performance. Its journal files and batches are then as real ones.
bool Measures(const scenario::Scenario& scenario);
// Other simulated journals have small files, so that they reuse them often; these fit two such
// batches.
size_t MaxBatchBytes(const scenario::Range<uint64_t>& record_bytes);

// Sees each append; for measurements and drawings.
class AppendWatch {
 public:
  virtual ~AppendWatch() = default;
  // Returns the append's number.
  virtual uint64_t OnAppend(const std::string& host) = 0;
  virtual void OnAppended(uint64_t append, const StatusOr<Lsn>& result) = 0;
  // The process was killed: its other appends never end.
  virtual void OnGone(const std::string& host) = 0;
};

// Thread rule: the client's executor. All that is given outlives it.
class ClientWork {
 public:
  // `life` makes the names of its handles unique for ever.
  ClientWork(LabClient& client, env::RandomStream& random, HistoryRecorder& history,
             AppendWatch& watch, std::string life);

  void Write(WritePlan plan) {
    plan_ = plan;
    tasks_.Spawn(WriteAll());
  }
  void Replan(WritePlan plan) {
    plan_ = plan;
    replanned_.NotifyAll();
    progress_.NotifyAll();
  }
  // From `position` on, which tells how far it has come.
  void Read(Lsn* position) { tasks_.Spawn(ReadAll(position)); }
  // Now and then: the tail and the chain.
  void Look() { tasks_.Spawn(LookOften()); }
  // Once, up to the tail that it saw last, or to a place below.
  void Trim() { tasks_.Spawn(TrimOnce()); }

  // When an append or a read last succeeded.
  Instant served_at() const { return served_at_; }

 private:
  Task<void> WriteAll();
  Task<void> ReadAll(Lsn* position);
  Task<void> LookOften();
  Task<void> TrimOnce();
  Task<void> LookAtChain();
  void AppendOne(virtuallog::Appender& appender, const WritePlan& plan);
  // False: the process stops.
  Task<bool> Sleep(Duration time);

  LabClient& client_;
  virtuallog::SharedLog& log_;
  const std::string name_;  // of the log, in the history
  env::RandomStream& random_;
  HistoryRecorder& history_;
  AppendWatch& watch_;
  const std::string life_;
  Instant served_at_;
  Lsn seen_tail_;
  uint64_t trims_ = 0;
  uint64_t open_appends_ = 0;
  bool refused_ = false;  // the last append was: the next one waits a moment
  WritePlan plan_;
  async::Event replanned_;
  async::Event progress_;
  async::TaskGroup tasks_;
};

}  // namespace vlog::testing

#endif  // VLOG_SIM_RUNNER_CLIENT_WORK_H_

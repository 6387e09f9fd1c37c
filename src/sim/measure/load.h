// The load generator. It drives all clients of a benchmark, or the one client of a simulated
// process; a client does the same in both.
#ifndef VLOG_SIM_MEASURE_LOAD_H_
#define VLOG_SIM_MEASURE_LOAD_H_

#include <functional>
#include <memory>
#include <random>
#include <string>
#include <vector>

#include "async/event.h"
#include "async/task_group.h"
#include "sim/measure/deliveries.h"
#include "sim/measure/outlet.h"
#include "sim/measure/schedule.h"

namespace vlog::measure {

struct LoadOptions {
  scenario::Range<uint64_t> bytes{100, 100};
  scenario::Decimal read_percent = {};
  uint32_t first = 0;             // the index of the first outlet among all clients of the schedule
  uint32_t clients = 0;           // 0: there are no others
  uint64_t run = 1;               // see RecordHead
  uint64_t seed = 1;              // of the sizes
  uint64_t records = UINT64_MAX;  // a closed loop ends after this many
  Duration tick{0};               // an open loop wakes at most this often
  Meter* meter = nullptr;         // null: no clock is read, for millions of records a second
  bool on_metered_log = true;     // the meter's segments are those of the outlets' log
  Deliveries* deliveries = nullptr;
  uint32_t readers = 0;  // that get each record; REQUIRES `deliveries`
  // Optional. `record` is null for a read.
  std::function<void(const RecordHead* record, const Status& why)> on_failure = {};
  // Optional. A read has missed a write that the meter had seen acknowledged before it began.
  std::function<void()> on_stale_read = {};
  // When a restarted client began to open the log. Its operations are due from then on.
  std::optional<Instant> since = {};
};

// When the first operation is due of a client that began to open the log at `since`.
Instant FirstDue(const Schedule& schedule, uint32_t index, uint32_t clients, Instant since);
// Counts the operations of a client that has not opened the log by its death or the end of the run.
void NoteNeverOpened(const Schedule& schedule, const LoadOptions& options, Instant now,
                     bool at_end);

// Thread rule: the scheduler's. All that it is given outlives it. Unless its simulated process has
// crashed, Finish() is awaited before it is destroyed.
class Load {
 public:
  Load(async::Scheduler& scheduler, Outlets outlets, const Schedule* schedule, LoadOptions options);
  ~Load();

  // Sends until `end`, the last record or Stop(). While the meter is in its grace period, it sends
  // only what was due before.
  Task<void> Run(Instant end);
  // After Run() and the meter's End(): goes on until the meter waits no more, or may not.
  Task<void> Drain();
  // The schedule has changed.
  void Wake() { changed_.NotifyAll(); }
  // Goes on with this schedule, and measures nothing any more.
  void Retire(const Schedule* schedule);
  void Stop();
  // Waits for all answers. False: none came for 30 s, and the open operations have failed.
  Task<bool> Finish();

  // Replaces the schedule and the generated records. Record i goes to client i mod clients.
  void TakeRecordsFrom(std::function<void(std::string*)> source) { source_ = std::move(source); }
  // With such a source: keeps `outstanding` records in flight until `until` were sent in total, and
  // `afterwards` from then on.
  void Pace(uint64_t outstanding, uint64_t until = UINT64_MAX, uint64_t afterwards = 1);
  // Returns when this many operations have ended, or the load has stopped.
  Task<void> AwaitEnded(uint64_t count);

  uint64_t sent() const { return sent_; }
  uint64_t ended() const { return ended_; }
  uint64_t RecordsOf(size_t outlet) const { return clients_[outlet].records; }
  // When an operation last succeeded.
  Instant served_at() const { return served_at_; }
  // How late the generator itself sent operations. Those that waited for room are left out.
  const Latencies& lateness() const { return lateness_; }

 private:
  struct Client {
    std::unique_ptr<Outlet> outlet;
    uint32_t index = 0;
    std::string record;
    size_t head_bytes = 0;
    uint64_t records = 0;  // that it has sent
    uint64_t next = 0;     // its next operation of the schedule
    uint64_t open = 0;
    uint64_t open_reads = 0;
    uint64_t read_credit = 0;  // in thousandths of a percent
    Instant held_until;        // it had no room then
    Instant retry_at;          // of a closed loop, after a failure
  };
  struct Call {
    Client* client = nullptr;  // null: the slot is free
    bool read = false;
    Instant due;
    Instant sent;
    uint64_t number = 0;  // these two of a record
    uint64_t bytes = 0;
  };

  // Returns when to call it again.
  Instant SendDue(Client* client, Instant now);
  // Fills the window of a closed loop.
  void Refill(Client* client, Instant now);
  bool HasRoom(const Client& client) const;
  void Send(Client* client, Instant due, Instant now);
  void MakeRecord(const Call& call);
  Task<void> Read(size_t slot);
  void OnEnd(size_t slot, const StatusOr<Lsn>& result);
  void Note(const Call& call, Sample::Outcome outcome, Instant now, Lsn at);
  bool in_grace() const { return meter_ != nullptr && meter_->in_grace(); }
  // No operation is due from then on.
  Instant Limit() const { return in_grace() ? std::min(end_, meter_->times().end) : end_; }
  bool Waits() const;
  // Counts the operations that are open, or due and not sent.
  void Abandon(Instant now, bool at_end);
  void LeaveMeter();
  RecordHead HeadOf(const Call& call) const {
    return {options_.run, call.client->index, call.number};
  }

  async::Scheduler& scheduler_;
  const Schedule* schedule_;
  LoadOptions options_;
  Meter* meter_;
  const uint32_t stride_;  // the number of all clients
  std::vector<Client> clients_;
  std::vector<Call> calls_;
  std::vector<size_t> free_;  // slots of calls_
  std::minstd_rand sizes_;
  Version chain_noted_;
  Instant end_ = Instant::Max();
  bool running_ = false;
  bool stopped_ = false;
  bool held_back_ = false;
  bool spawning_ = false;
  std::function<void(std::string*)> source_;
  uint64_t window_ = 0;
  uint64_t window_until_ = UINT64_MAX;
  uint64_t window_afterwards_ = 1;
  uint64_t awaited_ = 0;  // by AwaitEnded()
  uint64_t sent_ = 0;
  uint64_t ended_ = 0;
  Instant served_at_;
  Latencies lateness_;
  async::Event changed_;
  async::TaskGroup reading_;
  const Meter::AtEnd at_end_;
};

}  // namespace vlog::measure

#endif  // VLOG_SIM_MEASURE_LOAD_H_

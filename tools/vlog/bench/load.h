// The writers of the bench: they send what is due, or as much as may be under way, and tell each
// acknowledgement to the measure.
#ifndef VLOG_TOOLS_VLOG_BENCH_LOAD_H_
#define VLOG_TOOLS_VLOG_BENCH_LOAD_H_

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "async/event.h"
#include "vlog/bench/open_loop.h"
#include "vlog/bench/outlet.h"
#include "vlog/bench/result.h"

namespace vlog::cli::bench {

// Thread rule: the scheduler's. The result outlives it; Finish() is awaited before it is destroyed.
class Load {
 public:
  // A writer for each of `outlets`. `run` stands in each record. `result` has its setup.
  Load(async::Scheduler& scheduler, Outlets outlets, uint64_t run, Result* result);

  // Replaces the generated records of a closed loop. Record i goes to writer i mod writers.
  void TakeRecordsFrom(std::function<void(std::string*)> source) { source_ = std::move(source); }
  // With such a source: keeps `outstanding` records in flight until `until` were sent in total, and
  // `afterwards` from then on.
  void Pace(uint64_t outstanding, uint64_t until = UINT64_MAX, uint64_t afterwards = 1);
  // Returns when this many appends have ended, or the load has stopped.
  Task<void> AwaitEnded(uint64_t records);

  // Sends until `end`, the setup's last record, Stop() or the first append that fails.
  Task<void> Run(Instant start, Instant end);
  void Stop();
  // Waits until all that was sent has its answer; gives up when none has come for 30 s, and what is
  // open has an unknown outcome. The result has all that a load can tell then.
  Task<void> Finish();

  uint64_t sent() const { return sent_; }
  uint64_t ended() const { return ended_; }
  uint64_t run() const { return run_; }
  std::vector<Written> TakeWritten();
  // Above all that was acknowledged.
  Lsn acked_end() const { return acked_end_; }

 private:
  struct Writer {
    std::unique_ptr<Outlet> outlet;
    std::string record;
    uint64_t next = 0;
    NumberSet refused;
  };
  struct Sent {
    Writer* writer;
    uint64_t number;
    Instant due;
    Instant sent;
    size_t place;  // in the result's appends, if they are kept
  };

  Task<void> RunOpen(Instant start, Instant end);
  // Sends what is due, but only so much at a time that others get their turn as well. When to go
  // on.
  Instant SendDue(OpenLoop* loop);
  Task<void> RunClosed(Instant end);
  // Fills the window of a closed loop. `freed`: the writer whose append has just ended, or null.
  void Refill(Writer* freed, Instant now);
  void Send(Writer* writer, Instant due, Instant now);
  void OnEnd(const Sent& sent, const StatusOr<Lsn>& result);
  // Whether the writer's backlog leaves room for one more.
  bool HasRoom(const Writer& writer) const;
  bool AllEnded() const { return sent_ == ended_; }

  async::Scheduler& scheduler_;
  const Setup& setup_;
  const uint64_t run_;
  Result* const result_;
  Measure* const measure_;  // the result's
  std::vector<Writer> writers_;
  size_t most_waiting_bytes_;  // a writer, of an open loop
  bool stopped_ = false;
  bool refills_ = false;  // a closed loop: each acknowledgement starts the next append
  std::function<void(std::string*)> source_;
  uint64_t window_ = setup_.outstanding;
  uint64_t window_until_ = UINT64_MAX;
  uint64_t window_afterwards_ = 1;
  uint64_t awaited_ = 0;  // by AwaitEnded()
  uint64_t sent_ = 0;
  uint64_t ended_ = 0;
  Lsn acked_end_;
  async::Event changed_;
};

}  // namespace vlog::cli::bench

#endif  // VLOG_TOOLS_VLOG_BENCH_LOAD_H_

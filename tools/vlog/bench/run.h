// A run of the bench on an empty log: writers, events and readers, all at once.
#ifndef VLOG_TOOLS_VLOG_BENCH_RUN_H_
#define VLOG_TOOLS_VLOG_BENCH_RUN_H_

#include <memory>
#include <vector>

#include "sim/measure/follower.h"
#include "vlog/bench/director.h"
#include "vlog/bench/live.h"
#include "vlog/bench/onlooker.h"
#include "vlog/bench/writers.h"

namespace vlog::cli::bench {

struct Clients {
  measure::Outlets writers;
  std::vector<virtuallog::SharedLog*> readers = {};  // as many as the setup has
};

// Thread rule: the shell's loop. All that it is given outlives it.
class BenchRun {
 public:
  // `result` has its setup, and gets all else but the machine.
  BenchRun(virtuallog::SharedLog& log, Clients clients, Means means, Result* result);

  Task<void> Run(std::vector<Action> actions);
  // Nothing more is sent, and nothing more happens; what was written is still read back.
  void Stop();
  void Reached(const scenario::WhenReaches& message) { director_.Reached(message); }
  Status Strike(Director::Strike what, NodeId node) { return director_.StrikeNow(what, node); }

 private:
  struct Reader {
    measure::Follower follower;
    Verifier verifier;
  };

  measure::Outlets Record(measure::Outlets outlets);
  Means WithClients(Means means);
  Task<void> Read(Reader* reader);
  Task<void> AwaitWarmUp();
  // Notes each new segment when this process hears of it, and looks after the nodes.
  Task<void> WatchChain();
  Task<void> WatchLeader();
  Task<void> CheckTails(Instant end);
  std::optional<double> LastPause() const;
  Task<void> ReadBack();
  void Conclude();

  virtuallog::SharedLog& log_;
  async::Scheduler& scheduler_;
  Result* const result_;
  Meter* const meter_;                               // the result's
  std::unique_ptr<trace::HistoryRecorder> history_;  // of a plan: it grows with the run
  Wires* const wires_;                               // may be null
  measure::Traffic cold_;                            // at the end of the warm-up
  measure::Deliveries deliveries_;
  Writers load_;
  measure::Load* tails_ = nullptr;  // while it runs
  Director director_;
  Onlooker onlooker_{log_, director_, *meter_};
  std::vector<std::unique_ptr<Reader>> readers_;
  Live live_;
  bool over_ = false;  // for those that only look on
  async::Event ended_;
  async::TaskGroup reading_;
  async::TaskGroup looking_;  // at the chain, at tails, for the screen
  async::TaskGroup acting_;
};

}  // namespace vlog::cli::bench

#endif  // VLOG_TOOLS_VLOG_BENCH_RUN_H_

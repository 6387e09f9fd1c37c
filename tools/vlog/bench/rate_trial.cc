#include "vlog/bench/rate_trial.h"

#include "vlog/bench/load.h"

namespace vlog::cli::bench {
namespace {

constexpr Duration kTrialTime = std::chrono::seconds(2);
// The run itself also reads, swaps and kills, so a trial has to be well within the limit.
constexpr double kTrialLateMillis = kLateMillis / 4;

Task<bool> Sustains(virtuallog::SharedLog* log, Setup setup) {
  Result trial;
  trial.setup = std::move(setup);
  trial.setup.time = kTrialTime;
  async::Scheduler& scheduler = log->env().scheduler();
  Load load(scheduler, OutletsOf(*log, trial.setup.writers, nullptr), 0, &trial);
  Instant start = scheduler.Now();
  trial.measure.Start(start);
  trial.measure.NoteSegment(SegmentIndex(0), Lsn(0), "", start);
  co_await load.Run(start, start + kTrialTime);
  co_await load.Finish();
  co_return RateReached(trial) && MillisAt(trial.late, 0.99) <= kTrialLateMillis;
}

}  // namespace

Task<double> FindRate(virtuallog::SharedLog* log, Setup setup, std::function<bool()> stopped) {
  const double first = setup.rate;
  for (double share : {0.4, 0.2, 0.1, 0.04}) {
    bool sustained = co_await Sustains(log, setup);
    if (sustained || stopped()) break;
    setup.rate = first * share;
  }
  co_return setup.rate;
}

}  // namespace vlog::cli::bench

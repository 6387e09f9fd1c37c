#include "sim/runner/shrink_run.h"

#include <algorithm>
#include <cmath>

#include "env/real/child_runs.h"
#include "sim/runner/shrink.h"

namespace vlog::testing {
namespace {

constexpr double kOverlooked = 0.02;  // of the candidates that fail as often as the last one
constexpr uint64_t kMostSeeds = 200;
constexpr uint64_t kLastSeeds = 100;

class Search {
 public:
  Search(SeedRuns& runs, const ShrinkOrder& order)
      : runs_(runs),
        order_(order),
        deadline_(env::ProgramTime() + order.patience),
        failed_(order.share),
        best_{order.scenario, order.seed} {}

  Shrunk Run() {
    auto fails = [this](const scenario::Scenario& candidate) { return Fails(candidate); };
    scenario::Scenario plain = WrittenOut(order_.scenario, order_.report);
    // The same run, most of the time. If not, it has to be the file as it is.
    if (!Fails(plain)) {
      plain = order_.scenario;
      plain.choices.clear();
    }
    best_.scenario = Shrink(std::move(plain), order_.report.ended, fails);
    CountFailures();
    return best_;
  }

 private:
  // First the seed of the last failure, which often fails again, then 1, 2, 3...
  SeedRuns::NextSeed Seeds(uint64_t count) {
    return [this, count, first = best_.seed, n = uint64_t{0}]() mutable -> std::optional<uint64_t> {
      if (n >= count || env::ProgramTime() >= deadline_) return std::nullopt;
      uint64_t next = n++;
      return next == 0 ? first : next < first ? next : next + 1;
    };
  }

  bool Fails(const scenario::Scenario& candidate) {
    double share = std::clamp(failed_ / tried_, 0.001, 0.99);
    double enough = std::ceil(std::log(kOverlooked) / std::log(1 - share));
    uint64_t count = std::clamp<uint64_t>(static_cast<uint64_t>(enough), 2, kMostSeeds);
    bool fails = false;
    uint64_t done = 0;
    runs_.Run(candidate, Seeds(count), [&](uint64_t seed, const RunReport& report) {
      ++done;
      fails = report.rule == order_.report.rule;
      if (fails) best_.seed = seed;
      return !fails;
    });
    best_.runs += done;
    if (!fails) return false;
    // What was long ago counts less: how often it fails changes with the scenario.
    failed_ = failed_ / 2 + 1;
    tried_ = tried_ / 2 + static_cast<double>(done);
    if (order_.on_smaller) order_.on_smaller(candidate, best_.runs);
    return true;
  }

  void CountFailures() {
    deadline_ = env::ProgramTime() + order_.patience / 10;
    runs_.Run(best_.scenario, Seeds(kLastSeeds), [&](uint64_t, const RunReport& report) {
      ++best_.seeds;
      best_.failed += report.rule == order_.report.rule;
      return true;
    });
    best_.runs += best_.seeds;
  }

  SeedRuns& runs_;
  const ShrinkOrder& order_;
  Instant deadline_;
  double failed_;  // of tried_, lately
  double tried_ = 1;
  Shrunk best_;
};

}  // namespace

Shrunk ShrinkByRunning(SeedRuns& runs, const ShrinkOrder& order) {
  return Search(runs, order).Run();
}

}  // namespace vlog::testing

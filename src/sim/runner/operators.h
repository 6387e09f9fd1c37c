// Who swaps the log of an experiment: processes of their own, so that two swaps at once compete.
#ifndef VLOG_SIM_RUNNER_OPERATORS_H_
#define VLOG_SIM_RUNNER_OPERATORS_H_

#include <functional>
#include <list>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "sim/measure/meter.h"
#include "sim/scenario/event.h"
#include "sim/world/lab_client.h"

namespace vlog::testing {

struct SwapRun {
  int operator_number = 1;
  Instant begun;
  std::optional<Instant> ended;  // none: it runs, or its process was killed
  std::optional<Status> result;  // the same
  SegmentIndex segment;          // that it made, if the result is OK
  std::shared_ptr<virtuallog::ReconfigureTimes> times;
  std::shared_ptr<measure::TimedCall> call;  // while it runs
};

class Operators {
 public:
  using NewClient = std::function<std::unique_ptr<LabClient>(const std::string& host)>;
  // The first one is there from the start.
  explicit Operators(NewClient new_client);
  ~Operators() { Stop(); }

  // Begins as soon as an operator has nothing to do, which is at once unless another one swaps.
  void Swap(const scenario::Swap& swap, std::shared_ptr<measure::TimedCall> call);
  // Each swap is also tried on these logs.
  void AlsoSwap(std::vector<std::string> logs) { others_ = std::move(logs); }
  // Those who swap, or else one who waits. False: there is none.
  bool Kill();
  // After each step of the world.
  void Turn();
  void Stop() {
    waiting_.clear();
    std::list<Operator> ended = std::exchange(all_, {});  // whose ends ask who is left
  }

  // How many swaps are under way.
  size_t swapping() const;
  const std::vector<SwapRun>& runs() const { return runs_; }
  // Those that have the log open.
  std::vector<virtuallog::SharedLog*> logs() const;
  // Not OK: why the first one could not open the log, which is no matter of time.
  const Status& problem() const { return problem_; }
  // Why the last attempt to open the log has to be repeated.
  const Status& delay() const { return delay_; }
  static std::string HostOf(int number);

 private:
  struct Operator {
    ~Operator() { client->Crash(); }
    int number = 1;
    std::unique_ptr<LabClient> client;
    std::optional<size_t> run;  // of runs_
    Outcome<Status> result;
  };

  static Task<Status> Run(virtuallog::SharedLog* log, scenario::Swap swap,
                          std::shared_ptr<virtuallog::ReconfigureTimes> times);
  static Task<Status> RunOn(LabClient* client, std::string log, scenario::Swap swap);
  bool IsReady(const Operator& each) const;
  void Add();
  void End(Operator& each);

  const NewClient new_client_;
  std::list<Operator> all_;
  std::vector<std::string> others_;
  std::list<std::pair<scenario::Swap, size_t>> waiting_;  // with their runs
  std::vector<SwapRun> runs_;
  Status problem_;
  Status delay_;
};

}  // namespace vlog::testing

#endif  // VLOG_SIM_RUNNER_OPERATORS_H_

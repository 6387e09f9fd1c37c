// Checks W1, W2, W4 and W5 of flow/machine.h by what workflow code and an outside service see.
// Pure.
#ifndef VLOG_SIM_WORKLOADS_FLOW_JUDGE_H_
#define VLOG_SIM_WORKLOADS_FLOW_JUDGE_H_

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "flow/replay.h"

namespace vlog::testing {

class FlowJudge {
 public:
  // The execution with this ticket executes a step. Returns its result, which differs each time.
  std::string Execute(const std::string& run, uint64_t ticket, const flow::Answer& order,
                      bool has_undo);
  void Undo(const std::string& run, const flow::Answer& order);
  // The code makes the call at `index`, and the call returns.
  void Calls(const std::string& run, uint32_t index, const flow::Call& call);
  void Returned(const std::string& run, const flow::Call& call, const flow::Answer& answer);
  // The run's only signal, or its cancellation, was acknowledged.
  void Signalled(const std::string& run) { runs_[run].signalled = true; }
  void Cancelled(const std::string& run) { runs_[run].cancelled = true; }
  // `calls`: how many a whole run makes.
  void Finished(const flow::RunState& run, size_t calls);

  [[nodiscard]] const Status& violation() const { return violation_; }

 private:
  struct Index {
    std::string key;
    std::map<std::string, uint64_t> tickets;  // by the result that they have produced
    uint64_t newest_ticket = 0;
    bool needs_undo = false;
    bool called = false;
    bool signal_was_there = false;  // at the first call
    std::optional<std::pair<flow::Answer::What, std::string>> answer;
  };
  struct Seen {
    std::map<uint32_t, Index> indexes;
    std::vector<uint32_t> undone;  // in the order of their first tries
    bool signalled = false;
    bool cancelled = false;
    std::optional<uint32_t> signal_consumed_at;
  };
  void Fail(const std::string& rule, const std::string& run, uint32_t index);

  std::map<std::string, Seen> runs_;
  std::set<std::string> keys_;
  uint64_t results_ = 0;
  Status violation_;
};

}  // namespace vlog::testing

#endif  // VLOG_SIM_WORKLOADS_FLOW_JUDGE_H_

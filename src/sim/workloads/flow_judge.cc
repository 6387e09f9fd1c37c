#include "sim/workloads/flow_judge.h"

#include <algorithm>

#include "absl/strings/str_cat.h"

namespace vlog::testing {

using flow::Answer;

std::string FlowJudge::Execute(const std::string& run, uint64_t ticket, const Answer& order,
                               bool has_undo) {
  Index& index = runs_[run].indexes[order.index];
  if (index.key.empty()) {
    index.key = order.text;
    if (!keys_.insert(order.text).second)
      Fail("W2 two steps share a key, but each workflow step needs its own idempotency key", run,
           order.index);
  }
  if (index.key != order.text)
    Fail(
        "W2 a step's key has changed, but all attempts of a workflow step must get the same "
        "idempotency key",
        run, order.index);
  index.needs_undo = has_undo;
  index.newest_ticket = std::max(index.newest_ticket, ticket);
  std::string result = absl::StrCat("result ", ++results_);
  index.tickets[result] = ticket;
  return result;
}

void FlowJudge::Undo(const std::string& run, const Answer& order) {
  Seen& seen = runs_[run];
  const std::string& key = seen.indexes[order.index].key;
  if (!key.empty() && key != order.text)
    Fail(
        "W2 an undo has another key than the idempotency key of the workflow step that it "
        "compensates",
        run, order.index);
  if (std::count(seen.undone.begin(), seen.undone.end(), order.index) > 0) return;
  if (!seen.undone.empty() && seen.undone.back() < order.index) {
    Fail("W5 the undos are not in reverse order of the workflow steps that they compensate", run,
         order.index);
  }
  seen.undone.push_back(order.index);
}

void FlowJudge::Calls(const std::string& run, uint32_t index, const flow::Call& call) {
  Seen& seen = runs_[run];
  Index& at = seen.indexes[index];
  if (std::exchange(at.called, true) || call.op != flow::Call::Op::kWait) return;
  at.signal_was_there = seen.signalled && !seen.signal_consumed_at;
}

void FlowJudge::Returned(const std::string& run, const flow::Call& call, const Answer& answer) {
  Seen& seen = runs_[run];
  Index& index = seen.indexes[answer.index];
  std::pair said(answer.what, answer.text);
  if (index.answer && index.answer != said)
    Fail("W1 an index has two results: the same workflow call returned something else on replay",
         run, answer.index);
  index.answer = said;
  bool has_value = answer.what == Answer::What::kValue;
  if (call.op == flow::Call::Op::kWait) {
    if (!has_value && index.signal_was_there)
      Fail(
          "W4 a wait missed a pending signal: the workflow was signalled before it began to wait, "
          "but did not receive the signal",
          run, answer.index);
    if (!has_value) return;
    if (seen.signal_consumed_at.value_or(answer.index) != answer.index) {
      Fail("W4 a signal was consumed twice, by two waits of one workflow", run, answer.index);
    }
    seen.signal_consumed_at = answer.index;
  } else if (has_value) {
    auto made = index.tickets.find(answer.text);
    if (made == index.tickets.end())
      return Fail("W1 no attempt returned this result, which the workflow received for its step",
                  run, answer.index);
    // A later owner has seen the journal without this result.
    if (made->second < index.newest_ticket) {
      Fail(
          "W1 a result was written under an old epoch, after a newer worker had taken over the "
          "workflow step",
          run, answer.index);
    }
  }
}

void FlowJudge::Finished(const flow::RunState& run, size_t calls) {
  const Seen& seen = runs_[run.id];
  bool done = run.status == flow::RunStatus::kDone;
  if (done && !seen.undone.empty())
    Fail("W5 a successful run was undone: the workflow succeeded, but a step was compensated",
         run.id, seen.undone[0]);
  if (done && seen.cancelled)
    Fail("W5 a cancellation was dropped: the cancelled workflow finished successfully", run.id, 0);
  std::string answers;
  size_t answered = 0;
  for (const auto& [at, index] : seen.indexes) {
    bool undone = std::count(seen.undone.begin(), seen.undone.end(), at) > 0;
    if (!done && index.needs_undo && !undone)
      Fail(
          "W5 a step that began has no undo: the workflow did not succeed, but the step was never "
          "compensated",
          run.id, at);
    if (index.answer) absl::StrAppend(&answers, index.answer->second, ";");
    answered += index.answer.has_value();
  }
  if (done && (answered != calls || run.result != answers)) {
    Fail("W1 the run's result is not that of its journal of workflow step results", run.id, 0);
  }
}

void FlowJudge::Fail(const std::string& rule, const std::string& run, uint32_t index) {
  violation_.Update(absl::InternalError(absl::StrCat(rule, ": run ", run, ", index ", index)));
}

}  // namespace vlog::testing

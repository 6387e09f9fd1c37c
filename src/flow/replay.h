// One execution of a workflow function against its run's journal. The function starts at the top.
// Calls that the journal has return what it says, and the first one that it lacks is executed.
//
// Whoever drives the function, in any language, passes each of its calls to Decide(). If that
// returns a command, the driver has it applied and asks again with the same call. Every answer
// therefore comes from the journal (W1). Pure.
#ifndef VLOG_FLOW_REPLAY_H_
#define VLOG_FLOW_REPLAY_H_

#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "flow/commands.h"

namespace vlog::flow {

// The numbers of both enums are those of vlog_flow.h.
struct Call {
  enum class Op {
    // Each of these takes the next journal index, from 0.
    kStep = 1,      // name, tries (0: no limit), and `time` for each try
    kStepWithUndo,  // the same
    kSleep,         // time
    kWait,          // name and time; Duration::max(): no timeout
    // How the step or undo has ended that the last answer asked for.
    kStepDone,    // value: its result
    kStepError,   // value: an error, after which it is tried again
    kStepFailed,  // value: an error that is final
    // How the function has ended.
    kReturn,  // value: its result
    kFail,    // value: why the undos are to run
    kThrow,   // value: an unexpected error. Also after kUnwind, and for a result that is unusable.
  };
  Op op = Op::kStep;
  std::string name;
  std::string value;
  uint32_t tries = 0;
  Duration time{0};
};

struct Answer {
  enum class What {
    kValue = 1,  // text: of the step or the signal
    kNothing,    // the timer or the timeout has expired
    kFailed,     // text: the error of a step that has no tries left
    kExecute,    // text: the key. Execute the step, and report how it ended.
    kUndo,       // the same for the undo of the step at `index`
    kUnwind,     // end the function; if it has ended, the execution is over
  };
  What what = What::kUnwind;
  std::string text;
  uint32_t index = 0;
};

class Replay {
 public:
  using Decision = std::variant<Answer, Advance>;

  explicit Replay(uint64_t epoch) : epoch_(epoch) {}

  // `run` may be null. `stopping`: the worker begins no more steps.
  Decision Decide(const Call& call, const RunState* run, bool stopping);
  // The code has kept its thread beyond timeout(). REQUIRES: Owns(&run).
  Advance Expire(const RunState& run);

  [[nodiscard]] bool Owns(const RunState* run) const {
    return !expired_ && run != nullptr && run->status == RunStatus::kRunning &&
           run->epoch == epoch_;
  }
  [[nodiscard]] Duration timeout() const { return open_ ? open_->timeout : kDefaultTimeout; }
  [[nodiscard]] bool in_step() const { return open_.has_value(); }
  [[nodiscard]] bool function_ended() const { return ended_; }

 private:
  struct Step {
    uint32_t index = 0;
    std::string name;
    uint32_t tries = 0;
    Duration timeout{0};
    bool has_undo = false;
  };

  Decision Replayed(const Call& call, const RunState& run);
  Decision Begin(const Call& call, const RunState& run);
  Decision EndStep(const Call& call, const RunState& run);
  Decision EndFunction(const Call& call, const RunState& run);
  Decision NextUndo(const RunState& run);
  // Passes the entry at the position, which belongs to `step`.
  Answer Consume(const Step& step, const RunState& run);
  [[nodiscard]] Step StepOf(const Call& call) const;
  [[nodiscard]] const JournalEntry* Next(const RunState& run) const;
  [[nodiscard]] Advance Make(const RunState& run, Advance::What what,
                             JournalEntry entry = {}) const;
  [[nodiscard]] Advance FailedTry(const RunState& run, const std::string& error, bool final) const;
  [[nodiscard]] Advance Park(const RunState& run, const std::string& why) const;
  [[nodiscard]] Advance Mismatch(const RunState& run, const std::string& code) const;

  uint64_t epoch_;
  uint32_t position_ = 0;     // in the journal
  std::optional<Step> open_;  // the step or undo that the code is executing
  std::vector<Step> undos_;   // of the steps that may have begun (W5)
  bool unwinding_ = false;    // the function was told to unwind for a compensation
  bool ended_ = false;
  bool undoing_ = false;
  bool expired_ = false;
  bool stopping_ = false;
};

}  // namespace vlog::flow

#endif  // VLOG_FLOW_REPLAY_H_

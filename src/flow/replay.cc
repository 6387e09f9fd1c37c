#include "flow/replay.h"

#include <algorithm>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "base/user_text.h"

namespace vlog::flow {
namespace {

using Op = Call::Op;

constexpr size_t kMostErrorBytes = 2000;
constexpr char kDroppedUndo[] = "has dropped its undo";
constexpr char kUnknownUndo[] =
    "a step may have begun beyond this error, and its undo is unknown; correct the code and retry, "
    "or force the cancellation: ";

bool IsStep(Op op) { return op == Op::kStep || op == Op::kStepWithUndo; }
bool CallsStep(const Call& call, const std::string& name) {
  return IsStep(call.op) && call.name == name;
}
bool EndsStep(Op op) { return op >= Op::kStepDone && op <= Op::kStepFailed; }
// The step `open.name` has used the key of the next index.
bool HasTriedStep(const RunState& run) {
  return run.open.begun != Begun::kNo && !run.open.name.empty();
}

std::string ErrorText(std::string_view error) {
  return error.empty() ? "no reason given" : PrintableLines(error.substr(0, kMostErrorBytes));
}

bool Matches(const Call& call, const JournalEntry& entry) {
  if (call.op == Op::kSleep) return entry.kind == EntryKind::kTimer;
  bool step = entry.kind == EntryKind::kStep || entry.kind == EntryKind::kStepFailed;
  bool wait = entry.kind == EntryKind::kSignal || entry.kind == EntryKind::kTimeout;
  return (IsStep(call.op) ? step : wait) && entry.name == call.name;
}

std::string CallText(const Call& call) {
  if (call.op == Op::kSleep) return "sleeps";
  return absl::StrCat(IsStep(call.op) ? "calls the step '" : "waits for '", call.name, "'");
}

Status CheckCall(const Call& call) {
  if (call.op == Op::kSleep) return absl::OkStatus();
  if (IsStep(call.op) && call.time <= Duration(0)) {
    return absl::InvalidArgumentError("the timeout of a step must be above zero");
  }
  return CheckName(IsStep(call.op) ? "the name of a step" : "the name of a signal", call.name);
}

}  // namespace

Replay::Decision Replay::Decide(const Call& call, const RunState* run, bool stopping) {
  stopping_ = stopping;
  ended_ = ended_ || call.op >= Op::kReturn;
  if (!Owns(run)) return Answer();
  if (open_) return EndStep(call, *run);
  if (undoing_) return NextUndo(*run);
  if (ended_) return EndFunction(call, *run);
  if (unwinding_) return Answer();
  if (EndsStep(call.op)) return Park(*run, "the code reports the end of a step that has not begun");
  return Next(*run) != nullptr ? Replayed(call, *run) : Begin(call, *run);
}

Advance Replay::Expire(const RunState& run) {
  expired_ = true;
  std::string time = absl::StrCat(std::chrono::duration<double>(timeout()).count(), " s");
  if (!open_) return Park(run, "the workflow's code ran for " + time + " outside a step");
  Advance failed = FailedTry(run, "timed out after " + time, /*final=*/false);
  if (failed.what == Advance::What::kRecord) failed.what = Advance::What::kRecordAndRelease;
  return failed;
}

Replay::Decision Replay::Replayed(const Call& call, const RunState& run) {
  const JournalEntry& entry = *Next(run);
  bool unwinds = entry.kind == EntryKind::kCancel || entry.kind == EntryKind::kFail;
  bool begun = entry.kind == EntryKind::kCancel && !entry.value.empty();
  bool fits =
      unwinds ? !begun || entry.name.empty() || CallsStep(call, entry.name) : Matches(call, entry);
  if (!fits) return Mismatch(run, CallText(call));
  if (entry.has_undo && call.op == Op::kStep) return Mismatch(run, kDroppedUndo);
  if (!unwinds) return Consume(StepOf(call), run);
  if (begun && call.op == Op::kStepWithUndo) undos_.push_back(StepOf(call));
  unwinding_ = true;
  return Answer();
}

Replay::Decision Replay::Begin(const Call& call, const RunState& run) {
  if (Status valid = CheckCall(call); !valid.ok()) return Park(run, Message(valid));
  if (HasTriedStep(run) && !CallsStep(call, run.open.name)) return Mismatch(run, CallText(call));
  if (run.open.begun == Begun::kStepWithUndo && call.op == Op::kStep) {
    return Mismatch(run, kDroppedUndo);
  }
  if (position_ >= kMaxRunEntries || run.bytes > kMaxRunBytes) {
    return Park(run, absl::StrCat("a run has at most ", kMaxRunEntries, " journal entries and ",
                                  kMaxRunBytes >> 20, " MiB; cancel it, and split the work"));
  }
  if (!IsStep(call.op)) {
    Advance::What what = call.op == Op::kSleep ? Advance::What::kSleep : Advance::What::kWait;
    Advance suspend = Make(run, what, {.name = call.op == Op::kSleep ? "" : call.name});
    suspend.time = call.time;
    return suspend;
  }
  if (stopping_ || run.cancel_wanted) return Make(run, Advance::What::kRelease);
  open_ = StepOf(call);
  return Answer{Answer::What::kExecute, run.Key(position_), position_};
}

Replay::Decision Replay::EndStep(const Call& call, const RunState& run) {
  if (Next(run) != nullptr) {
    Step step = *std::exchange(open_, std::nullopt);
    return undoing_ ? NextUndo(run) : Consume(step, run);
  }
  std::string step = absl::StrCat(undoing_ ? "the undo of '" : "the step '", open_->name, "'");
  if (call.op == Op::kThrow) return Park(run, "in " + step + ": " + call.value);
  if (!EndsStep(call.op)) {
    return Park(run, step + " uses its run; steps cannot be nested or run in parallel");
  }
  if (undoing_ && call.op == Op::kStepFailed) return Park(run, step + " failed: " + call.value);
  if (call.op != Op::kStepDone) return FailedTry(run, call.value, call.op == Op::kStepFailed);
  if (undoing_) {
    return Make(run, Advance::What::kRecord,
                {EntryKind::kUndo, open_->name, absl::StrCat(open_->index)});
  }
  Status fits = CheckValue("its result", call.value);
  if (!fits.ok()) return Park(run, "in " + step + ": " + Message(fits));
  return Make(run, Advance::What::kRecord,
              {EntryKind::kStep, open_->name, call.value, open_->has_undo});
}

Replay::Decision Replay::EndFunction(const Call& call, const RunState& run) {
  const JournalEntry* next = Next(run);
  bool threw = call.op == Op::kThrow;
  std::string code = call.op == Op::kReturn ? "returns" : "fails with '" + call.value + "'";
  if (next == nullptr) {
    if (threw) return Park(run, call.value);
    if (HasTriedStep(run)) return Mismatch(run, code);
    if (call.op == Op::kFail) {
      return Make(run, Advance::What::kRecord, {EntryKind::kFail, "", ErrorText(call.value)});
    }
    if (Status fits = CheckValue("the result", call.value); !fits.ok()) {
      return Park(run, Message(fits));
    }
    return Make(run, Advance::What::kFinish, {.value = call.value});
  }
  // If the code has not reached a step that may have begun, that step's undo is not known.
  bool cancels = next->kind == EntryKind::kCancel &&
                 (unwinding_ || next->value.empty() || (!threw && next->name.empty()));
  bool fails = next->kind == EntryKind::kFail && (unwinding_ || call.op == Op::kFail);
  if (threw && !cancels && next->kind == EntryKind::kCancel) {
    return Park(run, kUnknownUndo + call.value);
  }
  if (!cancels && !fails) return threw ? Park(run, call.value) : Mismatch(run, code);
  ++position_;
  undoing_ = true;
  return NextUndo(run);
}

Replay::Decision Replay::NextUndo(const RunState& run) {
  for (; Next(run) != nullptr; ++position_) {
    // It is the last one, unless the code has gained undos during the compensation.
    uint32_t index = 0;
    bool valid = absl::SimpleAtoi(Next(run)->value, &index);
    auto done = std::find_if(undos_.rbegin(), undos_.rend(),
                             [index](const Step& step) { return step.index == index; });
    if (!valid || done == undos_.rend()) return Mismatch(run, kDroppedUndo);
    undos_.erase(std::next(done).base());
  }
  if (undos_.empty()) return Make(run, Advance::What::kFinish);
  if (stopping_) return Make(run, Advance::What::kRelease);
  open_ = undos_.back();
  open_->tries = 0;
  return Answer{Answer::What::kUndo, run.Key(open_->index), open_->index};
}

Answer Replay::Consume(const Step& step, const RunState& run) {
  const JournalEntry& entry = run.journal[position_++];
  if (step.has_undo) undos_.push_back(step);
  Answer::What what = Answer::What::kValue;
  if (entry.kind == EntryKind::kStepFailed) what = Answer::What::kFailed;
  if (entry.kind == EntryKind::kTimer || entry.kind == EntryKind::kTimeout) {
    what = Answer::What::kNothing;
  }
  return {what, entry.value, step.index};
}

Replay::Step Replay::StepOf(const Call& call) const {
  return {position_, call.name, call.tries, call.time, call.op == Op::kStepWithUndo};
}

const JournalEntry* Replay::Next(const RunState& run) const {
  return position_ < run.journal.size() ? &run.journal[position_] : nullptr;
}

Advance Replay::Make(const RunState& run, Advance::What what, JournalEntry entry) const {
  return {run.id, epoch_, static_cast<uint32_t>(run.journal.size()), what, std::move(entry)};
}

Advance Replay::FailedTry(const RunState& run, const std::string& error, bool final) const {
  final = final || (open_->tries != 0 && run.open.tries + 1 >= open_->tries);
  return Make(run, final ? Advance::What::kRecord : Advance::What::kBackOff,
              {EntryKind::kStepFailed, open_->name, ErrorText(error), open_->has_undo});
}

Advance Replay::Park(const RunState& run, const std::string& why) const {
  return Make(run, open_ ? Advance::What::kParkInStep : Advance::What::kPark,
              {.name = open_ ? open_->name : "",
               .value = ErrorText(why),
               .has_undo = open_ && open_->has_undo});
}

Advance Replay::Mismatch(const RunState& run, const std::string& code) const {
  const JournalEntry* next = Next(run);
  std::string has = next != nullptr ? NameOf(next->kind) : "a failed try of";
  const std::string& name = next != nullptr ? next->name : run.open.name;
  if (!name.empty()) absl::StrAppend(&has, " '", name, "'");
  return Park(run, absl::StrCat("the code has changed: at index ", position_, " the journal has ",
                                has, ", but the code ", code,
                                "; retry once all workers have the code that wrote the journal, "
                                "and give incompatible code a new name"));
}

}  // namespace vlog::flow

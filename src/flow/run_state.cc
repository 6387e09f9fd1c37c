#include "flow/run_state.h"

#include <array>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "base/json_text.h"
#include "base/user_text.h"

namespace vlog::flow {
namespace {

constexpr std::array kStatusNames = {"ready",  "running", "sleeping", "waiting",  "retrying",
                                     "parked", "done",    "failed",   "cancelled"};
constexpr std::array kEntryNames = {"step",    "failed-step", "timer",  "signal",
                                    "timeout", "fail",        "cancel", "undo"};

void AddDetails(const RunState& run, JsonObject* json) {
  JsonArray journal;
  for (const JournalEntry& entry : run.journal) {
    JsonObject one;
    one.Text("kind", NameOf(entry.kind)).Text("name", entry.name).Text("value", entry.value);
    journal.Raw(one.Finish());
  }
  JsonArray inbox;
  for (const Signal& signal : run.inbox) {
    inbox.Raw(JsonObject().Text("name", signal.name).Text("value", signal.value).Finish());
  }
  json->Text("input", run.input)
      .Text("result", run.status == RunStatus::kDone ? run.result : std::string_view())
      .Text("key_prefix", run.Key(0).substr(0, run.Key(0).size() - 1))
      .Raw("journal", journal.Finish())
      .Raw("inbox", inbox.Finish());
}

}  // namespace

const char* NameOf(RunStatus status) { return kStatusNames.at(static_cast<size_t>(status)); }
const char* NameOf(EntryKind kind) { return kEntryNames.at(static_cast<size_t>(kind)); }

StatusOr<RunStatus> ParseRunStatus(std::string_view name) {
  for (size_t i = 0; i < kStatusNames.size(); ++i) {
    if (name == kStatusNames[i]) return static_cast<RunStatus>(i);
  }
  return absl::InvalidArgumentError(absl::StrCat("there is no status '", Printable(name),
                                                 "'; use one of ",
                                                 absl::StrJoin(kStatusNames, ", ")));
}

// The nonce keeps the keys of other logs apart, and of LSNs that a restore gives out again.
std::string RunState::Key(size_t index) const {
  return absl::StrFormat("%016x-%d-%d", nonce, start.value(), index);
}

std::string RunJson(const RunInfo& run, bool details) {
  const RunState& state = run.state;
  JsonObject json;
  json.Text("id", state.id)
      .Text("workflow", state.workflow)
      .Text("status", NameOf(state.status))
      .Bool("compensating", state.compensates() && !state.finished())
      .Text("at", state.open.name)
      .Number("tries", state.open.tries)
      .Text("reason", run.reason)
      .Text("worker", run.worker)
      .Number("started_millis", static_cast<uint64_t>(state.started.unix_millis))
      .Raw("wake_millis", state.wake == kNever ? "null" : absl::StrCat(state.wake.unix_millis));
  if (details) AddDetails(state, &json);
  return json.Finish();
}

std::string RunsJson(const std::vector<RunInfo>& runs) {
  JsonArray json;
  for (const RunInfo& run : runs) json.Raw(RunJson(run, /*details=*/false));
  return json.Finish();
}

Status CheckName(const char* what, std::string_view name) {
  if (!name.empty() && name.size() <= kMaxNameBytes && Printable(name) == name) return {};
  return absl::InvalidArgumentError(absl::StrCat(
      what, " must be 1 to ", kMaxNameBytes, " bytes of UTF-8 text without control characters"));
}

Status CheckValue(const char* what, std::string_view value) {
  if (value.size() <= kMaxValueBytes) return {};
  return absl::InvalidArgumentError(
      absl::StrCat(what, " has ", value.size(), " bytes, and the limit is ", kMaxValueBytes,
                   "; store the data elsewhere and pass a reference"));
}

}  // namespace vlog::flow

#include "sim/runner/timeline.h"

#include <chrono>
#include <deque>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_replace.h"
#include "base/coding.h"
#include "env/real/child_runs.h"

namespace vlog::testing {
namespace {

constexpr size_t kShownFaults = 200;
constexpr size_t kShownNotes = 20;
constexpr size_t kShownLineBytes = 300;

void SendToTimeline(bool is_fault, const std::string& line) {
  std::string bytes;
  PutFixed(&bytes, static_cast<uint8_t>(is_fault));
  PutString(&bytes, line.size() > kShownLineBytes ? line.substr(0, kShownLineBytes) + "..." : line);
  env::ChildRuns::Note(bytes);
}

// The last lines of one sort.
struct TimelinePart {
  void Add(std::string_view line) {
    ++count;
    lines.emplace_back(line);
    if (lines.size() > most) lines.pop_front();
  }
  [[nodiscard]] std::string Text() const {
    if (count == 0) return absl::StrCat("\n    There are no ", name, ".");
    std::string text = count > most ? absl::StrCat("\n    The last ", most, " of ", count, " ")
                                    : std::string("\n    The ");
    absl::StrAppend(&text, name, ":");
    for (const std::string& line : lines)
      absl::StrAppend(&text, "\n      ", absl::StrReplaceAll(line, {{"\n", "\\n"}}));
    return text;
  }

  const char* name;
  size_t most;
  size_t count = 0;
  std::deque<std::string> lines = {};
};

}  // namespace

std::string MomentText(Duration since_start) {
  return absl::StrFormat("%.3f s", std::chrono::duration<double>(since_start).count());
}

void AddFaultToTimeline(Duration since_start, const std::string& fault) {
  SendToTimeline(/*is_fault=*/true, absl::StrCat(MomentText(since_start), " ", fault));
}

void AddNoteToTimeline(const std::string& line) { SendToTimeline(/*is_fault=*/false, line); }

std::string TimelineText(std::string_view sent) {
  TimelinePart faults{"faults", kShownFaults};
  TimelinePart notes{"notes", kShownNotes};
  for (Decoder in(sent); in.ok() && in.remaining() > 0;) {
    TimelinePart& part = in.Fixed<uint8_t>() != 0 ? faults : notes;
    const std::string_view line = in.String();
    if (in.ok()) part.Add(line);
  }
  return faults.Text() + notes.Text();
}

}  // namespace vlog::testing

#include "sim/runner/machine_trials.h"

#include <algorithm>
#include <array>

#include "absl/strings/str_cat.h"
#include "base/coding.h"
#include "env/real/child_runs.h"
#include "env/real/shifted_clock.h"
#include "sim/runner/seed_runs.h"
#include "sim/workloads/machine_driver.h"

namespace vlog::testing {
namespace {

// By Pass.
constexpr std::array<const char*, 5> kPassTexts = {
    "in a new process with another date", "in a second machine of one process",
    "when queries run between the commands", "with restarts from snapshots",
    "with a store that is reopened"};
constexpr Duration kShortStuckLimit = std::chrono::milliseconds(500);

// How a new process gets to the present machine.
struct MachineOrigin {
  uint64_t number = 0;
  const char* directory = "";
};
MachineOrigin machine_origin;

std::string ReplayInChild(const SimMachine& machine, const MachineScript& script, Pass pass) {
  uint64_t calls = 0;
  const Transcript transcript =
      ReplayMachine(machine, script, pass,
                    [&calls](const std::string& what) { env::ChildRuns::Beat(++calls, what); });
  std::string out;
  PutString(&out, transcript.rule);
  PutString(&out, transcript.why);
  for (const auto& [what, value] : transcript.seen) {
    PutString(&out, what);
    PutString(&out, value);
  }
  return out;
}

// Without a pass, it is the plain one in a fork.
Transcript RunPass(const SimMachine& machine, const MachineScript& script, std::optional<Pass> pass,
                   bool hung, std::string* output) {
  env::ChildRuns children(kRunLimit, hung ? kShortStuckLimit : kStuckLimit);
  if (pass) {
    std::string input;
    PutFixed(&input, machine_origin.number);
    input += static_cast<char>(*pass);
    for (const RecordedEntry& entry : script) PutEntry(&input, entry);
    children.StartAnew(0, input, machine_origin.directory,
                       {{env::kShiftClock, "1"}, {"TZ", "VLOG-9:17"}});
  } else {
    children.Start(0, [&] { return ReplayInChild(machine, script, Pass::kPlain); });
  }
  const env::ChildRuns::Ended ended = children.Await();
  *output = ended.output;
  if (!ended.whole && ended.doing.empty())
    return {
        "the replay failed",
        "the program " + ended.how +
            " when it was started again with the same arguments; it must reach SimulateMachine()"};
  if (!ended.whole)
    return {ended.stuck ? kNoProgress : kCrash, "the process " + ended.how + " in " + ended.doing};
  Decoder in(ended.result);
  Transcript transcript{std::string(in.String()), std::string(in.String())};
  while (in.ok() && in.remaining() > 0) {
    const std::string_view what = in.String();
    transcript.seen.emplace_back(what, in.String());
  }
  return transcript;
}

std::optional<MachineFinding> TryPasses(const SimMachine& machine, const MachineScript& script,
                                        const std::vector<Pass>& passes, bool hung) {
  std::string output;
  const Transcript plain = RunPass(machine, script, std::nullopt, hung, &output);
  if (!plain.rule.empty())
    return MachineFinding{script, Pass::kPlain, plain.rule, plain.why, output};
  for (Pass pass : passes) {
    if (pass == Pass::kQueries && !machine.query) continue;
    Transcript other = RunPass(machine, script, pass, hung, &output);
    const char* how = kPassTexts.at(static_cast<size_t>(pass));
    absl::StrAppend(&other.why, " (", how, ")");
    other.CompareWith(plain, pass, how);
    if (!other.rule.empty()) return MachineFinding{script, pass, other.rule, other.why, output};
  }
  return std::nullopt;
}

}  // namespace

std::optional<MachineFinding> TryMachine(const SimMachine& machine, const MachineScript& script,
                                         bool hung) {
  return TryPasses(machine, script,
                   {Pass::kPlain, Pass::kTwice, Pass::kQueries, Pass::kRestarts, Pass::kStore},
                   hung);
}

MachineFinding ShrinkCommands(const SimMachine& machine, MachineFinding finding,
                              Duration patience) {
  constexpr size_t kMostForPairs = 16;
  const Instant deadline = env::ProgramTime() + patience;
  auto drop = [&](auto is_dropped) {
    if (env::ProgramTime() >= deadline) return false;
    MachineScript fewer;
    for (size_t i = 0; i < finding.script.size(); ++i) {
      if (!is_dropped(i)) fewer.push_back(finding.script[i]);
    }
    std::optional<MachineFinding> found =
        TryPasses(machine, fewer, {finding.pass}, finding.rule == kNoProgress);
    if (!found || found->rule != finding.rule) return false;
    finding = *std::move(found);
    return true;
  };
  for (size_t before = 0; std::exchange(before, finding.script.size()) != finding.script.size();) {
    for (size_t chunk = (before + 1) / 2; chunk > 0; chunk /= 2) {
      for (size_t end = finding.script.size(); end > 0; end -= std::min(end, chunk))
        drop([end, chunk](size_t i) { return i < end && i + chunk >= end; });
    }
    // Two commands that undo each other can only go together.
    for (size_t b = 1; before <= kMostForPairs && b < finding.script.size(); ++b) {
      for (size_t a = 0; a < b && !drop([a, b](size_t i) { return i == a || i == b; });) ++a;
    }
  }
  return finding;
}

std::string FindingText(const MachineFinding& finding) {
  constexpr size_t kMostCommandBytes = 1000;
  std::string text =
      absl::StrCat("  Without a cluster, the machine fails after ", finding.script.size(),
                   finding.script.size() == 1 ? " entry" : " entries", ":\n\n");
  for (const RecordedEntry& entry : finding.script) {
    absl::StrAppend(&text, "    LSN ", entry.lsn.value(), ", time ", entry.time.unix_millis, ": ",
                    entry.command ? QuotedBytes(*entry.command, kMostCommandBytes) : "a tick",
                    "\n");
  }
  absl::StrAppend(&text, "\n    ", finding.rule, ": ", finding.why, "\n\n");
  if (finding.output.empty()) return text;
  return absl::StrCat(text, "  The output of that process:\n", OutputText(finding.output), "\n\n");
}

bool ServeMachineTrial(const SimMachine& machine, const char* start_directory) {
  machine_origin = {machine_origin.number + 1, start_directory};
  const std::optional<std::string> input = env::ChildRuns::InputOfNewProcess();
  if (!input) return false;
  Decoder in(*input);
  if (in.Fixed<uint64_t>() != machine_origin.number) return true;
  const auto pass = static_cast<Pass>(in.Fixed<uint8_t>());
  env::ChildRuns::Answer(ReplayInChild(machine, DecodeScript(in.Raw(in.remaining())), pass));
}

}  // namespace vlog::testing

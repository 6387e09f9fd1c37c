#include "sim/runner/enumeration.h"

#include <algorithm>
#include <cstdio>
#include <optional>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "env/real/child_runs.h"
#include "registry/lookup.h"
#include "sim/runner/cells.h"
#include "sim/runner/experiment.h"
#include "sim/runner/play_result.h"
#include "sim/runner/seed_runs.h"
#include "sim/scenario/parse.h"

namespace vlog::testing {
namespace {

// The delays are fixed, so a seed decides little.
constexpr uint64_t kCellSeed = 1;

RunReport RunCell(const std::string& text, const RunOptions& options) {
  const StatusOr<scenario::Scenario> parsed = scenario::ParseScenario(text, "the cell");
  if (parsed.ok()) return RunExperiment(*parsed, kCellSeed, options);
  RunReport report;
  report.Fail("the scenario", Message(parsed.status()));
  return report;
}

// Creates the log, to learn which nodes it needs. None: the type does not offer this quorum.
std::optional<CellLog> FindLog(const LabKinds& kinds, CellLog log, uint32_t quorum) {
  RunOptions options{kinds};
  options.started = [&log](const loglets::Needs& needs) { log.needs = needs; };
  RunCell(CellSettings(log) + "1ms end\n", options);
  const bool fits = log.needs.replica_count() == log.nodes && log.needs.promised() == quorum;
  return fits ? std::optional(log) : std::nullopt;
}

std::vector<Cell> CellsOfType(const LabKinds& kinds, const std::string& kind,
                              const std::vector<uint32_t>& sizes) {
  std::vector<Cell> cells;
  for (const uint32_t nodes : sizes) {
    for (uint32_t quorum = 1; quorum <= nodes; ++quorum) {
      CellLog wanted{kind, nodes, absl::StrCat(quorum, "/", nodes), {}, !registry::IsBuiltIn(kind)};
      std::optional<CellLog> log = FindLog(kinds, wanted, quorum);
      // This is how an in-sync set is told to keep all its members.
      absl::StrAppend(&wanted.replication, ", least copies ", quorum);
      if (!log && quorum == nodes) log = FindLog(kinds, wanted, quorum);
      if (!log) continue;
      for (Cell& cell : CellsOf(*log)) cells.push_back(std::move(cell));
    }
  }
  return cells;
}

void TellFailure(const Cell& cell, const RunReport& report) {
  std::printf("%s: FAILED: %s: %s\n  To repeat it, run this scenario with --seed %d:\n    %s\n",
              cell.name.c_str(), report.rule.c_str(), report.why.c_str(), int{kCellSeed},
              absl::StrReplaceAll(cell.text, {{"\n", "\n    "}}).c_str());
}

}  // namespace

StatusOr<int> Enumerate(const LabKinds& kinds, const std::vector<uint32_t>& sizes, int jobs) {
  constexpr int kUnexpected = 1;
  constexpr int kPromiseBroken = 4;
  const RunOptions options{.kinds = kinds, .traffic = false};
  int code = 0;
  size_t total = 0;
  for (const std::string& kind : server::NamesOf(kinds.hosted())) {
    if (!kinds.loglet.empty() && kind != kinds.loglet) continue;
    const std::vector<Cell> cells = CellsOfType(kinds, kind, sizes);
    total += cells.size();
    uint64_t next = 0;
    size_t failed = 0;
    SeedRuns(options, jobs > 0 ? jobs : env::Processors())
        .Run([&](uint64_t number) { return RunCell(cells[number].text, options); },
             [&] { return next < cells.size() ? std::optional(next++) : std::nullopt; },
             [&](uint64_t number, const RunReport& report) {
               if (report.ok()) return true;
               ++failed;
               code = std::max(code, IsExpectation(report.rule) ? kUnexpected : kPromiseBroken);
               TellFailure(cells[number], report);
               return true;
             });
    if (cells.empty()) {
      std::printf("%s: skipped, because it has no log with a quorum of replicas\n", kind.c_str());
    } else {
      std::printf("%s: %zu of %zu cells passed\n", kind.c_str(), cells.size() - failed,
                  cells.size());
    }
    std::fflush(stdout);
  }
  if (total > 0) return code;
  return absl::InvalidArgumentError(
      "nothing was checked: --enumerate needs a loglet type that accepts a replication W/N and "
      "reports its replicas in NeedsOf()");
}

}  // namespace vlog::testing

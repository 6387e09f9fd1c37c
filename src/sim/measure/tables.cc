#include "sim/measure/tables.h"

#include <algorithm>
#include <cmath>
#include <map>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "sim/measure/latency.h"

namespace vlog::measure {
namespace {

using Row = std::vector<std::string>;
// The rows of one run, each with its name and its values.
using RunRows = std::vector<std::pair<std::string, std::vector<double>>>;

// With three digits, or all that a whole number has.
std::string Rounded(double value) {
  return absl::StrFormat("%.*f",
                         value >= 100 || value == std::floor(value) ? 0
                         : value >= 10                              ? 1
                                                                    : 2,
                         value);
}

// "median (lowest..highest)". REQUIRES: there are values.
std::string Distribution(std::vector<double> values) {
  std::ranges::sort(values);
  std::string median = Rounded((values[(values.size() - 1) / 2] + values[values.size() / 2]) / 2);
  if (Rounded(values.front()) == Rounded(values.back())) return median;
  return absl::StrCat(median, " (", Rounded(values.front()), "..", Rounded(values.back()), ")");
}

// "" if there is only the heading.
std::string Aligned(const std::vector<Row>& rows) {
  if (rows.size() < 2) return "";
  std::vector<size_t> widths(rows.front().size());
  for (const Row& row : rows) {
    for (size_t i = 0; i < row.size(); ++i) widths[i] = std::max(widths[i], row[i].size());
  }
  std::string text = "\n";
  for (const Row& row : rows) {
    for (size_t i = 0; i < row.size(); ++i) {
      text += "  " + row[i] + std::string(i + 1 < row.size() ? widths[i] - row[i].size() : 0, ' ');
    }
    text += "\n";
  }
  return text;
}

// Rows that have a name show it after the variant's.
std::string TableOf(const ComparedFile& file, Row heading,
                    const std::function<RunRows(const ComparedRun&)>& rows_of) {
  std::vector<Row> rows = {std::move(heading)};
  for (const Variant& variant : file.variants) {
    Row names;
    std::map<std::string, std::vector<std::vector<double>>> cells;
    for (const ComparedRun& run : variant.runs) {
      for (const auto& [name, values] : rows_of(run)) {
        auto [row, added] = cells.try_emplace(name, values.size());
        if (added) names.push_back(name);
        for (size_t i = 0; i < values.size(); ++i) row->second[i].push_back(values[i]);
      }
    }
    for (const std::string& name : names) {
      Row& row = rows.emplace_back(1, name == names.front() ? variant.Label() : "");
      if (!name.empty()) row.push_back(name);
      for (const std::vector<double>& values : cells[name]) row.push_back(Distribution(values));
    }
  }
  return Aligned(rows);
}

bool HoldsForAllRuns(const ComparedFile& file,
                     const std::function<bool(const ComparedRun&)>& holds) {
  return std::ranges::all_of(file.variants, [&holds](const Variant& each) {
    return std::ranges::all_of(each.runs, holds);
  });
}

std::string ColumnTable(const ComparedFile& file, bool of_load) {
  std::vector<Column> columns = Columns();
  std::erase_if(columns, [&](const Column& column) {
    return column.heading.empty() || column.of_load != of_load ||
           !HoldsForAllRuns(
               file, [&column](const ComparedRun& run) { return column.value(run).has_value(); });
  });
  Row heading = {"median (lowest..highest)"};
  for (const Column& column : columns) heading.push_back(column.heading);
  return TableOf(file, heading, [&columns](const ComparedRun& run) {
    RunRows rows(1);
    for (const Column& column : columns) rows[0].second.push_back(column.value(run).value_or(0));
    return rows;
  });
}

RunRows OperationRows(const ComparedRun& run) {
  RunRows rows;
  for (const OperationFigures& operation : run.figures.operations) {
    for (const Slice& row : operation.Rows()) {
      if (row.due + row.answered == 0) continue;
      rows.push_back(
          {row.name,
           {static_cast<double>(row.due), static_cast<double>(row.unanswered), row.rate(),
            Millis(row.latency[0]), Millis(row.latency[2]), Millis(row.latency.back())}});
    }
  }
  return rows;
}

// A line for each variant with runs that are `affected`.
std::string Notes(const ComparedFile& file, const char* what,
                  const std::function<bool(const Figures&)>& affected) {
  std::string text;
  for (const Variant& variant : file.variants) {
    const auto count = std::ranges::count_if(variant.runs, affected, &ComparedRun::figures);
    if (count == 0) continue;
    absl::StrAppend(&text, text.empty() ? "\n  " : "  ", variant.Label(), ", ", count, " of ",
                    variant.runs.size(), " runs: ", what, "\n");
  }
  return text;
}

// Where a variant has run differently from what its text suggests.
std::string Deviations(const ComparedFile& file, bool detailed) {
  std::string text;
  for (const Variant& variant : file.variants) {
    EventCounts sum;
    trace::EventTotals totals;
    std::string example;
    for (const ComparedRun& run : variant.runs) {
      if (example.empty()) example = run.figures.failed_event;
      totals.Add(run.figures.totals);
      sum.due += run.figures.events.due;
      sum.failed += run.figures.events.failed;
      sum.unstarted += run.figures.events.unstarted;
      sum.skipped += run.figures.events.skipped;
      sum.late += run.figures.events.late;
    }
    // The simulator's summary has these counts.
    if (!file.simulated && totals.faults + totals.swaps + totals.failovers + totals.elections > 0)
      absl::StrAppend(&text, "  ", variant.Label(), ", all runs: ", totals.Text(), ".\n");
    if (!sum.Text().empty())
      absl::StrAppend(&text, "  ", variant.Label(), ", all runs: ", sum.Text(), ".\n");
    const auto failed = std::ranges::count(variant.runs, false, &ComparedRun::ok);
    if (failed > 0 && !file.simulated)
      absl::StrAppend(&text, "  ", variant.Label(), ": ", failed, " of ", variant.runs.size(),
                      " runs FAILED.\n");
    if (!example.empty()) absl::StrAppend(&text, "    ", example, "\n");
    const Replication log =
        variant.runs.empty() ? Replication() : variant.runs[0].figures.replication;
    if ((detailed || file.variants.size() > 1) && log.replicas > 0 && log.replicas < log.nodes)
      absl::StrAppend(&text, "  ", variant.Label(), ": the log began with ", log.replicas,
                      " replicas among ", log.nodes, " nodes, and a write quorum of ",
                      log.write_quorum, ".\n");
  }
  return text.empty() ? text : "\n" + text;
}

bool HasUnanswered(const Figures& figures) {
  return std::ranges::any_of(figures.operations, [](const OperationFigures& each) {
    return each.operation < Operation::kSwap && each.all.unanswered > 0;
  });
}

}  // namespace

std::string Tables(const ComparedFile& file, bool detailed) {
  std::string text = ColumnTable(file, /*of_load=*/false);
  if (detailed) text += ColumnTable(file, /*of_load=*/true);
  if (detailed && !HoldsForAllRuns(file, [](const ComparedRun& run) {
        return run.figures.operations.size() == 1 && OperationRows(run).size() <= 1 &&
               !HasUnanswered(run.figures);
      })) {
    text += TableOf(file,
                    {"median (lowest..highest)", "operation", "due", "unanswered", "answers/s",
                     "p50 ms", "p99 ms", "max ms"},
                    OperationRows);
  }
  return text + Deviations(file, detailed) +
         Notes(file, "some operations got no answer, so the latencies are lower bounds.",
               HasUnanswered) +
         Notes(file, "the rate was not reached, so the latencies grow with the length of the run.",
               [](const Figures& figures) { return !figures.rate_reached(); }) +
         Notes(file, "the load generator itself was late, so the latencies are too high.",
               [](const Figures& figures) { return Millis(figures.generator_late) > kLateMillis; });
}

std::string HostTable(const ComparedFile& file) {
  auto rows_of = [](const ComparedRun& run) {
    const Slice& all = run.figures.writes().all;
    RunRows rows;
    for (const HostBytes& host : run.figures.hosts) {
      rows.push_back(
          {host.host,
           {all.PerSecond(host.sent) / 1000, all.PerSecond(host.received) / 1000,
            all.PerSecond(host.written) / 1000, static_cast<double>(host.queued) / 1000}});
    }
    return rows;
  };
  return TableOf(file, {"kB/s", "host", "sent", "received", "written to disk", "peak queued kB"},
                 rows_of);
}

}  // namespace vlog::measure

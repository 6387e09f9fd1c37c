// vlog check: judges a history file (docs/reference/history.md).
#include <algorithm>
#include <cerrno>
#include <cstring>
#include <fstream>
#include <functional>

#include "base/user_text.h"
#include "commands.h"
#include "exit_code.h"
#include "sim/checker/checker.h"
#include "sim/checker/history_format.h"

namespace vlog::cli {
namespace {

using Visit = std::function<Status(const std::string& line, uint64_t number, bool whole)>;

constexpr size_t kMostLineBytes = 256 << 20;

// As std::getline(), but stops soon after kMostLineBytes.
bool ReadLine(std::istream& file, std::string* line) {
  line->clear();
  char piece[4096];
  while (line->size() <= kMostLineBytes) {
    file.getline(piece, sizeof piece);
    line->append(piece, static_cast<size_t>(file.gcount()) - (file.good() ? 1 : 0));
    if (file.good()) return true;
    if (file.eof() || file.bad()) return !line->empty();
    file.clear();
  }
  return true;
}

// Visits each line; `whole` is false for a last one without newline.
Status ForEachLine(const std::string& path, const Visit& visit) {
  std::ifstream file(path, std::ios::binary);
  std::string line;
  if (!file || file.peek() == std::ifstream::traits_type::eof()) {
    if (file.eof())
      return absl::InvalidArgumentError(path + " is empty: there is nothing to check");
    return absl::InvalidArgumentError("cannot read " + path + ": " + std::strerror(errno));
  }
  for (uint64_t number = 1; ReadLine(file, &line); ++number) {
    if (line.size() > kMostLineBytes) {
      return absl::InvalidArgumentError(
          absl::StrCat("line ", number, " of ", path, " is longer than the limit of 256 MiB"));
    }
    Status visited = number == 1 ? StripByteOrderMark(path, &line) : absl::OkStatus();
    if (line.ends_with('\r')) line.pop_back();
    if (visited.ok()) visited = visit(line, number, !file.eof());
    VLOG_RETURN_IF_ERROR(visited);
  }
  return absl::OkStatus();
}

Status Feed(const std::string& path, checker::Checker* checker) {
  checker::EventParser parser;
  checker::Event event;
  uint64_t events = 0;
  Status fed =
      ForEachLine(path, [&](const std::string& line, uint64_t number, bool whole) -> Status {
        if (line.find_first_not_of(" \t\r") == line.npos) return absl::OkStatus();
        Status parsed = parser.Parse(line, number, event);
        if (!parsed.ok() && !whole) {
          if (events == 0) {
            return absl::InvalidArgumentError(path +
                                              " has no complete event: its only line is cut off");
          }
          // Its writer died: an operation that never completes has an unknown outcome.
          Say(absl::StrCat("line ", number, " is cut off and ignored"));
          return absl::OkStatus();
        }
        VLOG_RETURN_IF_ERROR(parsed);
        checker->Add(event);
        ++events;
        return absl::OkStatus();
      });
  if (fed.ok() && events == 0) {
    return absl::InvalidArgumentError(path + " has no events: there is nothing to check");
  }
  return fed;
}

void PrintViolation(const std::string& path, const checker::Report& report, Output& out) {
  out.Line("violation: " + report.violation);
  if (!report.log.empty()) out.Line("log: " + report.log);
  out.Line(report.explanation);
  Status shown = ForEachLine(path, [&](const std::string& line, uint64_t number, bool) -> Status {
    if (std::binary_search(report.lines.begin(), report.lines.end(), number)) {
      out.Line(absl::StrCat("line ", number, ": ", line));
    }
    return absl::OkStatus();
  });
  if (!shown.ok()) Say(Message(shown));
}

std::string CountsLine(const checker::Counts& counts) {
  return absl::StrCat("ok: ", counts.events, " events of ", counts.logs, " logs, ",
                      counts.acked_appends, " appends acknowledged (", counts.acked_records,
                      " records), ", counts.failed_appends, " failed, ", counts.unknown_appends,
                      " unknown, ", counts.reads, " reads (", counts.records_read, " records, ",
                      counts.gaps, " gaps), ", counts.tails, " tail checks, ", counts.trims,
                      " trims, ", counts.chain_changes, " chain changes");
}

std::string CountsJson(const checker::Counts& counts) {
  JsonObject json;
  json.Number("events", counts.events).Number("logs", counts.logs);
  json.Number("acked_appends", counts.acked_appends).Number("acked_records", counts.acked_records);
  json.Number("failed_appends", counts.failed_appends);
  json.Number("unknown_appends", counts.unknown_appends).Number("reads", counts.reads);
  json.Number("records_read", counts.records_read).Number("gaps", counts.gaps);
  json.Number("tails", counts.tails).Number("trims", counts.trims);
  json.Number("chain_changes", counts.chain_changes);
  return json.Finish();
}

std::string ReportJson(const checker::Report& report) {
  JsonArray lines;
  for (uint64_t line : report.lines) lines.Raw(std::to_string(line));
  JsonObject json;
  json.Bool("ok", report.ok).Text("violation", report.violation).Text("log", report.log);
  json.Text("explanation", report.explanation).Raw("lines", lines.Finish());
  json.Raw("counts", CountsJson(report.counts));
  return json.Finish();
}

}  // namespace

int Check(Shell& shell, const CheckArguments& arguments) {
  BlameInputIfOutOfMemory();
  checker::Options options;
  options.allow_data_loss = arguments.allow_data_loss;
  checker::Checker checker(options);
  Status fed = Feed(arguments.history, &checker);
  if (!fed.ok()) return Fail(fed);
  const checker::Report& report = checker.Finish();
  if (shell.json()) {
    shell.out().Line(ReportJson(report));
  } else if (report.ok) {
    shell.out().Line(CountsLine(report.counts));
  } else {
    PrintViolation(arguments.history, report, shell.out());
  }
  shell.out().Flush();
  if (report.ok) return kDone;
  return report.violation == checker::violation::kMalformed ? kUsage : kDamage;
}

}  // namespace vlog::cli

// vlog report: draws what a run measured as a page (docs/experiment/report.md).
#include "vlog/report/page.h"

#include <absl/strings/str_cat.h>
#include <filesystem>

#include "commands.h"
#include "exit_code.h"
#include "vlog/report/comparison_file.h"
#include "vlog/report/trace_file.h"
#include "vlog/report/whole_file.h"

namespace vlog::cli {
namespace {

namespace fs = std::filesystem;

constexpr char kNextStep[] =
    "create the input with 'vlog bench --json RUN.json' or 'vlog demo FILE --keep DIR'";

// A run and the files that it came from.
struct ReportInput {
  report::RunFile run;
  std::vector<std::string> files;
};

StatusOr<ReportInput> ReadRunFile(const std::string& path) {
  std::error_code error;
  bool folder = fs::is_directory(path, error);
  std::string file = folder ? path + "/summary.json" : path;
  std::vector<std::string> files = {file};
  StatusOr<std::string> text = report::ReadWholeFile(file);
  VLOG_RETURN_IF_ERROR(text);
  std::string chain;
  std::string chain_file = path + "/chain.json";
  if (folder && fs::exists(chain_file, error)) {
    files.push_back(chain_file);
    StatusOr<std::string> read = report::ReadWholeFile(chain_file);
    VLOG_RETURN_IF_ERROR(read);
    chain = *std::move(read);
  }
  StatusOr<report::RunFile> run = report::RunFile::Parse(*text, chain);
  if (!run.ok()) return Annotate(run.status(), "cannot use " + file);
  return ReportInput{*std::move(run), std::move(files)};
}

// Beside the run; "" if it came through a pipe.
std::string DefaultOutput(const std::string& run) {
  std::error_code error;
  if (fs::is_directory(run, error)) return (fs::path(run) / "report.html").string();
  if (!fs::is_regular_file(run, error)) return "";
  return fs::path(run).replace_extension(".html").string();
}

Status CheckOutput(const std::string& output, const std::vector<std::string>& files) {
  for (const std::string& file : files) {
    std::error_code error;
    if (!fs::equivalent(output, file, error)) continue;
    return absl::InvalidArgumentError("the report would overwrite " + file +
                                      ", which is its input; name another file with -o");
  }
  return absl::OkStatus();
}

// `files`: that it is made from.
int WritePage(Shell& shell, const ReportArguments& arguments, const std::string& page,
              const std::vector<std::string>& files) {
  if (arguments.output == "-") {
    shell.out().Write(page);
    shell.out().Flush();
    return shell.out().status().ok() ? kDone : kNotDone;
  }
  std::string output = arguments.output.empty() ? DefaultOutput(arguments.run) : arguments.output;
  Status written = output.empty()
                       ? absl::InvalidArgumentError(
                             "cannot derive a file name for the report from the input's path")
                       : CheckOutput(output, files);
  if (written.ok()) written = report::WriteWholeFile(output, page);
  if (!written.ok()) return Fail(written, "choose the output file with -o FILE");
  shell.Answer(output, JsonObject().Text("page", output).Number("bytes", page.size()));
  shell.out().Flush();
  return kDone;
}

// An experiment of vlog-sim: the trace of one run, or the figures of many.
int DrawExperiment(Shell& shell, const ReportArguments& arguments, const std::string& text) {
  bool trace = report::IsTrace(text);
  StatusOr<std::string> page = trace ? report::TracePage(text) : report::ComparisonPage(text);
  if (page.ok() && !arguments.older.empty()) {
    page =
        absl::InvalidArgumentError("a trace or a set of runs cannot be compared with another file");
  }
  if (!page.ok()) {
    return Fail(Annotate(page.status(), "cannot use " + arguments.run),
                absl::StrCat("'vlog-sim SCENARIO ", trace ? "--json" : "--results",
                             " RUN.json' writes such a file"));
  }
  return WritePage(shell, arguments, *page, {arguments.run});
}

}  // namespace

int Report(Shell& shell, const ReportArguments& arguments) {
  BlameInputIfOutOfMemory();
  std::error_code error;
  if (fs::is_regular_file(arguments.run, error)) {
    StatusOr<std::string> text = report::ReadWholeFile(arguments.run);
    bool simulated = text.ok() && (report::IsTrace(*text) || report::IsComparison(*text));
    if (simulated) return DrawExperiment(shell, arguments, *text);
  }
  StatusOr<ReportInput> run = ReadRunFile(arguments.run);
  if (!run.ok()) return Fail(run.status(), kNextStep);
  std::vector<std::string> files = run->files;
  StatusOr<ReportInput> older = absl::NotFoundError("no older run was given for comparison");
  if (!arguments.older.empty()) {
    older = ReadRunFile(arguments.older);
    if (!older.ok()) return Fail(older.status(), kNextStep);
    files.insert(files.end(), older->files.begin(), older->files.end());
  }
  std::string page = report::ReportPage(run->run, older.ok() ? &older->run : nullptr);
  return WritePage(shell, arguments, page, files);
}

}  // namespace vlog::cli

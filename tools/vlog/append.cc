// vlog append: one record, or a stream of lines with thousands of appends outstanding.
#include "append_run.h"
#include "commands.h"
#include "exit_code.h"
#include "input.h"
#include "stop_signals/stop_signals.h"

namespace vlog::cli {
namespace {

// Known before the log is opened, so that a record that is too large creates no log.
Task<StatusOr<size_t>> MaxRecordBytes(Shell& shell) {
  if (!shell.on_cluster()) co_return kDefaultMaxRecordBytes;
  StatusOr<client::Cluster*> cluster = co_await shell.OpenCluster();
  VLOG_CO_RETURN_IF_ERROR(cluster);
  size_t told = (*cluster)->factory().record_limit();
  co_return told > 0 ? told : kDefaultMaxRecordBytes;
}

// A new log would have another tail than the expected one.
Shell::Access AccessFor(const AppendArguments& arguments) {
  return arguments.at > Lsn() ? Shell::Access::kWrite : Shell::Access::kAppend;
}

Task<StatusOr<std::string>> ReadWhole(Input& input, size_t most) {
  std::string whole;
  for (;;) {
    StatusOr<std::string> piece = co_await input.ReadSome();
    VLOG_CO_RETURN_IF_ERROR(piece);
    if (piece->empty()) co_return std::move(whole);
    whole += *piece;
    if (whole.size() > most) {
      co_return absl::InvalidArgumentError(
          absl::StrCat(input.name(), " exceeds the record size", " limit of ", most, " bytes"));
    }
  }
}

Task<int> AppendRecord(Shell& shell, std::string record, AppendArguments arguments) {
  StatusOr<size_t> most = co_await MaxRecordBytes(shell);
  if (!most.ok()) co_return Fail(most.status());
  if (record.size() > *most) {
    co_return Fail(
        absl::InvalidArgumentError(absl::StrCat("a record may have at most ", *most, " bytes")));
  }
  StatusOr<virtuallog::SharedLog*> log = co_await shell.OpenLog(AccessFor(arguments));
  if (!log.ok()) co_return Fail(log.status());
  AppendRun run(shell, **log, arguments.acks, arguments.at);
  tools::GracefulStop stop(shell.executor(), [&run] { run.Interrupt(); });
  co_await run.AppendOne(std::move(record));
  co_return run.Report();
}

Task<int> AppendLines(Shell& shell, std::unique_ptr<Input> input, AppendArguments arguments) {
  StatusOr<virtuallog::SharedLog*> log = co_await shell.OpenLog(AccessFor(arguments));
  if (!log.ok()) co_return Fail(log.status());
  LineReader lines(std::move(input), (*log)->max_record_bytes());
  AppendRun run(shell, **log, arguments.acks, arguments.at);
  tools::GracefulStop stop(shell.executor(), [&run, &lines] {
    run.Interrupt();
    lines.input().Cancel();
  });
  Status read = co_await run.AppendLines(lines);
  if (!read.ok() && !run.submitted_any()) {
    Fail(read);
    co_return kNotDone;
  }
  int code = run.Report();
  if (read.ok() || code != kDone) co_return code;
  Fail(read);
  Say("the records before this error were appended, as printed; nothing after it was");
  co_return kNotDone;
}

}  // namespace

Task<int> Append(Shell& shell, AppendArguments arguments) {
  if (arguments.source == AppendArguments::Source::kText) {
    co_return co_await AppendRecord(shell, arguments.text, arguments);
  }
  // Before the log is made, so that a wrong name leaves nothing behind.
  StatusOr<std::unique_ptr<Input>> input = Input::Open(shell.executor(), arguments.text);
  if (!input.ok()) co_return Fail(input.status());
  if (arguments.source == AppendArguments::Source::kLines) {
    co_return co_await AppendLines(shell, *std::move(input), arguments);
  }
  StatusOr<size_t> most = co_await MaxRecordBytes(shell);
  if (!most.ok()) co_return Fail(most.status());
  StatusOr<std::string> record = co_await ReadWhole(**input, *most);
  if (!record.ok()) co_return Fail(record.status());
  co_return co_await AppendRecord(shell, *std::move(record), arguments);
}

}  // namespace vlog::cli

// vlog read: a range of the log, or the log as it grows.
#include <algorithm>

#include "archive.h"
#include "chain_text.h"
#include "commands.h"
#include "exit_code.h"
#include "json_text.h"

namespace vlog::cli {
namespace {

// After so many retries the directory is opened again: its writer may have recycled what the view
// of it stood on.
constexpr int kRetriesBeforeReopen = 5;
// Without --follow, how long the next record may be out of reach.
constexpr Duration kPatience = std::chrono::seconds(3);

class ReadRun {
 public:
  ReadRun(Shell& shell, ReadArguments arguments) : shell_(shell), arguments_(arguments) {}

  Task<int> Run() {
    Status opened = co_await Open();
    if (!opened.ok()) co_return Fail(opened);
    Status ranged = co_await ChooseRange();
    if (!ranged.ok()) co_return Fail(ranged);
    Status read = co_await ReadRange();
    shell_.out().Flush();
    if (shell_.out().closed()) co_return kDone;
    if (absl::IsDataLoss(read) && HasCause(read, kCauseObjectStore)) {
      co_return FailInStore(read);
    }
    if (!read.ok()) co_return Fail(read);
    co_return gaps_ > 0 || shell_.damaged() ? kDamage : kDone;
  }

 private:
  Task<Status> Open() {
    StatusOr<virtuallog::SharedLog*> log = co_await shell_.OpenLog(Shell::Access::kRead);
    VLOG_CO_RETURN_IF_ERROR(log);
    log_ = *log;
    co_return absl::OkStatus();
  }

  Task<Status> ChooseRange() {
    StatusOr<Lsn> trim_point = co_await log_->TrimPoint();
    VLOG_CO_RETURN_IF_ERROR(trim_point);
    SayIfOld(*log_);
    if (arguments_.since) trim_point = co_await log_->LsnAt(*arguments_.since);
    VLOG_CO_RETURN_IF_ERROR(trim_point);
    if (arguments_.since && log_->known_chain()->keeping() == nullptr) {
      Say("without retention or an archive a log records only when its segments began, so --since "
          "may start much earlier");
    }
    StatusOr<Lsn> tail = co_await log_->CheckTail();
    // Too few copies answer to say where the log ends; what is known to be there can be read.
    if (absl::IsUnavailable(tail.status())) endless_ = tail.status();
    if (!tail.ok() && endless_.ok()) co_return tail.status();
    next_ = arguments_.from.value_or(*trim_point);
    if (arguments_.follow || !endless_.ok()) {
      to_ = arguments_.to.value_or(kMaxLsn);
      co_return absl::OkStatus();
    }
    to_ = std::min(arguments_.to.value_or(*tail), *tail);
    if (arguments_.to.value_or(*tail) > *tail || next_ > *tail) {
      Say(absl::StrCat("the log ends at ", tail->value(),
                       " now; reading stops there (--follow waits for more records)"));
    }
    co_return absl::OkStatus();
  }

  void BeginReading() {
    reader_ = log_->NewReader(next_);
    reader_->set_expected_end(to_);
  }

  Task<Status> ReadRange() {
    BeginReading();
    int retries = 0;
    env::Retry retry(log_->env());
    Instant since = shell_.scheduler().Now();
    while (next_ < to_ && shell_.out().status().ok()) {
      Instant until = arguments_.follow ? Instant::Max() : shell_.scheduler().Now() + kPatience;
      StatusOr<virtuallog::ReadItem> item = co_await reader_->Fetch(until);
      if (item.ok()) {
        Print(*item);
        next_ = reader_->position();
        retries = 0;
        retry.Reset();
        since = shell_.scheduler().Now();
        continue;
      }
      if (absl::IsDeadlineExceeded(item.status())) {
        if (!log_->DescribeRepairAt(next_).empty())
          co_return absl::UnavailableError(Message(item.status()));
        if (endless_.ok()) continue;
        co_return absl::UnavailableError(absl::StrCat("read up to ", next_.value(),
                                                      ", but cannot determine whether the log has ",
                                                      "more records: ", Message(endless_)));
      }
      if (absl::IsFailedPrecondition(item.status())) {
        Say(Message(item.status()) + "; all of it was read");
        break;
      }
      if (!absl::IsUnavailable(item.status())) co_return item.status();
      bool over = shell_.scheduler().Now() - since > kPatience;
      if (over && !arguments_.follow) co_return item.status();
      if (++retries % kRetriesBeforeReopen == 0 && !shell_.on_cluster()) {
        Status again = co_await Reopen();
        VLOG_CO_RETURN_IF_ERROR(again);
        retry = env::Retry(log_->env());
      }
      Status slept = co_await retry.Pause();
      VLOG_CO_RETURN_IF_ERROR(slept);
    }
    co_return absl::OkStatus();
  }

  Task<Status> Reopen() {
    reader_.reset();
    Status closed = co_await shell_.Close();
    VLOG_CO_RETURN_IF_ERROR(closed);
    Status opened = co_await Open();
    VLOG_CO_RETURN_IF_ERROR(opened);
    BeginReading();
    co_return absl::OkStatus();
  }

  void Print(const virtuallog::ReadItem& item) {
    for (const virtuallog::RecordRun& run : item.runs) {
      run.ForEach([this](Lsn lsn, std::string_view payload) {
        if (lsn < to_) PrintRecord(lsn, payload);
      });
    }
    if (item.gap) PrintGap(*item.gap);
    // Whoever follows wants to see it now.
    if (arguments_.follow) shell_.out().Flush();
  }

  void PrintRecord(Lsn lsn, std::string_view payload) {
    Output& out = shell_.out();
    switch (arguments_.format) {
      case ReadArguments::Format::kLines:
        out.Line(payload);
        break;
      case ReadArguments::Format::kJson:
        out.Line(RecordJson(lsn, payload));
        break;
      case ReadArguments::Format::kRaw:
        out.Write(payload);
        break;
    }
  }

  void PrintGap(const virtuallog::Gap& gap) {
    uint64_t end = std::min(gap.end, to_).value();
    bool trimmed = gap.why == virtuallog::Gap::Why::kTrimmed;
    ++gaps_;
    Say(absl::StrCat("the records [", gap.begin.value(), ", ", end, ") ",
                     trimmed               ? "are trimmed"
                     : shell_.on_cluster() ? "are lost: no replica can read them"
                                           : "are lost: the directory is damaged"));
    if (arguments_.format != ReadArguments::Format::kJson) return;
    shell_.out().Line(GapJson({gap.begin, Lsn(end), gap.why}));
  }

  Shell& shell_;
  ReadArguments arguments_;
  virtuallog::SharedLog* log_ = nullptr;
  std::unique_ptr<virtuallog::Reader> reader_;
  Lsn next_;
  Lsn to_;
  Status endless_;  // why nobody can say where the log ends; OK: `to_` is no higher
  uint64_t gaps_ = 0;
};

}  // namespace

Task<int> Read(Shell& shell, ReadArguments arguments) {
  ReadRun run(shell, arguments);
  co_return co_await run.Run();
}

}  // namespace vlog::cli

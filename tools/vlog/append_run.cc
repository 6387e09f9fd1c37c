#include "append_run.h"

#include <cstdlib>

#include "exit_code.h"

namespace vlog::cli {
namespace {

// What may be outstanding: enough to keep the disk busy, little enough to be no matter for memory.
constexpr uint64_t kMaxOutstanding = 32 * 1024;
constexpr size_t kMaxWaitingBytes = 8 << 20;
constexpr Duration kLookEvery = std::chrono::milliseconds(250);

}  // namespace

AppendRun::AppendRun(Shell& shell, virtuallog::SharedLog& log, bool acks, std::optional<Lsn> at)
    : shell_(shell),
      appender_(at ? log.NewAppenderAt(*at) : log.NewAppender()),
      acks_(acks),
      started_(shell.scheduler().Now()),
      room_(shell.scheduler()),
      ended_(shell.scheduler()),
      watch_(shell.scheduler()) {
  if (shell.on_cluster()) watch_.Spawn(Watch());
}

Task<void> AppendRun::AppendOne(std::string record) {
  Submit(record);
  co_await End();
}

Task<Status> AppendRun::AppendLines(LineReader& lines) {
  Status read;
  input_ = &lines.input();
  while (read.ok() && !stopping() && !lines.at_end()) {
    std::string_view line;
    while (HasRoom() && lines.Next(&line)) Submit(line);
    if (HasRoom()) {
      read = co_await lines.Fill();
    } else {
      // An error of the wait itself means that every open append ends with an answer of its own.
      Status waited = co_await room_.Wait();
      if (!waited.ok()) break;
    }
  }
  input_ = nullptr;
  co_await End();
  co_return absl::IsCancelled(read) ? absl::OkStatus() : read;
}

Task<void> AppendRun::End() {
  co_await appender_->Close();
  over_ = true;
  ended_.NotifyAll();
  co_await watch_.Join();
}

void AppendRun::Interrupt() {
  interrupted_ = true;
  last_news_ = shell_.scheduler().Now();
  room_.NotifyAll();
}

bool AppendRun::HasRoom() const {
  return !stopping() && outstanding() < kMaxOutstanding &&
         appender_->waiting_bytes() < kMaxWaitingBytes;
}

void AppendRun::Submit(std::string_view record) {
  if (outstanding() == 0) last_news_ = shell_.scheduler().Now();
  ++submitted_;
  appender_->Append(record, [this, bytes = record.size()](StatusOr<Lsn> result) {
    OnDone(std::move(result), bytes);
  });
}

void AppendRun::OnDone(StatusOr<Lsn> result, size_t bytes) {
  if (!result.ok()) {
    if (failed_++ == 0) failure_ = result.status();
    if (input_ != nullptr) std::exchange(input_, nullptr)->Cancel();
    if (absl::IsUnknown(result.status())) ++unknown_;
  } else {
    if (acked_++ == 0) first_ = *result;
    last_ = *result;
    bytes_ += bytes;
    std::string lsn = acks_ ? std::to_string(result->value()) : "";
    if (acks_) shell_.out().Line(shell_.json() ? "{\"lsn\":" + lsn + "}" : lsn);
  }
  WakeSoon();
}

// Once a turn of the loop, after all completions of a batch.
void AppendRun::WakeSoon() {
  if (wake_posted_) return;
  wake_posted_ = true;
  shell_.scheduler().Post([this] {
    wake_posted_ = false;
    if (acks_) shell_.out().Flush();
    Instant now = shell_.scheduler().Now();
    last_news_ = now;
    if (std::exchange(told_quiet_, false) && failed_ == 0) Say("the cluster is responding again");
    if (progress_.Due(now)) ShowProgress(now);
    room_.NotifyAll();
  });
}

void AppendRun::ShowProgress(Instant now) {
  double seconds = std::max(std::chrono::duration<double>(now - started_).count(), 1e-3);
  progress_.Show(absl::StrFormat("%s records, %s, %s records/s", Grouped(acked_), Megabytes(bytes_),
                                 Grouped(static_cast<uint64_t>(acked_ / seconds))));
}

Task<void> AppendRun::Watch() {
  while (!over_) {
    async::Scheduler& scheduler = shell_.scheduler();
    Status waited = co_await ended_.Wait(scheduler.Now() + kLookEvery);
    if (absl::IsCancelled(waited)) co_return;
    if (outstanding() > 0) Look(scheduler.Now());
  }
}

void AppendRun::Look(Instant now) {
  if (interrupted_ && now - last_news_ >= kPatience) {
    // No answer can be waited for, and closing the log would be one more.
    std::_Exit(ReportOpen());
  } else if (!interrupted_ && !told_quiet_ && now - last_news_ >= kQuiet) {
    told_quiet_ = true;
    progress_.Clear();
    Say(absl::StrCat("the cluster has not answered for ", kQuiet / std::chrono::seconds(1), " s; ",
                     outstanding(),
                     " records are waiting. 'vlog status' shows unreachable or overloaded nodes "
                     "and 'vlog access' rate ",
                     "limits; Ctrl-C stops and reports what was appended"));
  }
}

int AppendRun::Report() {
  progress_.Clear();
  if (acked_ > 0) {
    PrintRange();
  } else if (failed_ == 0 && !interrupted_) {
    Say("the input is empty; nothing was appended");
  }
  shell_.out().Flush();
  if (failed_ > 0) return ReportFailure();
  if (interrupted_) {
    Say(absl::StrCat("interrupted; ", Done()));
    return kInterrupted;
  }
  return shell_.out().closed() ? kOutputClosed : kDone;
}

void AppendRun::PrintRange() {
  JsonObject json;
  json.Number("first", first_.value()).Number("last", last_.value()).Number("records", acked_);
  shell_.Answer(absl::StrCat(first_.value(), " ", last_.value()), json);
}

std::string AppendRun::Done() const {
  if (acked_ == 0) return "no record was acknowledged";
  return absl::StrCat(acked_, " records are appended, LSN ", first_.value(), " to ", last_.value());
}

int AppendRun::ReportOpen() {
  progress_.Clear();
  if (acked_ > 0) PrintRange();
  shell_.out().Flush();
  Say(absl::StrCat("interrupted, and the cluster does not answer; ", Done(), "; ",
                   outstanding() + unknown_, " with unknown outcome"));
  return kUnknownOutcome;
}

int AppendRun::ReportFailure() {
  std::optional<Lsn> tail = virtuallog::TailOfConflict(failure_);
  if (tail && shell_.json()) {
    shell_.out().Line(JsonObject().Bool("conflict", true).Number("tail", tail->value()).Finish());
  }
  ExitCode code =
      tail ? Fail(failure_,
                  "read the log's new records, then retry at the current tail if still needed")
           : Fail(failure_);
  Say(absl::StrCat(Done(), "; ", failed_ - unknown_, " not appended, ", unknown_,
                   " with unknown outcome; nothing after these was sent"));
  if (unknown_ > 0) return kUnknownOutcome;
  return code == kUsage ? kNotDone : code;
}

}  // namespace vlog::cli

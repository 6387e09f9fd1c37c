#include "consume/output.h"

#include "absl/strings/str_cat.h"
#include "consume/retryable.h"

namespace vlog::consume {
namespace {

using virtuallog::PendingOutput;

constexpr Duration kOutputTimeout = std::chrono::seconds(2);

// Whether the log has these records at their position. Trimmed ones count as equal, because the
// consumer is the log's only writer. kDataLoss: some of those positions are lost. REQUIRES: the
// log's tail is above that position.
Task<StatusOr<bool>> HoldsPending(virtuallog::SharedLog* log, const PendingOutput* pending) {
  Lsn end = pending->at + pending->records.size();
  StatusOr<Lsn> tail = co_await log->CheckTail();
  VLOG_CO_RETURN_IF_ERROR(tail);
  bool same = *tail >= end;
  std::unique_ptr<virtuallog::Reader> reader = log->NewReader(pending->at);
  while (same && reader->position() < end) {
    Instant deadline = log->env().scheduler().Now() + kOutputTimeout;
    StatusOr<virtuallog::ReadItem> item = co_await reader->Fetch(deadline);
    VLOG_CO_RETURN_IF_ERROR(item);
    if (item->gap && item->gap->why == virtuallog::Gap::Why::kDataLoss) {
      co_return absl::DataLossError(absl::StrCat("its output at LSN ", item->gap->begin.value(),
                                                 " of the log '", log->name(), "' is lost"));
    }
    for (const virtuallog::RecordRun& run : item->runs) {
      run.ForEach([&](Lsn lsn, std::string_view record) {
        if (lsn < end && record != pending->records[lsn - pending->at]) same = false;
      });
    }
  }
  co_return same;
}

}  // namespace

Output::Output(virtuallog::LogStore& store, Lease& lease, std::string dead_letter_log)
    : store_(store),
      lease_(lease),
      dead_letter_log_(std::move(dead_letter_log)),
      tasks_(store.env().scheduler()) {}

Task<StatusOr<Output::Target*>> Output::TargetOf(bool dead) {
  Target* target = dead ? &dead_letters_ : &outputs_;
  if (target->log == nullptr || target->log->deleted()) {
    std::string name = dead ? dead_letter_log_ : lease_.state().output;
    Condition creation;
    Condition* const create = dead ? &creation : nullptr;
    const StatusOr<virtuallog::HeldLog> log = co_await store_.HoldLog(std::move(name), create);
    if (!dead && absl::IsNotFound(log.status())) {
      co_return absl::FailedPreconditionError(
          absl::StrCat("the output log '", lease_.state().output,
                       "' was deleted; to continue in a new one, seek ", "this consumer to ",
                       lease_.state().cursor.value()));
    }
    VLOG_CO_RETURN_IF_ERROR(log);
    if (target->writer != nullptr) target->writer->Close();
    target->writer = std::make_unique<virtuallog::ConditionalWriter>(**log);
    target->log = *log;
  }
  if (given_up_) co_return absl::CancelledError("the consumer is closed");
  co_return target;
}

Task<StatusOr<Lsn>> Output::NextPosition(bool dead) {
  if (!dead && lease_.state().output_tail) co_return *lease_.state().output_tail;
  StatusOr<Target*> target = co_await TargetOf(dead);
  VLOG_CO_RETURN_IF_ERROR(target);
  StatusOr<Lsn> tail = co_await (*target)->log->CheckTail();
  // An operator may delete the dead letters at any time.
  if (dead && absl::IsNotFound(tail.status()))
    co_return absl::UnavailableError("the dead-letter log was deleted");
  co_return tail;
}

void Output::Start() {
  VLOG_CHECK(tasks_.active() == 0, "outputs are written one batch at a time");
  status_ = absl::OkStatus();
  if (!lease_.state().pending.records.empty()) tasks_.Spawn(Run());
}

Task<Status> Output::Settle() {
  if (tasks_.active() > 0) co_await tasks_.Join();
  co_return status_;
}

Task<void> Output::Run() {
  PendingOutput& pending = lease_.state().pending;
  env::Retry retry(store_.env());
  while (status_.ok() && !pending.records.empty()) {
    Status tried = co_await TryOnce();
    if (tried.ok()) continue;
    if (!IsRetryable(tried)) {
      status_ = tried;
    } else if (!lease_.owned() || given_up_) {
      status_ = absl::AbortedError("the consumer's lease was lost");
    } else {
      status_ = co_await retry.Pause();
    }
  }
}

Task<Status> Output::TryOnce() {
  PendingOutput& pending = lease_.state().pending;
  StatusOr<Target*> target = co_await TargetOf(pending.dead);
  VLOG_CO_RETURN_IF_ERROR(target);
  StatusOr<Lsn> written =
      co_await (*target)->writer->AppendAt(pending.at, pending.records, Instant::Max());
  std::optional<Lsn> tail = virtuallog::TailOfConflict(written.status());
  if (!written.ok() && !tail) co_return Annotate(written.status(), (*target)->log->name());
  StatusOr<bool> done = written.ok();
  if (tail > pending.at) done = co_await HoldsPending((*target)->log.get(), &pending);
  // Seek() clears the output's tail, with which the operator accepts a second write. A dead letter
  // has no fixed position anyway.
  if (absl::IsDataLoss(done.status()) && (pending.dead || !lease_.state().output_tail))
    done = false;
  if (absl::IsDataLoss(done.status())) {
    co_return absl::DataLossError(absl::StrCat(
        Message(done.status()), "; to write the last outputs again, seek this consumer to ",
        lease_.state().cursor.value()));
  }
  VLOG_CO_RETURN_IF_ERROR(done);
  if (*done) {
    pending.records.clear();
    co_return absl::OkStatus();
  }
  if (!pending.dead && lease_.state().output_tail) {
    co_return absl::FailedPreconditionError(absl::StrCat(
        "the output log '", (*target)->log->name(),
        "' was written by another program or replaced: ", "its tail is at ", tail->value(),
        ", not at ", pending.at.value(), ". Stop the other ", "writer, then seek this consumer to ",
        lease_.state().cursor.value(), " to continue"));
  }
  // Nobody can write them at the old position any more, so they may move.
  pending.at = *tail;
  Status moved = co_await lease_.Commit();
  if (!moved.ok()) status_ = moved;
  co_return moved;
}

void Output::GiveUp() {
  given_up_ = true;
  for (Target* target : {&outputs_, &dead_letters_}) {
    if (target->writer != nullptr) target->writer->Close();
  }
}

Task<void> Output::Close() {
  async::Scheduler& scheduler = store_.env().scheduler();
  async::TimerId limit =
      scheduler.StartTimer(scheduler.Now() + kOutputTimeout, [this] { GiveUp(); });
  co_await tasks_.Join();
  scheduler.CancelTimer(limit);
  GiveUp();
}

}  // namespace vlog::consume

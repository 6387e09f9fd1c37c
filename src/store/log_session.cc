#include "store/log_session.h"

namespace vlog::blocking {
namespace {

// For records that are known to be there.
constexpr Duration kFetch = std::chrono::seconds(3);
// A wait for news has pieces of this length, so that a log that is being closed need not wait for
// more. Shorter ones would have idle readers ask the nodes more often.
constexpr Duration kPiece = std::chrono::milliseconds(500);

Task<StatusOr<virtuallog::ReadItem>> AwaitItem(LogSession* session, virtuallog::Reader* reader,
                                               Duration wait, CancelFlag cancel) {
  async::Scheduler& scheduler = session->log.env().scheduler();
  Instant deadline = scheduler.Now() + wait;
  env::Retry retry = session->log.NewRetry();
  while (!session->closed && !*cancel) {
    Instant until = std::min(deadline, scheduler.Now() + kPiece);
    StatusOr<virtuallog::ReadItem> item = co_await reader->Fetch(until);
    if (!env::IsTransient(item.status())) co_return item;
    if (!absl::IsDeadlineExceeded(item.status())) (void)co_await retry.Pause(until);
    if (scheduler.Now() >= deadline || scheduler.stopping()) co_return item;
  }
  co_return absl::CancelledError("the log is being closed");
}

}  // namespace

Task<StatusOr<virtuallog::ReadItem>> LogSession::Read(Lsn from, size_t max_bytes, Duration wait,
                                                      CancelFlag cancel) {
  std::unique_ptr<virtuallog::Reader> reader = log.NewReader(from);
  reader->set_read_bytes(max_bytes);
  StatusOr<virtuallog::ReadItem> item = co_await AwaitItem(this, reader.get(), wait, cancel);
  if (!absl::IsDeadlineExceeded(item.status())) co_return item;
  // It may not have heard yet how far the log goes.
  StatusOr<Lsn> tail = co_await log.CheckTail();
  VLOG_CO_RETURN_IF_ERROR(tail);
  if (*tail <= from) co_return item;
  item = co_await AwaitItem(this, reader.get(), kFetch, cancel);
  if (!absl::IsDeadlineExceeded(item.status())) co_return item;
  co_return absl::UnavailableError(
      absl::StrCat("no replica has returned the record at LSN ", from.value(), " in time"));
}

}  // namespace vlog::blocking

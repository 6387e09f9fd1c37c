#include "store/log_session.h"

namespace vlog::blocking {
namespace {

// For records that are known to be there.
constexpr Duration kFetch = std::chrono::seconds(3);
// A wait for news has pieces of this length, so that a log that is being closed need not wait for
// more. Shorter ones would have idle readers ask the nodes more often.
constexpr Duration kPiece = std::chrono::milliseconds(500);
// A read continues an earlier one only within this time. Otherwise it checks for trims anew.
constexpr Duration kContinuesWithin = std::chrono::seconds(1);
constexpr size_t kMostReadEnds = 4096;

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

Task<StatusOr<virtuallog::ReadItem>> ReadItemAt(LogSession* session, virtuallog::Reader* reader,
                                                Duration wait, CancelFlag cancel) {
  const Lsn from = reader->position();
  StatusOr<virtuallog::ReadItem> item = co_await AwaitItem(session, reader, wait, cancel);
  if (!absl::IsDeadlineExceeded(item.status())) co_return item;
  if (wait > Duration(0) && !session->log.DescribeRepairAt(from).empty()) co_return item;
  // It may not have heard yet how far the log goes.
  StatusOr<Lsn> tail = co_await session->log.CheckTail();
  VLOG_CO_RETURN_IF_ERROR(tail);
  if (*tail <= from) co_return item;
  // A caller without a wait retries until its timeout, whose message is then this call's error.
  const bool is_hidden = !session->log.DescribeRepairAt(from).empty();
  if (!is_hidden) item = co_await AwaitItem(session, reader, kFetch, cancel);
  if (!absl::IsDeadlineExceeded(item.status())) co_return item;
  const std::string repair = session->log.DescribeRepairAt(from);
  co_return absl::UnavailableError(
      repair.empty()
          ? absl::StrCat("no replica has returned the record at LSN ", from.value(), " in time")
          : repair);
}

}  // namespace

Task<StatusOr<virtuallog::ReadItem>> LogSession::Read(Lsn from, size_t max_bytes, Duration wait,
                                                      CancelFlag cancel) {
  async::Scheduler& scheduler = log.env().scheduler();
  std::unique_ptr<virtuallog::Reader> reader = log.NewReader(from);
  reader->set_read_bytes(max_bytes);
  // A follower makes one call after another, and cannot afford a round trip for each.
  while (const auto before = read_ends.extract(from)) {
    if (scheduler.Now() - before.mapped() >= kContinuesWithin) continue;
    reader->set_continues();
    break;
  }
  StatusOr<virtuallog::ReadItem> item = co_await ReadItemAt(this, reader.get(), wait, cancel);
  if (item.ok() || absl::IsDeadlineExceeded(item.status())) {
    if (read_ends.size() >= kMostReadEnds) read_ends.clear();
    read_ends.emplace(reader->position(), scheduler.Now());
  }
  co_return item;
}

}  // namespace vlog::blocking

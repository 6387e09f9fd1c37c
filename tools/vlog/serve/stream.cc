#include "vlog/serve/stream.h"
#include "vlog/json_text.h"
#include "vlog/serve/problem.h"

namespace vlog::cli::serve {
namespace {

constexpr size_t kPieceBytes = 32 << 10;
// Of a record at a time. Escaping makes up to six bytes of each.
constexpr size_t kPartBytes = 2 << 10;
constexpr size_t kMostPinnedBytes = size_t{32} << 20;
// Keeps proxies from closing a quiet stream, and shows when its client is gone.
constexpr Duration kHeartbeat = std::chrono::seconds(5);

class Stream {
 public:
  Stream(Call& call, Handle& handle, Range range, Duration timeout)
      : call_(call), handle_(handle), range_(range), timeout_(timeout), next_(range.from) {}
  Stream(const Stream&) = delete;
  Stream& operator=(const Stream&) = delete;
  ~Stream() { Unpin(); }

  // The size of the body that SendLines() would send.
  Task<StatusOr<uint64_t>> Measure() {
    uint64_t bytes = 0;
    while (next_ < range_.to) {
      if (call_.answered()) co_return absl::CancelledError("the request has timed out");
      const Status filled = co_await Fill(timeout_);
      VLOG_CO_RETURN_IF_ERROR(filled);
      bytes += std::exchange(piece_, {}).size();
      (void)co_await handle_.log->env().scheduler().Sleep(Duration(0));
    }
    co_return bytes;
  }

  Task<Status> SendLines(std::optional<uint64_t> length) {
    // An error at the first record still gets its status.
    Status done = co_await Fill(timeout_);
    VLOG_CO_RETURN_IF_ERROR(done);
    env::HttpResponse head{200, "application/x-ndjson", ""};
    head.headers.emplace_back("Vlog-Position", handle_.PositionOf(range_.to));
    if (length) head.headers.emplace_back("Content-Length", std::to_string(*length));
    done = co_await call_.Begin(std::move(head));
    for (uint64_t sent = 0; done.ok() && !call_.answered();) {
      sent += piece_.size();
      if (length && (next_ < range_.to ? sent >= *length : sent != *length))
        co_return absl::AbortedError("the records were trimmed while they were sent");
      done = co_await Flush();
      if (done.ok()) done = co_await Fill(timeout_);
    }
    co_return done;
  }

  Task<Status> SendEvents() {
    env::HttpResponse head{200, kEventStream, ""};
    head.headers.emplace_back("X-Accel-Buffering", "no");
    Status done = co_await call_.Begin(std::move(head));
    // With this ID, a client that reconnects before its first record misses none.
    const std::string start = handle_.PositionOf(next_);
    piece_ = kRetryField;
    if (call_.order.start_event)
      absl::StrAppend(&piece_,
                      "event: start\ndata: ", JsonObject().Text("position", start).Finish(), "\n");
    absl::StrAppend(&piece_, "id: ", start, "\n\n");
    Status read;
    while (done.ok() && read.ok()) {
      done = co_await Flush();
      const Duration patience = writer_.unfinished() ? timeout_ : kHeartbeat;
      if (done.ok()) read = co_await Fill(patience);
      if (!absl::IsDeadlineExceeded(read) || writer_.unfinished()) continue;
      read = absl::OkStatus();
      piece_ = ":\n";
    }
    VLOG_CO_RETURN_IF_ERROR(done);
    if (writer_.unfinished()) co_return read;
    piece_ = ProblemEvent(read);
    done = co_await Flush();
    if (done.ok()) (void)co_await Flush();
    co_return read;
  }

 private:
  [[nodiscard]] bool follows() const { return range_.to == kMaxLsn; }
  Task<Status> Flush() { return call_.Write(std::exchange(piece_, {})); }

  // kDeadlineExceeded: the log has nothing new.
  Task<Status> Fill(Duration patience) {
    if (next_ >= range_.to) co_return absl::OkStatus();
    if (next_ < range_.trim_point) {
      AddGap({next_, range_.trim_point});
      co_return absl::OkStatus();
    }
    StatusOr<std::shared_ptr<const Block>> block = pinned_ ? pinned_ : handle_.reads.Find(next_);
    if (*block == nullptr) block = co_await Load(patience);
    if (!block.ok()) co_return WithoutEffect(block.status());
    if (const std::optional<virtuallog::Gap>& gap = (*block)->gap) {
      if (writer_.unfinished())
        co_return absl::AbortedError("the record was trimmed while it was sent");
      AddGap(*gap);
      co_return absl::OkStatus();
    }
    while (*block != nullptr && next_ < range_.to && piece_.size() < kPieceBytes) {
      AddPart((*block)->Record(next_));
      if (next_ < (*block)->end) continue;
      Unpin();
      block = handle_.reads.Find(next_);
    }
    unfinished_ = *block == nullptr ? 0 : (*block)->bytes.capacity();
    co_return absl::OkStatus();
  }

  // A block that was evicted while this stream sent it is pinned, or each piece might read it
  // again. If slow clients hold all room for that, the stream rereads at most 1 MB a second.
  Task<StatusOr<std::shared_ptr<const Block>>> Load(Duration patience) {
    async::Scheduler& scheduler = handle_.log->env().scheduler();
    ReadBudget& budget = handle_.reads.budget();
    const size_t bytes = std::exchange(unfinished_, 0);
    Instant deadline = scheduler.Now() + std::chrono::microseconds(bytes);
    Status room;
    while (bytes > 0 && room.ok() && budget.pinned >= kMostPinnedBytes)
      room = co_await budget.unpinned.Wait(deadline);
    reserved_ = room.ok() ? bytes : 0;
    budget.pinned += reserved_;

    deadline = scheduler.Now() + patience;
    StatusOr<std::shared_ptr<const Block>> block =
        co_await handle_.reads.Get(next_, range_.to, deadline);
    for (env::Retry retry = handle_.log->NewRetry(); absl::IsUnavailable(block.status());) {
      const bool again = co_await retry.After(block.status(), deadline);
      if (!again) break;
      block = co_await handle_.reads.Get(next_, range_.to, deadline);
    }
    if (reserved_ > 0 && block.ok() && !(*block)->gap && (*block)->bytes.size() <= reserved_) {
      pinned_ = *block;
    } else {
      Unpin();
    }
    co_return block;
  }

  void Unpin() {
    if (reserved_ == 0) return;
    pinned_ = nullptr;
    handle_.reads.budget().pinned -= std::exchange(reserved_, 0);
    handle_.reads.budget().unpinned.NotifyAll();
  }

  void AddGap(virtuallog::Gap gap) {
    gap.end = std::min(gap.end, range_.to);
    absl::StrAppend(&piece_, follows() ? "data: " : "", GapJson(gap));
    EndLine(gap.end);
  }

  // JSON has no raw line break, so a record cannot end an event.
  void AddPart(std::string_view record) {
    if (follows() && !writer_.unfinished()) piece_ += "data: ";
    std::string part;
    const bool complete = writer_.Write(next_, record, kPartBytes, &part);
    piece_ += WithoutMarkup(std::move(part));
    if (complete) EndLine(next_ + 1);
  }

  void EndLine(Lsn end) {
    next_ = end;
    piece_ += '\n';
    if (follows()) absl::StrAppend(&piece_, "id: ", handle_.PositionOf(end), "\n\n");
  }

  Call& call_;
  Handle& handle_;
  const Range range_;
  const Duration timeout_;
  Lsn next_;
  RecordWriter writer_;  // of the record at next_
  std::string piece_;
  size_t unfinished_ = 0;  // the size of the block in which the last piece ended
  size_t reserved_ = 0;    // of the budget, for pinned_
  std::shared_ptr<const Block> pinned_;
};

}  // namespace

Task<Status> StreamRecords(Call* call, Handle* handle, Range range, Duration timeout) {
  std::optional<uint64_t> length;
  if (call->needs_length && range.to != kMaxLsn) {
    Stream trial(*call, *handle, range, timeout);
    const StatusOr<uint64_t> bytes = co_await trial.Measure();
    VLOG_CO_RETURN_IF_ERROR(bytes);
    length = *bytes;
  }
  Stream stream(*call, *handle, range, timeout);
  Task<Status> sending = range.to == kMaxLsn ? stream.SendEvents() : stream.SendLines(length);
  co_return co_await std::move(sending);
}

}  // namespace vlog::cli::serve

#include "vlog/serve/stream.h"
#include "vlog/json_text.h"
#include "vlog/serve/problem.h"

namespace vlog::cli::serve {
namespace {

constexpr size_t kPieceBytes = 32 << 10;
// Keeps proxies from closing a quiet stream, and shows when its client is gone.
constexpr Duration kHeartbeat = std::chrono::seconds(5);

class Stream {
 public:
  Stream(Call& call, Handle& handle, Range range, Duration timeout)
      : call_(call), handle_(handle), range_(range), timeout_(timeout), next_(range.from) {}

  Task<Status> SendLines() {
    // An error at the first record still gets its status.
    Status done = co_await Fill(timeout_);
    VLOG_CO_RETURN_IF_ERROR(done);
    env::HttpResponse head{200, "application/x-ndjson", ""};
    head.headers.emplace_back("Vlog-Position", handle_.PositionOf(range_.to));
    done = co_await call_.Begin(std::move(head));
    while (done.ok() && !call_.answered()) {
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
    piece_ = absl::StrCat(kRetryField, "id: ", handle_.PositionOf(next_), "\n\n");
    Status read;
    while (done.ok() && read.ok()) {
      done = co_await Flush();
      const Duration patience = sent_ > 0 ? timeout_ : kHeartbeat;
      if (done.ok()) read = co_await Fill(patience);
      if (!absl::IsDeadlineExceeded(read) || sent_ > 0) continue;
      read = absl::OkStatus();
      piece_ = ":\n";
    }
    VLOG_CO_RETURN_IF_ERROR(done);
    if (sent_ > 0) co_return read;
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
    const Instant deadline = handle_.log->env().scheduler().Now() + patience;
    StatusOr<std::shared_ptr<const Block>> block = co_await handle_.reads.Get(next_, deadline);
    for (env::Retry retry = handle_.log->NewRetry(); absl::IsUnavailable(block.status());) {
      const bool again = co_await retry.After(block.status(), deadline);
      if (!again) break;
      block = co_await handle_.reads.Get(next_, deadline);
    }
    if (!block.ok()) co_return WithoutEffect(block.status());
    if (const std::optional<virtuallog::Gap>& gap = (*block)->gap) {
      if (sent_ > 0) co_return absl::AbortedError("the record was trimmed while it was sent");
      AddGap(*gap);
      co_return absl::OkStatus();
    }
    while (*block != nullptr && next_ < range_.to && piece_.size() < kPieceBytes) {
      Add((*block)->Line(next_), next_ + 1);
      if (next_ == (*block)->end) block = handle_.reads.Find(next_);
    }
    co_return absl::OkStatus();
  }

  void AddGap(virtuallog::Gap gap) {
    gap.end = std::min(gap.end, range_.to);
    Add(GapJson(gap), gap.end);
  }

  // A long line goes in several pieces. JSON has no raw line break, so it cannot end an event.
  void Add(std::string_view line, Lsn end) {
    const std::string_view part = line.substr(sent_, kPieceBytes - piece_.size());
    piece_.append(follows() && sent_ == 0 ? "data: " : "").append(part);
    sent_ += part.size();
    if (sent_ < line.size()) return;
    sent_ = 0;
    next_ = end;
    piece_ += '\n';
    if (follows()) absl::StrAppend(&piece_, "id: ", handle_.prefix, end.value(), "\n\n");
  }

  Call& call_;
  Handle& handle_;
  const Range range_;
  const Duration timeout_;
  Lsn next_;
  size_t sent_ = 0;  // of the line of next_
  std::string piece_;
};

}  // namespace

Task<Status> StreamRecords(Call* call, Handle* handle, Range range, Duration timeout) {
  Stream stream(*call, *handle, range, timeout);
  Task<Status> sending = range.to == kMaxLsn ? stream.SendEvents() : stream.SendLines();
  co_return co_await std::move(sending);
}

}  // namespace vlog::cli::serve

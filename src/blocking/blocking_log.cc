#include "blocking/blocking_log.h"

#include <algorithm>

#include "blocking/log_home.h"
#include "blocking/on_loop.h"

namespace vlog::blocking {
namespace {

// For records that are known to be there.
constexpr Duration kFetch = std::chrono::seconds(3);
// A wait for news has pieces of this length, so that a log that is being closed need not wait for
// more. Shorter ones would have idle readers ask the nodes more often.
constexpr Duration kPiece = std::chrono::milliseconds(500);

// An append whose handle may go before it has answered: even then its future gets a value.
class AppendAnswer {
 public:
  ~AppendAnswer() {
    if (!told_) Tell(absl::UnknownError("the log was closed before the append had ended"));
  }
  std::future<StatusOr<Lsn>> future() { return promise_.get_future(); }
  void Tell(StatusOr<Lsn> result) {
    told_ = true;
    promise_.set_value(std::move(result));
  }

 private:
  std::promise<StatusOr<Lsn>> promise_;
  bool told_ = false;
};

}  // namespace

// Everything but the loop itself and `patience` is touched on the loop's thread only.
struct BlockingLog::Impl {
  const std::optional<Duration> patience;
  env::LoopThread loop;
  std::unique_ptr<LogHome> home;
  virtuallog::SharedLog* log = nullptr;
  std::unique_ptr<virtuallog::Appender> appender;
  std::unique_ptr<async::TaskGroup> calls;  // under way, but for appends
  bool closed = false;

  Impl(std::unique_ptr<LogHome> where, std::optional<Duration> limit)
      : patience(limit), home(std::move(where)) {}

  Task<Status> Open() {
    StatusOr<virtuallog::SharedLog*> opened = co_await home->Open(loop.executor());
    VLOG_CO_RETURN_IF_ERROR(opened);
    log = *opened;
    appender = log->NewAppender();
    calls = std::make_unique<async::TaskGroup>(home->env().scheduler());
    co_return absl::OkStatus();
  }

  Task<StatusOr<virtuallog::ReadItem>> AwaitItem(virtuallog::Reader* reader, Duration wait) {
    async::Scheduler& scheduler = home->env().scheduler();
    Instant deadline = scheduler.Now() + wait;
    while (!closed) {
      Instant until = std::min(deadline, scheduler.Now() + kPiece);
      StatusOr<virtuallog::ReadItem> item = co_await reader->Next(until);
      if (!absl::IsDeadlineExceeded(item.status()) || until == deadline) co_return item;
    }
    co_return absl::CancelledError("the log is being closed");
  }

  Task<StatusOr<LogRead>> Read(Lsn from, size_t max_bytes, Duration wait) {
    std::unique_ptr<virtuallog::Reader> reader = log->NewReader(from);
    reader->set_read_bytes(max_bytes);
    StatusOr<virtuallog::ReadItem> item = co_await AwaitItem(reader.get(), wait);
    if (absl::IsDeadlineExceeded(item.status())) {
      // It may not have heard yet how far the log goes.
      StatusOr<Lsn> tail = co_await log->CheckTail();
      VLOG_CO_RETURN_IF_ERROR(tail);
      if (*tail <= from) co_return item.status();
      item = co_await AwaitItem(reader.get(), kFetch);
      if (absl::IsDeadlineExceeded(item.status())) {
        co_return absl::UnavailableError("there is more to read, but nobody gives it now");
      }
    }
    VLOG_CO_RETURN_IF_ERROR(item);
    LogRead result;
    for (const virtuallog::RecordRun& run : item->runs) {
      run.ForEach([&](Lsn lsn, std::string_view payload) {
        result.records.push_back({lsn, std::string(payload)});
      });
    }
    if (item->gap) {
      bool lost = item->gap->why == virtuallog::Gap::Why::kDataLoss;
      result.gap = LogRead::Gap{item->gap->begin, item->gap->end, lost};
    }
    result.next = reader->position();
    co_return std::move(result);
  }

  Task<Status> Close() {
    if (closed) co_return absl::OkStatus();
    closed = true;
    if (log == nullptr) co_return co_await home->Close();
    async::Scheduler& scheduler = home->env().scheduler();
    // What nobody answers would keep it for ever.
    std::optional<async::TimerId> limit;
    if (patience) {
      auto stop = [&scheduler] { scheduler.Stop(); };
      limit = scheduler.StartTimer(scheduler.Now() + *patience, stop);
    }
    co_await appender->Close();
    co_await calls->Join();
    if (limit) scheduler.CancelTimer(*limit);
    co_return co_await home->Close();
  }

  // Runs `make()` on the loop's thread, once the log is open, and waits for the task that it
  // returns.
  template <typename R, typename Make>
  std::future<R> Call(Make make) {
    auto promise = std::make_shared<std::promise<R>>();
    std::future<R> future = promise->get_future();
    loop.Post([this, make = std::move(make), promise]() mutable {
      if (closed) {
        promise->set_value(absl::CancelledError("the log is closed"));
        return;
      }
      calls->Spawn(Deliver<R>(make(), promise));
    });
    return future;
  }

  // What has effects and is late may still be done.
  template <typename R>
  R Await(std::future<R> future, bool has_effects = true) const {
    constexpr Duration kForEver =
        std::chrono::hours(24 * 365);  // a clock can still be ahead so far
    bool told =
        !patience || future.wait_for(std::min(*patience, kForEver)) == std::future_status::ready;
    if (told) return future.get();
    if (has_effects) return absl::UnknownError("no answer in time; it may still be done");
    return absl::DeadlineExceededError("no answer in time");
  }
};

BlockingLog::BlockingLog(std::unique_ptr<LogHome> home, std::optional<Duration> patience)
    : impl_(std::make_unique<Impl>(std::move(home), patience)) {}

Status BlockingLog::Start() {
  Impl* impl = impl_.get();
  return RunOn<Status>(impl->loop, [impl] { return impl->Open(); });
}

BlockingLog::~BlockingLog() {
  Status closed = Close();  // whoever wants to know calls Close()
  Impl* raw = impl_.get();
  // What lives on the loop's thread dies there.
  std::promise<void> destroyed;
  raw->loop.Post([raw, &destroyed] {
    raw->appender.reset();
    raw->calls.reset();
    raw->home.reset();
    destroyed.set_value();
  });
  destroyed.get_future().wait();
}

StatusOr<Lsn> BlockingLog::Append(std::string_view payload) {
  return impl_->Await(AppendAsync(payload));
}

std::future<StatusOr<Lsn>> BlockingLog::AppendAsync(std::string_view payload) {
  auto answer = std::make_shared<AppendAnswer>();
  std::future<StatusOr<Lsn>> future = answer->future();
  impl_->loop.Post([impl = impl_.get(), payload = std::string(payload), answer] {
    if (impl->closed) {
      answer->Tell(absl::CancelledError("the log is closed"));
      return;
    }
    impl->appender->Append(std::string_view(payload),
                           [answer](StatusOr<Lsn> result) { answer->Tell(std::move(result)); });
  });
  return future;
}

std::optional<Duration> BlockingLog::patience() const { return impl_->patience; }

StatusOr<LogRead> BlockingLog::Read(Lsn from, size_t max_bytes, Duration patience) {
  return ReadAsync(from, max_bytes, patience).get();
}

std::future<StatusOr<LogRead>> BlockingLog::ReadAsync(Lsn from, size_t max_bytes,
                                                      Duration patience) {
  Impl* impl = impl_.get();
  return impl->Call<StatusOr<LogRead>>(
      [impl, from, max_bytes, patience] { return impl->Read(from, max_bytes, patience); });
}

StatusOr<Lsn> BlockingLog::Tail() {
  Impl* impl = impl_.get();
  return impl->Await(impl->Call<StatusOr<Lsn>>([impl] { return impl->log->CheckTail(); }),
                     /*has_effects=*/false);
}

StatusOr<Lsn> BlockingLog::Trim(Lsn to) {
  Impl* impl = impl_.get();
  return impl->Await(impl->Call<StatusOr<Lsn>>([impl, to] { return impl->log->Trim(to); }));
}

Status BlockingLog::Reconfigure(const std::string& kind, const std::string& reason) {
  Impl* impl = impl_.get();
  return impl->Await(
      impl->Call<Status>([impl, kind, reason] { return impl->log->Reconfigure(kind, reason); }));
}

Status BlockingLog::SealLog(const std::string& reason) {
  Impl* impl = impl_.get();
  return impl->Await(impl->Call<Status>([impl, reason] { return impl->log->SealLog(reason); }));
}

Status BlockingLog::Close() {
  Impl* impl = impl_.get();
  return RunOn<Status>(impl->loop, [impl] { return impl->Close(); });
}

}  // namespace vlog::blocking

#include "store/store_loop.h"

namespace vlog::blocking {
namespace {

Task<void> CloseHandle(std::shared_ptr<Handle> handle) { co_await handle->Close(); }

}  // namespace

StoreLoop::StoreLoop(std::unique_ptr<StoreHome> home, std::optional<Duration> patience)
    : patience_(patience), home_(std::move(home)) {
  home_->on_failure = [this](Status why) {
    failure_ = std::move(why);
    if (ended_ != nullptr) ended_->NotifyAll();
  };
}

StoreLoop::~StoreLoop() {
  VLOG_CHECK(MayBlock().ok(), "a store is not destroyed inside Apply() or Read()");
  Status closed = Close();  // whoever wants to know calls Close()
  // What lives on the loop's thread dies there.
  std::promise<void> destroyed;
  loop_.Post([this, &destroyed] {
    sessions_.clear();
    calls_.reset();
    ended_.reset();
    home_.reset();
    destroyed.set_value();
  });
  destroyed.get_future().wait();
}

Status StoreLoop::MayBlock() const {
  if (env::ThisThread() != thread_) return absl::OkStatus();
  return absl::FailedPreconditionError(
      "a blocking call to a replica or its store inside Apply() or Read() would deadlock");
}

Status StoreLoop::LateError(Late late) {
  if (late == Late::kUnknown) return absl::UnknownError("no answer in time; it may still be done");
  return absl::DeadlineExceededError("no answer in time");
}

void StoreLoop::Open(std::optional<FirstLog> first, Done<StatusOr<LogSession*>> done) {
  loop_.Post([this, first = std::move(first), done = std::move(done)]() mutable {
    thread_ = env::ThisThread();
    opening_ = true;
    Done<StatusOr<LogSession*>> opened = [this, done = std::move(done)](auto result) mutable {
      opening_ = false;
      done(std::move(result));
      CloseIfWanted();
    };
    async::SpawnRoot(loop_.executor(), Deliver(OpenHome(std::move(first)), std::move(opened)));
  });
}

StatusOr<LogSession*> StoreLoop::Open(std::optional<FirstLog> first) {
  std::promise<StatusOr<LogSession*>> promise;
  std::future<StatusOr<LogSession*>> future = promise.get_future();
  Open(std::move(first), [promise = std::move(promise)](StatusOr<LogSession*> result) mutable {
    promise.set_value(std::move(result));
  });
  return future.get();
}

Task<StatusOr<LogSession*>> StoreLoop::OpenHome(std::optional<FirstLog> first) {
  StatusOr<virtuallog::LogStore*> store = co_await home_->Open(loop_.executor());
  if (!store.ok()) co_return home_->Opened(store.status());
  store_ = *store;
  calls_ = std::make_unique<async::TaskGroup>(scheduler());
  ended_ = std::make_unique<async::Event>(scheduler());
  StatusOr<LogSession*> session = nullptr;
  if (first) session = co_await OpenLog(first->name, first->create);
  Status opened = home_->Opened(session.status());
  VLOG_CO_RETURN_IF_ERROR(opened);
  co_return session;
}

Task<StatusOr<LogSession*>> StoreLoop::OpenLog(std::string name, bool create) {
  StatusOr<virtuallog::SharedLog*> log = co_await store_->OpenLog(std::move(name), create);
  VLOG_CO_RETURN_IF_ERROR(log);
  if (closed_) co_return ClosedError();
  auto it = sessions_.find(*log);
  if (it == sessions_.end()) {
    it = sessions_.emplace(*log, LogSession{**log, closed_, (*log)->NewAppender()}).first;
  }
  co_return &it->second;
}

Task<StatusOr<HandleId>> StoreLoop::Keep(std::shared_ptr<Handle> handle) {
  if (closed_) {
    co_await handle->Close();
    co_return ClosedError();
  }
  handles_[next_handle_] = std::move(handle);
  co_return next_handle_++;
}

Task<Status> StoreLoop::Release(HandleId id) {
  std::shared_ptr<Handle> handle = Find<Handle>(id);
  handles_.erase(id);
  if (handle != nullptr) co_await handle->Close();
  co_return absl::OkStatus();
}

Task<Status> StoreLoop::AwaitEnd() {
  while (failure_.ok() && !closed_) {
    Status waited = co_await ended_->Wait();
    if (!waited.ok()) break;
  }
  co_return failure_;
}

void StoreLoop::Interrupt() {
  loop_.Post([this] { home_->Interrupt(); });
}

void StoreLoop::Close(std::optional<Duration> wait, Done<Status> done) {
  loop_.Post([this, wait, done = std::move(done)]() mutable {
    if (close_result_) return done(absl::OkStatus());
    if (!std::exchange(closed_, true)) close_wait_ = wait;
    closers_.push_back(std::move(done));
    if (opening_) home_->Interrupt();
    CloseIfWanted();
  });
}

Status StoreLoop::Close() {
  Status may = MayBlock();
  VLOG_RETURN_IF_ERROR(may);
  std::promise<Status> promise;
  std::future<Status> future = promise.get_future();
  Close(patience_, [promise = std::move(promise)](Status closed) mutable {
    promise.set_value(std::move(closed));
  });
  return future.get();
}

void StoreLoop::CloseIfWanted() {
  if (!closed_ || opening_ || std::exchange(closing_, true)) return;
  Done<Status> tell = [this](Status closed) {
    close_result_ = closed;
    for (Done<Status>& done : std::exchange(closers_, {})) done(closed);
  };
  async::SpawnRoot(loop_.executor(), Deliver(CloseHome(close_wait_), std::move(tell)));
}

Task<Status> StoreLoop::CloseHome(std::optional<Duration> wait) {
  if (store_ == nullptr) co_return co_await home_->Close();
  ended_->NotifyAll();
  // What nobody answers would keep it for ever.
  std::optional<async::TimerId> limit;
  if (wait)
    limit = scheduler().StartTimer(scheduler().Now() + *wait, [this] { scheduler().Stop(); });
  for (auto& [id, handle] : std::exchange(handles_, {})) calls_->Spawn(CloseHandle(handle));
  for (auto& [log, session] : sessions_) co_await session.appender->Close();
  co_await calls_->Join();
  if (limit) scheduler().CancelTimer(*limit);
  co_return co_await home_->Close();
}

}  // namespace vlog::blocking

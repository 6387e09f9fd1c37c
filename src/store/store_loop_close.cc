// How a StoreLoop closes its handles and itself.
#include <algorithm>

#include "store/store_loop.h"

namespace vlog::blocking {
namespace {

constexpr Duration kClosePoll = std::chrono::milliseconds(2);
// Once all writes have ended, reads and background work get so long.
constexpr Duration kCloseCleanup = std::chrono::seconds(2);

constexpr const char* kHandlerAbandoned =
    "closing timed out before a handler, step or lease holder had finished and its result was "
    "stored; another process may now repeat that work";

Task<void> CloseHandle(std::shared_ptr<Handle> handle, Instant deadline) {
  co_await handle->Close(deadline);
}

Status WritesAbandoned(env::Env& env, const char* what, size_t count) {
  if (count == 0) return absl::OkStatus();
  const std::string text = absl::StrCat(
      "closing the ", what, " abandoned ", count, count == 1 ? " write" : " writes",
      " in flight, which may or may not take effect; check the log before you repeat any");
  env.Warn(text);
  return absl::UnknownError(text);
}

}  // namespace

Status StoreLoop::EndWrite(const Status& result) {
  --writes_;
  if (!closed_ || result.ok()) return result;
  if (absl::IsUnknown(result) || absl::IsCancelled(result) || absl::IsUnavailable(result) ||
      absl::IsDeadlineExceeded(result))
    ++abandoned_;
  if (!absl::IsCancelled(result) || !scheduler().stopping()) return result;
  return absl::UnknownError("the store was closed, but the call may still take effect");
}

Task<bool> StoreLoop::PauseUntil(Instant deadline) {
  if (scheduler().Now() >= deadline) co_return false;
  Status slept = co_await scheduler().Sleep(kClosePoll);
  co_return slept.ok();
}

Task<Status> StoreLoop::Flush(Duration wait) {
  const Instant deadline = scheduler().Now() + wait;
  std::weak_ptr<Epoch> earlier = epoch_;
  auto next = std::make_shared<Epoch>();
  epoch_->next = next;
  epoch_ = std::move(next);
  for (bool waits = true; waits && !earlier.expired();) waits = co_await PauseUntil(deadline);
  if (earlier.expired()) co_return absl::OkStatus();
  co_return absl::UnknownError(
      "writes are still in flight after the timeout, and may or may not take effect");
}

Task<Status> StoreLoop::Release(HandleId id) {
  std::shared_ptr<Handle> handle = Find<Handle>(id);
  handles_.erase(id);
  if (handle == nullptr) co_return absl::OkStatus();
  ++releasing_;
  co_await handle->Close(DefaultDeadline());
  --releasing_;
  co_return absl::OkStatus();
}

Task<void> StoreLoop::Drain(std::shared_ptr<Handle> handle, uint64_t thread, Instant deadline) {
  handle->Stop();
  for (bool waits = !handle->threads.contains(thread); waits && handle->busy();) {
    waits = co_await PauseUntil(deadline);
    if (!waits) store_->env().Warn(kHandlerAbandoned);
  }
}

Task<Status> StoreLoop::Finish(HandleId id, uint64_t thread) {
  std::shared_ptr<Handle> handle = Find<Handle>(id);
  if (handle == nullptr) co_return absl::OkStatus();
  const Instant deadline = DefaultDeadline();
  co_await Drain(handle, thread, deadline);
  if (handles_.erase(id) == 0) co_return absl::OkStatus();
  ++releasing_;
  for (bool waits = true; waits && handle->writes() > 0;) waits = co_await PauseUntil(deadline);
  const size_t abandoned = handle->writes();
  co_await handle->Close(deadline);
  --releasing_;
  co_return WritesAbandoned(store_->env(), "replica", abandoned);
}

void StoreLoop::Interrupt() {
  loop_.Post([this] {
    if (!closing_ || store_ == nullptr) return home_->Interrupt();
    if (!close_result_) LimitClose(Duration(0));
  });
}

void StoreLoop::Close(std::optional<Duration> wait, uint64_t thread, Done<Status> done) {
  loop_.Post([this, wait, thread, done = std::move(done)]() mutable {
    if (close_result_) return done(absl::OkStatus());
    close_wait_ = wait.value_or(Duration::max());
    closing_threads_.insert(thread);
    closers_.push_back(std::move(done));
    for (const auto& [id, handle] : handles_) handle->Stop();
    // A running handler may still use the store.
    if (!HandlersRun()) closed_ = true;
    if (opening_) home_->Interrupt();
    CloseIfWanted();
  });
}

Status StoreLoop::Close() {
  Status may = MayBlock();
  VLOG_RETURN_IF_ERROR(may);
  std::promise<Status> promise;
  std::future<Status> future = promise.get_future();
  Close(patience_, env::ThisThread(), [promise = std::move(promise)](Status closed) mutable {
    promise.set_value(std::move(closed));
  });
  return future.get();
}

bool StoreLoop::HandlersRun() const {
  return std::ranges::any_of(handles_, [this](const auto& entry) {
    auto closes = [this](uint64_t thread) { return closing_threads_.contains(thread); };
    return entry.second->busy() && std::ranges::none_of(entry.second->threads, closes);
  });
}

void StoreLoop::CloseIfWanted() {
  if (closers_.empty() || opening_) return;
  if (store_ != nullptr) LimitClose(close_wait_);
  if (std::exchange(closing_, true)) return;
  Done<Status> tell = [this](Status closed) {
    close_result_ = std::move(closed);
    for (Done<Status>& done : std::exchange(closers_, {})) done(*close_result_);
  };
  async::SpawnRoot(loop_.executor(), Deliver(CloseHome(), std::move(tell)));
}

void StoreLoop::LimitClose(Duration wait) {
  const Instant now = scheduler().Now();
  const Duration reserve = std::min<Duration>(wait / 4, std::chrono::seconds(1));
  handlers_by_ =
      std::min(handlers_by_, now + (wait == Duration::max() ? kDefaultWait : wait - reserve));
  if (now + wait >= close_by_) return;
  close_by_ = now + wait;
  scheduler().CancelTimer(close_timer_);
  close_timer_ = scheduler().StartTimer(close_by_, [this] { GiveUp(); });
}

void StoreLoop::GiveUp() {
  // A directory that has no more writes is closed cleanly, however long its disk takes.
  if (closing_home_) return home_->Interrupt();
  closed_ = true;
  bool queued = false;  // also appends whose callers have timed out
  for (auto& [log, session] : sessions_) {
    queued = queued || session.appender->waiting_bytes() > 0;
    session.appender->GiveUp(ClosedError());
  }
  if (queued) abandoned_ = std::max<size_t>(abandoned_, 1);
  scheduler().Stop();
}

Task<Status> StoreLoop::CloseHome() {
  if (store_ == nullptr) co_return co_await home_->Close(Instant::Max());
  ended_->NotifyAll();
  for (bool waits = true; waits && HandlersRun();) waits = co_await PauseUntil(handlers_by_);
  if (HandlersRun()) store_->env().Warn(kHandlerAbandoned);
  closed_ = true;
  // Leases protect these writes, and replicas answer them.
  for (bool waits = true; waits && writes_ > 0;) waits = co_await PauseUntil(handlers_by_);
  async::TaskGroup closing(scheduler());
  for (auto& [id, handle] : std::exchange(handles_, {}))
    closing.Spawn(CloseHandle(handle, close_by_));
  for (auto& [log, session] : sessions_) co_await session.appender->Flush();
  co_await closing.Join();
  for (bool waits = true; waits && writes_ + releasing_ > 0;)
    waits = co_await PauseUntil(Instant::Max());

  scheduler().StartTimer(scheduler().Now() + kCloseCleanup, [this] { home_->Interrupt(); });
  for (auto& [log, session] : sessions_) co_await session.appender->Close();
  co_await calls_->Join();
  closing_home_ = true;
  Status closed = co_await home_->Close(close_by_);
  Status abandoned = WritesAbandoned(store_->env(), "store", abandoned_ + writes_);
  co_return abandoned.ok() ? closed : abandoned;
}

}  // namespace vlog::blocking

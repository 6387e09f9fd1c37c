// How a StoreLoop closes its handles and itself.
#include <algorithm>

#include "async/await_always.h"
#include "store/store_loop.h"
#include "virtuallog/log_table.h"

namespace vlog::blocking {
namespace {

constexpr Duration kClosePoll = std::chrono::milliseconds(2);
// Once all writes have ended, reads and background work get so long.
constexpr Duration kCloseCleanup = std::chrono::seconds(2);
// If a callback has kept the loop past the timeout, the remaining steps get so long.
constexpr Duration kLateClose = std::chrono::milliseconds(100);

constexpr const char* kHandlerAbandoned =
    "closing timed out before a handler, step or lease holder had finished and its result was "
    "stored; another process may now repeat that work";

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

void StoreLoop::MarkClosed(HandleId id, const Status& outcome) {
  auto closed = unclosed_.extract(id);
  for (Done<Status>& waiter : closed.mapped())
    Post([waiter = std::move(waiter), outcome]() mutable { waiter(outcome); });
}

Task<void> StoreLoop::CloseNow(HandleId id, std::shared_ptr<Handle> handle, Instant deadline) {
  co_await handle->Close(deadline);
  MarkClosed(id);
}

void StoreLoop::CloseHandle(HandleId id, bool at_once, Done<Status> done) {
  auto close = [this, id, at_once, thread = env::ThisThread(), began = env::MonotonicNow()] {
    return at_once ? Release(id) : Finish(id, thread, began);
  };
  Start<Status>(
      Late::kNever, close, [this, id, done = std::move(done)](const Status& result) mutable {
        auto closing = unclosed_.find(id);
        if (closing == unclosed_.end()) return done(result);
        closing->second.emplace_back([done = std::move(done), result](const Status& first) mutable {
          done(first.ok() ? result : first);
        });
      });
}

Task<Status> StoreLoop::Release(HandleId id) {
  std::shared_ptr<Handle> handle = Find<Handle>(id);
  if (handles_.erase(id) > 0) co_await CloseNow(id, handle, DefaultDeadline());
  co_return absl::OkStatus();
}

Task<void> StoreLoop::Drain(std::shared_ptr<Handle> handle, uint64_t thread, Instant deadline) {
  handle->Stop();
  for (bool waits = !handle->threads.contains(thread); waits && handle->busy();) {
    waits = co_await PauseUntil(deadline);
    if (!waits) store_->env().Warn(kHandlerAbandoned);
  }
}

Task<Status> StoreLoop::Finish(HandleId id, uint64_t thread, Instant began) {
  std::shared_ptr<Handle> handle = Find<Handle>(id);
  if (handle == nullptr) co_return absl::OkStatus();
  const Instant deadline = began + patience_.value_or(kDefaultWait);
  handle->StopAt(deadline);
  co_await Drain(handle, thread, deadline);
  if (handles_.erase(id) == 0) co_return absl::OkStatus();
  size_t left = handle->writes();
  for (bool waits = true; waits && left > 0;) {
    waits = co_await PauseUntil(deadline);
    if (!given_up_) left = handle->writes();  // giving up ends them too
  }
  co_await handle->Close(deadline);
  const Status outcome = WritesAbandoned(store_->env(), "replica", left);
  MarkClosed(id, outcome);
  co_return outcome;
}

void StoreLoop::Interrupt() {
  Post([this] {
    if (!closing_ || store_ == nullptr) return home_->Interrupt();
    if (!close_result_) LimitClose(scheduler().Now(), Duration(0));
  });
}

void StoreLoop::Close(std::optional<Duration> wait, uint64_t thread, Done<Status> done) {
  Post([this, wait, thread, began = env::MonotonicNow(), done = std::move(done)]() mutable {
    if (close_result_) return done(absl::OkStatus());
    close_began_ = began;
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
  const env::CallbackWait waiting(env::CallbackThreads::AllOf(this));
  VLOG_RETURN_IF_ERROR(waiting.allowed());
  std::promise<Status> promise;
  std::future<Status> future = promise.get_future();
  Close(patience_, env::ThisThread(), [promise = std::move(promise)](Status closed) mutable {
    promise.set_value(std::move(closed));
  });
  return future.get();
}

void StoreLoop::CloseOrBegin() {
  if (absl::IsFailedPrecondition(Close()))
    Close(patience_, env::ThisThread(), [](const Status&) {});
}

bool StoreLoop::HandlersRun() const {
  return std::ranges::any_of(handles_, [this](const auto& entry) {
    auto closes = [this](uint64_t thread) { return closing_threads_.contains(thread); };
    return entry.second->busy() && std::ranges::none_of(entry.second->threads, closes);
  });
}

void StoreLoop::CloseIfWanted() {
  if (closers_.empty() || opening_) return;
  if (store_ != nullptr) LimitClose(close_began_, close_wait_);
  if (std::exchange(closing_, true)) return;
  Done<Status> tell = [this](Status closed) {
    close_result_ = std::move(closed);
    for (Done<Status>& done : std::exchange(closers_, {})) done(*close_result_);
  };
  async::SpawnRoot(loop_.executor(), Deliver(CloseHome(), std::move(tell)));
}

void StoreLoop::LimitClose(Instant began, Duration wait) {
  const Duration reserve = std::min<Duration>(wait / 4, std::chrono::seconds(1));
  handlers_by_ =
      std::min(handlers_by_, began + (wait == Duration::max() ? kDefaultWait : wait - reserve));
  if (began + wait >= close_by_) return;
  close_by_ = began + wait;
  for (const auto& [id, handle] : handles_) handle->StopAt(close_by_);
  scheduler().CancelTimer(close_timer_);
  close_timer_ = scheduler().StartTimer(close_by_, [this] {
    const Instant now = scheduler().Now();
    if (now < close_by_ + kLateClose) return GiveUp();
    close_timer_ = scheduler().StartTimer(now + kLateClose, [this] { GiveUp(); });
  });
}

void StoreLoop::GiveUp() {
  // A directory that has no more writes is closed cleanly, however long its disk takes.
  if (closing_home_) return home_->Interrupt();
  closed_ = true;
  given_up_ = failure_;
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
  if (virtuallog::LogTable* logs = store_->open_logs()) logs->StopFreeing();
  for (bool waits = true; waits && HandlersRun();) waits = co_await PauseUntil(handlers_by_);
  if (HandlersRun()) store_->env().Warn(kHandlerAbandoned);
  closed_ = true;
  // Leases protect these writes, and replicas answer them.
  for (bool waits = true; waits && writes_ > 0;) waits = co_await PauseUntil(handlers_by_);
  async::TaskGroup closing(scheduler());
  for (auto& [id, handle] : std::exchange(handles_, {}))
    closing.Spawn(CloseNow(id, handle, close_by_));
  for (auto& [log, session] : sessions_) (void)co_await session.appender->Flush();
  // A running callback outlasts the timeout, after which every other wait would spin.
  auto enlist = [this](async::Work resume) {
    unclosed_.begin()->second.emplace_back(
        [resume = std::move(resume)](const Status&) mutable { resume(); });
  };
  while (!unclosed_.empty()) co_await async::AwaitAlways(enlist);
  co_await closing.Join();
  for (bool waits = true; waits && writes_ > 0;) waits = co_await PauseUntil(Instant::Max());

  scheduler().StartTimer(scheduler().Now() + kCloseCleanup, [this] { home_->Interrupt(); });
  for (auto& [log, session] : sessions_) co_await session.appender->Close();
  co_await calls_->Join();
  closing_home_ = true;
  Status closed = co_await home_->Close(close_by_);
  Status abandoned = WritesAbandoned(store_->env(), "store", abandoned_ + writes_);
  co_return abandoned.ok() ? given_up_.value_or(closed) : abandoned;
}

}  // namespace vlog::blocking

// A store of logs on a thread of its own, and the way onto that thread. Every blocking class and
// the C interface stand on it.
#ifndef VLOG_STORE_STORE_LOOP_H_
#define VLOG_STORE_STORE_LOOP_H_

#include <atomic>
#include <future>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "env/real/real_env.h"
#include "store/log_session.h"
#include "store/store_home.h"

namespace vlog::blocking {

// What lives on the loop and is closed before the store. Other threads know it by its number.
class Handle {
 public:
  virtual ~Handle() = default;
  // Called once. Calls that wait on it end soon.
  virtual Task<void> Close() = 0;
};
using HandleId = uint64_t;

template <typename R>
using Done = absl::AnyInvocable<void(R)>;

// The handles of users share it. What runs on the loop refers to it by a plain pointer, because its
// destructor joins the loop's thread.
class StoreLoop {
 public:
  struct FirstLog {
    std::string name;
    bool create = true;
  };

  // `patience` bounds Run() and Close().
  StoreLoop(std::unique_ptr<StoreHome> home, std::optional<Duration> patience);
  ~StoreLoop();  // Close()

  // --- From any thread. R is Status or a StatusOr, and `done` runs on the loop. ---

  // Before anything else. The result is the first log's session, or null without one.
  void Open(std::optional<FirstLog> first, Done<StatusOr<LogSession*>> done);
  StatusOr<LogSession*> Open(std::optional<FirstLog> first);
  // Closes the handles, and waits for the calls in flight, at most for `wait`. Idempotent.
  void Close(std::optional<Duration> wait, Done<Status> done);
  Status Close();
  // Ends the waits of Open() and Close() for other processes.
  void Interrupt();

  void Post(async::Work work) { loop_.Post(std::move(work)); }

  // Runs the task that `make()` returns on the loop. kCancelled once the store is closed.
  template <typename R, typename Make>
  void Start(Make make, Done<R> done) {
    loop_.Post([this, make = std::move(make), done = std::move(done)]() mutable {
      if (closed_) return done(ClosedError());
      Spawn<R>(make(), std::move(done));
    });
  }
  template <typename R, typename Make>
  std::future<R> Call(Make make) {
    std::promise<R> promise;
    std::future<R> future = promise.get_future();
    Start<R>(std::move(make), [promise = std::move(promise)](R result) mutable {
      promise.set_value(std::move(result));
    });
    return future;
  }
  // What a call is like, for Run() and Await().
  enum class Late {
    kUnknown,  // it has effects: after the patience it ends in kUnknown, and goes on
    kFailed,   // it has none: kDeadlineExceeded
    kNever,    // it is awaited however long it takes
  };
  template <typename R, typename Make>
  R Run(Late late, Make make) {
    if (Status may = MayBlock(); !may.ok()) return may;
    return Await(Call<R>(std::move(make)), late);
  }
  template <typename R>
  R Await(std::future<R> future, Late late) const {
    // A clock can still be ahead so far.
    constexpr Duration kForEver = std::chrono::hours(24 * 365);
    bool told = !patience_ || late == Late::kNever ||
                future.wait_for(std::min(*patience_, kForEver)) == std::future_status::ready;
    if (told) return future.get();
    return LateError(late);
  }
  // Not OK on the loop's thread, where a wait would never end.
  Status MayBlock() const;
  std::optional<Duration> patience() const { return patience_; }
  static Status ClosedError() { return absl::CancelledError("the log is closed"); }
  static Status LateError(Late late);

  // --- On the loop, while the store is open. ---

  bool closed() const { return closed_; }
  virtuallog::LogStore& store() { return *store_; }
  async::Scheduler& scheduler() { return store_->env().scheduler(); }
  // Close() waits for the task.
  template <typename R>
  void Spawn(Task<R> task, Done<R> done) {
    calls_->Spawn(Deliver<R>(std::move(task), std::move(done)));
  }
  // The session lives as long as this.
  Task<StatusOr<LogSession*>> OpenLog(std::string name, bool create);
  // kCancelled: the store is being closed, and so was the handle.
  Task<StatusOr<HandleId>> Keep(std::shared_ptr<Handle> handle);
  // Null once it is released. REQUIRES: it is a T.
  template <typename T>
  std::shared_ptr<T> Find(HandleId id) const {
    auto it = handles_.find(id);
    return it == handles_.end() ? nullptr : std::static_pointer_cast<T>(it->second);
  }
  // Closes the handle, unless that was done.
  Task<Status> Release(HandleId id);
  // Returns when the home has failed, or with OK when the store is being closed.
  Task<Status> AwaitEnd();

 private:
  template <typename R>
  static Task<void> Deliver(Task<R> task, Done<R> done) {
    R result = co_await std::move(task);
    done(std::move(result));
  }
  Task<StatusOr<LogSession*>> OpenHome(std::optional<FirstLog> first);
  Task<Status> CloseHome(std::optional<Duration> wait);
  void CloseIfWanted();

  const std::optional<Duration> patience_;
  std::atomic<uint64_t> thread_ = 0;
  std::unique_ptr<StoreHome> home_;
  virtuallog::LogStore* store_ = nullptr;
  std::map<virtuallog::SharedLog*, LogSession> sessions_;
  std::map<HandleId, std::shared_ptr<Handle>> handles_;
  HandleId next_handle_ = 1;
  std::unique_ptr<async::TaskGroup> calls_;  // in flight, except appends
  std::unique_ptr<async::Event> ended_;
  Status failure_;
  bool opening_ = false;
  bool closed_ = false;
  bool closing_ = false;
  std::optional<Duration> close_wait_;
  std::optional<Status> close_result_;
  std::vector<Done<Status>> closers_;
  env::LoopThread loop_;  // last, so that it has run dry before the rest is destroyed
};

}  // namespace vlog::blocking

#endif  // VLOG_STORE_STORE_LOOP_H_

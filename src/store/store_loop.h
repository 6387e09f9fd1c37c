// A store of logs on a thread of its own, and the way onto that thread. Every blocking class and
// the C interface stand on it.
#ifndef VLOG_STORE_STORE_LOOP_H_
#define VLOG_STORE_STORE_LOOP_H_

#include <atomic>
#include <future>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "env/real/callback_threads.h"
#include "env/real/inbox.h"
#include "env/real/real_env.h"
#include "env/real/sleepers.h"
#include "store/call.h"
#include "store/log_session.h"
#include "store/store_home.h"

namespace vlog::blocking {

// What lives on the loop and is closed before the store. Other threads know it by its number.
class Handle {
 public:
  virtual ~Handle() = default;
  // Closing has these steps: Stop(), a wait for busy() and then for writes(), and Close().
  // Hands out no more records or runs.
  virtual void Stop() {}
  // Begins no callback after this, even if those keep the loop from closing it in time.
  virtual void StopAt(Instant /*deadline*/) {}
  // The user's code is working on one.
  [[nodiscard]] virtual bool busy() const { return false; }
  [[nodiscard]] virtual size_t writes() const { return 0; }
  // Called once. Calls that wait on it end soon.
  virtual Task<void> Close(Instant deadline) = 0;
  // Not OK once it has stopped permanently, which ends StoreLoop::AwaitEnd().
  [[nodiscard]] virtual Status health() const { return absl::OkStatus(); }

  // The threads that make it busy. A close on one of them does not wait for that.
  std::set<uint64_t> threads;
  virtuallog::HeldLog log_in_use;  // may be null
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
  // Lets running handlers finish, refuses new calls, waits for the writes in flight and closes the
  // handles, all within `wait`. kUnknown: writes were abandoned. A later call can shorten the wait.
  // The handlers on `thread` are not waited for.
  void Close(std::optional<Duration> wait, uint64_t thread, Done<Status> done);
  Status Close();
  // For destructors: where Close() would deadlock, the store closes in the background.
  void CloseOrBegin();
  // Finish(), or Release() if `at_once`. `done` runs once the handle is closed, also if another
  // call or the store closes it. kCancelled: the store did.
  void CloseHandle(HandleId id, bool at_once, Done<Status> done);
  // Ends the waits of Open() and Close() for other processes.
  void Interrupt();

  void Post(async::Work work) { inbox_.Post(std::move(work)); }
  env::Inbox& inbox() { return inbox_; }
  env::Sleepers& sleepers() { return sleepers_; }

  // Runs the task that `make()` returns on the loop. kCancelled once the store is closed.
  template <typename R, typename Make>
  void Start(Op op, Make make, Done<R> done) {
    Post([this, op = std::move(op), make = std::move(make), done = std::move(done)]() mutable {
      if (closed_) return done(ClosedError());
      if (op.late == Late::kNever) return Spawn<R>(make(), std::move(done));
      auto report = std::make_shared<Done<R>>(std::move(done));
      auto call = StoreCall::Begin(*this, std::move(op),
                                   [report](Status why) { (*report)(std::move(why)); });
      Spawn<R>(StoreCall::Attempt<R>(call, std::move(make), nullptr), [call, report](R result) {
        if (call->ended()) return;
        if (Status error = call->End(internal::ToStatus(result)); !error.ok())
          result = std::move(error);
        (*report)(std::move(result));
      });
    });
  }
  template <typename R, typename Make>
  std::future<R> Call(Op op, Make make) {
    std::promise<R> promise;
    std::future<R> future = promise.get_future();
    Start<R>(std::move(op), std::move(make), [promise = std::move(promise)](R result) mutable {
      promise.set_value(std::move(result));
    });
    return future;
  }
  using Late = blocking::Late;
  template <typename R, typename Make>
  R Run(const Op& op, Make make) {
    const env::CallbackWait waiting({this});
    if (!waiting.allowed().ok()) return waiting.allowed();
    return Await(Call<R>(op, std::move(make)), op);
  }
  // Keeps the timeout even if the loop is stuck in the user's code.
  template <typename R>
  R Await(std::future<R> future, const Op& op) const {
    if (EndsInTime(future, op)) return future.get();
    return op.Explain(op.TimedOut());
  }
  template <typename R>
  bool EndsInTime(const std::future<R>& future, const Op& op) const {
    const std::optional<Duration> wait = LongestWait(op);
    return !wait || future.wait_for(*wait) == std::future_status::ready;
  }
  std::optional<Duration> LongestWait(const Op& op) const;
  std::optional<Duration> TimeoutOf(const Op& op) const {
    if (!op.times_out()) return std::nullopt;
    return op.timeout ? op.timeout : patience_;
  }
  std::optional<Duration> patience() const { return patience_; }
  static Status ClosedError() { return absl::CancelledError("the log is closed"); }

  // --- On the loop, while the store is open. ---

  bool closed() const { return closed_; }
  virtuallog::LogStore& store() { return *store_; }
  async::Scheduler& scheduler() { return store_->env().scheduler(); }
  StoreHome& home() { return *home_; }
  Instant DefaultDeadline() { return scheduler().Now() + patience_.value_or(kDefaultWait); }
  // Around each write, so that Close() can wait for it and report it. Returns the caller's error.
  void BeginWrite() { ++writes_; }
  Status EndWrite(const Status& result);
  // Waits for the writes that hold the present epoch or an earlier one. kUnknown: some are left.
  Task<Status> Flush(Duration wait);
  std::shared_ptr<void> write_epoch() const { return epoch_; }
  // Close() waits for the task.
  template <typename R>
  void Spawn(Task<R> task, Done<R> done) {
    calls_->Spawn(Deliver<R>(std::move(task), std::move(done)));
  }
  // With a `gate`, a missing log is created.
  Task<StatusOr<HeldSession>> OpenLog(std::string name, SharedGate gate);
  Task<Status> DeleteLog(std::string name, bool force, SharedGate gate);
  // Passes the gate if this log is missing or empty. kCancelled: it is, but the call has ended.
  Task<Status> BeforeCreating(std::string name, SharedGate gate);
  // If a log of this name is open, a new chain of it ends the pauses.
  env::Retry NewRetry(const std::string& log);
  // Waits out an outage of the log, before work that cannot be repeated.
  Task<Status> AwaitLog(LogSession* session, CancelFlag cancel = nullptr);
  // Closing waits for what is reserved until MarkClosed().
  HandleId Reserve();
  void MarkClosed(HandleId id, const Status& outcome = {});
  // kCancelled: the store is being closed, and so was the handle.
  Task<StatusOr<HandleId>> Keep(std::shared_ptr<Handle> handle);
  // Null once it is released. REQUIRES: it is a T.
  template <typename T>
  std::shared_ptr<T> Find(HandleId id) const {
    auto it = handles_.find(id);
    return it == handles_.end() ? nullptr : std::static_pointer_cast<T>(it->second);
  }
  // Closes the handle at once, unless that was done.
  Task<Status> Release(HandleId id);
  // The same with all steps of closing, for a caller on `thread`. kUnknown: writes were abandoned.
  Task<Status> Finish(HandleId id, uint64_t thread, Instant began);
  // The first two of those steps.
  Task<void> Drain(std::shared_ptr<Handle> handle, uint64_t thread, Instant deadline);
  // Returns when the home or a handle has failed, or with OK when the store is being closed.
  // kCancelled: `cancel` was set before WakeEndWaits().
  Task<Status> AwaitEnd(CancelFlag cancel = nullptr);
  void WakeEndWaits() { ended_->NotifyAll(); }

 private:
  template <typename R>
  static Task<void> Deliver(Task<R> task, Done<R> done) {
    R result = co_await std::move(task);
    done(std::move(result));
  }
  Task<StatusOr<LogSession*>> OpenHome(std::optional<FirstLog> first);
  Task<void> CloseSession(virtuallog::SharedLog* log);
  Task<Status> CloseHome();
  Task<void> CloseNow(HandleId id, std::shared_ptr<Handle> handle, Instant deadline);
  void LimitClose(Instant began, Duration wait);
  void GiveUp();
  bool HandlersRun() const;
  // One pause of a wait during closing. False: the time is over.
  Task<bool> PauseUntil(Instant deadline);
  void CloseIfWanted();

  const std::optional<Duration> patience_;
  std::unique_ptr<StoreHome> home_;
  virtuallog::LogStore* store_ = nullptr;
  std::map<virtuallog::SharedLog*, LogSession> sessions_;
  HeldSession first_session_;
  std::map<HandleId, std::shared_ptr<Handle>> handles_;
  std::map<HandleId, std::vector<Done<Status>>> unclosed_;  // with those who wait for that
  HandleId next_handle_ = 1;
  std::unique_ptr<async::TaskGroup> calls_;  // in flight, except appends
  std::unique_ptr<async::Event> ended_;
  Status failure_;
  bool opening_ = false;
  bool closed_ = false;
  bool closing_ = false;
  bool closing_home_ = false;
  Instant close_began_;
  Duration close_wait_ = Duration::max();
  Instant close_by_ = Instant::Max();
  Instant handlers_by_ = Instant::Max();  // a little earlier, so that their leases can be released
  async::TimerId close_timer_ = 0;
  std::set<uint64_t> closing_threads_;
  struct Epoch {
    std::shared_ptr<Epoch> next;
  };
  std::shared_ptr<Epoch> epoch_ = std::make_shared<Epoch>();
  size_t writes_ = 0;
  size_t abandoned_ = 0;
  std::optional<Status> given_up_;  // the failure before GiveUp(), which causes others
  std::optional<Status> close_result_;
  std::vector<Done<Status>> closers_;
  env::Sleepers sleepers_;
  env::Inbox inbox_{&loop_};
  env::LoopThread loop_;  // last, so that it has run dry before the rest is destroyed
};

struct OpenedLoop {
  std::shared_ptr<StoreLoop> loop;
  LogSession* session = nullptr;  // of `first`
};
// Starts a loop, and waits until its store is open.
StatusOr<OpenedLoop> OpenLoop(std::unique_ptr<StoreHome> home, std::optional<Duration> patience,
                              std::optional<StoreLoop::FirstLog> first);

}  // namespace vlog::blocking

#endif  // VLOG_STORE_STORE_LOOP_H_

// One copy of a state machine on a log, and the way to change it. Now and then the replicas write
// an image of the state into the log, compare it, and trim what lies below the one before: a start
// takes as long as the state and what followed its newest image.
#ifndef VLOG_SMR_REPLICA_H_
#define VLOG_SMR_REPLICA_H_

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>

#include "async/task.h"
#include "smr/machine.h"
#include "smr/proposals.h"
#include "smr/replica_options.h"
#include "virtuallog/shared_log.h"

namespace vlog::smr {

// When a call stops waiting.
struct CallLimit {
  Instant deadline = Instant::Max();
  // It is asked five times a second, and outlives the call. True ends that with kCancelled.
  const std::function<bool()>* cancelled = nullptr;
};

// Thread rule: the Env's executor. Log and machine outlive it. Between two co_awaits a machine in
// memory may be read directly, as it is at that moment. A StoredMachine is given its entries on a
// thread of its own.
class Replica {
 public:
  // REQUIRES: `machine` is empty, as a new one, or a StoredMachine. It loads the newest image, or
  // opens its store, and applies what follows.
  // OK: all is applied that was in the log at the call. An error names the entry and the reason:
  // this program is too old, the range is lost, or trimmed without an image, the store fails or
  // belongs to another log, the log belongs to another machine, Apply() threw, or the clock is
  // wrong.
  static Task<StatusOr<std::unique_ptr<Replica>>> Start(virtuallog::SharedLog& log,
                                                        Machine& machine,
                                                        ReplicaOptions options = ReplicaOptions());
  // The same within `limit`. `on_thread`, if set, runs first on each thread of a StoredMachine.
  static Task<StatusOr<std::unique_ptr<Replica>>> Start(virtuallog::SharedLog& log,
                                                        Machine& machine, ReplicaOptions options,
                                                        CallLimit limit,
                                                        std::function<void()> on_thread);
  // Lets go: the machine is not touched any more, commands that wait end with kUnknown, reads with
  // kCancelled. Closing the log does the same. It blocks while a call of a StoredMachine runs, so
  // await Close() or Release() first.
  ~Replica();

  // OK: applied here, exactly once. kUnknown: perhaps in the log, and what it did will not be told:
  // the deadline passed, the replica went, or it was away for so long that it had to load an image
  // that covers the command. All else: applied nowhere, ever. OKs come in the order of the calls.
  // `done` runs later, never inside the call.
  void Propose(std::string_view command, Done done);
  Task<StatusOr<std::string>> Propose(std::string command, Instant deadline = Instant::Max());
  // The same with the command's LSN, for VisitAfter() on any replica.
  void ProposeWithLsn(std::string_view command, DoneWithLsn done);
  Task<StatusOr<Proposed>> ProposeWithLsn(std::string command, Instant deadline = Instant::Max());

  // These need ReplicaOptions::sessions. Each open makes a new session, which any replica serves.
  // kResourceExhausted: there are too many.
  Task<StatusOr<SessionId>> OpenSession(Instant deadline = Instant::Max());
  // Applies the command once, however often it is retried with the same number and bytes. Numbers
  // rise from 1, with one request in flight. kUnknown with kCauseRequestForgotten: the session has
  // ended or moved on, and no retry will tell the outcome. kAlreadyExists with kCauseResultDropped:
  // it was applied. Other errors are those of Propose(), and speak only of this attempt.
  Task<StatusOr<Proposed>> ProposeOnce(SessionId session, uint64_t number, std::string command,
                                       Instant deadline = Instant::Max());
  Task<Status> CloseSession(SessionId session, Instant deadline = Instant::Max());  // idempotent

  // OK: the machine holds all that anybody was told before the call (linearizable).
  // kFailedPrecondition: the log is opened for reading only.
  Task<Status> Sync(Instant deadline = Instant::Max());
  // OK: the machine holds all that anybody was told up to `age` ago.
  Task<Status> SyncWithin(Duration age, Instant deadline = Instant::Max());
  // Sync(), then `read()` where the machine lives: a StoredMachine is read on its own thread,
  // between two Commits. Give a lambda a name before it goes into a co_await: g++ 12 destroys
  // temporaries there twice.
  template <typename Fn>
  Task<StatusOr<std::invoke_result_t<Fn&>>> Read(Fn read, Instant deadline = Instant::Max()) {
    // Shared: a call that nobody waits for any more may still run.
    auto result = std::make_shared<std::optional<std::invoke_result_t<Fn&>>>();
    absl::AnyInvocable<void()> visit = [result, read = std::move(read)]() mutable {
      *result = read();
    };
    Status visited = co_await SyncAndVisit(std::move(visit), deadline);
    VLOG_CO_RETURN_IF_ERROR(visited);
    co_return std::move(**result);
  }

  // `read()` on a state that holds the entry at `lsn`; see VisitAfter().
  template <typename Fn, typename T = std::invoke_result_t<Fn&>>
  Task<StatusOr<Observed<T>>> ReadAfter(Lsn lsn, Fn read, Instant deadline = Instant::Max()) {
    auto result = std::make_shared<std::optional<Observed<T>>>();
    absl::AnyInvocable<void(Lsn)> visit = [result, read = std::move(read)](Lsn next) mutable {
      *result = Observed<T>{read(), next};
    };
    const CallLimit limit{deadline};
    Status visited = co_await VisitAfter(lsn, std::move(visit), limit);
    VLOG_CO_RETURN_IF_ERROR(visited);
    co_return std::move(**result);
  }

  // Runs `visit` where the machine lives, on the state as it is now, which may be stale.
  Task<Status> Visit(absl::AnyInvocable<void()> visit);
  // The same after SyncWithin(age). An age of 0 is Sync(), and Duration::max() needs no other node.
  Task<Status> VisitWithin(Duration age, absl::AnyInvocable<void()> visit, CallLimit limit);
  // The same on a state that holds the entry at `lsn`, which needs no quorum. `visit` gets the
  // first entry that the state lacks. kDeadlineExceeded: the entry was not applied in time.
  Task<Status> VisitAfter(Lsn lsn, absl::AnyInvocable<void(Lsn next)> visit, CallLimit limit);

  // The log's clock now, as a command that is proposed now would see it.
  WallTime Now() const;
  // Sets a log's clock that is ahead back to this replica's; see Machine::Rebased(). Starts
  // format 2.
  Task<Status> RebaseClock();
  Task<Status> RebaseClock(CallLimit limit);
  // Records the machine's name in a log that has no owner yet. Starts format 2.
  Task<Status> Adopt();

  // Ends ReplicaOptions::passive.
  void Activate();
  // OK unless the replica has stopped permanently, or its log is closed.
  Status ended() const;

  // For a page of metrics see smr/metrics.h.
  ReplicaStatus status() const;

  // OK: there is an image that holds all that was applied here at the call. Images are made without
  // it too. kInternal: the replicas have diverged. Also the error of a machine that cannot save.
  Task<Status> MakeImage(Instant deadline = Instant::Max());
  // From this record on the rules have this version; a replica that does not know it stops there.
  // Its errors, and those of its next Start(), then have kCauseProgramOutdated. So: first let all
  // programs know it, then call this. Never back.
  Task<Status> Enable(uint32_t version);
  // Finishes an image that is due, so that programs which run only briefly have some too. Like
  // Close(), it ignores cancellation.
  Task<void> FinishImage(Instant deadline);
  // Waits for the answers of all that was proposed, calls FinishImage() for up to 30 s, and lets
  // go.
  Task<Status> Close(Instant deadline = Instant::Max());
  // No further entry is applied from `deadline` on, however busy the executor is.
  void StopAt(Instant deadline);
  // Lets go at once, and awaits the machine's running call without blocking the executor.
  // REQUIRES: the machine outlives this task, even if the replica does not.
  Task<void> Release();

 private:
  Task<Status> SyncAndVisit(absl::AnyInvocable<void()> visit, Instant deadline);
  void ProposeFor(std::string_view command, Proposer done);

  friend struct Inspector;
  struct Impl;
  explicit Replica(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}
  std::shared_ptr<Impl> impl_;
};

}  // namespace vlog::smr

#endif  // VLOG_SMR_REPLICA_H_

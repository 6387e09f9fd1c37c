// A replica of the workflows of one log, through which a process starts and observes runs.
#ifndef VLOG_FLOW_CLIENT_H_
#define VLOG_FLOW_CLIENT_H_

#include <atomic>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "async/event.h"
#include "flow/machine.h"
#include "smr/replica.h"

namespace vlog::flow {

// How long a call waits for a change: until the deadline, or until `abandoned` is set.
struct Wait {
  Instant deadline = Instant::Max();
  std::shared_ptr<std::atomic<bool>> abandoned;  // may be null
};

// Thread rule: the Env's executor. The log outlives it, and calls in flight keep it alive.
//
// A command whose outcome is unknown is repeated until the deadline, so kUnknown comes only then.
// kNotFound: there is no such run. kFailedPrecondition: the run has finished. kCancelled: closed.
class Client : public std::enable_shared_from_this<Client> {
 public:
  // Snapshots are frequent because every client replays what follows the last one. Their grace
  // period is short in proportion, because it limits the throughput of a lone worker.
  static smr::ReplicaOptions DefaultOptions();
  static Task<StatusOr<std::shared_ptr<Client>>> Open(virtuallog::SharedLog& log,
                                                      smr::ReplicaOptions options);
  Client(virtuallog::SharedLog& log, bool reads_only);  // for Open()

  // False: the run existed. kAlreadyExists: as a run of another workflow.
  Task<StatusOr<bool>> Start(StartRun start, Instant deadline);
  // Without a `signal_id` each call is another signal.
  Task<Status> Send(SignalRun signal, Instant deadline);
  Task<Status> Cancel(CancelRun cancel, Instant deadline);
  // False: the run was neither parked nor in a backoff.
  Task<StatusOr<bool>> Retry(std::string id, Instant deadline);

  // The run once it has finished or is parked.
  Task<StatusOr<RunInfo>> Await(std::string id, Wait wait);
  Task<StatusOr<RunInfo>> Describe(std::string id, Instant deadline);
  // Oldest first, without details.
  Task<StatusOr<std::vector<RunInfo>>> List(std::optional<RunStatus> status, Instant deadline);

  // Finishes a snapshot that is due, for up to 30 s. Calls in flight end.
  Task<void> Close(Instant deadline = Instant::Max());

  // ---- for workers ----
  Task<StatusOr<std::string>> Propose(Command command, Instant deadline);
  // OK after `event`, and now and then. Else why the wait is over.
  Task<Status> WaitFor(async::Event* event, Wait wait);
  // Not OK once the replica is closed or has stopped.
  [[nodiscard]] Status health() const;
  [[nodiscard]] const Machine& machine() const { return machine_; }
  [[nodiscard]] virtuallog::SharedLog& log() const { return log_; }
  // Null after Close().
  [[nodiscard]] smr::Replica* replica() const { return replica_.get(); }
  // A run was assigned to some worker.
  async::Event& assigned() { return assigned_; }

 private:
  void OnChange(const RunState* run);
  Task<Status> Sync(Instant deadline);

  virtuallog::SharedLog& log_;
  env::Env& env_;
  async::Scheduler& scheduler_;
  const bool reads_only_;
  Machine machine_;
  async::Event assigned_;
  std::map<std::string, std::weak_ptr<async::Event>> awaited_;  // by run
  std::unique_ptr<smr::Replica> replica_;
  bool closing_ = false;
};

}  // namespace vlog::flow

#endif  // VLOG_FLOW_CLIENT_H_

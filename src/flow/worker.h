// A worker: it keeps a lease in the state machine, hands the runs that are assigned to it to the
// threads that ask for one, and journals what their code does.
#ifndef VLOG_FLOW_WORKER_H_
#define VLOG_FLOW_WORKER_H_

#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "flow/client.h"
#include "flow/replay.h"

namespace vlog::flow {

struct Assignment {
  uint64_t ticket = 0;  // names the execution in Ask(); 0: the worker has stopped
  std::string workflow;
  std::string id;
  std::string input;
  std::shared_ptr<const RunState> run = nullptr;  // a copy, if its journal has entries
};

// Thread rule: the Env's executor. It lives until it is closed, or its client is.
class Worker : public std::enable_shared_from_this<Worker> {
 public:
  static StatusOr<std::shared_ptr<Worker>> Start(std::shared_ptr<Client> client,
                                                 std::vector<std::string> workflows,
                                                 WorkOptions options);
  Worker(std::shared_ptr<Client> client, Heartbeat heartbeat);  // for Start()

  // The caller executes the workflow's function, and calls Ask() until the function has ended and
  // the answer is not kUndo. Errors other than those of `wait` are final.
  Task<StatusOr<Assignment>> Next(Wait wait);
  // Takes back an assignment that nobody has seen.
  void Return(uint64_t ticket);
  // See replay.h. It waits for as long as the log is unavailable. Whatever goes wrong, it answers
  // kUnwind, and Next() has the error.
  Task<Answer> Ask(uint64_t ticket, Call call);
  // The same after `replayed`, which the caller has answered itself from Assignment::run.
  Task<Answer> AskAfter(uint64_t ticket, std::vector<Call> replayed, Call call);

  // No more steps begin, and Next() returns no more runs.
  void Stop();
  // Whether any run is being executed and has not timed out.
  [[nodiscard]] bool busy() const;
  // Gives up the lease, so that other workers take over at once. Steps in progress are repeated.
  Task<void> Close();

 private:
  struct Execution {
    std::string id;
    Replay replay;
    async::TimerId watchdog = 0;  // while the user's code has the thread
    bool asking = false;
  };

  Task<void> SendLeave();
  static Task<void> KeepLease(std::shared_ptr<Worker> self);
  static Task<void> Report(std::shared_ptr<Worker> self, Advance command);
  // Gives back the runs that were assigned before the slots shrank, and that no thread has taken.
  void ReleaseSurplus();
  // Threads that are not stuck in a run that this worker has lost.
  [[nodiscard]] uint32_t Slots() const;
  void Watch(uint64_t ticket, Execution& execution);
  void Expire(uint64_t ticket);
  void Forget(uint64_t ticket);

  const std::shared_ptr<Client> client_;
  async::Scheduler& scheduler_;
  const Heartbeat heartbeat_;
  std::map<uint64_t, std::shared_ptr<Execution>> executions_;  // by epoch
  std::set<uint64_t> given_up_;                                // epochs whose end is in flight
  uint32_t announced_ = 0;                                     // slots, in the last heartbeat
  async::Event slots_changed_;
  async::Event answered_;
  Status error_;
  bool stopping_ = false;
  bool closed_ = false;
  bool left_ = false;  // the first Close() has returned
};

}  // namespace vlog::flow

#endif  // VLOG_FLOW_WORKER_H_

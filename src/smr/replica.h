// One copy of a state machine on a log, and the way to change it. Now and then the replicas write
// an image of the state into the log, compare it, and trim what lies below the one before: a start
// takes as long as the state and what followed its newest image.
#ifndef VLOG_SMR_REPLICA_H_
#define VLOG_SMR_REPLICA_H_

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>

#include "async/task.h"
#include "smr/machine.h"
#include "smr/proposals.h"
#include "smr/record.h"
#include "virtuallog/shared_log.h"

namespace vlog::smr {

inline constexpr size_t kMaxCommandBytes = (1 << 20) - kRecordHeaderBytes;

// Only members without a destructor: it is a default argument of a coroutine.
struct ReplicaOptions {
  // Own commands without an answer; beyond that Propose() says kResourceExhausted.
  size_t max_waiting_bytes = 64 << 20;
  // Writes nothing: neither commands nor the time nor images.
  bool only_reads = false;
  // False, and then on every replica: others read this log too, so it is never trimmed.
  bool trim = true;
  // An image is made after so many bytes of commands, or as many as the last one was long.
  uint64_t image_every_bytes = 256 << 20;
  // So long an image waits for another replica that compares it.
  Duration image_grace = std::chrono::seconds(10);
  // For whoever wants status() alone: the machine is given no image, and nothing is written.
  bool only_status = false;
};

// Of this replica, since its start, and what is before it now.
struct ReplicaStats {
  uint64_t applied = 0;           // entries
  uint64_t waiting_commands = 0;  // own ones without an answer
  uint64_t waiting_bytes = 0;
  // How old the newest entry is that it holds; zero while it holds all that it knows of.
  Duration behind{0};
  // Of a StoredMachine. What a failed one held is applied again once the store is open.
  uint64_t commits = 0;
  uint64_t failed_commits = 0;
  uint64_t images_made = 0;  // written here, and called good
  uint64_t images_loaded = 0;
  uint64_t images_differing = 0;  // written or compared here, see ReplicaStatus::differs
};

struct ReplicaStatus {
  Lsn position;   // the first entry that is not applied
  WallTime time;  // the log's clock there
  // Why nothing is applied: the range is lost or trimmed, this program is too old; or the store
  // fails, which is tried again.
  Status stopped;
  uint64_t foreign_records = 0;   // that are not smr's, and are void
  std::optional<Lsn> image = {};  // the newest one that exists holds all before this entry
  // This replica and another one had different states at an image: one of them is wrong. Stop both
  // and start them again from the last image, or from nothing.
  bool differs = false;
  uint32_t version = 0;             // of the rules, see Enable()
  uint64_t commands_to_replay = 0;  // bytes of commands behind that image, or all without one
  uint64_t image_due_after = 0;     // so many of them since the last claim make one due
  ReplicaStats stats = {};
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
  // belongs to another log.
  static Task<StatusOr<std::unique_ptr<Replica>>> Start(virtuallog::SharedLog& log,
                                                        Machine& machine,
                                                        ReplicaOptions options = ReplicaOptions());
  // Lets go: the machine is not touched any more, commands that wait end with kUnknown, reads with
  // kCancelled. Closing the log does the same.
  ~Replica();

  // OK: applied here, exactly once. kUnknown: perhaps in the log, and what it did will not be told:
  // the deadline passed, the replica went, or it was away for so long that it had to load an image
  // that covers the command. All else: applied nowhere, ever. OKs come in the order of the calls.
  // `done` runs later, never inside the call.
  void Propose(std::string_view command, Done done);
  Task<StatusOr<std::string>> Propose(std::string command, Instant deadline = Instant::Max());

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

  // For a page of metrics see smr/metrics.h.
  ReplicaStatus status() const;

  // OK: there is an image that holds all that was applied here at the call. Images are made without
  // it too. It takes ReplicaOptions::image_grace at least.
  Task<Status> MakeImage(Instant deadline = Instant::Max());
  // From this record on the rules have this version; a replica that does not know it stops there.
  // So: first let all programs know it, then call this. Never back.
  Task<Status> Enable(uint32_t version);
  // Waits for the answers of all that was proposed, then lets go. Not needed before the destructor.
  Task<Status> Close(Instant deadline = Instant::Max());

 private:
  Task<Status> SyncAndVisit(absl::AnyInvocable<void()> visit, Instant deadline);

  struct Impl;
  explicit Replica(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}
  std::shared_ptr<Impl> impl_;
};

}  // namespace vlog::smr

#endif  // VLOG_SMR_REPLICA_H_

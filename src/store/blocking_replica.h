// A replica for programs without coroutines: blocking calls and futures, from any thread.
#ifndef VLOG_STORE_BLOCKING_REPLICA_H_
#define VLOG_STORE_BLOCKING_REPLICA_H_

#include <future>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>

#include "absl/functional/any_invocable.h"
#include "smr/replica.h"

namespace vlog::blocking {
struct LogSession;
class StoreLoop;
}  // namespace vlog::blocking

namespace vlog::smr {

// Runs log and machine on a thread of its own; the machine is touched there and inside Read() only,
// and outlives this. Store::OpenReplica() and the OpenReplica() functions make one. Errors are
// those of Replica; `patience` is how long a call waits. A call that would wait inside Apply() or
// Read() fails with kFailedPrecondition.
class BlockingReplica {
 public:
  static StatusOr<std::unique_ptr<BlockingReplica>> Start(
      std::shared_ptr<blocking::StoreLoop> loop, blocking::LogSession* session, Machine& machine,
      ReplicaOptions options = ReplicaOptions());
  // Finishes a snapshot that is due, for up to 30 s, and lets go of the machine. Commands that
  // still wait end with kUnknown.
  ~BlockingReplica();

  // The command's result, once it is applied here.
  StatusOr<std::string> Propose(std::string_view command, Duration patience = Duration::max());
  std::future<StatusOr<std::string>> ProposeAsync(std::string_view command);
  // `read()` on the machine's thread, once the machine holds all that anybody was told before.
  template <typename Fn>
  StatusOr<std::invoke_result_t<Fn&>> Read(Fn read, Duration patience = Duration::max()) {
    std::optional<std::invoke_result_t<Fn&>> result;
    Status visited = SyncAndVisit([&] { result = read(); }, patience);
    VLOG_RETURN_IF_ERROR(visited);
    return *std::move(result);
  }
  // See Replica::Enable().
  Status Enable(uint32_t version);
  // See Replica::MakeImage().
  Status MakeImage();
  // See Replica::RebaseClock().
  Status RebaseClock();
  ReplicaStatus status();

 private:
  struct Impl;
  explicit BlockingReplica(std::unique_ptr<Impl> impl);
  Status SyncAndVisit(absl::AnyInvocable<void()> visit, Duration patience);
  std::unique_ptr<Impl> impl_;
};

}  // namespace vlog::smr

#endif  // VLOG_STORE_BLOCKING_REPLICA_H_

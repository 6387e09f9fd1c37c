// A replica on a StoreLoop.
#ifndef VLOG_STORE_REPLICA_HANDLE_H_
#define VLOG_STORE_REPLICA_HANDLE_H_

#include <memory>

#include "smr/replica.h"
#include "store/store_loop.h"

namespace vlog::smr {

// Thread rule: the loop's.
struct ReplicaHandle final : blocking::Handle {
  // Starts the replica and gives it to the loop.
  static Task<StatusOr<blocking::HandleId>> Open(blocking::StoreLoop* loop,
                                                 blocking::LogSession* session,
                                                 std::shared_ptr<Machine> machine,
                                                 ReplicaOptions options);
  // Runs `call(Replica&)`, which returns a Task<R>. kCancelled once the replica is closed.
  template <typename R, typename Call>
  static Task<R> With(blocking::StoreLoop* loop, blocking::HandleId id, Call call) {
    std::shared_ptr<ReplicaHandle> handle = loop->Find<ReplicaHandle>(id);
    if (handle == nullptr) co_return Closed();
    Task<R> task = call(*handle->replica);
    co_return co_await std::move(task);
  }
  static Status Closed() { return absl::CancelledError("the replica is closed"); }

  // Finishes a snapshot that is due, for up to 30 s, and lets go of the machine.
  Task<void> Close(Instant deadline) override;
  [[nodiscard]] size_t writes() const override;
  [[nodiscard]] Status health() const override;
  // Runs `visit` on the state as it is, unless the replica is halted.
  static Task<Status> VisitLocal(Replica* replica, absl::AnyInvocable<void()> visit);

  virtuallog::SharedLog* log = nullptr;
  std::shared_ptr<Machine> machine;
  std::unique_ptr<Replica> replica;
};

}  // namespace vlog::smr

#endif  // VLOG_STORE_REPLICA_HANDLE_H_

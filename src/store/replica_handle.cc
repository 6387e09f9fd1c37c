#include "store/replica_handle.h"

namespace vlog::smr {

Task<StatusOr<blocking::HandleId>> ReplicaHandle::Open(blocking::StoreLoop* loop,
                                                       blocking::LogSession* session,
                                                       std::shared_ptr<Machine> machine,
                                                       ReplicaOptions options) {
  Status available = co_await loop->AwaitLog(session);
  VLOG_CO_RETURN_IF_ERROR(available);
  // In a directory that only one replica uses, nobody else approves a snapshot.
  options.alone = options.alone || loop->store().lock_id() != 0;
  StatusOr<std::unique_ptr<Replica>> started =
      co_await Replica::Start(session->log, *machine, options);
  VLOG_CO_RETURN_IF_ERROR(started);
  auto handle = std::make_shared<ReplicaHandle>();
  handle->log = &session->log;
  handle->machine = std::move(machine);
  handle->replica = *std::move(started);
  co_return co_await loop->Keep(std::move(handle));
}

Task<void> ReplicaHandle::Close(Instant deadline) {
  constexpr Duration kFinishImage = std::chrono::seconds(30);
  co_await replica->FinishImage(std::min(deadline, log->env().scheduler().Now() + kFinishImage));
  replica.reset();
}

size_t ReplicaHandle::writes() const { return replica->status().stats.waiting_commands; }

Status ReplicaHandle::health() const {
  Status ended = replica->ended();
  return ended.ok() ? ended
                    : Annotate(ended, "the replica of log '" + log->name() + "' has stopped");
}

Task<Status> ReplicaHandle::VisitLocal(Replica* replica, absl::AnyInvocable<void()> visit) {
  Status halted = replica->status().stopped;
  VLOG_CO_RETURN_IF_ERROR(halted);
  co_return co_await replica->Visit(std::move(visit));
}

}  // namespace vlog::smr

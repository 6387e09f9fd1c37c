#include "store/replica_handle.h"

namespace vlog::smr {

Task<StatusOr<blocking::HandleId>> ReplicaHandle::Open(blocking::StoreLoop* loop,
                                                       blocking::LogSession* session,
                                                       std::shared_ptr<Machine> machine,
                                                       ReplicaOptions options) {
  // In a directory that only one replica uses, nobody else approves a snapshot.
  options.alone = options.alone || loop->store().lock_id() != 0;
  StatusOr<std::unique_ptr<Replica>> started =
      co_await Replica::Start(session->log, *machine, options);
  VLOG_CO_RETURN_IF_ERROR(started);
  auto handle = std::make_shared<ReplicaHandle>();
  handle->scheduler = &loop->scheduler();
  handle->machine = std::move(machine);
  handle->replica = *std::move(started);
  co_return co_await loop->Keep(std::move(handle));
}

Task<void> ReplicaHandle::Close() {
  constexpr Duration kFinishImage = std::chrono::seconds(30);
  co_await replica->FinishImage(scheduler->Now() + kFinishImage);
  replica.reset();
}

}  // namespace vlog::smr

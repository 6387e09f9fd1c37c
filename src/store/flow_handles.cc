#include "store/flow_handles.h"

namespace vlog::store {

using blocking::HandleId;
using blocking::StoreLoop;

Task<StatusOr<HandleId>> FlowsHandle::Open(StoreLoop* loop, blocking::LogSession* session) {
  Status available = co_await loop->AwaitLog(session);
  VLOG_CO_RETURN_IF_ERROR(available);
  smr::ReplicaOptions options = flow::Client::DefaultOptions();
  options.alone = loop->store().lock_id() != 0;
  auto client = co_await flow::Client::Open(session->log, options);
  VLOG_CO_RETURN_IF_ERROR(client);
  auto handle = std::make_shared<FlowsHandle>();
  handle->log_in_use = session->Hold();
  handle->client = *std::move(client);
  co_return co_await loop->Keep(std::move(handle));
}

Task<StatusOr<flow::RunInfo>> FlowsHandle::Await(StoreLoop* loop, HandleId id, std::string run,
                                                 Duration wait, blocking::CancelFlag cancel) {
  flow::Wait until{loop->scheduler().Now() + wait, std::move(cancel)};
  auto call = [run = std::move(run), until](flow::Client& client, Instant) {
    return client.Await(run, until);
  };
  return With<StatusOr<flow::RunInfo>>(loop, id, std::move(call));
}

Task<void> FlowsHandle::Close(Instant deadline) {
  for (const std::weak_ptr<flow::Worker>& weak : workers) {
    if (std::shared_ptr<flow::Worker> worker = weak.lock()) co_await worker->Close();
  }
  co_await client->Close(deadline);
}

Task<StatusOr<HandleId>> WorkerHandle::Open(StoreLoop* loop, HandleId flows,
                                            std::vector<std::string> workflows,
                                            flow::WorkOptions options) {
  std::shared_ptr<FlowsHandle> parent = loop->Find<FlowsHandle>(flows);
  if (parent == nullptr) co_return absl::CancelledError("the workflows are closed");
  auto worker = flow::Worker::Start(parent->client, std::move(workflows), options);
  VLOG_CO_RETURN_IF_ERROR(worker);
  std::erase_if(parent->workers, [](const auto& weak) { return weak.expired(); });
  parent->workers.push_back(*worker);
  auto handle = std::make_shared<WorkerHandle>();
  handle->log_in_use = parent->log_in_use;
  handle->worker = *std::move(worker);
  co_return co_await loop->Keep(std::move(handle));
}

Task<StatusOr<flow::Assignment>> WorkerHandle::Next(StoreLoop* loop, HandleId id, Duration wait,
                                                    blocking::CancelFlag cancel, uint64_t thread) {
  std::shared_ptr<WorkerHandle> handle = loop->Find<WorkerHandle>(id);
  if (handle == nullptr) co_return flow::Assignment();
  handle->threads.insert(thread);
  flow::Wait until{loop->scheduler().Now() + wait, std::move(cancel)};
  co_return co_await handle->worker->Next(std::move(until));
}

Task<StatusOr<flow::Answer>> WorkerHandle::Ask(StoreLoop* loop, HandleId id, uint64_t ticket,
                                               std::vector<flow::Call> replayed, flow::Call call) {
  std::shared_ptr<WorkerHandle> handle = loop->Find<WorkerHandle>(id);
  if (handle == nullptr) co_return flow::Answer();
  co_return co_await handle->worker->AskAfter(ticket, std::move(replayed), std::move(call));
}

Task<Status> WorkerHandle::Stop(StoreLoop* loop, HandleId id) {
  if (std::shared_ptr<WorkerHandle> handle = loop->Find<WorkerHandle>(id)) handle->worker->Stop();
  co_return absl::OkStatus();
}

}  // namespace vlog::store

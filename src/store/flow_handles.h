// Workflows on a StoreLoop. Each function runs on the loop, which outlives its task.
#ifndef VLOG_STORE_FLOW_HANDLES_H_
#define VLOG_STORE_FLOW_HANDLES_H_

#include <memory>
#include <string>
#include <vector>

#include "flow/worker.h"
#include "store/store_loop.h"

namespace vlog::store {

struct FlowsHandle final : blocking::Handle {
  static Task<StatusOr<blocking::HandleId>> Open(blocking::StoreLoop* loop,
                                                 blocking::LogSession* session);
  // Runs `call(flow::Client&, Instant deadline)`, which returns a Task<R>. The deadline is that of
  // the store's timeout.
  template <typename R, typename Call>
  static Task<R> With(blocking::StoreLoop* loop, blocking::HandleId id, Call call) {
    std::shared_ptr<FlowsHandle> handle = loop->Find<FlowsHandle>(id);
    if (handle == nullptr) co_return absl::CancelledError("the workflows are closed");
    Instant deadline = loop->scheduler().Now() + loop->patience().value_or(Duration::max());
    Task<R> task = call(*handle->client, deadline);
    co_return co_await std::move(task);
  }
  // The calls that change a run are those that return no data.
  template <typename R>
  static blocking::Op OpOf() {
    if (std::is_same_v<R, Status> || std::is_same_v<R, StatusOr<bool>>)
      return {blocking::Late::kWrite, "changing a workflow run"};
    return blocking::Late::kNever;
  }
  static Task<StatusOr<flow::RunInfo>> Await(blocking::StoreLoop* loop, blocking::HandleId id,
                                             std::string run, Duration wait,
                                             blocking::CancelFlag cancel);

  Task<void> Close(Instant deadline) override;
  [[nodiscard]] Status health() const override { return client->health(); }

  std::shared_ptr<flow::Client> client;
  std::vector<std::weak_ptr<flow::Worker>> workers;  // which are closed first
};

// The calls of flow::Worker. One that is closed has stopped.
struct WorkerHandle final : blocking::Handle {
  static Task<StatusOr<blocking::HandleId>> Open(blocking::StoreLoop* loop,
                                                 blocking::HandleId flows,
                                                 std::vector<std::string> workflows,
                                                 flow::WorkOptions options);
  static Task<StatusOr<flow::Assignment>> Next(blocking::StoreLoop* loop, blocking::HandleId id,
                                               Duration wait, blocking::CancelFlag cancel,
                                               uint64_t thread);
  static Task<StatusOr<flow::Answer>> Ask(blocking::StoreLoop* loop, blocking::HandleId id,
                                          uint64_t ticket, std::vector<flow::Call> replayed,
                                          flow::Call call);
  static Task<Status> Stop(blocking::StoreLoop* loop, blocking::HandleId id);

  void Stop() override { worker->Stop(); }
  [[nodiscard]] bool busy() const override { return worker->busy(); }
  Task<void> Close(Instant /*deadline*/) override { return worker->Close(); }

  std::shared_ptr<flow::Worker> worker;
};

}  // namespace vlog::store

#endif  // VLOG_STORE_FLOW_HANDLES_H_

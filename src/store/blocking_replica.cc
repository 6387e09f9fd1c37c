#include "store/blocking_replica.h"

#include "store/replica_handle.h"

namespace vlog::smr {

using blocking::StoreLoop;

struct BlockingReplica::Impl {
  // Not OK on a thread that the call would have to wait for.
  Status MayBlock() const {
    if (env::ThisThread() != machine_thread) return loop->MayBlock();
    return absl::FailedPreconditionError(
        "a blocking call to a replica inside its Apply() or Read() would deadlock");
  }

  // Waits for the task that `call(Replica&)` returns.
  template <typename Call>
  Status Run(Call call) {
    Status may = MayBlock();
    VLOG_RETURN_IF_ERROR(may);
    return loop->Run<Status>(StoreLoop::Late::kNever, [this, &call] {
      return ReplicaHandle::With<Status>(loop.get(), id, std::move(call));
    });
  }

  static Task<Status> SyncAndVisit(Replica* replica, absl::AnyInvocable<void()>* visit,
                                   Instant deadline) {
    auto read = [visit] {
      (*visit)();
      return true;
    };
    auto visited = co_await replica->Read(read, deadline);
    co_return visited.status();
  }

  ReplicaStatus StatusNow() const {
    std::shared_ptr<ReplicaHandle> handle = loop->Find<ReplicaHandle>(id);
    if (handle != nullptr) return handle->replica->status();
    ReplicaStatus closed;
    closed.stopped = ReplicaHandle::Closed();
    return closed;
  }

  std::shared_ptr<StoreLoop> loop;
  blocking::HandleId id = 0;
  uint64_t machine_thread = 0;  // set before any user has this replica
};

BlockingReplica::BlockingReplica(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}

StatusOr<std::unique_ptr<BlockingReplica>> BlockingReplica::Start(std::shared_ptr<StoreLoop> loop,
                                                                  blocking::LogSession* session,
                                                                  Machine& machine,
                                                                  ReplicaOptions options) {
  std::shared_ptr<Machine> borrowed(std::shared_ptr<void>(), &machine);
  auto id = loop->Run<StatusOr<blocking::HandleId>>(StoreLoop::Late::kNever, [&] {
    return ReplicaHandle::Open(loop.get(), session, borrowed, options);
  });
  VLOG_RETURN_IF_ERROR(id);
  std::unique_ptr<BlockingReplica> replica(
      new BlockingReplica(std::make_unique<Impl>(Impl{std::move(loop), *id})));
  Impl* impl = replica->impl_.get();
  Status noted = impl->Run([impl](Replica& started) {
    return started.Visit([impl] { impl->machine_thread = env::ThisThread(); });
  });
  VLOG_RETURN_IF_ERROR(noted);
  return replica;
}

BlockingReplica::~BlockingReplica() {
  StoreLoop& loop = *impl_->loop;
  VLOG_CHECK(impl_->MayBlock().ok(), "a replica is not destroyed inside its Apply() or Read()");
  Status released =
      loop.Run<Status>(StoreLoop::Late::kNever, [&] { return loop.Release(impl_->id); });
  // Another thread is closing the store, and the machine is in use until that has ended.
  if (!released.ok()) released = loop.Close();
}

StatusOr<std::string> BlockingReplica::Propose(std::string_view command, Duration patience) {
  Status may = impl_->MayBlock();
  VLOG_RETURN_IF_ERROR(may);
  std::future<StatusOr<std::string>> answer = ProposeAsync(command);
  bool late = patience != Duration::max() && answer.wait_for(patience) != std::future_status::ready;
  if (late) return absl::UnknownError("no answer in time; it may still be applied");
  return answer.get();
}

std::future<StatusOr<std::string>> BlockingReplica::ProposeAsync(std::string_view command) {
  auto promise = std::make_shared<std::promise<StatusOr<std::string>>>();
  std::future<StatusOr<std::string>> answer = promise->get_future();
  StoreLoop* loop = impl_->loop.get();
  loop->Post([loop, id = impl_->id, command = std::string(command), promise] {
    std::shared_ptr<ReplicaHandle> handle = loop->Find<ReplicaHandle>(id);
    if (handle == nullptr) return promise->set_value(ReplicaHandle::Closed());
    handle->replica->Propose(command, [promise](StatusOr<std::string> result) {
      promise->set_value(std::move(result));
    });
  });
  if (impl_->MayBlock().ok()) return answer;
  auto get = [impl = impl_.get(), answer = std::move(answer)]() mutable -> StatusOr<std::string> {
    bool ready = answer.wait_for(Duration(0)) == std::future_status::ready;
    if (ready || impl->MayBlock().ok()) return answer.get();
    return absl::UnknownError("it may still be applied; " + Message(impl->MayBlock()));
  };
  return std::async(  // lint: allow(determinism-thread): a deferred call starts no thread
      std::launch::deferred, std::move(get));
}

Status BlockingReplica::SyncAndVisit(absl::AnyInvocable<void()> visit, Duration patience) {
  return impl_->Run([&](Replica& replica) {
    return Impl::SyncAndVisit(&replica, &visit, impl_->loop->scheduler().Now() + patience);
  });
}

Status BlockingReplica::Enable(uint32_t version) {
  return impl_->Run([version](Replica& replica) { return replica.Enable(version); });
}

Status BlockingReplica::MakeImage() {
  return impl_->Run([](Replica& replica) { return replica.MakeImage(); });
}

Status BlockingReplica::RebaseClock() {
  return impl_->Run([](Replica& replica) { return replica.RebaseClock(); });
}

ReplicaStatus BlockingReplica::status() {
  if (!impl_->loop->MayBlock().ok()) return impl_->StatusNow();
  std::promise<ReplicaStatus> promise;
  impl_->loop->Post([&] { promise.set_value(impl_->StatusNow()); });
  return promise.get_future().get();
}

}  // namespace vlog::smr

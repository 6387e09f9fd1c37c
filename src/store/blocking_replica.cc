#include "store/blocking_replica.h"

#include "env/real/logging.h"
#include "smr/catch_all.h"
#include "store/replica_handle.h"

namespace vlog::smr {

using blocking::StoreLoop;

namespace {

template <typename R>
void Complete(absl::AnyInvocable<void(R)>& done, R result) {
  Status threw = CatchAll("a completion callback", [&] {
    if (done) done(std::move(result));
  });
  if (!threw.ok()) env::LogLine(Severity::kError, Message(threw));
}

}  // namespace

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

  static Task<Status> SyncAndVisit(Replica* replica, absl::AnyInvocable<void()> visit,
                                   Instant deadline) {
    auto read = [visit = std::move(visit)]() mutable {
      visit();
      return true;
    };
    auto visited = co_await replica->Read(std::move(read), deadline);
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
  if (late)
    return absl::UnknownError(
        "the proposal timed out, but it may still be applied; check the cluster with 'vlog "
        "status'");
  return answer.get();
}

std::future<StatusOr<std::string>> BlockingReplica::ProposeAsync(std::string_view command) {
  auto promise = std::make_shared<std::promise<StatusOr<std::string>>>();
  std::future<StatusOr<std::string>> answer = promise->get_future();
  ProposeAsync(command,
               [promise](StatusOr<std::string> result) { promise->set_value(std::move(result)); });
  if (impl_->MayBlock().ok()) return answer;
  auto get = [impl = impl_.get(), answer = std::move(answer)]() mutable -> StatusOr<std::string> {
    bool ready = answer.wait_for(Duration(0)) == std::future_status::ready;
    if (ready || impl->MayBlock().ok()) return answer.get();
    return absl::UnknownError("the command may still be applied; " + Message(impl->MayBlock()));
  };
  return std::async(  // lint: allow(determinism-thread): a deferred call starts no thread
      std::launch::deferred, std::move(get));
}

Status BlockingReplica::SyncAndVisit(absl::AnyInvocable<void()> visit, Duration patience) {
  return impl_->Run([&](Replica& replica) {
    return Impl::SyncAndVisit(&replica, std::move(visit),
                              impl_->loop->scheduler().Now() + patience);
  });
}

void BlockingReplica::ProposeAsync(std::string_view command,
                                   absl::AnyInvocable<void(StatusOr<std::string>)> done) {
  StoreLoop* loop = impl_->loop.get();
  loop->Post(
      [loop, id = impl_->id, command = std::string(command), done = std::move(done)]() mutable {
        std::shared_ptr<ReplicaHandle> handle = loop->Find<ReplicaHandle>(id);
        if (handle == nullptr || loop->closed())
          return Complete<StatusOr<std::string>>(done, ReplicaHandle::Closed());
        loop->BeginWrite();
        handle->replica->Propose(
            command, [loop, done = std::move(done)](StatusOr<std::string> result) mutable {
              if (Status error = loop->EndWrite(result.status()); !error.ok())
                result = std::move(error);
              Complete(done, std::move(result));
            });
      });
}

void BlockingReplica::ReadAsync(absl::AnyInvocable<void()> read,
                                absl::AnyInvocable<void(Status)> done, Duration patience) {
  StoreLoop* loop = impl_->loop.get();
  auto visit = [loop, patience, read = std::move(read)](Replica& replica) mutable {
    return Impl::SyncAndVisit(&replica, std::move(read), loop->scheduler().Now() + patience);
  };
  auto make = [loop, id = impl_->id, visit = std::move(visit)]() mutable {
    return ReplicaHandle::With<Status>(loop, id, std::move(visit));
  };
  loop->Start<Status>(
      StoreLoop::Late::kNever, std::move(make),
      [done = std::move(done)](Status result) mutable { Complete(done, std::move(result)); });
}

Status BlockingReplica::VisitLocal(absl::AnyInvocable<void()> visit) {
  return impl_->Run(
      [&](Replica& replica) { return ReplicaHandle::VisitLocal(&replica, std::move(visit)); });
}

Status BlockingReplica::Close() {
  Status may = impl_->MayBlock();
  VLOG_RETURN_IF_ERROR(may);
  StoreLoop& loop = *impl_->loop;
  Status closed = loop.Run<Status>(StoreLoop::Late::kNever,
                                   [&] { return loop.Finish(impl_->id, /*thread=*/0); });
  return absl::IsCancelled(closed) ? loop.Close() : closed;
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

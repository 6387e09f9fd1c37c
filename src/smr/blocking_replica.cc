#include "smr/blocking_replica.h"

#include <utility>

#include "base/check.h"
#include "blocking/log_home.h"
#include "blocking/on_loop.h"

namespace vlog::smr {

using blocking::RunOn;

// Everything but the loop itself is touched on the loop's thread only.
struct BlockingReplica::Impl {
  Impl(std::unique_ptr<blocking::LogHome> home, Machine& machine, ReplicaOptions options)
      : home(std::move(home)), machine(machine), options(options) {}

  Task<Status> Start() {
    StatusOr<virtuallog::SharedLog*> log = co_await home->Open(loop.executor());
    VLOG_CO_RETURN_IF_ERROR(log);
    StatusOr<std::unique_ptr<Replica>> started = co_await Replica::Start(**log, machine, options);
    VLOG_CO_RETURN_IF_ERROR(started);
    replica = *std::move(started);
    loop_thread = env::ThisThread();
    absl::AnyInvocable<void()> note = [this] { machine_thread = env::ThisThread(); };
    co_return co_await replica->Visit(std::move(note));
  }

  // Not OK on a thread that the call would have to wait for.
  Status MayBlock() const {
    uint64_t thread = env::ThisThread();
    if (thread != loop_thread && thread != machine_thread) return absl::OkStatus();
    return absl::FailedPreconditionError(
        "a blocking call to a replica inside its Apply() or Read() would deadlock");
  }

  template <typename Make>
  Status Run(Make make) {
    Status may = MayBlock();
    return may.ok() ? RunOn<Status>(loop, std::move(make)) : may;
  }

  Task<Status> SyncAndVisit(absl::AnyInvocable<void()>* visit, Duration patience) {
    auto read = [visit] {
      (*visit)();
      return true;
    };
    auto visited = co_await replica->Read(read, home->env().scheduler().Now() + patience);
    co_return visited.status();
  }

  Task<Status> Stop() {
    constexpr Duration kFinishImage = std::chrono::seconds(30);
    if (replica != nullptr)
      co_await replica->FinishImage(home->env().scheduler().Now() + kFinishImage);
    replica.reset();
    Status closed = co_await home->Close();
    home.reset();
    co_return closed;
  }

  env::LoopThread loop;
  std::unique_ptr<blocking::LogHome> home;
  Machine& machine;
  const ReplicaOptions options;
  std::unique_ptr<Replica> replica;
  // Set before any user has this replica.
  uint64_t loop_thread = 0;
  uint64_t machine_thread = 0;
};

BlockingReplica::BlockingReplica(std::unique_ptr<Impl> impl) : impl_(std::move(impl)) {}

StatusOr<std::unique_ptr<BlockingReplica>> BlockingReplica::Start(
    std::unique_ptr<blocking::LogHome> home, Machine& machine, ReplicaOptions options) {
  auto impl = std::make_unique<Impl>(std::move(home), machine, options);
  Impl* raw = impl.get();
  std::unique_ptr<BlockingReplica> replica(new BlockingReplica(std::move(impl)));
  Status started = RunOn<Status>(raw->loop, [raw] { return raw->Start(); });
  VLOG_RETURN_IF_ERROR(started);
  return replica;
}

BlockingReplica::~BlockingReplica() {
  Impl* impl = impl_.get();
  VLOG_CHECK(impl->MayBlock().ok(), "a replica is not destroyed inside its Apply() or Read()");
  // Whatever became of the log: all that was told is durable.
  Status closed = RunOn<Status>(impl->loop, [impl] { return impl->Stop(); });
  (void)closed;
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
  impl_->loop.Post([impl = impl_.get(), command = std::string(command), promise] {
    impl->replica->Propose(command, [promise](StatusOr<std::string> result) {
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
  Impl* impl = impl_.get();
  return impl->Run([&] { return impl->SyncAndVisit(&visit, patience); });
}

Status BlockingReplica::Enable(uint32_t version) {
  Impl* impl = impl_.get();
  return impl->Run([impl, version] { return impl->replica->Enable(version); });
}

Status BlockingReplica::MakeImage() {
  Impl* impl = impl_.get();
  return impl->Run([impl] { return impl->replica->MakeImage(); });
}

Status BlockingReplica::RebaseClock() {
  Impl* impl = impl_.get();
  return impl->Run([impl] { return impl->replica->RebaseClock(); });
}

ReplicaStatus BlockingReplica::status() {
  if (env::ThisThread() == impl_->loop_thread) return impl_->replica->status();
  std::promise<ReplicaStatus> promise;
  impl_->loop.Post([&] { promise.set_value(impl_->replica->status()); });
  return promise.get_future().get();
}

}  // namespace vlog::smr

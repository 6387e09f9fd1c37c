#include "member/member.h"

#include <boost/asio/execution/outstanding_work.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/prefer.hpp>

#include "async/await_always.h"
#include "async/cancellation.h"
#include "client/member_attempts.h"
#include "env/start_threads.h"
#include "member/home.h"
#include "store/ops.h"
#include "store/store_loop.h"

namespace vlog {
namespace {

namespace ops = blocking::ops;

template <typename Change, typename... Arguments>
StatusOr<client::Notes> Operate(blocking::StoreLoop* loop, blocking::Op op, Change change,
                                Arguments... arguments) {
  return loop->Run<StatusOr<client::Notes>>(
      op, [=] { return change(&loop->store(), op.gate, arguments...); });
}

using blocking::StoreLoop;
using StatusDone = blocking::Done<Status>;

// Calls `start(done)`, and waits until the store's thread has called `done`.
Task<Status> AwaitOnLoop(absl::AnyInvocable<void(StatusDone)> start) {
  const boost::asio::any_io_executor executor = co_await boost::asio::this_coro::executor;
  Status result;
  auto begin = [&](async::Work resume) {
    auto busy = boost::asio::prefer(executor, boost::asio::execution::outstanding_work.tracked);
    start([&result, busy = std::move(busy), resume = std::move(resume)](Status status) mutable {
      result = std::move(status);
      // Nothing of the caller's executor stays with this thread.
      const boost::asio::any_io_executor callers = std::move(busy);
      boost::asio::post(callers, std::move(resume));
    });
  };
  co_await async::AwaitAlways(begin);
  co_return result;
}

Task<Status> CloseLoop(StoreLoop* loop) {
  return AwaitOnLoop([loop](StatusDone done) {
    loop->Close(loop->patience(), env::ThisThread(), std::move(done));
  });
}

// One start, which any thread may interrupt.
class MemberStart {
 public:
  void Begin(const MemberOptions& options, StatusDone done) {
    const Status runs = env::StartThreads(
        [&] { loop_ = std::make_shared<StoreLoop>(member::NewHome(options), options.patience); });
    if (!runs.ok()) return done(runs);
    loop_->Open(std::nullopt,
                [done = std::move(done)](const auto& opened) mutable { done(opened.status()); });
    on_stop_.emplace(options.stop_token, [this] { Interrupt(); });
  }

  void Interrupt() {
    interrupted_ = true;
    if (loop_ != nullptr) loop_->Interrupt();
  }

  // An interruption may have reached the member after it had opened.
  Status End(const Status& opened) {
    on_stop_.reset();
    if (!interrupted_ || (!opened.ok() && !absl::IsCancelled(opened))) return opened;
    return absl::CancelledError("the start was interrupted" +
                                (opened.ok() ? "" : ": " + Message(opened)));
  }

  [[nodiscard]] const std::shared_ptr<StoreLoop>& loop() const { return loop_; }

 private:
  std::shared_ptr<StoreLoop> loop_;
  std::atomic<bool> interrupted_ = false;
  std::optional<std::stop_callback<std::function<void()>>> on_stop_;
};

Task<StatusOr<std::unique_ptr<Member>>> RunStart(MemberStart* start, MemberOptions options) {
  Task<Status> opening =
      AwaitOnLoop([&](StatusDone done) { start->Begin(options, std::move(done)); });
  const Status opened = start->End(co_await std::move(opening));
  if (opened.ok()) co_return std::make_unique<Member>(start->loop());
  if (start->loop() != nullptr) (void)co_await CloseLoop(start->loop().get());
  co_return opened;
}

}  // namespace

StatusOr<std::unique_ptr<Member>> Member::Start(const MemberOptions& options) {
  MemberStart start;
  std::promise<Status> promise;
  std::future<Status> future = promise.get_future();
  start.Begin(options, [promise = std::move(promise)](Status opened) mutable {
    promise.set_value(std::move(opened));
  });
  const Status opened = start.End(future.get());
  VLOG_RETURN_IF_ERROR(opened);
  return std::make_unique<Member>(start.loop());
}

Task<StatusOr<std::unique_ptr<Member>>> Member::AwaitStart(MemberOptions options) {
  MemberStart start;
  VLOG_CO_CANCELLABLE(async::Detach(nullptr, RunStart(&start, std::move(options)), [&start] {
    start.Interrupt();
    return absl::OkStatus();
  }));
  co_return co_await RunStart(&start, std::move(options));
}

Task<Status> Member::AwaitEnd() {
  StoreLoop* const loop = loop_.get();
  const auto cancel = std::make_shared<std::atomic<bool>>(false);
  Task<Status> wait = AwaitOnLoop([loop, cancel](StatusDone done) {
    auto ended = [cancel, done = std::move(done)](const Status& why) mutable {
      done(absl::IsCancelled(why) && !*cancel ? absl::OkStatus() : why);
    };
    loop->Start<Status>(
        StoreLoop::Late::kNever, [loop, cancel] { return loop->AwaitEnd(cancel); },
        std::move(ended));
  });
  VLOG_CO_CANCELLABLE(async::Detach(nullptr, std::move(wait), [loop, cancel] {
    *cancel = true;
    loop->Post([loop] { loop->WakeEndWaits(); });
    return absl::OkStatus();
  }));
  co_return co_await std::move(wait);
}

Task<Status> Member::AwaitClose() { return async::Shield(CloseLoop(loop_.get())); }

Task<StatusOr<std::unique_ptr<client::Cluster>>> Member::Connect(
    boost::asio::any_io_executor executor) {
  const std::unique_ptr<client::ClusterHome> home = member::NewClientOf(loop_->home());
  const StatusOr<virtuallog::LogStore*> opened = co_await home->Open(std::move(executor));
  VLOG_CO_RETURN_IF_ERROR(opened);
  co_return home->TakeCluster();
}

Status Member::Wait() {
  std::shared_ptr<blocking::StoreLoop> loop = loop_;
  Status ended =
      loop->Run<Status>(blocking::StoreLoop::Late::kNever, [&loop] { return loop->AwaitEnd(); });
  return absl::IsCancelled(ended) ? absl::OkStatus() : ended;
}

StatusOr<client::ClusterStatus> Member::ReadStatus() {
  return loop_->Run<StatusOr<client::ClusterStatus>>(ops::ReadStatus(), [loop = loop_.get()] {
    return client::ReadClusterStatus(&loop->store());
  });
}

StatusOr<client::Notes> Member::AddNode(uint64_t node, const std::string& address) {
  return Operate(loop_.get(), ops::AddNode(node), client::AttemptToAdd, node, address);
}

StatusOr<client::Notes> Member::DrainNode(uint64_t node) {
  return Operate(loop_.get(), ops::DrainNode(node), client::AttemptToDrain, node);
}

StatusOr<client::Notes> Member::RemoveNode(uint64_t node, bool allow_fewer_copies) {
  return Operate(loop_.get(), ops::RemoveNode(node), client::AttemptToRemove, node,
                 allow_fewer_copies);
}

StatusOr<client::Notes> Member::SetReplication(const std::string& log,
                                               const client::Replication& replication) {
  return Operate(loop_.get(), ops::SetReplication(log), client::AttemptToSetReplication, log,
                 replication);
}

}  // namespace vlog

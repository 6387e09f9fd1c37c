#include "client/process.h"

#include <algorithm>
#include <optional>

#include "async/cancellation.h"
#include "env/real/real_env.h"

namespace vlog {
namespace {

constexpr size_t kMostUnsentBytes = 64 << 10;

// One operation of a socket at a time. If its caller is cancelled, the next one takes it up.
template <typename T>
class SocketOperation {
 public:
  explicit SocketOperation(async::TaskGroup& tasks) : tasks_(tasks) {}

  [[nodiscard]] bool pending() const { return run_ != nullptr; }
  // `make` is called only if no operation is left from an earlier call.
  template <typename Make>
  Task<T> Await(Make make) {
    if (std::exchange(awaited_, true))
      co_return absl::InvalidArgumentError("another such call on this socket is still in flight");
    if (run_ == nullptr) {
      run_ = std::make_shared<Run>(tasks_.scheduler());
      tasks_.Spawn(Finish(run_, make()));
    }
    Status waited;
    while (waited.ok() && !run_->result) waited = co_await async::WaitOrCancel(&run_->ended);
    awaited_ = false;
    VLOG_CO_RETURN_IF_ERROR(waited);
    co_return *std::move(std::exchange(run_, nullptr)->result);
  }

 private:
  struct Run {
    explicit Run(async::Scheduler& scheduler) : ended(scheduler) {}
    std::optional<T> result;
    async::Event ended;
  };

  static Task<void> Finish(std::shared_ptr<Run> run, Task<T> operation) {
    T result = co_await std::move(operation);
    run->result = std::move(result);
    run->ended.NotifyAll();
  }

  async::TaskGroup& tasks_;
  std::shared_ptr<Run> run_;
  bool awaited_ = false;
};

Task<StatusOr<Bytes>> Receive(std::shared_ptr<env::Connection> connection) {
  StatusOr<Bytes> bytes = co_await connection->Read(1);
  if (bytes.ok()) connection->Consume(bytes->size());
  co_return bytes;
}

Task<Status> AwaitSent(std::shared_ptr<env::Connection> connection) {
  co_return co_await connection->AwaitUnsent(kMostUnsentBytes);
}

// Only the destruction of a listener ends its wait, so this must not keep it alive.
Task<StatusOr<std::shared_ptr<env::Connection>>> AcceptOn(std::weak_ptr<env::Listener> weak) {
  env::Listener* const listener = weak.lock().get();
  if (listener == nullptr) co_return async::CallCancelled();
  co_return co_await listener->Accept();
}

}  // namespace

struct Socket::State {
  State(async::TaskGroup& tasks, std::shared_ptr<env::Connection> connection)
      : connection(std::move(connection)), reading(tasks), writing(tasks) {}

  [[nodiscard]] std::string_view unread() const { return std::string_view(buffer).substr(taken); }

  Task<Status> ReceiveMore() {
    auto receive = [this] { return Receive(connection); };
    const StatusOr<Bytes> more = co_await reading.Await(receive);
    VLOG_CO_RETURN_IF_ERROR(more);
    buffer.erase(0, std::exchange(taken, 0)).append(more->view());
    co_return absl::OkStatus();
  }

  std::string Take(size_t bytes) {
    std::string front = buffer.substr(taken, bytes);
    taken += bytes;
    return front;
  }

  const std::shared_ptr<env::Connection> connection;
  SocketOperation<StatusOr<Bytes>> reading;
  SocketOperation<Status> writing;
  std::string buffer;
  size_t taken = 0;  // of `buffer`
};

Socket::Socket(async::TaskGroup& tasks, std::shared_ptr<env::Connection> connection)
    : state_(std::make_unique<State>(tasks, std::move(connection))) {}

Socket::~Socket() { state_->connection->Close(); }

Task<StatusOr<std::string>> Socket::ReadLine(size_t max_bytes) {
  for (size_t searched = 0;;) {
    const std::string_view unread = state_->unread();
    const size_t end = std::min(unread.find('\n', searched), unread.size());
    const size_t length = end - (unread.substr(0, end).ends_with('\r') ? 1 : 0);
    if (length > max_bytes)
      co_return absl::ResourceExhaustedError(absl::StrCat("a line exceeds ", max_bytes, " bytes"));
    if (end < unread.size()) {
      std::string line = state_->Take(end + 1);
      line.resize(length);
      co_return line;
    }
    searched = end;
    const Status received = co_await state_->ReceiveMore();
    VLOG_CO_RETURN_IF_ERROR(received);
  }
}

Task<StatusOr<std::string>> Socket::Read(size_t bytes) {
  while (state_->unread().size() < bytes) {
    const Status received = co_await state_->ReceiveMore();
    VLOG_CO_RETURN_IF_ERROR(received);
  }
  co_return state_->Take(bytes);
}

Task<Status> Socket::Write(std::string bytes) {
  env::Connection& connection = *state_->connection;
  auto await_sent = [this] { return AwaitSent(state_->connection); };
  do {
    // Without a backlog this does not wait, and only reports a connection that has ended.
    Task<Status> room = connection.unsent() > kMostUnsentBytes || state_->writing.pending()
                            ? state_->writing.Await(await_sent)
                            : await_sent();
    const Status sent = co_await std::move(room);
    VLOG_CO_RETURN_IF_ERROR(sent);
  } while (connection.unsent() > kMostUnsentBytes);
  if (!bytes.empty()) connection.Write(BytesList(1, Bytes(std::move(bytes))));
  co_return absl::OkStatus();
}

struct Acceptor::State {
  async::TaskGroup& tasks;
  const std::shared_ptr<env::Listener> listener;
  SocketOperation<StatusOr<std::shared_ptr<env::Connection>>> accepting{tasks};
};

Acceptor::Acceptor(async::TaskGroup& tasks, std::shared_ptr<env::Listener> listener)
    : state_(new State{tasks, std::move(listener)}) {}

Acceptor::~Acceptor() = default;

Task<StatusOr<std::unique_ptr<Socket>>> Acceptor::Accept() {
  auto accept = [this] { return AcceptOn(state_->listener); };
  const auto connection = co_await state_->accepting.Await(accept);
  VLOG_CO_RETURN_IF_ERROR(connection);
  co_return std::make_unique<Socket>(state_->tasks, *connection);
}

std::string Acceptor::address() const { return state_->listener->address().ToString(); }

StatusOr<std::unique_ptr<Process>> Process::New(boost::asio::any_io_executor executor) {
  StatusOr<std::unique_ptr<env::Env>> env = env::StartRealEnv(std::move(executor), "/nonexistent");
  VLOG_RETURN_IF_ERROR(env);
  return std::make_unique<Process>(*std::move(env));
}

Process::Process(std::shared_ptr<env::Env> env)
    : env_(std::move(env)), tasks_(env_->scheduler()), io_(env_->scheduler()) {}

Task<Status> Process::Sleep(Duration duration) {
  async::Event never(env_->scheduler());
  const Status slept = co_await async::WaitOrCancel(&never, Now() + duration);
  co_return absl::IsDeadlineExceeded(slept) ? absl::OkStatus() : slept;
}

Task<StatusOr<std::unique_ptr<Acceptor>>> Process::Listen(std::string address) {
  VLOG_CO_CANCELLABLE(async::Detach(&io_, Listen(std::move(address))));
  const StatusOr<env::Address> at = env::Address::Parse(address);
  VLOG_CO_RETURN_IF_ERROR(at);
  const auto listener = co_await env_->network().Listen(*at);
  VLOG_CO_RETURN_IF_ERROR(listener);
  co_return std::make_unique<Acceptor>(io_, *listener);
}

Task<StatusOr<std::unique_ptr<Socket>>> Process::Connect(std::string address, Duration timeout) {
  VLOG_CO_CANCELLABLE(async::Detach(&io_, Connect(std::move(address), timeout)));
  const StatusOr<env::Address> to = env::Address::Parse(address);
  VLOG_CO_RETURN_IF_ERROR(to);
  const auto connection = co_await env_->network().Connect(*to, Now() + timeout);
  VLOG_CO_RETURN_IF_ERROR(connection);
  co_return std::make_unique<Socket>(io_, *connection);
}

void Process::RequestStop() {
  stop_requested_ = true;
  for (const auto& [number, wait] : stop_waits_) {
    if (const std::shared_ptr<async::Event> event = wait.lock()) event->NotifyAll();
  }
}

// Each wait has an event of its own, because a cancellation wakes all waiters of an event.
Task<Status> Process::AwaitStop() {
  if (stop_requested_) co_return absl::OkStatus();
  const auto event = std::make_shared<async::Event>(env_->scheduler());
  const uint64_t number = next_wait_++;
  stop_waits_[number] = event;
  const Status waited = co_await async::WaitOrCancel(event.get());
  stop_waits_.erase(number);
  co_return waited;
}

Task<void> Process::Join() {
  VLOG_CO_CANCELLABLE(async::Shield(Join()));
  co_await tasks_.Join();
}

Task<void> Process::Close() {
  VLOG_CO_CANCELLABLE(async::Shield(Close()));
  RequestStop();
  co_await tasks_.Join();
  env_->scheduler().Stop();
  co_await io_.Join();
  // The waits that have ended above resume first.
  (void)co_await env_->scheduler().Sleep(Duration(0));
}

}  // namespace vlog

#include "store/store_loop.h"

#include "async/cancellation.h"
#include "env/start_threads.h"
#include "store/ops.h"
#include "virtuallog/log_table.h"

namespace vlog::blocking {

StoreLoop::StoreLoop(std::unique_ptr<StoreHome> home, std::optional<Duration> patience)
    : patience_(patience), home_(std::move(home)) {
  home_->on_failure = [this](Status why) {
    failure_ = std::move(why);
    if (ended_ != nullptr) ended_->NotifyAll();
  };
}

StoreLoop::~StoreLoop() {
  VLOG_CHECK(!env::IsCallbackThread(env::CallbackThreads::AllOf(this)),
             "a store is not destroyed inside Apply() or Read()");
  Status closed = Close();  // whoever wants to know calls Close()
  // What lives on the loop's thread dies there.
  std::promise<void> destroyed;
  Post([this, &destroyed] {
    sessions_.clear();
    calls_.reset();
    ended_.reset();
    home_.reset();
    destroyed.set_value();
  });
  destroyed.get_future().wait();
}

void StoreLoop::Open(std::optional<FirstLog> first, Done<StatusOr<LogSession*>> done) {
  Post([this, first = std::move(first), done = std::move(done)]() mutable {
    env::MarkCallbackThread({this});
    opening_ = true;
    Done<StatusOr<LogSession*>> opened = [this, done = std::move(done)](auto result) mutable {
      opening_ = false;
      done(std::move(result));
      CloseIfWanted();
    };
    async::SpawnRoot(loop_.executor(), Deliver(OpenHome(std::move(first)), std::move(opened)));
  });
}

StatusOr<LogSession*> StoreLoop::Open(std::optional<FirstLog> first) {
  std::promise<StatusOr<LogSession*>> promise;
  std::future<StatusOr<LogSession*>> future = promise.get_future();
  Open(std::move(first), [promise = std::move(promise)](StatusOr<LogSession*> result) mutable {
    promise.set_value(std::move(result));
  });
  return future.get();
}

std::optional<Duration> StoreLoop::LongestWait(const Op& op) const {
  // A clock can still be ahead so far.
  constexpr Duration kForEver = std::chrono::hours(24 * 365);
  const std::optional<Duration> timeout = TimeoutOf(op);
  if (!timeout) return std::nullopt;
  // The loop gets time to report the cause.
  return std::min(*timeout, kForEver) + std::chrono::milliseconds(op.retries() ? 100 : 0);
}

StatusOr<OpenedLoop> OpenLoop(std::unique_ptr<StoreHome> home, std::optional<Duration> patience,
                              std::optional<StoreLoop::FirstLog> first) {
  std::shared_ptr<StoreLoop> loop;
  const Status started =
      env::StartThreads([&] { loop = std::make_shared<StoreLoop>(std::move(home), patience); });
  VLOG_RETURN_IF_ERROR(started);
  const StatusOr<LogSession*> session = loop->Open(std::move(first));
  VLOG_RETURN_IF_ERROR(session);
  return OpenedLoop{std::move(loop), *session};
}

Task<StatusOr<LogSession*>> StoreLoop::OpenHome(std::optional<FirstLog> first) {
  StatusOr<virtuallog::LogStore*> store = co_await home_->Open(loop_.executor());
  if (!store.ok()) co_return home_->Opened(store.status());
  store_ = *store;
  calls_ = std::make_unique<async::TaskGroup>(scheduler());
  ended_ = std::make_unique<async::Event>(scheduler());
  if (virtuallog::LogTable* logs = store_->open_logs())
    logs->before_free = [this](virtuallog::SharedLog* log) { return CloseSession(log); };
  StatusOr<HeldSession> session = HeldSession();
  if (first) {
    const Op op = Op::Gated(Late::kFailed, nullptr, "");
    auto call = std::make_shared<StoreCall>(*this, op);
    auto open_log = [&] { return OpenLog(first->name, first->create ? op.gate : nullptr); };
    session = co_await StoreCall::Attempt<StatusOr<HeldSession>>(call, open_log, nullptr);
    if (Status error = call->End(session.status()); !error.ok()) session = std::move(error);
  }
  Status opened = home_->Opened(session.status());
  VLOG_CO_RETURN_IF_ERROR(opened);
  VLOG_CO_RETURN_IF_ERROR(session);
  first_session_ = *std::move(session);
  co_return first_session_.get();
}

Task<void> StoreLoop::CloseSession(virtuallog::SharedLog* log) {
  auto session = sessions_.extract(log);
  if (!session.empty()) co_await session.mapped().appender->Close();
}

Task<Status> StoreLoop::BeforeCreating(std::string name, SharedGate gate) {
  const StatusOr<virtuallog::HeldLog> log = co_await store_->HoldLog(std::move(name), nullptr);
  StatusOr<Lsn> tail = Lsn();
  if (log.ok()) tail = co_await (*log)->CheckTail();
  const Status found = log.ok() ? tail.status() : log.status();
  const bool is_new = found.ok() ? *tail == Lsn() : absl::IsNotFound(found);
  if (is_new) co_return PassGate(gate);
  // The caller has better words for any other error.
  co_return env::IsTransient(found) ? found : absl::OkStatus();
}

Task<Status> StoreLoop::DeleteLog(std::string name, bool force, SharedGate gate) {
  virtuallog::DeleteOrder order;
  order.force = force;
  order.gate = std::move(gate);
  return store_->DeleteLog(std::move(name), std::move(order));
}

Task<StatusOr<HeldSession>> StoreLoop::OpenLog(std::string name, SharedGate gate) {
  StatusOr<virtuallog::HeldLog> log = co_await store_->HoldLog(name, nullptr);
  if (absl::IsNotFound(log.status()) && gate != nullptr && gate->Pass()) {
    Condition creation{.version = gate->creation_version, .gate = gate};
    log = co_await store_->HoldLog(name, &creation);
    gate->creation_version = creation.version;
  }
  VLOG_CO_RETURN_IF_ERROR(log);
  if (closed_) co_return ClosedError();
  auto it = sessions_.find(log->get());
  if (it == sessions_.end())
    it = sessions_.emplace(log->get(), LogSession{**log, closed_, (*log)->NewAppender(), *log})
             .first;
  co_return HeldSession(*log, &it->second);
}

Task<StatusOr<HandleId>> StoreLoop::Keep(std::shared_ptr<Handle> handle) {
  if (closed_) {
    co_await handle->Close(close_by_);
    co_return ClosedError();
  }
  if (closing_) handle->Stop();
  handle->StopAt(close_by_);
  const HandleId id = Reserve();
  handles_[id] = std::move(handle);
  co_return id;
}

HandleId StoreLoop::Reserve() {
  unclosed_.try_emplace(next_handle_);
  return next_handle_++;
}

env::Retry StoreLoop::NewRetry(const std::string& log) {
  for (auto& [open, session] : sessions_) {
    if (open->name() == log && !open->deleted()) return open->NewRetry();
  }
  return env::Retry(store_->env());
}

Task<Status> StoreLoop::AwaitLog(LogSession* session, CancelFlag cancel) {
  auto call = std::make_shared<StoreCall>(*this, ops::OpenLog("").On(*session));
  auto check = [session] { return session->log.CheckTail(); };
  StatusOr<Lsn> tail = co_await StoreCall::Attempt<StatusOr<Lsn>>(call, check, cancel);
  co_return call->End(tail.status());
}

Task<Status> StoreLoop::AwaitEnd(CancelFlag cancel) {
  constexpr Duration kCheckEvery = std::chrono::milliseconds(250);
  while (failure_.ok() && !closing_ && !scheduler().stopping()) {
    for (const auto& [id, handle] : handles_) {
      // The other copies of the program need this node until they have been upgraded too.
      const Status health = handle->health();
      if (!health.ok() && !(home_->runs_node() && HasCause(health, kCauseProgramOutdated)))
        co_return health;
    }
    if (cancel != nullptr && *cancel) co_return async::CallCancelled();
    (void)co_await ended_->Wait(scheduler().Now() + kCheckEvery);
  }
  co_return failure_;
}

}  // namespace vlog::blocking

#include "store/handles.h"

#include "absl/cleanup/cleanup.h"
#include "consume/calls.h"
#include "consume/lease.h"

namespace vlog::store {
namespace {

using blocking::HandleId;
using blocking::StoreLoop;

constexpr Duration kHandlePiece = std::chrono::milliseconds(500);  // between looks at `cancel`

// Lets one call at a time use a T.
template <typename T>
struct SerialHandle final : blocking::Handle {
  SerialHandle(async::Scheduler& scheduler, std::unique_ptr<T> object)
      : object(std::move(object)), idle(scheduler) {}

  void Stop() override {
    stopped = true;
    if (pinned) view->ending = true;
    if (gate != nullptr && !gate->stopped.exchange(true)) stopped_by_close = true;
  }
  [[nodiscard]] bool busy() const override {
    return gate == nullptr ? pinned : (gate->open && gate->started > 0) || answering;
  }
  Task<void> Close(Instant /*deadline*/) override { return object->Close(); }

  void Leave() {
    entered = answering = false;
    idle.NotifyAll();
  }

  // The caller calls Leave() after OK.
  static Task<StatusOr<std::shared_ptr<SerialHandle>>> Enter(StoreLoop* loop, HandleId id,
                                                             Instant deadline = Instant::Max()) {
    std::shared_ptr<SerialHandle> handle = loop->Find<SerialHandle>(id);
    if (handle == nullptr) co_return absl::CancelledError("the consumer or lease is closed");
    deadline = std::max(deadline, loop->scheduler().Now() + consume::kLeastWait);
    while (std::exchange(handle->entered, true)) {
      Status waited = co_await handle->idle.Wait(deadline);
      if (absl::IsDeadlineExceeded(waited))
        co_return absl::DeadlineExceededError("an earlier call on this handle is still in flight");
      VLOG_CO_RETURN_IF_ERROR(waited);
    }
    co_return handle;
  }

  static Task<StatusOr<HandleId>> Keep(StoreLoop* loop, Task<StatusOr<std::unique_ptr<T>>> open) {
    StatusOr<std::unique_ptr<T>> object = co_await std::move(open);
    VLOG_CO_RETURN_IF_ERROR(object);
    auto handle = std::make_shared<SerialHandle>(loop->scheduler(), *std::move(object));
    if constexpr (std::is_same_v<T, consume::Consumer>) {
      handle->gate = handle->object->gate();
    } else {
      handle->view = std::make_shared<LeaseView>(loop->store().env());
      handle->object->PublishTo(&handle->view->until, &handle->view->token);
    }
    co_return co_await loop->Keep(std::move(handle));
  }

  const std::unique_ptr<T> object;
  bool entered = false;
  async::Event idle;
  bool stopped = false;
  // Only for leases.
  std::shared_ptr<LeaseView> view;
  bool pinned = false;
  // Only for consumers.
  std::shared_ptr<consume::HandlerGate> gate;
  bool answering = false;
  bool stopped_by_close = false;  // and not by the user, through the gate
};
using ConsumerHandle = SerialHandle<consume::Consumer>;
using LeaseHandle = SerialHandle<consume::Lease>;

Task<Status> AnswerDelivery(ConsumerHandle* handle, Task<Status> answer) {
  handle->answering = true;
  Status result = co_await std::move(answer);
  if (!absl::IsCancelled(result) || !handle->gate->stopped || handle->stopped_by_close)
    co_return result;
  co_return absl::AbortedError(
      "the consumer has stopped, so the records are delivered again when it next runs");
}

}  // namespace

std::vector<std::string_view> Packed::Views() const {
  std::vector<std::string_view> views;
  views.reserve(sizes.size());
  std::string_view rest = data;
  for (size_t size : sizes) {
    views.push_back(rest.substr(0, size));
    rest.remove_prefix(size);
  }
  return views;
}

void ReleaseHandle(StoreLoop& loop, HandleId id) {
  std::future<Status> released =
      loop.Call<Status>(blocking::Late::kNever, [&loop, id] { return loop.Release(id); });
  const env::CallbackWait waiting({&loop});
  if (waiting.allowed().ok()) released.wait();
}

Task<StatusOr<OpenedConsumer>> OpenConsumer(StoreLoop* loop, std::string log,
                                            consume::ConsumerOptions options, SharedGate gate) {
  const std::string state_log = virtuallog::StateLogOf({log, options.name});
  Status may = co_await loop->BeforeCreating(state_log, gate);
  VLOG_CO_RETURN_IF_ERROR(may);
  auto opening = consume::AttemptToOpen(&loop->store(), std::move(log), std::move(options), gate);
  StatusOr<HandleId> id = co_await ConsumerHandle::Keep(loop, std::move(opening));
  VLOG_CO_RETURN_IF_ERROR(id);
  co_return OpenedConsumer{*id, loop->Find<ConsumerHandle>(*id)->gate};
}

Task<Status> StopConsumer(StoreLoop* loop, HandleId consumer) {
  std::shared_ptr<ConsumerHandle> handle = loop->Find<ConsumerHandle>(consumer);
  if (handle == nullptr) co_return absl::OkStatus();

  // Only the handler's timeout or a close takes the lease from a running handler.
  for (Status slept; slept.ok() && handle->gate->open;)
    slept = co_await loop->scheduler().Sleep(kHandlePiece / 10);
  co_await loop->Drain(handle, /*thread=*/0, loop->DefaultDeadline());
  co_await handle->object->Close();
  co_return absl::OkStatus();
}

Task<StatusOr<OwnedDelivery>> NextDelivery(StoreLoop* loop, HandleId consumer, Duration wait,
                                           blocking::CancelFlag cancel, uint64_t thread) {
  Instant deadline = loop->scheduler().Now() + wait;
  auto handle = co_await ConsumerHandle::Enter(loop, consumer, deadline);
  VLOG_CO_RETURN_IF_ERROR(handle);
  auto leave = absl::MakeCleanup([&handle] { (*handle)->Leave(); });
  while (!*cancel) {
    Instant until = std::min(deadline, loop->scheduler().Now() + kHandlePiece);
    StatusOr<consume::Delivery> delivery = co_await (*handle)->object->Next(until);
    if ((*handle)->gate->stopped && (!delivery.ok() || delivery->records.empty())) {
      if (!(*handle)->stopped_by_close) co_return OwnedDelivery();
      co_return absl::CancelledError("the consumer is closed");
    }
    if (absl::IsDeadlineExceeded(delivery.status()) && loop->scheduler().Now() < deadline) continue;
    VLOG_CO_RETURN_IF_ERROR(delivery);
    (*handle)->threads.clear();
    (*handle)->threads.insert(thread);
    OwnedDelivery owned;
    owned.first = delivery->first;
    owned.attempt = delivery->attempt;
    owned.key_prefix = delivery->key_prefix;
    owned.writers.assign(delivery->writers.begin(), delivery->writers.end());
    for (std::string_view record : delivery->records) owned.records.Add(record);
    co_return std::move(owned);
  }
  co_return absl::CancelledError("the caller has cancelled the wait");
}

Task<Status> AckDelivery(StoreLoop* loop, HandleId consumer, std::vector<std::string> outputs) {
  auto handle = co_await ConsumerHandle::Enter(loop, consumer);
  VLOG_CO_RETURN_IF_ERROR(handle);
  auto leave = absl::MakeCleanup([&handle] { (*handle)->Leave(); });
  co_return co_await AnswerDelivery(handle->get(), (*handle)->object->Ack(std::move(outputs)));
}

Task<Status> FailDelivery(StoreLoop* loop, HandleId consumer, std::string error) {
  auto handle = co_await ConsumerHandle::Enter(loop, consumer);
  VLOG_CO_RETURN_IF_ERROR(handle);
  auto leave = absl::MakeCleanup([&handle] { (*handle)->Leave(); });
  co_return co_await AnswerDelivery(handle->get(), (*handle)->object->Fail(std::move(error)));
}

void ReturnDelivery(StoreLoop* loop, HandleId consumer) {
  if (auto handle = loop->Find<ConsumerHandle>(consumer)) handle->object->Return();
}

Task<StatusOr<OpenedLease>> OpenLease(StoreLoop* loop, std::string name, Duration length,
                                      SharedGate gate) {
  Status may = co_await loop->BeforeCreating(name + virtuallog::kLeaseSuffix, gate);
  VLOG_CO_RETURN_IF_ERROR(may);
  auto opening = consume::Lease::Open(loop->store(), std::move(name), length, gate);
  StatusOr<HandleId> id = co_await LeaseHandle::Keep(loop, std::move(opening));
  VLOG_CO_RETURN_IF_ERROR(id);
  co_return OpenedLease{*id, loop->Find<LeaseHandle>(*id)->view};
}

Task<StatusOr<Lsn>> AcquireLease(StoreLoop* loop, HandleId lease, Duration wait,
                                 blocking::CancelFlag cancel) {
  Instant deadline = loop->scheduler().Now() + wait;
  auto handle = co_await LeaseHandle::Enter(loop, lease, deadline);
  VLOG_CO_RETURN_IF_ERROR(handle);
  auto leave = absl::MakeCleanup([&handle] { (*handle)->Leave(); });
  while (!*cancel) {
    Instant until = std::min(deadline, loop->scheduler().Now() + kHandlePiece);
    Status acquired = co_await (*handle)->object->Acquire(until);
    if (absl::IsDeadlineExceeded(acquired) && loop->scheduler().Now() < deadline) continue;
    VLOG_CO_RETURN_IF_ERROR(acquired);
    co_return (*handle)->object->token();
  }
  co_return absl::CancelledError("the caller has cancelled the wait");
}

StatusOr<Lsn> LeaseView::Token() const {
  // The token changes before another acquisition is written.
  const Lsn seen = token;
  if (!ending && env.NowWithSleep() < until.load() && seen == token) return seen;
  return absl::AbortedError("the lease is not held by this process");
}

Task<Status> ReturnLease(StoreLoop* loop, HandleId lease) {
  const std::shared_ptr<LeaseHandle> handle = loop->Find<LeaseHandle>(lease);
  if (handle != nullptr) co_await handle->object->Release();
  co_return absl::OkStatus();
}

Task<Status> PinLease(StoreLoop* loop, HandleId lease, uint64_t thread) {
  std::shared_ptr<LeaseHandle> handle = loop->Find<LeaseHandle>(lease);
  if (handle == nullptr) co_return absl::CancelledError("the lease is closed");
  handle->pinned = true;
  if (handle->stopped) handle->view->ending = true;
  handle->threads.insert(thread);
  co_return absl::OkStatus();
}

}  // namespace vlog::store

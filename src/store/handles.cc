#include "store/handles.h"

#include "absl/cleanup/cleanup.h"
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

  Task<void> Close() override { return object->Close(); }

  void Leave() {
    busy = false;
    idle.NotifyAll();
  }

  // The caller calls Leave() after OK.
  static Task<StatusOr<std::shared_ptr<SerialHandle>>> Enter(StoreLoop* loop, HandleId id) {
    std::shared_ptr<SerialHandle> handle = loop->Find<SerialHandle>(id);
    if (handle == nullptr) co_return absl::CancelledError("the consumer or lease is closed");
    while (std::exchange(handle->busy, true)) {
      Status waited = co_await handle->idle.Wait();
      VLOG_CO_RETURN_IF_ERROR(waited);
    }
    co_return handle;
  }

  static Task<StatusOr<HandleId>> Keep(StoreLoop* loop, Task<StatusOr<std::unique_ptr<T>>> open) {
    StatusOr<std::unique_ptr<T>> object = co_await std::move(open);
    VLOG_CO_RETURN_IF_ERROR(object);
    auto handle = std::make_shared<SerialHandle>(loop->scheduler(), *std::move(object));
    co_return co_await loop->Keep(std::move(handle));
  }

  const std::unique_ptr<T> object;
  bool busy = false;
  async::Event idle;
};
using ConsumerHandle = SerialHandle<consume::Consumer>;
using LeaseHandle = SerialHandle<consume::Lease>;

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
  std::future<Status> released = loop.Call<Status>([&loop, id] { return loop.Release(id); });
  if (loop.MayBlock().ok()) released.wait();
}

Task<StatusOr<HandleId>> OpenConsumer(StoreLoop* loop, std::string log,
                                      consume::ConsumerOptions options) {
  return ConsumerHandle::Keep(
      loop, consume::Consumer::Open(loop->store(), std::move(log), std::move(options)));
}

Task<StatusOr<OwnedDelivery>> NextDelivery(StoreLoop* loop, HandleId consumer, Duration wait,
                                           blocking::CancelFlag cancel) {
  Instant deadline = loop->scheduler().Now() + wait;
  auto handle = co_await ConsumerHandle::Enter(loop, consumer);
  VLOG_CO_RETURN_IF_ERROR(handle);
  auto leave = absl::MakeCleanup([&handle] { (*handle)->Leave(); });
  while (!*cancel) {
    Instant until = std::min(deadline, loop->scheduler().Now() + kHandlePiece);
    StatusOr<consume::Delivery> delivery = co_await (*handle)->object->Next(until);
    if (absl::IsDeadlineExceeded(delivery.status()) && until < deadline) continue;
    VLOG_CO_RETURN_IF_ERROR(delivery);
    OwnedDelivery owned;
    owned.first = delivery->first;
    owned.attempt = delivery->attempt;
    owned.key_prefix = delivery->key_prefix;
    owned.writers.assign(delivery->writers.begin(), delivery->writers.end());
    for (std::string_view record : delivery->records) owned.records.Add(record);
    co_return std::move(owned);
  }
  co_return absl::CancelledError("nobody waits any more");
}

Task<Status> AckDelivery(StoreLoop* loop, HandleId consumer, std::vector<std::string> outputs) {
  auto handle = co_await ConsumerHandle::Enter(loop, consumer);
  VLOG_CO_RETURN_IF_ERROR(handle);
  auto leave = absl::MakeCleanup([&handle] { (*handle)->Leave(); });
  co_return co_await (*handle)->object->Ack(std::move(outputs));
}

Task<Status> FailDelivery(StoreLoop* loop, HandleId consumer, std::string error) {
  auto handle = co_await ConsumerHandle::Enter(loop, consumer);
  VLOG_CO_RETURN_IF_ERROR(handle);
  auto leave = absl::MakeCleanup([&handle] { (*handle)->Leave(); });
  co_return co_await (*handle)->object->Fail(std::move(error));
}

void ReturnDelivery(StoreLoop* loop, HandleId consumer) {
  if (auto handle = loop->Find<ConsumerHandle>(consumer)) handle->object->Return();
}

Task<StatusOr<HandleId>> OpenLease(StoreLoop* loop, std::string name, Duration length) {
  return LeaseHandle::Keep(loop, consume::Lease::Open(loop->store(), std::move(name), length));
}

Task<StatusOr<Lsn>> AcquireLease(StoreLoop* loop, HandleId lease, Duration wait,
                                 blocking::CancelFlag cancel) {
  Instant deadline = loop->scheduler().Now() + wait;
  auto handle = co_await LeaseHandle::Enter(loop, lease);
  VLOG_CO_RETURN_IF_ERROR(handle);
  auto leave = absl::MakeCleanup([&handle] { (*handle)->Leave(); });
  while (!*cancel) {
    Instant until = std::min(deadline, loop->scheduler().Now() + kHandlePiece);
    Status acquired = co_await (*handle)->object->Acquire(until);
    if (absl::IsDeadlineExceeded(acquired) && until < deadline) continue;
    VLOG_CO_RETURN_IF_ERROR(acquired);
    co_return (*handle)->object->token();
  }
  co_return absl::CancelledError("nobody waits any more");
}

Task<StatusOr<Lsn>> CheckLease(StoreLoop* loop, HandleId lease) {
  std::shared_ptr<LeaseHandle> handle = loop->Find<LeaseHandle>(lease);
  if (handle != nullptr && handle->object->held()) co_return handle->object->token();
  co_return absl::AbortedError("the lease is not held");
}

}  // namespace vlog::store

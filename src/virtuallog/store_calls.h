// The cancellable calls on a directory or a cluster; see async/cancellation.h.
#ifndef VLOG_VIRTUALLOG_STORE_CALLS_H_
#define VLOG_VIRTUALLOG_STORE_CALLS_H_

#include <string>
#include <utility>

#include "async/cancellation.h"
#include "virtuallog/log_store.h"

namespace vlog::virtuallog {

template <typename T>
Task<T> DetachRead(LogStore& store, Task<T> read) {
  return async::Detach(&store.env().scheduler().store_calls(), std::move(read));
}

template <typename Make>
auto DetachChange(LogStore& store, Make make, SharedGate gate = nullptr) {
  return async::DetachChange(&store.env().scheduler().store_calls(), std::move(make),
                             std::move(gate));
}

inline Task<Status> DetachDeletion(LogStore& store, std::string name, DeleteOrder order) {
  auto deletion = [&](const SharedGate& gate) {
    order.gate = gate;
    if (order.is_wanted) {
      order.is_wanted = [gate, callers = order.is_wanted] { return !gate->closed() && callers(); };
    }
    return store.DeleteLog(std::move(name), std::move(order));
  };
  return DetachChange(store, deletion, order.gate);
}

// LogStore::HoldLog() for a caller whose `create` may be gone once the gate has closed.
inline Task<StatusOr<HeldLog>> HoldApart(LogStore* store, std::string name, Condition* create,
                                         SharedGate gate) {
  Condition own = create != nullptr ? *create : Condition();
  own.gate = gate;
  Condition* const passed = create != nullptr ? &own : nullptr;
  StatusOr<HeldLog> log = co_await store->HoldLog(std::move(name), passed);
  if (create != nullptr && !gate->closed()) create->version = own.version;
  co_return log;
}

inline Task<StatusOr<HeldLog>> DetachHold(LogStore& store, std::string name, Condition* create) {
  return DetachChange(store, [&](SharedGate gate) {
    return HoldApart(&store, std::move(name), create, std::move(gate));
  });
}

// Stops the scheduler of a store that is being opened, which ends all its waits.
inline async::OnCancel StopOnCancel(const std::shared_ptr<env::Env>& env) {
  return [weak = std::weak_ptr(env)] {
    if (const std::shared_ptr<env::Env> alive = weak.lock()) alive->scheduler().Stop();
    return absl::OkStatus();
  };
}

}  // namespace vlog::virtuallog

#endif  // VLOG_VIRTUALLOG_STORE_CALLS_H_

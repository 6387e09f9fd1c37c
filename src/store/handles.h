// Consumers and leases on a StoreLoop. Each function runs on the loop, which outlives its task.
#ifndef VLOG_STORE_HANDLES_H_
#define VLOG_STORE_HANDLES_H_

#include <memory>
#include <span>
#include <string>
#include <vector>

#include "consume/consumer.h"
#include "store/store_loop.h"

namespace vlog::store {

// Records one after the other, in memory of their own.
struct Packed {
  void Add(std::string_view record) {
    data.append(record);
    sizes.push_back(record.size());
  }
  std::vector<std::string_view> Views() const;

  std::string data;
  std::vector<size_t> sizes;
};

// A consume::Delivery that can leave the loop.
struct OwnedDelivery {
  Lsn first;
  Packed records;
  uint32_t attempt = 0;
  std::string key_prefix;
  std::vector<WriterId> writers;

  [[nodiscard]] consume::Delivery View(std::span<const std::string_view> views) const {
    return {first, views, attempt, key_prefix, writers};
  }
};

struct OpenedConsumer {
  blocking::HandleId id = 0;
  std::shared_ptr<consume::HandlerGate> gate;
};

// What any thread may know of a lease, while its StoreLoop exists.
struct LeaseView {
  explicit LeaseView(env::Env& env) : env(env) {}
  // kAborted: the lease is not held.
  [[nodiscard]] StatusOr<Lsn> Token() const;

  env::Env& env;
  std::atomic<Instant> until;
  std::atomic<Lsn> token;
  std::atomic<bool> ending = false;  // a release has begun, or the store waits for one
};

struct OpenedLease {
  blocking::HandleId id = 0;
  std::shared_ptr<LeaseView> view;
};

// From any thread. It waits for the handle to close, except on the loop.
void ReleaseHandle(blocking::StoreLoop& loop, blocking::HandleId id);

// These are the calls of consume::Consumer and consume::Lease. They wait for each other, and a wait
// for records or for the lease ends with kCancelled once `cancel` is set.
Task<StatusOr<OpenedConsumer>> OpenConsumer(blocking::StoreLoop* loop, std::string log,
                                            consume::ConsumerOptions options, SharedGate gate);
Task<StatusOr<OwnedDelivery>> NextDelivery(blocking::StoreLoop* loop, blocking::HandleId consumer,
                                           Duration wait, blocking::CancelFlag cancel,
                                           uint64_t thread);
Task<Status> AckDelivery(blocking::StoreLoop* loop, blocking::HandleId consumer,
                         std::vector<std::string> outputs);
Task<Status> FailDelivery(blocking::StoreLoop* loop, blocking::HandleId consumer,
                          std::string error);
// After HandlerGate::Stop(): waits for the answer to an open delivery, and releases the lease.
// NextDelivery() then reports the end.
Task<Status> StopConsumer(blocking::StoreLoop* loop, blocking::HandleId consumer);
void ReturnDelivery(blocking::StoreLoop* loop, blocking::HandleId consumer);

Task<StatusOr<OpenedLease>> OpenLease(blocking::StoreLoop* loop, std::string name, Duration length,
                                      SharedGate gate);
// Returns the fencing token.
Task<StatusOr<Lsn>> AcquireLease(blocking::StoreLoop* loop, blocking::HandleId lease, Duration wait,
                                 blocking::CancelFlag cancel);
// Undoes an AcquireLease() whose caller has left.
Task<Status> ReturnLease(blocking::StoreLoop* loop, blocking::HandleId lease);

// Closing the store waits for the release of the lease, as for a handler on `thread`.
Task<Status> PinLease(blocking::StoreLoop* loop, blocking::HandleId lease, uint64_t thread);

}  // namespace vlog::store

#endif  // VLOG_STORE_HANDLES_H_

// The logs of a directory or a cluster, with their replicas, consumers, leases and workflows, for
// programs without coroutines. embedded::OpenStore(), client::OpenStore() and Member::Start() make
// one.
#ifndef VLOG_STORE_STORE_H_
#define VLOG_STORE_STORE_H_

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <type_traits>
#include <vector>

#include "consume/consumer.h"
#include "consume/lease_holder.h"
#include "store/blocking_log.h"
#include "store/blocking_replica.h"
#include "store/workflows.h"

namespace vlog {

namespace store {
struct LeaseView;
}  // namespace store

// At most one process holds it at a time. Safe to call from any thread.
class BlockingLease {
 public:
  BlockingLease(std::shared_ptr<blocking::StoreLoop> loop, uint64_t id,
                std::shared_ptr<store::LeaseView> view);
  BlockingLease(const BlockingLease&) = delete;
  BlockingLease& operator=(const BlockingLease&) = delete;
  ~BlockingLease();  // releases it

  // Returns a fencing token, which grows with each holder. The lease is then renewed in the
  // background. kDeadlineExceeded: another process still holds it, or its log does not answer.
  StatusOr<Lsn> Acquire(Duration wait = Duration::max());
  // False from the moment at which another process may have acquired it. It never blocks.
  bool held() const;

 private:
  const std::shared_ptr<blocking::StoreLoop> loop_;
  const uint64_t id_;
  const std::shared_ptr<store::LeaseView> view_;
};

// Handles one delivery, and returns its outputs. An error or an exception is a failed try.
using ConsumerHandler = std::function<StatusOr<std::vector<std::string>>(const consume::Delivery&)>;

// A handler without outputs. Pass it directly, because a ConsumerHandler cannot return OkStatus().
template <typename Fn>
concept StatusHandler =
    std::is_same_v<std::decay_t<std::invoke_result_t<Fn&, const consume::Delivery&>>, Status>;

namespace internal {
template <StatusHandler Fn>
ConsumerHandler WithoutOutputs(Fn handle) {
  return [handle = std::move(handle)](
             const consume::Delivery& delivery) mutable -> ConsumerHandler::result_type {
    const Status handled = std::invoke(handle, delivery);
    VLOG_RETURN_IF_ERROR(handled);
    return std::vector<std::string>();
  };
}
}  // namespace internal

// A consumer that another thread, or its own handler, can stop.
class BlockingConsumer {
 public:
  BlockingConsumer(std::shared_ptr<blocking::StoreLoop> loop, uint64_t id,
                   std::shared_ptr<consume::HandlerGate> gate);
  BlockingConsumer(const BlockingConsumer&) = delete;
  BlockingConsumer& operator=(const BlockingConsumer&) = delete;
  ~BlockingConsumer();  // releases the lease

  // As Store::Consume(), and also OK after Stop(). One call at a time.
  Status Run(const ConsumerHandler& handler);
  template <StatusHandler Fn>
  Status Run(Fn handler) {
    return Run(internal::WithoutOutputs(std::move(handler)));
  }
  // The current delivery is finished and acknowledged, and the lease is released. It does not wait.
  void Stop();

 private:
  const std::shared_ptr<blocking::StoreLoop> loop_;
  const uint64_t id_;
  const std::shared_ptr<consume::HandlerGate> gate_;
};

// Safe to call from any thread. One thread of the library runs all that is opened here, including
// Apply() of machines in memory. What outlives the store fails with kCancelled.
class Store {
 public:
  explicit Store(std::shared_ptr<blocking::StoreLoop> loop) : loop_(std::move(loop)) {}
  Store(const Store&) = delete;
  Store& operator=(const Store&) = delete;
  virtual ~Store();  // Close()

  StatusOr<std::unique_ptr<blocking::BlockingLog>> OpenLog(const std::string& name,
                                                           bool create = true);
  StatusOr<std::vector<std::string>> Logs();
  // kFailedPrecondition: it is the log of a lease that is held, and `force` is not set.
  Status DeleteLog(const std::string& name, bool force = false);

  // Returns when the machine, which is empty before, has caught up. It outlives the replica.
  StatusOr<std::unique_ptr<smr::BlockingReplica>> OpenReplica(
      const std::string& log, smr::Machine& machine,
      smr::ReplicaOptions options = smr::ReplicaOptions());
  // Runs a consumer, with the handler on the calling thread. OK: it has reached its end.
  // kCancelled: the store was closed. Other errors are those of consume::Consumer.
  Status Consume(const std::string& log, const consume::ConsumerOptions& options,
                 const ConsumerHandler& handler);
  template <StatusHandler Fn>
  Status Consume(const std::string& log, const consume::ConsumerOptions& options, Fn handler) {
    return Consume(log, options, internal::WithoutOutputs(std::move(handler)));
  }
  StatusOr<std::unique_ptr<BlockingConsumer>> OpenConsumer(const std::string& log,
                                                           const consume::ConsumerOptions& options);
  StatusOr<std::unique_ptr<BlockingLease>> OpenLease(const std::string& name,
                                                     Duration length = std::chrono::seconds(10));
  // None: the lease is free. It needs only `read`, and creates nothing.
  StatusOr<std::optional<consume::LeaseHolder>> LeaseHolder(const std::string& name);
  // Creates the log if it is missing, and returns when its runs are loaded.
  StatusOr<std::unique_ptr<Workflows>> OpenWorkflows(const std::string& log);

  // Lets handlers and steps on other threads finish, waits for the writes in flight, closes the
  // replicas and releases the leases, all within the store's timeout. kUnknown: writes were
  // abandoned. Idempotent.
  Status Close();

 protected:
  const std::shared_ptr<blocking::StoreLoop> loop_;
};

}  // namespace vlog

#endif  // VLOG_STORE_STORE_H_

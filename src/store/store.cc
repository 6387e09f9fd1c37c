#include "store/store.h"

#include <exception>

#include "absl/cleanup/cleanup.h"
#include "store/flow_handles.h"
#include "store/handles.h"

namespace vlog {
namespace {

using blocking::HandleId;
using blocking::LogSession;
using blocking::StoreLoop;
using Late = StoreLoop::Late;

blocking::CancelFlag NeverCancelled() { return std::make_shared<std::atomic<bool>>(false); }

StatusOr<LogSession*> OpenSession(StoreLoop& loop, const std::string& name, bool create) {
  return loop.Run<StatusOr<LogSession*>>(
      Late::kFailed, [&loop, name, create] { return loop.OpenLog(name, create); });
}

StatusOr<std::vector<std::string>> Handle(const ConsumerHandler& handler,
                                          const store::OwnedDelivery& owned) {
  std::vector<std::string_view> records = owned.records.Views();
  try {
    return handler(owned.View(records));
  } catch (const std::exception& thrown) {
    return absl::InternalError(thrown.what());
  }
}

}  // namespace

BlockingLease::BlockingLease(std::shared_ptr<StoreLoop> loop, uint64_t id)
    : loop_(std::move(loop)), id_(id) {}

BlockingLease::~BlockingLease() { store::ReleaseHandle(*loop_, id_); }

StatusOr<Lsn> BlockingLease::Acquire(Duration wait) {
  return loop_->Run<StatusOr<Lsn>>(
      Late::kNever, [&] { return store::AcquireLease(loop_.get(), id_, wait, NeverCancelled()); });
}

bool BlockingLease::held() {
  auto check = [this] { return store::CheckLease(loop_.get(), id_); };
  return loop_->Run<StatusOr<Lsn>>(Late::kNever, check).ok();
}

Store::~Store() {
  Status closed = Close();  // whoever wants to know calls Close()
}

StatusOr<std::unique_ptr<blocking::BlockingLog>> Store::OpenLog(const std::string& name,
                                                                bool create) {
  StatusOr<LogSession*> session = OpenSession(*loop_, name, create);
  VLOG_RETURN_IF_ERROR(session);
  return std::make_unique<blocking::BlockingLog>(loop_, *session, /*owns_store=*/false);
}

StatusOr<std::vector<std::string>> Store::Logs() {
  return loop_->Run<StatusOr<std::vector<std::string>>>(
      Late::kFailed, [loop = loop_.get()] { return loop->store().Logs(); });
}

Status Store::DeleteLog(const std::string& name) {
  return loop_->Run<Status>(Late::kUnknown,
                            [loop = loop_.get(), name] { return loop->store().DeleteLog(name); });
}

StatusOr<std::unique_ptr<smr::BlockingReplica>> Store::OpenReplica(const std::string& log,
                                                                   smr::Machine& machine,
                                                                   smr::ReplicaOptions options) {
  StatusOr<LogSession*> session = OpenSession(*loop_, log, /*create=*/true);
  VLOG_RETURN_IF_ERROR(session);
  return smr::BlockingReplica::Start(loop_, *session, machine, options);
}

Status Store::Consume(const std::string& log, const consume::ConsumerOptions& options,
                      const ConsumerHandler& handler) {
  std::shared_ptr<StoreLoop> keep = loop_;  // another thread may destroy the store
  StoreLoop* loop = keep.get();
  auto id = loop->Run<StatusOr<HandleId>>(Late::kNever,
                                          [&] { return store::OpenConsumer(loop, log, options); });
  VLOG_RETURN_IF_ERROR(id);
  auto release = absl::MakeCleanup([&] { store::ReleaseHandle(*loop, *id); });
  for (;;) {
    auto delivery = loop->Run<StatusOr<store::OwnedDelivery>>(Late::kNever, [&] {
      return store::NextDelivery(loop, *id, Duration::max(), NeverCancelled());
    });
    if (!delivery.ok() || delivery->records.sizes.empty()) return delivery.status();
    StatusOr<std::vector<std::string>> outputs = Handle(handler, *delivery);
    Status answered = loop->Run<Status>(Late::kNever, [&] {
      if (!outputs.ok()) return store::FailDelivery(loop, *id, Message(outputs.status()));
      return store::AckDelivery(loop, *id, *std::move(outputs));
    });
    if (!answered.ok() && !absl::IsAborted(answered)) return answered;
  }
}

StatusOr<std::unique_ptr<BlockingLease>> Store::OpenLease(const std::string& name,
                                                          Duration length) {
  auto id = loop_->Run<StatusOr<HandleId>>(
      Late::kNever, [&] { return store::OpenLease(loop_.get(), name, length); });
  VLOG_RETURN_IF_ERROR(id);
  return std::make_unique<BlockingLease>(loop_, *id);
}

StatusOr<std::unique_ptr<Workflows>> Store::OpenWorkflows(const std::string& log) {
  StatusOr<LogSession*> session = OpenSession(*loop_, log, /*create=*/true);
  VLOG_RETURN_IF_ERROR(session);
  auto id = loop_->Run<StatusOr<HandleId>>(
      Late::kNever, [&] { return store::FlowsHandle::Open(loop_.get(), *session); });
  VLOG_RETURN_IF_ERROR(id);
  return std::make_unique<Workflows>(loop_, *id);
}

Status Store::Close() { return loop_->Close(); }

}  // namespace vlog

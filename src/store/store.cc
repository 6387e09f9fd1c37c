#include "store/store.h"

#include <exception>

#include "store/flow_handles.h"
#include "store/handles.h"
#include "store/ops.h"

namespace vlog {
namespace {

using blocking::HandleId;
using blocking::HeldSession;
using blocking::StoreLoop;
using Late = StoreLoop::Late;

blocking::CancelFlag NeverCancelled() { return std::make_shared<std::atomic<bool>>(false); }

StatusOr<HeldSession> OpenSession(StoreLoop& loop, const std::string& name, bool create) {
  const blocking::Op op = blocking::ops::OpenLog(name);
  return loop.Run<StatusOr<HeldSession>>(
      op, [&loop, name, gate = create ? op.gate : nullptr] { return loop.OpenLog(name, gate); });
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

BlockingLease::BlockingLease(std::shared_ptr<StoreLoop> loop, uint64_t id,
                             std::shared_ptr<store::LeaseView> view)
    : loop_(std::move(loop)), id_(id), view_(std::move(view)) {}

BlockingLease::~BlockingLease() {
  view_->ending = true;
  store::ReleaseHandle(*loop_, id_);
}

StatusOr<Lsn> BlockingLease::Acquire(Duration wait) {
  return loop_->Run<StatusOr<Lsn>>(
      Late::kNever, [&] { return store::AcquireLease(loop_.get(), id_, wait, NeverCancelled()); });
}

bool BlockingLease::held() const { return view_->Token().ok(); }

Store::~Store() { loop_->CloseOrBegin(); }

StatusOr<std::unique_ptr<blocking::BlockingLog>> Store::OpenLog(const std::string& name,
                                                                bool create) {
  StatusOr<HeldSession> session = OpenSession(*loop_, name, create);
  VLOG_RETURN_IF_ERROR(session);
  return std::make_unique<blocking::BlockingLog>(loop_, session->get(), /*owns_store=*/false);
}

StatusOr<std::vector<std::string>> Store::Logs() {
  return loop_->Run<StatusOr<std::vector<std::string>>>(
      blocking::ops::ListLogs(), [loop = loop_.get()] { return loop->store().Logs(); });
}

Status Store::DeleteLog(const std::string& name, bool force) {
  const blocking::Op op = blocking::ops::DeleteLog(name);
  return loop_->Run<Status>(
      op, [loop = loop_.get(), op, force] { return loop->DeleteLog(op.name, force, op.gate); });
}

StatusOr<std::unique_ptr<smr::BlockingReplica>> Store::OpenReplica(const std::string& log,
                                                                   smr::Machine& machine,
                                                                   smr::ReplicaOptions options) {
  StatusOr<HeldSession> session = OpenSession(*loop_, log, /*create=*/true);
  VLOG_RETURN_IF_ERROR(session);
  return smr::BlockingReplica::Start(loop_, session->get(), machine, options);
}

Status Store::Consume(const std::string& log, const consume::ConsumerOptions& options,
                      const ConsumerHandler& handler) {
  StatusOr<std::unique_ptr<BlockingConsumer>> consumer = OpenConsumer(log, options);
  VLOG_RETURN_IF_ERROR(consumer);
  return (*consumer)->Run(handler);
}

StatusOr<std::unique_ptr<BlockingConsumer>> Store::OpenConsumer(
    const std::string& log, const consume::ConsumerOptions& options) {
  std::shared_ptr<StoreLoop> keep = loop_;  // another thread may destroy the store
  const blocking::Op op = blocking::ops::OpenConsumer(log);
  auto opened = keep->Run<StatusOr<store::OpenedConsumer>>(
      op, [loop = keep.get(), log, options, gate = op.gate] {
        return store::OpenConsumer(loop, log, options, gate);
      });
  VLOG_RETURN_IF_ERROR(opened);
  return std::make_unique<BlockingConsumer>(std::move(keep), opened->id, opened->gate);
}

BlockingConsumer::BlockingConsumer(std::shared_ptr<StoreLoop> loop, uint64_t id,
                                   std::shared_ptr<consume::HandlerGate> gate)
    : loop_(std::move(loop)), id_(id), gate_(std::move(gate)) {}

BlockingConsumer::~BlockingConsumer() { store::ReleaseHandle(*loop_, id_); }

void BlockingConsumer::Stop() {
  gate_->Stop();
  loop_->Start<Status>(
      Late::kNever, [loop = loop_.get(), id = id_] { return store::StopConsumer(loop, id); },
      [](const Status&) {});
}

Status BlockingConsumer::Run(const ConsumerHandler& handler) {
  StoreLoop* loop = loop_.get();
  const uint64_t thread = env::ThisThread();
  for (;;) {
    auto delivery = loop->Run<StatusOr<store::OwnedDelivery>>(Late::kNever, [&] {
      return store::NextDelivery(loop, id_, Duration::max(), NeverCancelled(), thread);
    });
    if (!delivery.ok() || delivery->records.sizes.empty()) return delivery.status();
    StatusOr<std::vector<std::string>> outputs = std::vector<std::string>();
    if (gate_->StartRecord()) outputs = Handle(handler, *delivery);
    Status answered = loop->Run<Status>(Late::kNever, [&] {
      if (!outputs.ok()) return store::FailDelivery(loop, id_, Message(outputs.status()));
      return store::AckDelivery(loop, id_, *std::move(outputs));
    });
    if (!answered.ok() && !absl::IsAborted(answered)) return answered;
  }
}

StatusOr<std::unique_ptr<BlockingLease>> Store::OpenLease(const std::string& name,
                                                          Duration length) {
  const blocking::Op op = blocking::ops::OpenLease(name);
  auto opened = loop_->Run<StatusOr<store::OpenedLease>>(
      op, [loop = loop_.get(), name, length, gate = op.gate] {
        return store::OpenLease(loop, name, length, gate);
      });
  VLOG_RETURN_IF_ERROR(opened);
  return std::make_unique<BlockingLease>(loop_, opened->id, opened->view);
}

StatusOr<std::optional<consume::LeaseHolder>> Store::LeaseHolder(const std::string& name) {
  return loop_->Run<StatusOr<std::optional<consume::LeaseHolder>>>(
      blocking::ops::FindLeaseHolder(name),
      [loop = loop_.get(), name] { return consume::FindLeaseHolder(loop->store(), name); });
}

StatusOr<std::unique_ptr<Workflows>> Store::OpenWorkflows(const std::string& log) {
  StatusOr<HeldSession> session = OpenSession(*loop_, log, /*create=*/true);
  VLOG_RETURN_IF_ERROR(session);
  auto id = loop_->Run<StatusOr<HandleId>>(
      Late::kNever, [&] { return store::FlowsHandle::Open(loop_.get(), session->get()); });
  VLOG_RETURN_IF_ERROR(id);
  return std::make_unique<Workflows>(loop_, *id);
}

Status Store::Close() { return loop_->Close(); }

}  // namespace vlog

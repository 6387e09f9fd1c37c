#include "c/op.h"

#include "virtuallog/conflict.h"

struct vlog_op {
  std::shared_ptr<vlog::blocking::StoreLoop> loop;  // null if it failed before it began
  std::shared_ptr<vlog::c::OpState> state;
  bool interrupts = false;
  bool seen = false;
  vlog_result result = {};
};

namespace vlog::c {
namespace {

// More than any append or acknowledgement holds; a larger size is a mistake that would be read.
constexpr size_t kMostCallBytes = size_t{128} << 20;

void Publish(vlog_op& op) {
  const StatusOr<Outcome>& outcome = op.state->outcome;
  vlog_result& result = op.result;
  result.text = "";
  if (!outcome.ok()) {
    result.lsn = virtuallog::TailOfConflict(outcome.status()).value_or(kMaxLsn).value();
    return;
  }
  result.lsn = outcome->lsn.value();
  result.next = outcome->next.value();
  result.count = outcome->records.sizes.size();
  result.sizes = outcome->records.sizes.data();
  result.data = outcome->records.data.data();
  result.size = outcome->records.data.size();
  result.text = outcome->text.c_str();
  result.gap = outcome->gap;
  result.attempt = outcome->attempt;
  result.what = outcome->what;
  if (outcome->make_handle) result.handle = outcome->make_handle(op.loop);
}

// Ends the operation when the store's timeout is over.
void LimitOp(StoreLoop* loop, Late late, const std::shared_ptr<OpState>& state) {
  if (late == Late::kNever || !loop->patience()) return;
  async::Scheduler& scheduler = loop->scheduler();
  async::TimerId timer = scheduler.StartTimer(scheduler.Now() + *loop->patience(), [state, late] {
    state->Finish(StoreLoop::LateError(late));
  });
  state->on_finish = [&scheduler, timer] { scheduler.CancelTimer(timer); };
}

}  // namespace

void OpState::Finish(StatusOr<Outcome> result) {
  if (std::exchange(finished_, true)) {
    if (result.ok() && result->undo) result->undo();
    return;
  }
  if (on_finish) on_finish();
  outcome = std::move(result);
  if (*abandoned) Undo();
  completion.Complete();
}

void OpState::Undo() {
  if (finished_ && outcome.ok() && outcome->undo) std::exchange(outcome->undo, nullptr)();
}

void ReleaseSoon(StoreLoop* loop, HandleId id) {
  loop->Start<Status>([loop, id] { return loop->Release(id); }, [](const Status&) {});
}

vlog_op* NewOp(std::shared_ptr<StoreLoop> loop, const std::shared_ptr<OpState>& state,
               bool interrupts) {
  return new vlog_op{std::move(loop), state, interrupts};
}

vlog_op* BeginOp(std::shared_ptr<StoreLoop> loop, Late late, Starter start) {
  auto state = std::make_shared<OpState>();
  std::unique_ptr<vlog_op> op(NewOp(std::move(loop), state, /*interrupts=*/false));
  op->loop->Post([loop = op->loop.get(), late, state, start = std::move(start)]() mutable {
    if (loop->closed()) return state->Finish(absl::CancelledError("the store is closed"));
    LimitOp(loop, late, state);
    start(state);
  });
  return op.release();
}

vlog_op* FailedOp(Status why) {
  auto state = std::make_shared<OpState>();
  state->Finish(std::move(why));
  return NewOp(nullptr, state, /*interrupts=*/false);
}

vlog_op* CloseKept(const OnLoop* handle) {
  return Guarded([handle]() -> StatusOr<vlog_op*> {
    if (handle == nullptr) return Missing("handle");
    StoreLoop* loop = handle->loop.get();
    return BeginTask(handle->loop, Late::kNever,
                     [loop, id = handle->id] { return loop->Release(id); });
  });
}

Duration WaitOf(uint32_t wait_ms) {
  return wait_ms == VLOG_FOR_EVER ? Duration::max() : std::chrono::milliseconds(wait_ms);
}

StatusOr<std::string> TakeBytes(const void* data, size_t size) {
  if (size == 0) return std::string();
  if (data == nullptr) return Missing("data");
  if (size > kMostCallBytes) return absl::InvalidArgumentError("one call takes at most 128 MiB");
  return std::string(static_cast<const char*>(data), size);
}

StatusOr<store::Packed> TakeRecords(const void* data, const size_t* sizes, size_t count) {
  if (sizes == nullptr && count > 0) return Missing("sizes");
  if (count > kMostCallBytes) return absl::InvalidArgumentError("too many records for one call");
  size_t size = 0;
  for (size_t i = 0; i < count; ++i) size += std::min(sizes[i], kMostCallBytes + 1);
  StatusOr<std::string> bytes = TakeBytes(data, size);
  VLOG_RETURN_IF_ERROR(bytes);
  return store::Packed{*std::move(bytes), std::vector<size_t>(sizes, sizes + count)};
}

std::vector<std::string> ToStrings(const store::Packed& records) {
  std::vector<std::string_view> views = records.Views();
  return {views.begin(), views.end()};
}

}  // namespace vlog::c

int vlog_wait(vlog_op* op, uint32_t wait_ms, const vlog_result** result, vlog_error* error) {
  if (result != nullptr) *result = nullptr;
  if (op == nullptr) return vlog::c::Tell(VLOG_RESOURCE_EXHAUSTED, "out of memory", error);
  if (!op->state->completion.Wait(vlog::c::WaitOf(wait_ms))) {
    return vlog::c::Tell(VLOG_PENDING, "the operation has not ended yet", error);
  }
  return vlog::c::Run(error, [op, result] {
    if (!op->seen) vlog::c::Publish(*op);
    op->seen = true;
    if (result != nullptr) *result = &op->result;
    return op->state->outcome.status();
  });
}

void vlog_op_notify(vlog_op* op, int fd) {
  if (op != nullptr) op->state->completion.Notify(fd);
}

void vlog_op_free(vlog_op* op) {
  std::unique_ptr<vlog_op> owned(op);
  if (op == nullptr) return;
  op->state->completion.Notify(-1);
  if (op->seen || op->loop == nullptr) return;
  *op->state->abandoned = true;
  vlog::c::Run(nullptr, [op] {
    if (op->interrupts) op->loop->Interrupt();
    op->loop->Post([state = op->state] { state->Undo(); });
    return absl::OkStatus();
  });
}

int vlog_finish(vlog_op* op, uint64_t* lsn, vlog_error* error) {
  const vlog_result* result = nullptr;
  int code = vlog_wait(op, VLOG_FOR_EVER, &result, error);
  if (lsn != nullptr) *lsn = result != nullptr ? result->lsn : VLOG_ANYWHERE;
  vlog_op_free(op);
  return code;
}

void* vlog_take(vlog_op* op, vlog_error* error) {
  const vlog_result* result = nullptr;
  int code = vlog_wait(op, VLOG_FOR_EVER, &result, error);
  void* handle = code == VLOG_OK && result != nullptr ? result->handle : nullptr;
  vlog_op_free(op);
  return handle;
}

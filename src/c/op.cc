#include "c/op.h"

#include "virtuallog/conflict.h"

struct vlog_queue {
  std::shared_ptr<vlog::env::CompletionQueue> tags = std::make_shared<vlog::env::CompletionQueue>();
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
    if (HasCause(outcome.status(), kCauseRequestForgotten)) result.what = VLOG_REQUEST_FORGOTTEN;
    if (HasCause(outcome.status(), kCauseResultDropped)) result.what = VLOG_RESULT_DROPPED;
    if (HasCause(outcome.status(), kCauseSuperseded)) result.what = VLOG_SUPERSEDED;
    if (HasCause(outcome.status(), kCauseProgramOutdated)) result.what = VLOG_PROGRAM_OUTDATED;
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

}  // namespace

void OpState::Finish(StatusOr<Outcome> result) {
  if (finished_.exchange(true)) {
    if (result.ok() && result->undo) result->undo();
    return;
  }
  if (call != nullptr) {
    if (Status error = call->End(result.status()); !error.ok()) result = std::move(error);
  }
  outcome = std::move(result);
  if (*abandoned) Undo();
  completion.Complete();
}

void OpState::Undo() {
  if (finished_ && outcome.ok() && outcome->undo) std::exchange(outcome->undo, nullptr)();
}

void ReleaseSoon(StoreLoop* loop, HandleId id) {
  loop->Start<Status>(
      Late::kNever, [loop, id] { return loop->Release(id); }, [](const Status&) {});
}

vlog_op* NewOp(std::shared_ptr<StoreLoop> loop, const std::shared_ptr<OpState>& state,
               bool interrupts) {
  return new vlog_op{std::move(loop), state, interrupts};
}

vlog_op* BeginOp(std::shared_ptr<StoreLoop> loop, Op what, Starter start) {
  auto state = std::make_shared<OpState>();
  std::unique_ptr<vlog_op> op(NewOp(std::move(loop), state, /*interrupts=*/false));
  op->loop->Post(
      [loop = op->loop.get(), what = std::move(what), state, start = std::move(start)]() mutable {
        if (loop->closed()) return state->Finish(absl::CancelledError("the store is closed"));
        state->call = blocking::StoreCall::Begin(
            *loop, std::move(what), [state](Status why) { state->Finish(std::move(why)); });
        start(state);
      });
  return op.release();
}

vlog_op* EndedOp(StatusOr<Outcome> outcome) {
  auto state = std::make_shared<OpState>();
  state->Finish(std::move(outcome));
  return NewOp(nullptr, state, /*interrupts=*/false);
}

vlog_op* CloseKept(const OnLoop* handle, bool at_once, const void* machine) {
  return Guarded([=]() -> StatusOr<vlog_op*> {
    if (handle == nullptr) return Missing("handle");
    auto state = std::make_shared<OpState>();
    state->needs = {handle->loop.get(), machine};
    handle->loop->CloseHandle(handle->id, at_once, [state](const Status& closed) {
      if (!closed.ok()) return state->Finish(closed);
      state->Finish(Outcome());
    });
    return NewOp(handle->loop, state, /*interrupts=*/false);
  });
}

Duration WaitOf(uint32_t wait_ms) {
  return wait_ms == VLOG_FOR_EVER ? Duration::max() : std::chrono::milliseconds(wait_ms);
}

StatusOr<std::string_view> ViewBytes(const void* data, size_t size) {
  if (size == 0) return std::string_view();
  if (data == nullptr) return Missing("data");
  if (size > kMostCallBytes)
    return absl::InvalidArgumentError("the data of one call is limited to 128 MiB");
  return std::string_view(static_cast<const char*>(data), size);
}

StatusOr<std::string> TakeBytes(const void* data, size_t size) {
  const StatusOr<std::string_view> bytes = ViewBytes(data, size);
  VLOG_RETURN_IF_ERROR(bytes);
  return std::string(*bytes);
}

StatusOr<Records> ViewRecords(const void* data, const size_t* sizes, size_t count) {
  if (sizes == nullptr && count > 0) return Missing("sizes");
  if (count > kMostCallBytes) return absl::InvalidArgumentError("too many records for one call");
  size_t size = 0;
  for (size_t i = 0; i < count; ++i) size += std::min(sizes[i], kMostCallBytes + 1);
  StatusOr<std::string_view> bytes = ViewBytes(data, size);
  VLOG_RETURN_IF_ERROR(bytes);
  Records records(count);
  for (size_t i = 0; i < count; bytes->remove_prefix(sizes[i++]))
    records[i] = bytes->substr(0, sizes[i]);
  return records;
}

std::vector<std::string> ToStrings(const Records& records) {
  return {records.begin(), records.end()};
}

}  // namespace vlog::c

int vlog_wait(vlog_op* op, uint32_t wait_ms, const vlog_result** result, vlog_error* error) {
  if (result != nullptr) *result = nullptr;
  if (op == nullptr) return vlog::c::Tell(VLOG_RESOURCE_EXHAUSTED, "out of memory", error);
  bool ended = false;
  const int refused = vlog::c::Run(error, [&] {
    const vlog::env::CallbackWait waiting(op->state->needs);
    ended = op->state->completion.Wait(vlog::c::WaitOf(waiting.allowed().ok() ? wait_ms : 0));
    if (ended || wait_ms == 0) return absl::OkStatus();
    if (waiting.allowed().ok() || !op->state->writes) return waiting.allowed();
    return absl::UnknownError("it may still take effect; " + vlog::Message(waiting.allowed()));
  });
  if (refused != VLOG_OK) {
    op->interrupts = false;  // a close goes on in order
    op->result.text = "";
    op->result.lsn = VLOG_ANYWHERE;
    if (result != nullptr) *result = &op->result;
    return refused;
  }
  if (!ended) return vlog::c::Tell(VLOG_PENDING, "the operation is still in flight", error);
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

vlog_queue* vlog_queue_new(void) {
  std::unique_ptr<vlog_queue> queue;
  vlog::c::Run(nullptr, [&queue] {
    queue = std::make_unique<vlog_queue>();
    return absl::OkStatus();
  });
  return vlog_queue_fd(queue.get()) < 0 ? nullptr : queue.release();
}

int vlog_queue_fd(const vlog_queue* queue) { return queue == nullptr ? -1 : queue->tags->fd(); }

int vlog_queue_add(vlog_queue* queue, vlog_op* op, uint64_t tag) {
  return vlog::c::Run(nullptr, [=] {
    if (queue == nullptr) return vlog::c::Missing("queue");
    if (op == nullptr) {
      queue->tags->Push(tag);
    } else {
      op->state->completion.Notify(queue->tags, tag);
    }
    return absl::OkStatus();
  });
}

size_t vlog_queue_take(vlog_queue* queue, uint64_t* tags, size_t most) {
  return queue == nullptr || tags == nullptr ? 0 : queue->tags->Take({tags, most});
}

void vlog_queue_free(vlog_queue* queue) { delete queue; }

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

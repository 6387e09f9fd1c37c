// The operations of vlog_store.h, and how a function of it starts one.
#ifndef VLOG_C_OP_H_
#define VLOG_C_OP_H_

#include <functional>
#include <memory>
#include <string>

#include "c/calls.h"
#include "c/vlog_store.h"
#include "env/real/completion.h"
#include "store/handles.h"
#include "store/ops.h"
#include "store/store_loop.h"

namespace vlog::c {

using blocking::HandleId;
using blocking::Late;
using blocking::Op;
using blocking::StoreLoop;
namespace ops = blocking::ops;

// What the C handles of things on a loop hold.
struct OnLoop {
  std::shared_ptr<StoreLoop> loop;
  HandleId id = 0;
  std::string log = {};  // for errors
};

// What becomes a vlog_result.
struct Outcome {
  Lsn lsn = kMaxLsn;
  Lsn next;
  int gap = 0;
  uint32_t attempt = 0;
  int what = 0;
  store::Packed records;
  std::string text;
  // Makes the C handle, on the caller's thread.
  std::function<void*(std::shared_ptr<StoreLoop>)> make_handle;
  // Runs on the loop if the caller never sees this outcome.
  std::function<void()> undo;
};

// Shared by the caller and the loop.
class OpState {
 public:
  // On the loop. Only the first outcome counts.
  void Finish(StatusOr<Outcome> outcome);
  // On the loop, after the flag was set: the caller will not look at it.
  void Undo();
  [[nodiscard]] bool finished() const { return finished_; }

  const blocking::CancelFlag abandoned = std::make_shared<std::atomic<bool>>(false);
  std::shared_ptr<blocking::StoreCall> call;  // on the loop; null if it never began
  env::CallbackThreads needs;                 // whose callbacks cannot wait for it
  bool writes = false;
  env::Completion completion;
  StatusOr<Outcome> outcome;  // the caller's after the completion, except `undo`

 private:
  std::atomic<bool> finished_ = false;
};

inline Outcome ToOutcome(Lsn lsn) {
  Outcome outcome;
  outcome.lsn = lsn;
  return outcome;
}

// Closes a handle that the loop keeps, without waiting.
void ReleaseSoon(StoreLoop* loop, HandleId id);
// Such a handle as a new `CHandle`.
template <typename CHandle, typename... More>
Outcome KeptAs(StoreLoop* loop, HandleId id, const std::string& log = "", const More&... more) {
  Outcome outcome;
  outcome.make_handle = [=](std::shared_ptr<StoreLoop> shared) {
    return new CHandle{{std::move(shared), id, log}, more...};
  };
  outcome.undo = [loop, id] { ReleaseSoon(loop, id); };
  return outcome;
}

// Starts an operation on the loop; it ends by calling Finish() on the state.
using Starter = absl::AnyInvocable<void(const std::shared_ptr<OpState>&)>;
vlog_op* BeginOp(std::shared_ptr<StoreLoop> loop, Op op, Starter start);
// An operation that has no part on the loop yet. `interrupts`: freeing it early interrupts the
// loop.
vlog_op* NewOp(std::shared_ptr<StoreLoop> loop, const std::shared_ptr<OpState>& state,
               bool interrupts);
vlog_op* EndedOp(StatusOr<Outcome> outcome);
inline vlog_op* FailedOp(Status why) { return EndedOp(std::move(why)); }

// Runs the task that `make(cancel)` returns, whose value `convert` turns into the outcome.
template <typename T, typename Make, typename Convert>
vlog_op* BeginTask(const std::shared_ptr<StoreLoop>& shared, Op op, Make make, Convert convert) {
  return BeginOp(shared, std::move(op),
                 [loop = shared.get(), make = std::move(make),
                  convert](const std::shared_ptr<OpState>& state) mutable {
                   auto attempt = [make = std::move(make), cancel = state->abandoned]() mutable {
                     return make(cancel);
                   };
                   loop->Spawn<StatusOr<T>>(blocking::StoreCall::Attempt<StatusOr<T>>(
                                                state->call, std::move(attempt), state->abandoned),
                                            [state, convert](StatusOr<T> value) {
                                              if (!value.ok()) return state->Finish(value.status());
                                              state->Finish(convert(*std::move(value)));
                                            });
                 });
}

// The same for a Task<Status> that `make()` returns.
template <typename Make>
vlog_op* BeginTask(const std::shared_ptr<StoreLoop>& shared, Op op, Make make) {
  return BeginOp(
      shared, std::move(op),
      [loop = shared.get(), make = std::move(make)](const std::shared_ptr<OpState>& state) mutable {
        loop->Spawn<Status>(
            blocking::StoreCall::Attempt<Status>(state->call, std::move(make), state->abandoned),
            [state](const Status& status) {
              if (!status.ok()) return state->Finish(status);
              state->Finish(Outcome());
            });
      });
}

// Runs `begin()`, which returns a StatusOr<vlog_op*>. Null only if there is no memory for an error.
template <typename Begin>
vlog_op* Guarded(Begin begin) noexcept {
  vlog_op* op = nullptr;
  vlog_error error;
  int code = Run(&error, [&] {
    StatusOr<vlog_op*> begun = begin();
    op = begun.ok() ? *begun : FailedOp(begun.status());
    return absl::OkStatus();
  });
  if (code == VLOG_OK) return op;
  Run(nullptr, [&] {
    op = FailedOp(Status(static_cast<absl::StatusCode>(code), error.text));
    return absl::OkStatus();
  });
  return op;
}

// The _close and _free of a handle, which may be null.
vlog_op* CloseKept(const OnLoop* handle, bool at_once = false, const void* machine = nullptr);
template <typename CHandle>
void FreeKept(CHandle* handle) noexcept {
  std::unique_ptr<CHandle> owned(handle);
  Run(nullptr, [handle] {
    if (handle != nullptr) ReleaseSoon(handle->loop.get(), handle->id);
    return absl::OkStatus();
  });
}

inline Op OnLog(Late late, const char* doing, const vlog_log* log) {
  return Op(late, doing).On(*log->log->session());
}
inline std::string TextOr(const char* text) { return text == nullptr ? "" : text; }
Duration WaitOf(uint32_t wait_ms);
StatusOr<std::string> TakeBytes(const void* data, size_t size);
StatusOr<std::string_view> ViewBytes(const void* data, size_t size);
using Records = std::vector<std::string_view>;  // in the caller's memory
StatusOr<Records> ViewRecords(const void* data, const size_t* sizes, size_t count);
std::vector<std::string> ToStrings(const Records& records);

}  // namespace vlog::c

struct vlog_store {
  std::shared_ptr<vlog::blocking::StoreLoop> loop;
};

struct vlog_op {
  std::shared_ptr<vlog::blocking::StoreLoop> loop;  // null if it ended without the loop
  std::shared_ptr<vlog::c::OpState> state;
  bool interrupts = false;
  bool seen = false;
  vlog_result result = {};
};

#endif  // VLOG_C_OP_H_

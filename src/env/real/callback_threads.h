// The threads that run users' callbacks, and the waits on them that could never end.
#ifndef VLOG_ENV_REAL_CALLBACK_THREADS_H_
#define VLOG_ENV_REAL_CALLBACK_THREADS_H_

#include "base/status.h"
#include "base/time.h"

namespace vlog::env {

// Threads of one store. All of them depend on the store's own thread.
struct CallbackThreads {
  static CallbackThreads AllOf(const void* store) { return {store, store}; }

  const void* store = nullptr;
  const void* machine = nullptr;  // null: only the store's own thread
};

// For the rest of the calling thread's life.
void MarkCallbackThread(CallbackThreads as);
// Whether the calling thread is one of them, or the thread of their store.
bool IsCallbackThread(CallbackThreads of);

// Declares, while it exists, that the calling thread waits for these threads.
class CallbackWait {
 public:
  explicit CallbackWait(CallbackThreads target);
  CallbackWait(const CallbackWait&) = delete;
  CallbackWait& operator=(const CallbackWait&) = delete;
  ~CallbackWait();

  // kFailedPrecondition: they include the calling thread, or wait for it.
  [[nodiscard]] const Status& allowed() const { return allowed_; }

 private:
  Status allowed_;
};

// The clock of every real scheduler, from any thread.
Instant MonotonicNow();

}  // namespace vlog::env

#endif  // VLOG_ENV_REAL_CALLBACK_THREADS_H_

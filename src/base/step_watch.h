// Lets another thread see which step of a long computation runs, so that it can report a hang.
#ifndef VLOG_BASE_STEP_WATCH_H_
#define VLOG_BASE_STEP_WATCH_H_

#include <atomic>
#include <cstdint>

namespace vlog {

// Begin() and End() belong to one thread at a time.
class StepWatch {
 public:
  static constexpr uint64_t kIdle = UINT64_MAX;

  virtual ~StepWatch() = default;

  void Begin(uint64_t step) {
    step_.store(step, std::memory_order_relaxed);
    if (traces_) Trace(step);
  }
  void End() { step_.store(kIdle, std::memory_order_relaxed); }
  // From any thread, or a signal handler.
  [[nodiscard]] uint64_t step() const { return step_.load(std::memory_order_relaxed); }

 protected:
  void TraceSteps() { traces_ = true; }
  virtual void Trace(uint64_t /*step*/) {}

 private:
  std::atomic<uint64_t> step_{kIdle};
  bool traces_ = false;
};

}  // namespace vlog

#endif  // VLOG_BASE_STEP_WATCH_H_

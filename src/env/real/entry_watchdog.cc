#include "env/real/entry_watchdog.h"

#include <chrono>
#include <cinttypes>
#include <condition_variable>
#include <cstdio>
#include <cstdlib>
#include <mutex>
#include <string_view>
#include <thread>
#include <utility>
#include "absl/strings/str_cat.h"
#include "env/real/logging.h"
#include "env/real/quiet_thread.h"

namespace vlog::env {
namespace {

constexpr int kSecondsUntilHung = 10;

class EntryWatchdog final : public StepWatch {
 public:
  explicit EntryWatchdog(std::string log)
      : log_(std::move(log)), thread_(StartQuietThread("vlog-watchdog", [this] { Watch(); })) {
    const char* trace = std::getenv("VLOG_SMR_TRACE");  // NOLINT(concurrency-mt-unsafe)
    if (trace != nullptr && std::string_view(trace) == "1") TraceSteps();
  }
  ~EntryWatchdog() override {
    {
      std::lock_guard lock(mutex_);
      stopped_ = true;
    }
    stop_.notify_one();
    thread_.join();
  }

 private:
  void Trace(uint64_t step) override {
    std::fprintf(stderr, "vlog: log %s: applying entry %" PRIu64 "\n", log_.c_str(), step);
  }

  void Watch() {
    std::unique_lock lock(mutex_);
    uint64_t seen = kIdle;
    int seconds = 0;
    while (!stop_.wait_for(lock, std::chrono::seconds(1), [this] { return stopped_; })) {
      uint64_t now = step();
      seconds = std::exchange(seen, now) == now && now != kIdle ? seconds + 1 : 0;
      if (seconds != kSecondsUntilHung) continue;
      LogLine(Severity::kWarning,
              absl::StrCat("log ", log_, ": entry ", now, " has been running for ", seconds,
                           " s; if it never ends, see 'vlog --log ", log_, " smr skip ", now, "'"));
    }
  }

  const std::string log_;
  std::mutex mutex_;
  std::condition_variable stop_;
  bool stopped_ = false;
  std::thread thread_;
};

}  // namespace

std::unique_ptr<StepWatch> NewEntryWatchdog(std::string log) {
  return std::make_unique<EntryWatchdog>(std::move(log));
}

}  // namespace vlog::env

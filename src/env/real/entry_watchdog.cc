#include "env/real/entry_watchdog.h"

#include <unistd.h>

#include <chrono>
#include <cinttypes>
#include <condition_variable>
#include <cstdio>
#include <cstdlib>
#include <map>
#include <mutex>
#include <string_view>
#include <thread>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "env/real/logging.h"
#include "env/real/quiet_thread.h"

namespace vlog::env {
namespace {

constexpr int kSecondsUntilHung = 10;

// Its thread runs while there is something to watch.
class Watchdog {
 public:
  // Never destroyed, because a replica may outlive main(). A forked child gets its own.
  static Watchdog& OfProcess() {
    static std::atomic<Watchdog*> current = nullptr;
    Watchdog* found = current;
    if (found != nullptr && !found->inherited()) return *found;
    auto own = std::make_unique<Watchdog>();
    return current.compare_exchange_strong(found, own.get()) ? *own.release() : *found;
  }

  void Add(const StepWatch* watch, std::string log) {
    const std::scoped_lock lock(changing_, mutex_);
    if (watched_.empty()) thread_ = StartQuietThread("vlog-watchdog", [this] { Run(); });
    watched_[watch].log = std::move(log);
  }

  void Remove(const StepWatch* watch) {
    if (inherited()) return;
    const std::lock_guard changing(changing_);
    {
      const std::lock_guard lock(mutex_);
      watched_.erase(watch);
      if (!watched_.empty()) return;
    }
    emptied_.notify_one();
    thread_.join();
  }

 private:
  struct Watched {
    std::string log;
    uint64_t step = StepWatch::kIdle;
    int seconds = 0;
  };

  [[nodiscard]] bool inherited() const { return process_ != ::getpid(); }

  void Run() {
    for (std::vector<std::string> lines; Look(&lines); lines.clear()) {
      for (const std::string& line : lines) LogLine(Severity::kWarning, line);
    }
  }

  // Waits for a second first. False: nothing is left to watch.
  bool Look(std::vector<std::string>* lines) {
    std::unique_lock lock(mutex_);
    if (emptied_.wait_for(lock, std::chrono::seconds(1), [this] { return watched_.empty(); }))
      return false;
    for (auto& [watch, seen] : watched_) {
      const uint64_t step = watch->step();
      const bool stays = std::exchange(seen.step, step) == step && step != StepWatch::kIdle;
      seen.seconds = stays ? seen.seconds + 1 : 0;
      if (seen.seconds != kSecondsUntilHung) continue;
      lines->push_back(absl::StrCat("log ", seen.log, ": entry ", step, " has been running for ",
                                    seen.seconds, " s; if it never ends, see 'vlog --log ",
                                    seen.log, " smr skip ", step, "'"));
    }
    return true;
  }

  const pid_t process_ = ::getpid();
  std::mutex changing_;  // held until the thread has started or ended
  std::thread thread_;
  std::mutex mutex_;
  std::condition_variable emptied_;
  std::map<const StepWatch*, Watched> watched_;
};

class EntryWatch final : public StepWatch {
 public:
  explicit EntryWatch(std::string log) : log_(std::move(log)) {
    const char* trace = std::getenv("VLOG_SMR_TRACE");  // NOLINT(concurrency-mt-unsafe)
    if (trace != nullptr && std::string_view(trace) == "1") TraceSteps();
    watchdog_.Add(this, log_);
  }
  ~EntryWatch() override { watchdog_.Remove(this); }

 private:
  void Trace(uint64_t step) override {
    std::fprintf(stderr, "vlog: log %s: applying entry %" PRIu64 "\n", log_.c_str(), step);
  }

  const std::string log_;
  Watchdog& watchdog_ = Watchdog::OfProcess();
};

}  // namespace

std::unique_ptr<StepWatch> NewEntryWatchdog(std::string log) {
  return std::make_unique<EntryWatch>(std::move(log));
}

}  // namespace vlog::env

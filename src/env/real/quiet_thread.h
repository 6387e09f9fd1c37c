// Starts the threads of the library.
#ifndef VLOG_ENV_REAL_QUIET_THREAD_H_
#define VLOG_ENV_REAL_QUIET_THREAD_H_

#include <csignal>
#include <functional>
#include <thread>

namespace vlog::env {

// While it lives, threads that this thread starts are quiet as below, also those of a library.
class BlockedSignals {
 public:
  BlockedSignals();
  ~BlockedSignals();
  BlockedSignals(const BlockedSignals&) = delete;
  BlockedSignals& operator=(const BlockedSignals&) = delete;

 private:
  sigset_t before_{};
};

// The thread blocks signals from its first instruction on, so they reach the application's own
// threads. It still takes those of its own faults, and SIGPROF. Throws like std::thread.
std::thread StartQuietThread(const char* name, std::function<void()> run);

}  // namespace vlog::env

#endif  // VLOG_ENV_REAL_QUIET_THREAD_H_

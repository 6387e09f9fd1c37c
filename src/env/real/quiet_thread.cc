#include "env/real/quiet_thread.h"

#include <pthread.h>

#include <csignal>
#include <utility>

namespace vlog::env {

// A new thread inherits the mask of the thread that starts it.
BlockedSignals::BlockedSignals() {
  sigset_t blocked;
  ::sigfillset(&blocked);
  for (int own : {SIGSEGV, SIGBUS, SIGFPE, SIGILL, SIGABRT, SIGTRAP, SIGSYS, SIGPROF}) {
    ::sigdelset(&blocked, own);
  }
  ::pthread_sigmask(SIG_BLOCK, &blocked, &before_);
}

BlockedSignals::~BlockedSignals() { ::pthread_sigmask(SIG_SETMASK, &before_, nullptr); }

std::thread StartQuietThread(const char* name, std::function<void()> run) {
  BlockedSignals blocked;
  std::thread thread(std::move(run));
  ::pthread_setname_np(thread.native_handle(), name);
  return thread;
}

}  // namespace vlog::env

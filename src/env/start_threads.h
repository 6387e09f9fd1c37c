// Turns the exception of a thread that cannot start into an error.
#ifndef VLOG_ENV_START_THREADS_H_
#define VLOG_ENV_START_THREADS_H_

#include <string>
#include <system_error>

#include "base/status.h"

namespace vlog::env {

inline Status ThreadRefused(const std::system_error& error) {
  return absl::ResourceExhaustedError(
      "cannot start a thread (" + std::string(error.what()) +
      "); raise the process's limits on threads and memory, or open fewer stores and replicas");
}

// Runs `start`. kResourceExhausted: the system has refused one of its threads.
template <typename Start>
Status StartThreads(Start start) {
  try {
    start();
    return absl::OkStatus();
  } catch (const std::system_error& error) {
    return ThreadRefused(error);
  }
}

}  // namespace vlog::env

#endif  // VLOG_ENV_START_THREADS_H_

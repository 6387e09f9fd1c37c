// What the operating system says about this process.
#ifndef VLOG_ENV_REAL_PROCESS_STATS_H_
#define VLOG_ENV_REAL_PROCESS_STATS_H_

#include <cstdint>

namespace vlog::env {

struct ProcessStats {
  uint64_t resident_bytes = 0;
  uint64_t virtual_bytes = 0;
  uint64_t open_files = 0;
  uint64_t threads = 0;
};

// What cannot be read is zero.
ProcessStats ReadProcessStats();

// How many files the process may have open.
uint64_t OpenFileLimit();
// Raises that limit as far as the system allows. For programs, not for libraries.
void RaiseOpenFileLimit();

}  // namespace vlog::env

#endif  // VLOG_ENV_REAL_PROCESS_STATS_H_

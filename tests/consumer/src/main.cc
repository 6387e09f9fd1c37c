#include <vlog/embedded/blocking_log.h>
#include <cstdio>

#include "base/status.h"

int main(int, char** argv) {
  auto log = vlog::embedded::BlockingLog::Open(argv[1]);
  if (!log.ok()) {
    std::fprintf(stderr, "%s\n", log.status().ToString().c_str());
    return 1;
  }
  vlog::StatusOr<vlog::Lsn> lsn = (*log)->AppendAsync("hello").get();
  if (!lsn.ok()) return 1;
  auto read = (*log)->Read(*lsn);
  if (!read.ok()) return 1;
  for (const vlog::blocking::LogRecord& record : read->records) {
    std::printf("%d %s\n", static_cast<int>(record.lsn.value()), record.payload.c_str());
  }
  return (*log)->Close().ok() ? kFine : 1;
}

// Appends to a log of a store, starts a new segment, and reads the records back.
#include <cstdio>

#include "embedded/open_store.h"

vlog::Status Run(const std::string& directory) {
  auto store = vlog::embedded::OpenStore(directory);
  if (!store.ok()) return store.status();
  auto log = (*store)->OpenLog("default");
  if (!log.ok()) return log.status();

  auto first = (*log)->AppendAsync("hello");  // many may be in flight
  vlog::StatusOr<vlog::Lsn> last = (*log)->Append("world");
  vlog::StatusOr<vlog::Lsn> lsn = first.get();  // durable from here on
  if (!lsn.ok()) return lsn.status();
  if (!last.ok()) return last.status();

  vlog::Status swapped = (*log)->Reconfigure("", "a new segment, under the running log");
  if (!swapped.ok()) return swapped;
  auto read = (*log)->Read(*lsn);
  if (!read.ok()) return read.status();
  for (const vlog::blocking::LogRecord& record : read->records) {
    std::printf("%d %s\n", static_cast<int>(record.lsn.value()), record.payload.c_str());
  }
  return (*store)->Close();
}

int main(int argc, char** argv) {
  vlog::Status done = Run(argc > 1 ? argv[1] : "example-log");
  if (!done.ok()) std::fprintf(stderr, "%s\n", done.ToString().c_str());
  return done.ok() ? 0 : 1;
}

// The archiver over any object stores. Programs use archive/connect.h; the simulator uses this.
#ifndef VLOG_ARCHIVE_ARCHIVER_H_
#define VLOG_ARCHIVE_ARCHIVER_H_

#include <functional>
#include <memory>
#include <string>

#include "archive/object_store.h"
#include "keep/archiver.h"

namespace vlog::archive {

struct Limits {
  uint64_t file_bytes = 64 << 20;  // before compression; a single batch may be larger
  uint64_t checkpoint_every = 100;
  int merge_files = 16;
  uint64_t cache_bytes = 32 << 20;
  Duration step = std::chrono::seconds(1);  // of a long request, until it reports its progress
  void (*begin_encoder)() = nullptr;  // runs first on each thread that encodes or checks files
  // Set by the archiver when it closes.
  std::shared_ptr<const bool> closed = {};
  std::string writer = {};  // see keep::Archiver::SetWriter()
};

// Returns the same object while the store's settings stay the same. kInvalidArgument: there is no
// such store.
using FindStore = std::function<StatusOr<std::shared_ptr<ObjectStore>>(const std::string& name)>;

std::shared_ptr<keep::Archiver> NewArchiver(env::Env& env, FindStore find, Limits limits);

}  // namespace vlog::archive

#endif  // VLOG_ARCHIVE_ARCHIVER_H_

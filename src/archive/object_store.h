// An object store: a folder, an S3 bucket, or the simulator's.
#ifndef VLOG_ARCHIVE_OBJECT_STORE_H_
#define VLOG_ARCHIVE_OBJECT_STORE_H_

#include <array>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "async/task.h"
#include "base/bytes.h"
#include "base/status.h"

namespace vlog::archive {

// The objects in a folder and its folders, with their sizes if the store reports them.
using Listing = std::map<std::string, std::optional<uint64_t>>;

// Names have '/' between their parts. Each call ends within a deadline. Every error that is not
// listed is kUnavailable, after which a Put() or Delete() may still take effect, now or later.
//
// Thread rule: the Env's executor. Calls overlap.
class ObjectStore {
 public:
  virtual ~ObjectStore() = default;

  // Atomic, and durable on OK. With `if_absent`, a store that can check it returns kAlreadyExists.
  // kPermissionDenied: the store refuses to write with these keys, or is mounted read-only.
  virtual Task<Status> Put(std::string name, Bytes data, bool if_absent) = 0;
  // Up to `length` bytes from `offset`; with a length of 0 the whole object. kNotFound.
  virtual Task<StatusOr<Bytes>> Get(std::string name, uint64_t offset, uint64_t length) = 0;
  // `folder` is "" or ends with '/'.
  virtual Task<StatusOr<Listing>> List(std::string folder) = 0;
  // Also OK if there is no such object.
  virtual Task<Status> Delete(std::string name) = 0;
  // As other tools name it.
  virtual std::string Url(const std::string& name) const = 0;
  // All calls end soon.
  virtual void Close() = 0;
};

inline constexpr std::array<const char*, 3> kTableFolders = {"data/", "_delta_log/", "_vlog/"};
// The first object of each table. While it is missing, the table counts as unreachable and not as
// corrupt, so an unmounted folder is never taken for data loss.
inline constexpr char kTableMarker[] = "_vlog/table";
// Exists while a restore or a repair fills the table.
inline constexpr char kUnfinishedMarker[] = "_vlog/unfinished";

}  // namespace vlog::archive

#endif  // VLOG_ARCHIVE_OBJECT_STORE_H_

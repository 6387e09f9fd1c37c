// A folder that goes with the object.
#ifndef VLOG_ENV_REAL_TEMP_DIRECTORY_H_
#define VLOG_ENV_REAL_TEMP_DIRECTORY_H_

#include <memory>
#include <string>

#include "base/status.h"

namespace vlog::env {

// A new empty folder under $TMPDIR or /tmp, removed with all it holds by the destructor.
class TempDirectory {
 public:
  TempDirectory();  // Aborts if the folder cannot be created.
  // Creates it in `parent` instead, unless that is "". kInvalidArgument if that fails.
  static StatusOr<std::unique_ptr<TempDirectory>> Make(std::string parent,
                                                       const std::string& prefix = "vlog");
  TempDirectory(const TempDirectory&) = delete;
  TempDirectory& operator=(const TempDirectory&) = delete;
  ~TempDirectory();
  const std::string& path() const { return path_; }
  std::string Path(const std::string& name) const { return path_ + "/" + name; }
  void Remove(const std::string& name) const;

 private:
  explicit TempDirectory(std::string path) : path_(std::move(path)) {}
  std::string path_;
};

// Whether the folder is on tmpfs, where an fsync costs nothing.
bool IsInMemory(const std::string& folder);

}  // namespace vlog::env

#endif  // VLOG_ENV_REAL_TEMP_DIRECTORY_H_

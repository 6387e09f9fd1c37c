#include "env/real/temp_directory.h"

#include <linux/magic.h>
#include <sys/vfs.h>

#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <filesystem>

#include "base/check.h"

namespace vlog::env {

TempDirectory::TempDirectory() {
  auto made = Make("");
  VLOG_CHECK(made.ok(), "a temporary folder can be made");
  path_.swap((*made)->path_);
}

StatusOr<std::unique_ptr<TempDirectory>> TempDirectory::Make(std::string parent,
                                                             const std::string& prefix) {
  const char* base = std::getenv("TMPDIR");
  if (parent.empty()) parent = base != nullptr ? base : "/tmp";
  std::string path = parent + "/" + prefix + "-XXXXXX";
  if (::mkdtemp(path.data()) == nullptr) {
    return absl::InvalidArgumentError("cannot create a temporary directory in " + parent + ": " +
                                      std::strerror(errno));
  }
  return std::unique_ptr<TempDirectory>(new TempDirectory(std::move(path)));
}

TempDirectory::~TempDirectory() {
  std::error_code ignored;
  std::filesystem::remove_all(path_, ignored);
}

void TempDirectory::Remove(const std::string& name) const {
  std::error_code ignored;
  std::filesystem::remove_all(Path(name), ignored);
}

bool IsInMemory(const std::string& folder) {
  struct statfs system {};
  return ::statfs(folder.c_str(), &system) == 0 && system.f_type == TMPFS_MAGIC;
}

}  // namespace vlog::env

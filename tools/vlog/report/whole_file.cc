#include "vlog/report/whole_file.h"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <filesystem>
#include "env/real/text_file.h"

namespace vlog::report {
namespace {

namespace fs = std::filesystem;

Status WriteAndClose(int descriptor, std::string_view text, bool sync) {
  int error = 0;
  while (!text.empty() && error == 0) {
    ssize_t written = ::write(descriptor, text.data(), text.size());
    if (written >= 0) text.remove_prefix(static_cast<size_t>(written));
    if (written < 0 && errno != EINTR) error = errno;
  }
  if (error == 0 && sync && ::fsync(descriptor) != 0) error = errno;
  if (::close(descriptor) != 0 && error == 0) error = errno;
  return error == 0 ? absl::OkStatus() : absl::UnavailableError(std::strerror(error));
}

}  // namespace

StatusOr<std::string> ReadWholeFile(const std::string& path) {
  return env::ReadUserFile(path, /*most_mib=*/256);
}

Status WriteWholeFile(const std::string& path, std::string_view text) {
  std::error_code error;
  fs::file_status there = fs::status(path, error);
  std::string target = path;
  if (fs::exists(there)) {
    if (fs::is_directory(there)) return absl::InvalidArgumentError(path + " is a folder");
    if (!fs::is_regular_file(there)) {
      int descriptor = ::open(path.c_str(), O_WRONLY | O_CLOEXEC);
      if (descriptor >= 0) return Annotate(WriteAndClose(descriptor, text, false), path);
      return absl::InvalidArgumentError("cannot write " + path + ": " + std::strerror(errno));
    }
    target = fs::canonical(path, error).string();
    if (error) return absl::UnavailableError("cannot write " + path + ": " + error.message());
  }
  std::string part = absl::StrCat(target, ".", ::getpid(), ".part");
  int descriptor = ::open(part.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0666);
  if (descriptor < 0) {
    return absl::InvalidArgumentError("cannot write " + path + ": " + std::strerror(errno));
  }
  Status written = WriteAndClose(descriptor, text, true);
  if (written.ok()) {
    fs::rename(part, target, error);
    if (error) written = absl::UnavailableError(error.message());
  }
  if (!written.ok()) ::unlink(part.c_str());
  return Annotate(written, "cannot write " + path);
}

}  // namespace vlog::report

#include "env/real/text_file.h"

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <memory>
#include "base/user_text.h"

namespace vlog::env {
namespace {

struct Close {
  void operator()(std::FILE* file) const { std::fclose(file); }
};

Status Failed(const std::string& path) {
  return absl::UnavailableError(path + ": " + std::strerror(errno));
}

// Stops soon after `most` bytes.
StatusOr<std::string> ReadAbout(const std::string& path, size_t most) {
  std::unique_ptr<std::FILE, Close> file(std::fopen(path.c_str(), "rbe"));
  if (file == nullptr) return Failed(path);
  std::string text;
  char buffer[64 << 10];
  while (text.size() <= most) {
    size_t got = std::fread(buffer, 1, sizeof buffer, file.get());
    if (got == 0) break;
    text.append(buffer, got);
  }
  if (std::ferror(file.get()) != 0) return Failed(path);
  return text;
}

}  // namespace

StatusOr<std::string> ReadTextFile(const std::string& path) { return ReadAbout(path, SIZE_MAX); }

StatusOr<std::string> ReadUserFile(const std::string& path, size_t most_mib) {
  StatusOr<std::string> text = ReadAbout(path, most_mib << 20);
  if (!text.ok()) return absl::InvalidArgumentError("cannot read " + Message(text.status()));
  if (text->size() > most_mib << 20) {
    return absl::InvalidArgumentError(path + " is larger than the limit of " +
                                      std::to_string(most_mib) + " MiB");
  }
  Status stripped = StripByteOrderMark(path, &*text);
  VLOG_RETURN_IF_ERROR(stripped);
  return text;
}

Status WriteTextFile(const std::string& path, std::string_view text) {
  if (path == "-") {
    bool written = std::fwrite(text.data(), 1, text.size(), stdout) == text.size();
    return written && std::fflush(stdout) == 0 ? absl::OkStatus() : Failed("standard output");
  }
  std::unique_ptr<std::FILE, Close> file(std::fopen(path.c_str(), "wb"));
  if (file == nullptr) return Failed(path);
  bool written = std::fwrite(text.data(), 1, text.size(), file.get()) == text.size();
  // The last bytes may fail as late as here.
  return written && std::fclose(file.release()) == 0 ? absl::OkStatus() : Failed(path);
}

}  // namespace vlog::env

// An object store in a folder, which may be on a network file system.
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>
#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstring>
#include <random>
#include <utility>

#include "archive/real/blocking_store.h"
#include "env/real/posix_files.h"

namespace vlog::archive {
namespace {

// A file is written under its name, this, and a random number. One that a crash has left is
// listed, so the sweep deletes it with the other files of its commit.
constexpr char kPartial[] = ".partial-";

Status Failed(const char* call, const std::string& path) {
  bool denied =
      std::string_view(call) == "create" && (errno == EACCES || errno == EROFS || errno == EPERM);
  std::string text = absl::StrCat("cannot ", call, " ", path, ": ", std::strerror(errno));
  return denied ? absl::PermissionDeniedError(text) : absl::UnavailableError(text);
}

Status Unreachable(const Status& status) {
  return status.ok() ? status : absl::UnavailableError(Message(status));
}

// Query tools get access through the group. Other users get none, whatever the umask.
int OpenPath(const std::string& path, int flags) {
  flags |= O_CLOEXEC;
  return ::open(path.c_str(), flags, 0660);  // lint: allow(determinism-files): never simulated
}

bool MakeFolder(const std::string& path) {
  return ::mkdir(path.c_str(), 0770) == 0;  // lint: allow(determinism-files): never simulated
}

bool Unlink(const std::string& path) {
  return ::unlink(path.c_str()) == 0;  // lint: allow(determinism-files): never simulated
}

class FolderStore final : public BlockingStore {
 public:
  explicit FolderStore(std::string root) : root_(std::move(root)) {}

  Status Put(const std::string& name, const Bytes& data, bool if_absent) override {
    Status done = MakeFolders(name);
    VLOG_RETURN_IF_ERROR(done);
    std::string path = root_ + name;
    std::random_device entropy;  // lint: allow(determinism-random): never simulated
    std::string partial = absl::StrCat(path, kPartial, entropy());
    done = Write(partial, data);
    if (done.ok()) done = Publish(partial, path, if_absent);
    Unlink(partial);
    VLOG_RETURN_IF_ERROR(done);
    return Unreachable(env::SyncFolder(env::FolderOf(path)));
  }

  StatusOr<Bytes> Get(const std::string& name, uint64_t offset, uint64_t length) override {
    std::string path = root_ + name;
    env::Descriptor file(OpenPath(path, O_RDONLY));
    if (file.get() < 0) return errno == ENOENT ? absl::NotFoundError(path) : Failed("open", path);
    StatusOr<env::FileFacts> facts = env::FactsOf(file.get(), path);
    if (!facts.ok()) return Unreachable(facts.status());
    if (offset >= facts->size) return Bytes();
    if (length == 0 || length > facts->size - offset) length = facts->size - offset;
    StatusOr<Bytes> read = env::ReadAll(file.get(), offset, length, path);
    return read.ok() ? read : Unreachable(read.status());
  }

  StatusOr<Listing> List(const std::string& folder) override {
    StatusOr<std::vector<std::string>> names = env::ListFolder(root_ + folder);
    if (absl::IsNotFound(names.status()) && !folder.empty()) return Listing();
    if (!names.ok()) return Unreachable(names.status());
    Listing listing;
    for (const std::string& name : *names) {
      const std::string path = absl::StrCat(root_, folder, name);
      struct stat file {};
      if (::stat(path.c_str(), &file) == 0) {
        listing[name] = static_cast<uint64_t>(file.st_size);
      } else if (errno != ENOENT) {
        return Failed("read", path);
      }
    }
    return listing;
  }

  Status Delete(const std::string& name) override {
    std::string path = root_ + name;
    if (!Unlink(path) && errno != ENOENT) return Failed("delete", path);
    if (!name.ends_with(kTableMarker)) return absl::OkStatus();
    std::string table = root_ + name.substr(0, name.find('/') + 1);
    for (const char* folder : kTableFolders) ::rmdir((table + folder).c_str());
    ::rmdir(table.c_str());
    return absl::OkStatus();
  }

 private:
  // Never the root, and a table's folder only for its marker: neither exists while the file
  // system is not mounted.
  Status MakeFolders(const std::string& name) {
    size_t slash = name.find('/');
    if (!name.ends_with(kTableMarker)) slash = name.find('/', slash + 1);
    for (; slash != std::string::npos; slash = name.find('/', slash + 1)) {
      std::string path = root_ + name.substr(0, slash);
      if (!MakeFolder(path) && errno != EEXIST) {
        return errno == ENOENT
                   ? absl::UnavailableError("the folder " + env::FolderOf(path) + " does not exist")
                   : Failed("create", path);
      }
      Status synced = env::SyncFolder(env::FolderOf(path));
      if (!synced.ok()) return Unreachable(synced);
    }
    return absl::OkStatus();
  }

  static Status Write(const std::string& path, const Bytes& data) {
    env::Descriptor file(OpenPath(path, O_WRONLY | O_CREAT | O_EXCL));
    if (file.get() < 0) return Failed("create", path);
    // Small writes keep the journal's fsyncs on the same disk from waiting for the whole file.
    constexpr size_t kPiece = 1 << 20;
    for (size_t at = 0; at < data.size(); at += kPiece) {
      size_t size = std::min(kPiece, data.size() - at);
      Status written = env::WriteAll(file.get(), at, {data.Slice(at, size)}, path);
      if (!written.ok()) return Unreachable(written);
      ::sync_file_range(file.get(), static_cast<off_t>(at), static_cast<off_t>(size),
                        SYNC_FILE_RANGE_WRITE);
    }
    return Unreachable(env::SyncFd(file.get(), path));
  }

  static Status Publish(const std::string& partial, const std::string& path, bool if_absent) {
    if (if_absent && ::link(partial.c_str(), path.c_str()) == 0) return absl::OkStatus();
    if (if_absent && errno == EEXIST) return absl::AlreadyExistsError(path);
    // Some file systems have no hard links.
    return ::rename(partial.c_str(), path.c_str()) == 0 ? absl::OkStatus()
                                                        : Failed("rename", partial);
  }

  const std::string root_;  // ends with '/'
};

}  // namespace

std::unique_ptr<BlockingStore> NewFolderStore(std::string root) {
  return std::make_unique<FolderStore>(std::move(root));
}

}  // namespace vlog::archive

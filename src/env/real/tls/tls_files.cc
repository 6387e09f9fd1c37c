#include "env/real/tls/tls_files.h"

#include <dirent.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <cstring>

#include "absl/strings/str_join.h"
#include "env/real/posix_files.h"
#include "env/real/tls/tls_issuer.h"

namespace vlog::env {
namespace {

constexpr size_t kMostBytes = 1 << 20;
constexpr char kNodePrefix[] = "node-";

bool EndsIn(const std::string& text, const std::string& end) {
  return text.size() > end.size() && text.compare(text.size() - end.size(), end.size(), end) == 0;
}

Status FileError(int error, const std::string& path) {
  std::string message = path + ": " + std::strerror(error);
  if (error == ENOENT) return absl::NotFoundError(message);
  if (error == EACCES) return absl::PermissionDeniedError(message);
  return absl::UnavailableError(message);
}

std::string Joined(const std::vector<std::string>& words) {
  return words.empty() ? "none" : absl::StrJoin(words, ", ");
}

bool IsCalled(const std::string& pair, std::string name) {
  std::replace(name.begin(), name.end(), '/', '-');
  return !name.empty() && (pair == name || pair == "client-" + name || pair == "operator-" + name);
}

// The usual file name for the certificate in tls.crt; "" if there is none.
std::string NameInSecret(const std::string& folder) {
  StatusOr<std::string> text = ReadSmallFile(folder + "/" + kSecretPair + ".crt");
  StatusOr<Presented> shown = text.ok() ? DescribeText(*text) : text.status();
  StatusOr<Certificate> whose = shown.ok() ? ParseUris(shown->uris) : shown.status();
  return whose.ok() ? FileNameOf(*whose) : "";
}

bool InGroup(gid_t group) {
  if (::getegid() == group) return true;
  std::vector<gid_t> groups(static_cast<size_t>(std::max(::getgroups(0, nullptr), 0)));
  int count = ::getgroups(static_cast<int>(groups.size()), groups.data());
  groups.resize(static_cast<size_t>(std::max(count, 0)));
  return std::find(groups.begin(), groups.end(), group) != groups.end();
}

}  // namespace

StatusOr<std::vector<std::string>> PairsIn(const std::string& folder) {
  StatusOr<std::vector<std::string>> files = ListFolder(folder);
  if (!files.ok()) return FileError(ENOENT, folder);
  std::vector<std::string> pairs;
  for (const std::string& file : *files) {
    if (EndsIn(file, ".crt") && file != kAuthorityFile) {
      pairs.push_back(file.substr(0, file.size() - 4));
    }
  }
  std::sort(pairs.begin(), pairs.end());
  return pairs;
}

std::string FileNameOf(const Certificate& certificate) {
  std::string name = NameOf(certificate);
  std::replace(name.begin(), name.end(), '/', '-');
  return name;
}

StatusOr<std::string> FindPair(const std::string& folder, const std::string& name) {
  StatusOr<std::vector<std::string>> pairs = PairsIn(folder);
  VLOG_RETURN_IF_ERROR(pairs);
  if (std::find(pairs->begin(), pairs->end(), name) != pairs->end()) return name;
  std::erase_if(*pairs, [](const std::string& pair) { return pair.rfind(kNodePrefix, 0) == 0; });
  std::vector<std::string> meant;
  for (const std::string& pair : *pairs) {
    if (name.empty() || IsCalled(pair, name)) meant.push_back(pair);
  }
  if (meant.empty() && IsCalled(NameInSecret(folder), name)) return std::string(kSecretPair);
  if (meant.size() == 1) return meant.front();
  if (meant.size() > 1) {
    return absl::InvalidArgumentError(
        "there are several certificates in " + folder + ": " + Joined(meant) +
        "; choose one with --as or VLOG_AS, or with a member's client_name");
  }
  return absl::NotFoundError(
      folder + " has no certificate" +
      (name.empty() ? " of an operator or client" : " called '" + name + "'") +
      "; there are: " + Joined(*pairs) + "; 'vlog cert client NAME' creates one");
}

Status CheckKeyFile(const std::string& path) {
  struct stat info {};
  if (::stat(path.c_str(), &info) != 0) return FileError(errno, path);
  bool own = (info.st_mode & 077) == 0;
  // As packages and orchestrators leave it: root's, readable by the group of the service.
  bool shared = (info.st_mode & 037) == 0 && info.st_uid == 0 && InGroup(info.st_gid);
  // Kubernetes mounts a secret with mode 0644, where only the containers of one pod see it.
  bool secret =
      (info.st_mode & 022) == 0 && path.ends_with("/" + std::string(kSecretPair) + ".key");
  if (own || shared || secret) return absl::OkStatus();
  return absl::PermissionDeniedError("other users can read the key " + path + "; run chmod 600 " +
                                     path);
}

std::string Variable(const char* name) {
  const char* value = std::getenv(name);
  return value == nullptr ? "" : value;
}

StatusOr<std::string> ReadSmallFile(const std::string& path) {
  Descriptor file(::open(path.c_str(), O_RDONLY | O_CLOEXEC));
  if (file.get() < 0) return FileError(errno, path);
  std::string text;
  char part[4096];
  for (;;) {
    ssize_t bytes = ::read(file.get(), part, sizeof part);
    if (bytes < 0 && errno == EINTR) continue;
    if (bytes < 0) return FileError(errno, path);
    if (bytes == 0) return text;
    text.append(part, static_cast<size_t>(bytes));
    if (text.size() > kMostBytes)
      return absl::InvalidArgumentError(path + " is larger than the limit of 1 MiB");
  }
}

Status WriteSmallFile(const std::string& path, const std::string& text, unsigned mode) {
  std::string fresh = path + ".new";
  ::unlink(fresh.c_str());
  Descriptor file(::open(fresh.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode));
  if (file.get() < 0) return FileError(errno, fresh);
  Status written = WriteAll(file.get(), 0, BytesList(1, Bytes(text)), fresh);
  if (written.ok()) written = SyncFd(file.get(), fresh);
  VLOG_RETURN_IF_ERROR(written);
  if (::rename(fresh.c_str(), path.c_str()) != 0) return FileError(errno, path);
  return absl::OkStatus();
}

StatusOr<TlsTexts> ReadPair(const std::string& folder, const std::string& pair) {
  std::string key_path = folder + "/" + pair + ".key";
  TlsTexts texts;
  struct Part {
    std::string* text;
    std::string path;
  };
  for (const Part& part :
       {Part{&texts.authorities, folder + "/" + kAuthorityFile},
        Part{&texts.certificate, folder + "/" + pair + ".crt"}, Part{&texts.key, key_path}}) {
    StatusOr<std::string> read = ReadSmallFile(part.path);
    VLOG_RETURN_IF_ERROR(read);
    *part.text = *std::move(read);
  }
  Status guarded = CheckKeyFile(key_path);
  VLOG_RETURN_IF_ERROR(guarded);
  return texts;
}

std::string StampOf(const std::string& folder, const std::string& pair) {
  std::string stamp;
  for (const std::string& name : {std::string(kAuthorityFile), pair + ".crt", pair + ".key"}) {
    struct stat info {};
    bool there = ::stat((folder + "/" + name).c_str(), &info) == 0;
    absl::StrAppend(&stamp, there, " ", info.st_ino, " ", info.st_size, " ", info.st_mode, " ",
                    info.st_mtim.tv_sec, ".", info.st_mtim.tv_nsec, ";");
  }
  return stamp;
}

}  // namespace vlog::env

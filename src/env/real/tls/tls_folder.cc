#include "env/real/tls/tls_folder.h"

#include <sys/stat.h>
#include <unistd.h>

#include <cerrno>
#include <chrono>
#include <cstring>
#include <random>

#include "env/real/tls/tls_files.h"

namespace vlog::env {
namespace {

constexpr int64_t kDay = 24 * 3600 * 1000;  // milliseconds
constexpr int64_t kAuthorityDays = 3650;
constexpr int64_t kNodeDays = 730;
constexpr int64_t kOtherDays = 365;
constexpr int64_t kSpreadDays = 30;

uint64_t Random() {
  std::random_device device;
  return std::uniform_int_distribution<uint64_t>(1)(device);
}

Validity ValidityOf(int64_t days) {
  int64_t now = SystemTime().unix_millis;
  return {WallTime{now - kDay}, WallTime{now + days * kDay}};
}

int64_t DaysOf(PeerKind kind) {
  if (kind != PeerKind::kNode) return kOtherDays;
  return kNodeDays - static_cast<int64_t>(Random() % kSpreadDays);
}

bool LastsLong(const Presented& shown) {
  int64_t whole = shown.ends.unix_millis - shown.begins.unix_millis;
  return shown.ends.unix_millis - SystemTime().unix_millis > whole / 3;
}

bool Exists(const std::string& path) { return ::access(path.c_str(), F_OK) == 0; }

// And those above it.
Status MakeFolder(const std::string& path) {
  for (size_t end = path.find('/', 1);; end = path.find('/', end + 1)) {
    if (::mkdir(path.substr(0, end).c_str(), 0700) != 0 && errno != EEXIST) {
      return absl::UnavailableError(path + ": " + std::strerror(errno));
    }
    if (end == std::string::npos) return absl::OkStatus();
  }
}

std::string UriOf(ClusterId cluster, const std::string& name) {
  return absl::StrFormat("vlog://%016x/%s", cluster.value(), name);
}

}  // namespace

WallTime SystemTime() {
  auto now = std::chrono::system_clock::now().time_since_epoch();
  return WallTime{std::chrono::duration_cast<std::chrono::milliseconds>(now).count()};
}

StatusOr<CertificateFolder> CertificateFolder::Open(const std::string& path) {
  StatusOr<std::string> certificate = ReadSmallFile(path + "/" + kAuthorityFile);
  VLOG_RETURN_IF_ERROR(certificate);
  StatusOr<std::string> key = ReadSmallFile(path + "/" + kAuthorityKeyFile);
  VLOG_RETURN_IF_ERROR(key);
  StatusOr<Authority> authority = Authority::Read({*certificate, *key});
  if (!authority.ok()) return Annotate(authority.status(), path);
  return CertificateFolder(path, *std::move(authority));
}

StatusOr<CertificateFolder> CertificateFolder::OpenOrMake(const std::string& path,
                                                          std::optional<ClusterId> cluster) {
  if (Exists(path + "/" + kAuthorityFile)) {
    StatusOr<CertificateFolder> opened = Open(path);
    if (!opened.ok() || !cluster || *cluster == opened->cluster()) return opened;
    return absl::AlreadyExistsError(absl::StrFormat("%s already holds the CA of cluster %016x",
                                                    path, opened->cluster().value()));
  }
  Status there = MakeFolder(path);
  VLOG_RETURN_IF_ERROR(there);
  Authority authority =
      Authority::New(cluster.value_or(ClusterId(Random())), ValidityOf(kAuthorityDays));
  KeyPair pair = authority.pair();
  Status written = WriteSmallFile(path + "/" + kAuthorityKeyFile, pair.key, 0600);
  if (written.ok()) written = WriteSmallFile(path + "/" + kAuthorityFile, pair.certificate, 0644);
  VLOG_RETURN_IF_ERROR(written);
  return CertificateFolder(path, std::move(authority));
}

WallTime CertificateFolder::authority_ends() const {
  return DescribeText(authority_.pair().certificate)->ends;
}

StatusOr<bool> CertificateFolder::RenewAuthority() {
  if (LastsLong(*DescribeText(authority_.pair().certificate))) return false;
  std::string path = path_ + "/" + kAuthorityFile;
  StatusOr<std::string> known = ReadSmallFile(path);
  VLOG_RETURN_IF_ERROR(known);
  Authority renewed = authority_.Renewed(ValidityOf(kAuthorityDays));
  Status written = WriteSmallFile(path, renewed.pair().certificate + *known, 0644);
  VLOG_RETURN_IF_ERROR(written);
  authority_ = std::move(renewed);
  return true;
}

std::string CertificateFolder::PathOf(const Certificate& certificate) const {
  return path_ + "/" + FileNameOf(certificate);
}

StatusOr<std::vector<std::string>> CertificateFolder::Names() const {
  StatusOr<std::vector<std::string>> pairs = PairsIn(path_);
  VLOG_RETURN_IF_ERROR(pairs);
  std::vector<std::string> names;
  for (const std::string& pair : *pairs) {
    size_t dash = pair.find('-');
    if (dash == std::string::npos) continue;
    std::string name = pair.substr(0, dash) + "/" + pair.substr(dash + 1);
    // Of a request that was signed here the key is elsewhere.
    bool whole = Exists(path_ + "/" + pair + ".key");
    if (whole && ParseUri(UriOf(cluster(), name)).ok()) names.push_back(std::move(name));
  }
  return names;
}

StatusOr<CertificateFolder::Made> CertificateFolder::Provide(const std::string& name,
                                                             bool replace) const {
  std::string uri = UriOf(cluster(), name);
  StatusOr<Certificate> whose = ParseUri(uri);
  VLOG_RETURN_IF_ERROR(whose);
  std::string path = PathOf(*whose);
  Made made{path + ".crt"};
  StatusOr<std::string> old = ReadSmallFile(made.path);
  StatusOr<Presented> shown = old.ok() ? DescribeText(*old) : old.status();
  if (!replace && shown.ok() && LastsLong(*shown)) {
    made.ends = shown->ends;
    return made;
  }
  KeyPair pair = authority_.Issue({uri}, ValidityOf(DaysOf(whose->kind)));
  Status written = WriteSmallFile(path + ".key", pair.key, 0600);
  if (written.ok()) written = WriteSmallFile(made.path, pair.certificate, 0644);
  VLOG_RETURN_IF_ERROR(written);
  made.ends = DescribeText(pair.certificate)->ends;
  made.fresh = true;
  return made;
}

StatusOr<std::string> CertificateFolder::Sign(const std::string& request) const {
  StatusOr<Certificate> whose = NameIn(request);
  VLOG_RETURN_IF_ERROR(whose);
  return authority_.Sign(request, ValidityOf(DaysOf(whose->kind)));
}

StatusOr<ClusterId> ClusterOf(const std::string& folder) {
  StatusOr<std::string> text = ReadSmallFile(folder + "/" + kAuthorityFile);
  VLOG_RETURN_IF_ERROR(text);
  StatusOr<Presented> shown = DescribeText(*text);
  VLOG_RETURN_IF_ERROR(shown);
  return ClusterOfAuthority(*shown);
}

}  // namespace vlog::env

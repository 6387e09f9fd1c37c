// A folder in which certificates are made and renewed: what 'vlog cert' does. The names of the
// files are in env/real/tls/tls_files.h.
#ifndef VLOG_ENV_REAL_TLS_TLS_FOLDER_H_
#define VLOG_ENV_REAL_TLS_TLS_FOLDER_H_

#include <optional>
#include <string>
#include <vector>

#include "base/status.h"
#include "env/real/tls/tls_issuer.h"

namespace vlog::env {

WallTime SystemTime();

// Its authority, which lasts ten years. Certificates of nodes last two, less up to a month, so that
// they do not end together, all others one; each begins a day early, for clocks that are behind.
class CertificateFolder {
 public:
  // Of a folder that has an authority. kNotFound: it has none, or its key is elsewhere.
  static StatusOr<CertificateFolder> Open(const std::string& path);
  // The same, and makes what is missing. `cluster`: of the new authority; none: a new cluster.
  // kAlreadyExists: there is one, of another cluster.
  static StatusOr<CertificateFolder> OpenOrMake(const std::string& path,
                                                std::optional<ClusterId> cluster);

  ClusterId cluster() const { return authority_.cluster(); }
  WallTime authority_ends() const;
  // The names of all pairs that are there, "node/3".
  StatusOr<std::vector<std::string>> Names() const;

  struct Made {
    std::string path;  // of the certificate
    WallTime ends;
    bool fresh = false;  // else it was there, and lasts long enough
  };
  // The pair of "node/3", "operator/ann" or "client/billing"; a new one if there is none or less
  // than a third of its time is left.
  // With `replace`, always a new one.
  StatusOr<Made> Provide(const std::string& name, bool replace = false) const;
  // Adds a renewed CA certificate to ca.crt if less than a third of its time is left. True: it did.
  StatusOr<bool> RenewAuthority();
  // The certificate for a request (see NewRequest()), as a text.
  StatusOr<std::string> Sign(const std::string& request) const;

 private:
  CertificateFolder(std::string path, Authority authority)
      : path_(std::move(path)), authority_(std::move(authority)) {}
  std::string PathOf(const Certificate& certificate) const;

  std::string path_;
  Authority authority_;
};

// Of the authority in ca.crt, whether its key is there or not.
StatusOr<ClusterId> ClusterOf(const std::string& folder);

}  // namespace vlog::env

#endif  // VLOG_ENV_REAL_TLS_TLS_FOLDER_H_

// Makes certificates: ECDSA P-256, each with one name (env/trust.h), for both ends of connections.
#ifndef VLOG_ENV_REAL_TLS_TLS_ISSUER_H_
#define VLOG_ENV_REAL_TLS_TLS_ISSUER_H_

#include <string>
#include <vector>

#include "base/status.h"
#include "env/real/tls/tls_text.h"

namespace vlog::env {

// PEM texts.
struct KeyPair {
  std::string certificate;
  std::string key;
};

struct Validity {
  WallTime begins;
  WallTime ends;
};

// Of one cluster, whose id stands in its certificate.
class Authority {
 public:
  static Authority New(ClusterId cluster, Validity validity);
  // kInvalidArgument: not a pair, or not an authority of this system.
  static StatusOr<Authority> Read(const KeyPair& pair);

  // A new certificate for the same name and key, which vouches for all that this one has issued.
  Authority Renewed(Validity validity) const;

  ClusterId cluster() const { return cluster_; }
  KeyPair pair() const;
  // `uris`: more or less than one make a certificate that nobody takes. Ends with the authority at
  // the latest.
  KeyPair Issue(const std::vector<std::string>& uris, Validity validity) const;
  // The certificate for a request, whose sender has proven to hold the key. kInvalidArgument: it
  // cannot be read, or is not for a name of this cluster.
  StatusOr<std::string> Sign(const std::string& request, Validity validity) const;

 private:
  Authority() = default;
  static Authority WithKey(ClusterId cluster, KeyPtr key, Validity validity);
  std::string Certify(EVP_PKEY* key, const std::vector<std::string>& uris, Validity validity) const;

  ClusterId cluster_;
  X509Ptr certificate_;
  KeyPtr key_;
};

struct Request {
  std::string request;
  std::string key;
};
Request NewRequest(const std::string& uri);
// The same for a key that there is. kInvalidArgument: it cannot be read.
StatusOr<Request> NewRequest(const std::string& uri, const std::string& key);
// Whose certificate it asks for. kInvalidArgument: it cannot be read, or names nobody.
StatusOr<Certificate> NameIn(const std::string& request);

// Whose authority a certificate says to be of. kInvalidArgument: of none of this system.
StatusOr<ClusterId> ClusterOfAuthority(const Presented& shown);

// The first certificate of a text, as it is: nobody has vouched for it.
StatusOr<Presented> DescribeText(const std::string& certificate);
// The same for each certificate of a text.
StatusOr<std::vector<Presented>> DescribeAll(const std::string& certificates);

}  // namespace vlog::env

#endif  // VLOG_ENV_REAL_TLS_TLS_ISSUER_H_

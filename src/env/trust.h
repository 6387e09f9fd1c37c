// Whether what a peer shows of itself is taken. Pure: the simulated network asks the same as the
// real one.
//
// A certificate has exactly one name, its URI: vlog://CLUSTER/node/3, vlog://CLUSTER/operator/ann
// or vlog://CLUSTER/client/billing. Other names in it, host names and addresses too, count for
// nothing.
#ifndef VLOG_ENV_TRUST_H_
#define VLOG_ENV_TRUST_H_

#include <string>
#include <vector>

#include "base/status.h"
#include "env/certificate.h"

namespace vlog::env {

// What a peer showed, as read from its certificate and those that vouch for it.
struct Presented {
  std::vector<std::string> uris;
  std::string serial;                  // in hexadecimal digits
  WallTime begins;                     // the latest of the chain
  WallTime ends;                       // the earliest
  std::string flaw;                    // why no known authority vouches for it; "": one does
  std::vector<std::string> keys = {};  // as Certificate::keys
  bool is_authority = false;
};

// The default of tls.grace. Clients use it until a node has told them the cluster's value.
inline constexpr Duration kDefaultNodeGrace = std::chrono::hours(30 * 24);

struct TrustRules {
  ClusterId cluster;        // 0: any
  Duration node_grace{0};   // a node's certificate is taken so long after its end
  bool nodes_only = false;  // the peer was called, so it must be a node
};

// "node/3", "client/billing"
std::string NameOf(const Certificate& certificate);
// "vlog://00000000000000ab/node/3"
std::string UriOf(const Certificate& certificate);
// Letters, digits, '.', '_', '-' and '@', at most 64; of a node its number.
Status CheckName(PeerKind kind, const std::string& name);

// The name alone; serial and end are not set. kInvalidArgument: what is wrong with it.
StatusOr<Certificate> ParseUri(const std::string& uri);
// The same of whatever URIs a certificate has.
StatusOr<Certificate> ParseUris(const std::vector<std::string>& uris);

// kPermissionDenied: why it is not taken, whose it is, and what to do.
StatusOr<Certificate> Judge(const Presented& shown, const TrustRules& rules, WallTime now);
// Whether a connection that was made with it may go on.
bool Lasts(const Certificate& certificate, const TrustRules& rules, WallTime now);

// "2026-12-31 23:59 UTC"
std::string DateText(WallTime time);

}  // namespace vlog::env

#endif  // VLOG_ENV_TRUST_H_

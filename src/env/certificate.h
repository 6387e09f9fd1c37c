// Who is at the other end of a connection, proven by a key: the one name that a certificate holds.
#ifndef VLOG_ENV_CERTIFICATE_H_
#define VLOG_ENV_CERTIFICATE_H_

#include <string>

#include <vector>
#include "base/ids.h"
#include "base/time.h"

namespace vlog::env {

enum class PeerKind { kNode, kOperator, kClient };

// Verified before anybody sees it. `vlog://CLUSTER/node/3`, `.../operator/ann`, `.../client/app`.
struct Certificate {
  ClusterId cluster;
  PeerKind kind = PeerKind::kClient;
  NodeId node;         // 0 unless a node's
  std::string name;    // "3", "ann", "app"
  std::string serial;  // in hexadecimal digits
  WallTime ends;
  // Hashes of the public keys in its chain: its own first, the trusted CA's last.
  std::vector<std::string> keys = {};
};

}  // namespace vlog::env

#endif  // VLOG_ENV_CERTIFICATE_H_

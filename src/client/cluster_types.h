// The loglet types that a client can use on a cluster's nodes.
#ifndef VLOG_CLIENT_CLUSTER_TYPES_H_
#define VLOG_CLIENT_CLUSTER_TYPES_H_

#include <optional>
#include <string>
#include "admin/node_status.h"
#include "registry/lookup.h"

namespace vlog::client {

// As registry::TypeOf(), and also the protocols that the nodes announce.
inline std::optional<registry::LogletType> TypeOn(const server::Members& members,
                                                  const std::string& name,
                                                  const std::string& params = "") {
  std::optional<registry::LogletType> type = registry::TypeOf(name, params);
  const auto told = members.protocols.find(name);
  if (type || told == members.protocols.end()) return type;
  return registry::ProtocolType(name,
                                told->second ? loglets::Quorum::kAll : loglets::Quorum::kMajority);
}

inline registry::Traits TraitsOn(const server::Members& members, const std::string& name) {
  return TypeOn(members, name).value_or(registry::LogletType()).traits;
}

}  // namespace vlog::client

#endif  // VLOG_CLIENT_CLUSTER_TYPES_H_

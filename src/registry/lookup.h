// What the library asks the registry beyond registry.h.
#ifndef VLOG_REGISTRY_LOOKUP_H_
#define VLOG_REGISTRY_LOOKUP_H_

#include <memory>
#include <optional>
#include <string>
#include <vector>
#include "registry/registry.h"

namespace vlog::registry {

std::vector<std::string> Names();
// Whether every node of this version serves it.
bool IsBuiltIn(const std::string& name);
std::vector<std::unique_ptr<loglets::HostableKind>> NewHosts();
// The registered protocols.
const loglets::Replicators& Protocols();

// A protocol as clients use it, which needs no registration.
LogletType ProtocolType(const std::string& name, loglets::Quorum quorum);
// The type of a segment: a registered one, or the protocol that the parameters describe.
std::optional<LogletType> TypeOf(const std::string& name, const std::string& params);
// The defaults for an unknown type.
Traits TraitsOf(const std::string& name, const std::string& params = "");

}  // namespace vlog::registry

#endif  // VLOG_REGISTRY_LOOKUP_H_

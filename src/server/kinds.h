// The node's halves of the loglet types in registry/registry.h.
#ifndef VLOG_SERVER_KINDS_H_
#define VLOG_SERVER_KINDS_H_

#include <memory>
#include <vector>

#include "loglets/host.h"

namespace vlog::server {

std::vector<std::unique_ptr<loglets::HostableKind>> HostableKinds();

// All loglet types that they serve.
std::vector<std::string> NamesOf(const std::vector<std::unique_ptr<loglets::HostableKind>>& kinds);

}  // namespace vlog::server

#endif  // VLOG_SERVER_KINDS_H_

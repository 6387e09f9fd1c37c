#include "server/kinds.h"

#include "registry/lookup.h"

namespace vlog::server {

std::vector<std::unique_ptr<loglets::HostableKind>> HostableKinds() { return registry::NewHosts(); }

std::vector<std::string> NamesOf(const std::vector<std::unique_ptr<loglets::HostableKind>>& kinds) {
  std::vector<std::string> names;
  for (const auto& kind : kinds) {
    for (std::string& name : kind->names()) names.push_back(std::move(name));
  }
  return names;
}

}  // namespace vlog::server

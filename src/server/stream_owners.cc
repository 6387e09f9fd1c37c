#include "server/stream_owners.h"

#include <utility>

namespace vlog::server {

std::optional<LogletId> FindLogletOf(const Hostables& kinds, const storage::Stream& stream) {
  for (const auto& kind : kinds) {
    if (std::optional<LogletId> id = kind->LogletOf(stream)) return id;
  }
  return std::nullopt;
}

std::vector<loglets::Remains> FindRemains(const Hostables& kinds,
                                          const storage::StreamTable& streams, const LogletId& id) {
  // Every built-in type finds the patches, and the loglet's own finds more.
  std::vector<loglets::Remains> most;
  for (const auto& kind : kinds) {
    std::vector<loglets::Remains> own = kind->Salvage(streams, id);
    if (own.size() > most.size()) most = std::move(own);
  }
  return most;
}

}  // namespace vlog::server

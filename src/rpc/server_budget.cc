// What all connections of one server share.
#include <algorithm>

#include "rpc/server_link.h"

namespace vlog::rpc {

ServerBudget::ServerBudget(async::Scheduler& scheduler, const ServerOptions& given)
    : options(given),
      max_bytes(given.limits.max_total_bytes),
      max_clients(given.limits.max_connections -
                  std::min<size_t>(given.limits.max_connections / 8, 64)),
      changed(scheduler) {
  if (given.catch_up == nullptr) return;
  catch_up = std::make_shared<Pacer>(scheduler, given.catch_up, [this] {
    for (const auto& [number, link] : links) {
      if (link->HasPacedRead()) link->TellDelayed();
    }
  });
}

void ServerBudget::Recount() {
  for (auto& [number, link] : links) link->CountUnsent();
}

size_t ServerBudget::FreeFor(bool client) const {
  size_t own = client ? client_bytes : bytes - client_bytes;
  size_t share = max_bytes - max_bytes / 4;
  return std::min(share - std::min(share, own), max_bytes - std::min(max_bytes, bytes));
}

std::shared_ptr<NameUse> ServerBudget::UseOf(const std::string& name, Instant now) {
  std::shared_ptr<NameUse> use = names[name];
  if (use == nullptr) names[name] = use = std::make_shared<NameUse>();
  std::erase_if(names, [now](const auto& entry) {
    return entry.second.use_count() == 1 && entry.second->Rested(now);
  });
  return use;
}

void ServerBudget::EndSlowest(bool client) {
  ServerLink* slowest = nullptr;
  for (auto& [number, link] : links) {
    size_t held = link->client() == client ? link->trickling() : 0;
    if (held > (slowest == nullptr ? 0 : slowest->trickling())) slowest = link;
  }
  if (slowest == nullptr) return;
  slowest->End(env::DisconnectError(
      env::Disconnect::kSilent, "a large request arrived too slowly and blocked other requests"));
}

bool ServerBudget::EndSecondary(const NameUse* name) {
  for (auto& [number, link] : links) {
    if (!link->IsSecondaryOf(name)) continue;
    link->End(
        absl::UnavailableError("connection limit reached: this secondary connection of the client "
                               "was closed to admit another client"));
    return true;
  }
  return false;
}

void ServerBudget::TellReaders(uint64_t read) {
  for (auto later = reads.upper_bound(read); later != reads.end(); ++later)
    links.at(later->second.link)->TellDelayed();
}

}  // namespace vlog::rpc

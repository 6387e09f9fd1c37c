#include "smr/image_room.h"

#include <algorithm>
#include <map>

#include "absl/strings/str_format.h"

namespace vlog::smr {

uint64_t RoomToCheck(const Place& place, WallTime now) {
  const auto saves = [now](const Heartbeat& beat) { return beat.saving && !beat.SilentAt(now); };
  if (place.claims.undecided() && std::ranges::any_of(place.heartbeats.all(), saves)) return 0;
  uint64_t bytes = place.claims.image_bytes();
  for (const uint64_t each : place.claims.Unfinished()) bytes = std::max(bytes, each);
  return bytes > kFewChunks * kChunkBytes ? bytes : 0;
}

Task<Status> CheckImageRoom(virtuallog::SharedLog* log, uint64_t bytes) {
  const auto& ask = log->factory().services().free_bytes;
  const virtuallog::Proposal open = log->known_chain()->last().made;
  const StatusOr<loglets::LogletKind*> kind = log->factory().KindOf(open);
  if (bytes == 0 || !ask || !kind.ok()) co_return absl::OkStatus();
  const loglets::Needs needs = (*kind)->NeedsOf(open.params);
  std::map<NodeId, uint64_t> shares;
  std::vector<NodeId> nodes;
  for (const loglets::Needs& group : needs.groups()) {
    for (const loglets::NodeLife& replica : group.some_of) {
      if (!shares.contains(replica.node)) nodes.push_back(replica.node);
      shares[replica.node] += bytes / needs.groups().size();
    }
  }
  if (nodes.empty()) co_return absl::OkStatus();
  const std::map<NodeId, uint64_t> free = co_await ask(std::move(nodes));
  for (const auto& [node, room] : free) {
    if (room >= shares[node]) continue;
    co_return absl::ResourceExhaustedError(
        absl::StrFormat("node %d has no room for the next snapshot: %d MiB are free, and it needs "
                        "about %d MiB; add disk space, or let the replicas keep only one snapshot",
                        node.value(), room >> 20, (shares[node] >> 20) + 1));
  }
  co_return absl::OkStatus();
}

}  // namespace vlog::smr

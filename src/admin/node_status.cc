#include "admin/node_status.h"

namespace vlog::server {

const char* ToString(NodeState state) {
  switch (state) {
    case NodeState::kJoining:
      return "joining";
    case NodeState::kServing:
      return "serving";
    case NodeState::kStopping:
      return "shutting down";
    case NodeState::kFailed:
      return "failed";
  }
  return "unknown";  // of a later version
}

std::string FullDiskText(std::optional<uint64_t> free_bytes) {
  std::string free = free_bytes ? absl::StrCat(" (", *free_bytes, " bytes are free)") : "";
  return "the disk is full" + free + ": free space on it, or trim logs";
}

}  // namespace vlog::server

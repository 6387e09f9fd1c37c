#include "lab/leader.h"

#include "lab/lab_client.h"
#include "loglets/sequencer/params.h"

namespace vlog::testing {

uint64_t FindLeader(NodeWorld& nodes, const std::set<uint64_t>& members,
                    const virtuallog::Segment& segment) {
  if (segment.made.kind == "sequencer") {
    auto params = loglets::sequencer::DecodeParams(segment.made.params);
    return params.ok() ? params->sequencer.node.value() : 0;
  }
  LogletId id{kLabLog, segment.index, segment.made.id};
  std::vector<uint64_t> leaders;
  std::vector<uint64_t> homes;
  for (uint64_t number : members) {
    server::Node* node = nodes.IsUp(number) ? nodes.node(number) : nullptr;
    if (node == nullptr) continue;
    server::NodeStatus status = node->status();
    for (const server::LogletStatus& each : status.loglets) {
      if (each.loglet.id != id) continue;
      homes.push_back(number);
      if (each.loglet.role == "leader") leaders.push_back(number);
    }
  }
  const std::vector<uint64_t>& found = leaders.empty() ? homes : leaders;
  return found.size() == 1 ? found.front() : 0;
}

}  // namespace vlog::testing

#include "sim/trace/placement.h"

#include <absl/strings/str_cat.h>
#include <utility>

namespace vlog::trace {

loglets::Placement PlacementOf(const scenario::Place& place) {
  loglets::Placement placement;
  placement.nodes = place.on;
  placement.write_quorum = place.write_quorum;
  placement.sequencer = place.led_by;
  std::string& options = placement.options;
  if (place.stripes > 0) options = absl::StrCat("stripes=", place.stripes);
  auto add = [&options](const char* role, const std::vector<NodeId>& nodes) {
    const char* before = role;
    if (!nodes.empty() && !options.empty()) options += " ";
    for (NodeId node : nodes) absl::StrAppend(&options, std::exchange(before, ","), node.value());
  };
  add("acceptors=", place.acceptors);
  add("learners=", place.learners);
  return placement;
}

std::optional<loglets::Policy> PolicyOf(const scenario::Place& place, const std::string& kind,
                                        loglets::Policy policy) {
  if (place == scenario::Place{place.on, place.led_by}) return std::nullopt;
  std::string options = PlacementOf(place).options;
  if (!options.empty() || policy.kind != kind) policy.options = options;
  policy.kind = kind;
  if (!place.on.empty()) policy.candidates = place.on;
  PreferLeader(place.led_by, &policy);
  if (place.replicas > 0) {
    policy.copies = place.replicas;
    policy.write_quorum = place.write_quorum;
    policy.least_copies = 0;
  }
  if (place.least_copies > 0) policy.least_copies = place.least_copies;
  policy.strict_zones = policy.strict_zones || place.strict_zones;
  return policy;
}

}  // namespace vlog::trace

// A cluster as it will be after all queued procedures, and which further ones it can take. Pure.
#ifndef VLOG_SIM_SCENARIO_PLANNED_CLUSTER_H_
#define VLOG_SIM_SCENARIO_PLANNED_CLUSTER_H_

#include <algorithm>
#include <set>

#include "base/status.h"
#include "sim/scenario/event.h"

namespace vlog::scenario {

// monitor.rehome_after in runs with lifecycle events, so that nodes re-replicate within a run.
inline constexpr Duration kLifecycleRehomeAfter = std::chrono::seconds(15);

struct PlannedCluster {
  static constexpr size_t kDefaultReplicas = 3;

  explicit PlannedCluster(uint64_t count) {
    while (highest < count) Add();
  }

  // kFailedPrecondition: a careful operator would not do this now.
  [[nodiscard]] Status CheckSafe(const Admin& admin, uint64_t node) const {
    using Verb = Admin::Verb;
    const size_t in_service = nodes.size() - drained.size();
    const size_t others = in_service - (drained.contains(node) ? 0 : 1);
    bool safe = !admin.names_node() || nodes.contains(node);
    if (admin.verb == Verb::kRemove) safe = safe && others >= std::max<size_t>(policy, 1);
    if (admin.verb == Verb::kMove) safe = safe && nodes.size() > 1;
    if (admin.verb == Verb::kPolicy) safe = admin.replicas.least <= in_service;
    if (admin.verb == Verb::kDrain || admin.verb == Verb::kReplace)
      safe = safe && drained.empty() && in_service >= kDefaultReplicas;
    if (admin.verb == Verb::kReplace) safe = safe && (policy == 0 || policy >= kDefaultReplicas);
    return safe ? absl::OkStatus()
                : absl::FailedPreconditionError(
                      "the cluster's current nodes do not allow this operation safely");
  }
  uint64_t Add() { return *nodes.insert(++highest).first; }
  // Returns whether the removal needs --allow-fewer-copies.
  bool Remove(uint64_t node) {
    nodes.erase(node);
    drained.erase(node);
    return nodes.size() - drained.size() < kDefaultReplicas;
  }

  std::set<uint64_t> nodes;
  std::set<uint64_t> drained;
  uint32_t policy = 0;  // replicas; 0: the default
  uint64_t highest = 0;
};

}  // namespace vlog::scenario

#endif  // VLOG_SIM_SCENARIO_PLANNED_CLUSTER_H_

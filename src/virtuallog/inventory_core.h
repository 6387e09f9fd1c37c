// What the inventories of a segment's replicas prove. The reconciler decides its steps from that.
#ifndef VLOG_VIRTUALLOG_INVENTORY_CORE_H_
#define VLOG_VIRTUALLOG_INVENTORY_CORE_H_

#include <optional>
#include <string>
#include <vector>

#include "virtuallog/reconciler_core.h"

namespace vlog::virtuallog {

inline constexpr const char* kFlagged = "too few copies were made when it was sealed";

// Voters first.
std::vector<loglets::NodeLife> ReplicasOf(const loglets::Needs& needs);
std::vector<NodeId> NodesIn(const std::vector<loglets::NodeLife>& lives);
Problem AboutNode(Fault fault, NodeId node, const std::string& what);
// What is wrong with the records on a node that answers.
std::optional<Problem> JudgeRecords(const SegmentState& segment, NodeId node);

}  // namespace vlog::virtuallog

#endif  // VLOG_VIRTUALLOG_INVENTORY_CORE_H_

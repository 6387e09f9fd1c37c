// Where loglets live: what is asked of one, and what an operator wants of all of a log.
#ifndef VLOG_LOGLETS_PLACEMENT_H_
#define VLOG_LOGLETS_PLACEMENT_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"

namespace vlog::loglets {

// Where a new loglet is to live. What is left empty the kind chooses, near to the predecessor.
struct Placement {
  std::vector<NodeId> nodes;  // that hold copies
  uint32_t write_quorum = 0;  // copies before an acknowledgement
  NodeId sequencer;           // of kinds that have one; else who leads first
  // What only this kind understands, in its own words: who does what ("acceptors=1,2"). "": as the
  // predecessor, if that is of the same kind.
  std::string options = {};
};

// What an operator wants of all loglets of a log, whichever nodes live at the moment. The chain
// carries it for successors that nobody asked for; what is 0 or empty the kind chooses.
struct Policy {
  std::string kind;
  uint32_t copies = 0;        // N
  uint32_t write_quorum = 0;  // W
  // With W of its nodes not to be had a successor may do with so many, never with fewer; 0: with W.
  uint32_t least_copies = 0;
  std::vector<NodeId> candidates;  // hold the copies as long as they can, the preferred first
  std::string options = {};        // as Placement::options; of `kind` and no other
  bool strict_zones = false;       // no new replica may make the log depend on one zone
  friend bool operator==(const Policy&, const Policy&) = default;
};

// Makes `leader` the first of the policy's candidates, if it is one of them.
inline void PreferLeader(NodeId leader, Policy* policy) {
  const auto named = std::ranges::find(policy->candidates, leader);
  if (named != policy->candidates.end()) std::rotate(policy->candidates.begin(), named, named + 1);
}

// Copies of a log for which nobody named a number, where the cluster has so many nodes.
inline constexpr size_t kUsualCopies = 3;
inline size_t CopiesWanted(const Policy& policy) {
  return policy.copies > 0 ? policy.copies : kUsualCopies;
}

// A new log for which nobody named a number has a replica on each node, up to so many.
inline constexpr size_t kMostDefaultCopies = 5;

// FNV-1a, which is the same in every process.
inline uint64_t StableHash(std::string_view text) {
  uint64_t hash = 0xcbf29ce484222325;
  for (char c : text) hash = (hash ^ static_cast<unsigned char>(c)) * 0x100000001b3;
  return hash;
}

// What orders the nodes for one of so many logs. The only log of a cluster takes them by ID.
inline uint64_t SpreadOf(const std::string& log, size_t logs) {
  return logs > 1 ? StableHash(log) : 0;
}

// Rendezvous hashing: a node that joins or leaves does not change the order of the others.
inline std::vector<NodeId> InSpreadOrder(std::vector<NodeId> nodes, uint64_t spread) {
  auto weight = [spread](NodeId node) {
    uint64_t mixed = spread + node.value() * 0x9e3779b97f4a7c15;
    for (int round = 0; round < 3; ++round) mixed = (mixed ^ (mixed >> 31)) * 0xbf58476d1ce4e5b9;
    return mixed;
  };
  if (spread != 0) std::ranges::sort(nodes, {}, weight);
  return nodes;
}

}  // namespace vlog::loglets

#endif  // VLOG_LOGLETS_PLACEMENT_H_

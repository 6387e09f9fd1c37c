// The parts of a striped loglet, and where they are placed. Pure.
#ifndef VLOG_LOGLETS_STRIPED_LAYOUT_CORE_H_
#define VLOG_LOGLETS_STRIPED_LAYOUT_CORE_H_

#include <string>
#include <string_view>
#include <vector>

#include "loglets/sequencer/placement_core.h"

namespace vlog::loglets::striped {

inline constexpr size_t kUsualStripes = 4;
inline constexpr size_t kMostStripes = 16;

// The order loglet, and then the stripes.
using Parts = std::vector<sequencer::Params>;

std::string EncodeParts(const Parts& parts);
// Errors as sequencer::DecodeParams().
StatusOr<Parts> DecodeParts(std::string_view data);

// Of "stripes=K"; `otherwise` for "". kInvalidArgument.
StatusOr<size_t> ParseStripes(const std::string& options, size_t otherwise);

struct PartPlan {
  sequencer::Copies copies;
  std::vector<sequencer::SequencerId> sequencers;  // the preferred one first
};

// Each part goes to the nodes that have the fewest so far, and gets the sequencer that orders the
// fewest. So the parts share no node if there are enough. `wanted.previous` is the predecessor's
// order loglet. Errors as sequencer::ChooseCopies().
//
// `current` has the replicas and the leader of each part that a planned swap finds. The order
// loglet keeps them. So do the stripes, unless they can be spread over more nodes or more leaders.
StatusOr<std::vector<PartPlan>> PlanParts(sequencer::Wanted wanted, std::vector<NodeId> pool,
                                          const on_nodes::Census& census, size_t stripes,
                                          const std::vector<Placement>& current = {});

}  // namespace vlog::loglets::striped

#endif  // VLOG_LOGLETS_STRIPED_LAYOUT_CORE_H_

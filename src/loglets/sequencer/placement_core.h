// Where a sequencer loglet is put, of those nodes that answer: on_nodes/copies_core.h, with what is
// this kind's own. Pure.
#ifndef VLOG_LOGLETS_SEQUENCER_PLACEMENT_CORE_H_
#define VLOG_LOGLETS_SEQUENCER_PLACEMENT_CORE_H_

#include <optional>
#include <vector>

#include "loglets/on_nodes/copies_core.h"
#include "loglets/sequencer/params.h"

namespace vlog::loglets::sequencer {

using on_nodes::Census;

struct Wanted : on_nodes::Wanted {
  // What the loglet follows, if that is of this kind.
  std::optional<Params> previous;

  // Whether each of these nodes has a copy already.
  bool HoldsAll(const std::vector<NodeId>& nodes) const;
};

// See on_nodes::CandidatesOf().
std::vector<NodeId> CandidatesOf(const Wanted& wanted, const std::vector<NodeId>& spares);

// Whether those who have answered can carry a successor. Of a new log nobody knows the copies yet:
// it waits for all.
bool IsEnough(const Wanted& wanted, const Census& census);

struct Copies {
  std::vector<Replica> replicas;
  uint32_t write_quorum = 0;
  uint32_t min_in_sync = 0;
};
// W never shrinks, however few answer, unless the policy says how far it may; then no more silent
// nodes stay than those who answer can seal without, and a later successor takes them back.
// kInvalidArgument: more than there are copies; kUnavailable: too few answer.
StatusOr<Copies> ChooseCopies(const Wanted& wanted, const std::vector<NodeId>& candidates,
                              const Census& census);

// Who of those that answer may be the sequencer, the preferred one first.
std::vector<SequencerId> SequencersOf(const Wanted& wanted, const std::vector<Replica>& replicas,
                                      const Census& census);

}  // namespace vlog::loglets::sequencer

#endif  // VLOG_LOGLETS_SEQUENCER_PLACEMENT_CORE_H_

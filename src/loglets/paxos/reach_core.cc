#include "loglets/paxos/reach_core.h"

#include "consensus/reachable.h"

namespace vlog::loglets::paxos {
namespace {

using consensus::IsBelievable;
using consensus::IsReachable;
using consensus::Unreachable;

Status CheckRound(const Ballot& ballot, const Known& known) {
  if (IsBelievable(ballot.round, known.round)) return absl::OkStatus();
  return Unreachable("round", ballot.round, known.round);
}

Status CheckSlot(Slot slot, const Known& known) {
  if (IsBelievable(slot.value(), known.chosen.slot.value())) return absl::OkStatus();
  return Unreachable("slot", slot.value(), known.chosen.slot.value());
}

Status CheckEntries(const std::vector<SlotEntry>& entries, const Known& known) {
  for (const SlotEntry& entry : entries) {
    Status fine = CheckRound(entry.ballot, known);
    if (fine.ok()) fine = CheckSlot(entry.slot, known);
    VLOG_RETURN_IF_ERROR(fine);
  }
  return absl::OkStatus();
}

Status CheckCheckpoint(const std::optional<Checkpoint>& checkpoint, const Known& known) {
  if (!checkpoint || checkpoint->slot <= known.chosen.slot) return absl::OkStatus();
  Status fine = CheckRound(checkpoint->promised, known);
  if (fine.ok()) fine = CheckSlot(checkpoint->slot, known);
  VLOG_RETURN_IF_ERROR(fine);
  uint64_t end = checkpoint->applied.end().value();
  uint64_t ours = known.chosen.offset.value();
  if (end < ours)
    return absl::InvalidArgumentError(
        "a checkpoint received from another Paxos replica would discard committed records");
  return IsBelievable(end, ours) ? absl::OkStatus() : Unreachable("offset", end, ours);
}

// Of a proposer's request.
Status CheckProposer(const Ballot& ballot, NodeId from, const Known& known) {
  if (ballot.node != from) {
    return absl::InvalidArgumentError(absl::StrCat("node ", from.value(), " proposes with ballot ",
                                                   consensus::ToString(ballot),
                                                   ", which is another node's"));
  }
  if (IsReachable(ballot.round, known.round)) return absl::OkStatus();
  return Unreachable("round", ballot.round, known.round);
}

}  // namespace

Status CheckReach(const Request& request, NodeId from, const Known& known) {
  if (const auto* prepare = std::get_if<Prepare>(&request)) {
    return CheckProposer(prepare->ballot, from, known);
  }
  const auto* accept = std::get_if<Accept>(&request);
  if (accept == nullptr) return absl::OkStatus();
  // The ballots of all that it carries are at most its own.
  Status fine = CheckProposer(accept->ballot, from, known);
  if (fine.ok()) fine = CheckEntries(accept->entries, known);
  if (fine.ok()) fine = CheckCheckpoint(accept->checkpoint, known);
  for (const BallotRun& run : accept->chosen) {
    if (fine.ok()) fine = CheckSlot(run.to, known);
  }
  return fine;
}

Status CheckReach(const Reply& reply, const Known& known) {
  const Standing& standing =
      std::visit([](const auto& r) -> const Standing& { return r.standing; }, reply);
  Status fine = CheckRound(standing.promised, known);
  if (fine.ok()) fine = CheckSlot(standing.chosen.slot, known);
  if (const auto* promise = std::get_if<PrepareReply>(&reply); fine.ok() && promise != nullptr) {
    return CheckEntries(promise->accepted, known);
  }
  const auto* fetched = std::get_if<FetchReply>(&reply);
  if (!fine.ok() || fetched == nullptr) return fine;
  fine = CheckEntries(fetched->chosen, known);
  return fine.ok() ? CheckCheckpoint(fetched->checkpoint, known) : fine;
}

}  // namespace vlog::loglets::paxos

#include "virtuallog/move_room.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_join.h"
#include "loglets/move_session.h"
#include "virtuallog/reconciler_core.h"

namespace vlog::virtuallog {
namespace {

std::vector<loglets::NodeLife> ReplicasOfPart(const loglets::Needs& needs, size_t part) {
  const loglets::Needs& group = needs.groups()[needs.parts.empty() ? 0 : part];
  std::vector<loglets::NodeLife> lives = group.some_of;
  lives.insert(lives.end(), group.beside.begin(), group.beside.end());
  return lives;
}

}  // namespace

uint64_t MoveRoom::RoomOn(NodeId node) const {
  const uint64_t room = room_.contains(node) ? room_.at(node) : UINT64_MAX;
  const std::map<NodeId, uint64_t>& promised = context_.budget().promised;
  return promised.contains(node) ? room - std::min(room, promised.at(node)) : room;
}

Task<void> MoveRoom::Plan(loglets::LogletKind* kind, loglets::RehomeRequest* request) {
  if (!context_.factory().services().copy_room) co_return;
  room_ = co_await context_.factory().services().copy_room();
  SegmentState whole;
  whole.end = Lsn(request->end.value());
  whole.needs = kind->NeedsOf(request->params);
  std::vector<NodeId> nodes;
  for (const loglets::NodeLife& life : ReplicasOfPart(whole.needs, request->part)) {
    if (room_.contains(life.node)) nodes.push_back(life.node);
  }
  whole.inventories = co_await kind->Survey(request->id, request->params, std::move(nodes));
  const SegmentState part = SplitIntoParts(whole).at(whole.needs.parts.empty() ? 0 : request->part);
  for (const loglets::Inventory& each : part.inventories) bytes_ = std::max(bytes_, each.bytes);
  for (const loglets::Inventory& each : part.inventories) {
    if (each.state == loglets::Inventory::State::kServes && !IsComplete(part, each.node) &&
        RoomOn(each.node) <= bytes_ - each.bytes)
      request->lack_room.push_back(each.node);
  }
  const auto is_tight = [this](const auto& each) {
    const bool small = bytes_ <= loglets::kSmallMoveBytes;
    return RoomOn(each.first) / (small ? loglets::kSmallMovesAtOnce : loglets::kMovesAtOnce) <
           bytes_;
  };
  // Each round that fails rules a node out.
  for (bool fits = std::ranges::none_of(room_, is_tight); !fits;)
    fits = co_await CheckTargets(kind, request);
}

Task<bool> MoveRoom::CheckTargets(loglets::LogletKind* kind, loglets::RehomeRequest* request) {
  loglets::RehomeRequest trial = *request;
  trial.only_plan = true;
  const StatusOr<loglets::Rehomed> plan = co_await kind->Rehome(std::move(trial));
  if (!plan.ok()) co_return true;
  const auto before = ReplicasOfPart(kind->NeedsOf(request->params), request->part);
  std::vector<NodeId> targets;
  std::map<NodeId, uint64_t> needed;
  for (const loglets::NodeLife& life : ReplicasOfPart(kind->NeedsOf(plan->params), request->part)) {
    if (std::ranges::count(before, life) > 0 ||
        std::ranges::count(request->lack_room, life.node) > 0)
      continue;
    targets.push_back(life.node);
    needed[life.node] = bytes_;
  }
  // An interrupted move may have brought some of the records there.
  const auto held = co_await kind->Survey(request->id, plan->params, std::move(targets));
  for (const loglets::Inventory& each : held) {
    if (each.part == request->part && needed.contains(each.node))
      needed[each.node] -= std::min(needed[each.node], each.bytes);
  }
  const size_t known = request->lack_room.size();
  for (const auto& [node, bytes] : needed) {
    if (RoomOn(node) < bytes) request->lack_room.push_back(node);
  }
  if (request->lack_room.size() > known) co_return false;
  for (const auto& [node, bytes] : promised_ = needed) context_.budget().promised[node] += bytes;
  co_return true;
}

void MoveRoom::Release() {
  for (const auto& [node, bytes] : std::exchange(promised_, {}))
    context_.budget().promised[node] -= bytes;
}

Status MoveRoom::Refusal(const loglets::RehomeRequest& request) const {
  const auto number = [](std::string* out, NodeId node) { absl::StrAppend(out, node.value()); };
  return absl::ResourceExhaustedError(absl::StrCat(
      "there is no room for a replica of about ", bytes_, " bytes on node",
      request.lack_room.size() == 1 ? " " : "s ", absl::StrJoin(request.lack_room, ", ", number),
      "; free disk space, trim the log or add a node"));
}

}  // namespace vlog::virtuallog

#include "loglets/sequencer/rehome_core.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"

namespace vlog::loglets::sequencer {
namespace {

on_nodes::HomeWanted CopiesOf(const HomeWanted& wanted) {
  size_t least = wanted.from.min_in_sync > 0 ? 1 : wanted.from.write_quorum;
  return {wanted.from.replicas,  least,           wanted.in_service, wanted.preferred,
          wanted.replace_silent, wanted.resize,   wanted.zones,      wanted.most_per_zone,
          wanted.spread,         wanted.lack_room};
}

}  // namespace

std::vector<NodeId> HomeCandidates(const HomeWanted& wanted) {
  return on_nodes::HomeCandidates(CopiesOf(wanted));
}

StatusOr<Home> ChooseHome(const HomeWanted& wanted, const on_nodes::Census& census) {
  StatusOr<on_nodes::Home> copies = on_nodes::ChooseHome(CopiesOf(wanted), census);
  VLOG_RETURN_IF_ERROR(copies);
  Home home;
  home.params = wanted.from;
  home.params.replicas = std::move(copies->replicas);
  home.resized = copies->resized;
  if (home.resized) {
    auto count = static_cast<uint32_t>(home.params.replica_count());
    home.params.write_quorum = home.params.min_in_sync > 0 ? count : count / 2 + 1;
    home.params.min_in_sync = std::min(home.params.min_in_sync, count);
  }
  home.lives = std::move(copies->lives);
  home.comes = std::move(copies->comes);
  home.leaving = std::move(copies->leaving);
  home.what = std::move(copies->what);
  for (const Replica& old : wanted.from.replicas) {
    if (!census.contains(old.node) && std::ranges::count(home.params.replicas, old) == 0)
      home.silent.push_back(old);
  }
  return home;
}

std::optional<Home> KeepingAllCopies(Home home) {
  for (const Replica& silent : std::exchange(home.silent, {})) {
    home.params.replicas.push_back(silent);
    home.lives.push_back(false);
    home.comes.push_back(false);
    absl::StrAppend(&home.what, "; node ", silent.node.value(),
                    " keeps its replica, because no other has all records");
  }
  if (home.params.min_in_sync > 0)
    home.params.write_quorum = static_cast<uint32_t>(home.params.replica_count());
  if (!home.leaving.empty() || home.resized || !DecodeParams(EncodeParams(home.params)).ok())
    return std::nullopt;
  return home;
}

}  // namespace vlog::loglets::sequencer

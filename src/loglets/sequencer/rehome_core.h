// Where the copies of a sealed sequencer loglet are to be: on_nodes/home_core.h, with the kind's
// parameters. Pure.
#ifndef VLOG_LOGLETS_SEQUENCER_REHOME_CORE_H_
#define VLOG_LOGLETS_SEQUENCER_REHOME_CORE_H_

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "loglets/on_nodes/home_core.h"
#include "loglets/sequencer/params.h"

namespace vlog::loglets::sequencer {

// As on_nodes::HomeWanted; W servers must live, or one of an in-sync set.
struct HomeWanted {
  Params from;
  std::vector<NodeId> in_service;
  std::vector<NodeId> preferred;
  bool replace_silent = true;
  Resize resize = {};
  Zones zones = {};
  size_t most_per_zone = 0;
  uint64_t spread = 0;
  std::vector<NodeId> lack_room = {};
};

// As on_nodes::Home.
struct Home {
  Params params;  // W stays, or is a majority if the number of servers changes
  std::vector<bool> lives;
  std::vector<bool> comes;
  std::vector<Replica> leaving;
  std::string what;
  bool resized = false;
  std::vector<Replica> silent = {};  // are replaced without an answer, so they may have records
};

std::vector<NodeId> HomeCandidates(const HomeWanted& wanted);
StatusOr<Home> ChooseHome(const HomeWanted& wanted, const on_nodes::Census& census);
// The same home, in which the silent servers stay beside their successors. None if it gives up
// another copy, or would have too many servers.
std::optional<Home> KeepingAllCopies(Home home);

}  // namespace vlog::loglets::sequencer

#endif  // VLOG_LOGLETS_SEQUENCER_REHOME_CORE_H_

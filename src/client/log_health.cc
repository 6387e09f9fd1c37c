#include "client/log_health.h"

#include <algorithm>
#include <span>

#include "base/user_text.h"
#include "registry/lookup.h"
#include "virtuallog/restored_quorum.h"

namespace vlog::client {
namespace {

using loglets::HostedLoglet;
using loglets::NodeLife;
using virtuallog::Fault;
using virtuallog::Liveness;

// What a node says about its parts of the open segment.
std::vector<HostedLoglet> PartsOn(const ClusterView& view, const LogView& log, NodeId node,
                                  size_t number = 0) {
  std::vector<HostedLoglet> parts;
  auto it = view.nodes.find(node);
  if (it == view.nodes.end()) return parts;
  const SegmentView& open = *log.open_segment();
  const LogletId wanted = loglets::PartOf({log.name, open.index, open.proposal}, number);
  std::span<const server::LogletStatus> all = it->second.status.loglets;
  if (it->second.sorted) {
    auto from = std::partition_point(all.begin(), all.end(),
                                     [&](const auto& each) { return each.loglet.id < wanted; });
    all = {from, std::find_if(from, all.end(),
                              [&](const auto& each) { return each.loglet.id != wanted; })};
  }
  for (const server::LogletStatus& each : all) {
    if (each.loglet.id == wanted) parts.push_back(each.loglet);
  }
  return parts;
}

// A sequencer stores nothing; its tail is what it has assigned.
bool IsCopy(const HostedLoglet& part) { return part.role != "sequencer"; }

// What is committed, as far as any node knows.
Offset Committed(const ClusterView& view, const LogView& log, size_t number = 0) {
  Offset committed;
  std::vector<Offset> tails;
  for (const auto& [node, each] : view.nodes) {
    for (const HostedLoglet& part : PartsOn(view, log, node, number)) {
      committed = std::max(committed, part.known_tail);
      if (IsCopy(part)) tails.push_back(part.tail);
    }
  }
  // A ledger's owner and its tail checks count what a write quorum has before any node knows that.
  const loglets::Needs& needs = log.open_segment()->needs;
  if (!registry::TraitsOf(log.open_segment()->kind).owned || needs.acknowledging() == 0 ||
      tails.size() < needs.acknowledging())
    return committed;
  std::ranges::sort(tails);
  return std::max(committed, tails[tails.size() - needs.acknowledging()]);
}

CopyHealth CopyOn(const ClusterView& view, const LogView& log, const NodeLife& life,
                  Offset committed) {
  CopyHealth copy;
  copy.replica = Replica{life.node, life.disk};
  copy.serves = view.Lives(life);
  DiskId disk = view.DiskOf(life.node);
  bool replaced = disk != DiskId() && disk != life.disk;
  const loglets::Needs& needs = log.open_segment()->needs;
  bool elects = virtuallog::ElectsItsLeader(needs);
  if (replaced && elects) copy.no_vote = "its disk was replaced";
  if (!copy.serves) return copy;
  copy.full = !view.nodes.at(life.node).status.journal.full.empty();
  // A stripe has offsets of its own.
  if (std::ranges::count(needs.groups()[0].some_of, life) == 0) return copy;
  Offset tail;
  for (const HostedLoglet& part : PartsOn(view, log, life.node)) {
    if (!IsCopy(part)) continue;
    tail = std::max(tail, part.tail);
    copy.role = part.role;
    copy.no_vote = part.no_vote;
  }
  copy.tail = log.open_segment()->base + tail.value();
  copy.lag = committed > tail ? committed - tail : 0;
  return copy;
}

size_t Counting(const LogHealth& health) {
  return static_cast<size_t>(std::count_if(health.copies.begin(), health.copies.end(),
                                           [](const CopyHealth& copy) { return copy.counts(); }));
}

// "no room for records: full disks on nodes 1, 2"; "" if enough of them have some.
std::string NoRoomText(const LogHealth& health) {
  std::vector<NodeId> full;
  for (const CopyHealth& copy : health.copies) {
    if (copy.counts() && copy.full) full.push_back(copy.replica.node);
  }
  if (full.empty() || Counting(health) - full.size() >= health.write_quorum) return "";
  std::string where = full.size() == 1 ? "a full disk on node " : "full disks on nodes ";
  return "no space for records: " + where + Listed(full);
}

// "node 3 does not vote: its disk was replaced"
std::string NoVoteText(const LogHealth& health) {
  std::string text;
  for (const CopyHealth& copy : health.copies) {
    if (copy.no_vote.empty()) continue;
    absl::StrAppend(&text, text.empty() ? "" : "; ", "node ", copy.replica.node.value(),
                    " does not vote: ", copy.no_vote);
  }
  return text;
}

std::string Problem(const ClusterView& view, const LogHealth& health, size_t needed) {
  size_t serving = Counting(health);
  std::string no_vote = NoVoteText(health);
  if (serving < needed) {
    return absl::StrCat("no write quorum: ", serving, " of ", health.copies.size(),
                        " replicas are available, ", needed, " are needed",
                        no_vote.empty() ? "" : "; ", no_vote);
  }
  for (const NodeLife& life : health.sequencers) {
    if (!view.Lives(life)) {
      return absl::StrCat("the sequencer on node ", life.node.value(), " does not answer");
    }
  }
  if (!no_vote.empty()) return no_vote;
  if (serving == health.copies.size()) return "";
  return absl::StrCat(health.copies.size() - serving, " of ", health.copies.size(),
                      " replicas are unavailable");
}

// Also a member that counts in no quorum may lead.
std::optional<NodeId> LeaderOf(const ClusterView& view, const LogView& log) {
  std::optional<NodeId> leader;
  for (const auto& [node, each] : view.nodes) {
    for (const HostedLoglet& part : PartsOn(view, log, node)) {
      if (part.role != "leader") continue;
      if (leader) return std::nullopt;
      leader = node;
    }
  }
  return leader;
}

// "segments 3, 7 have fewer copies than were promised"
std::string FlagsText(const std::vector<SegmentView>& flagged) {
  std::string text;
  for (const SegmentView& segment : flagged) {
    absl::StrAppend(&text, text.empty() ? "" : ", ", segment.index.value());
  }
  if (text.empty()) return text;
  bool one = flagged.size() == 1;
  return absl::StrCat("segment", one ? " " : "s ", text, one ? " has" : " have",
                      " records on fewer replicas than the write quorum");
}

std::string AwaitedQuorumText(const LogView& log) {
  if (log.awaited_quorum == 0) return "";
  return absl::StrCat("it was restored, and takes no appends until it has a write quorum of ",
                      log.awaited_quorum, ": ", virtuallog::AwaitedQuorumAdvice(log.name));
}

// The problems of the active segment that its replicas' liveness and lag do not show.
std::string PolicyText(const ClusterView& view, const LogView& log) {
  std::string text = AwaitedQuorumText(log);
  for (const virtuallog::Problem& problem : VerdictOf(view, log, *log.open_segment()).problems) {
    bool shown = problem.fault == Fault::kTooFew || problem.fault == Fault::kLowQuorum ||
                 problem.fault == Fault::kIncomplete || problem.fault == Fault::kZone;
    if (shown && view.metastore.ok())
      absl::StrAppend(&text, text.empty() ? "" : "; ", problem.text);
    if (view.metastore.ok() && problem.fault == Fault::kTooFew && log.growth_backoff > 1 &&
        log.open_segment()->needs.min_in_sync > 0) {
      absl::StrAppend(&text,
                      "; after its recent failovers, it grows once the nodes have been up for ",
                      log.growth_backoff, " times monitor.replace_after");
    }
  }
  return text;
}

bool IsTailKnown(const ClusterView& view, const LogView& log) {
  if (log.open_segment() != nullptr && log.open_segment()->needs.external) return false;
  if (log.open_segment() == nullptr || !virtuallog::ElectsItsLeader(log.open_segment()->needs)) {
    return true;
  }
  for (const auto& [node, each] : view.nodes) {
    for (const HostedLoglet& part : PartsOn(view, log, node)) {
      if (part.role == "leader") return true;
    }
  }
  return false;
}

void AddProblem(const std::string& text, LogHealth* health) {
  if (text.empty()) return;
  health->problem = health->problem.empty() ? text : text + "; " + health->problem;
}

}  // namespace

virtuallog::Verdict VerdictOf(const ClusterView& view, const LogView& log,
                              const SegmentView& segment) {
  virtuallog::ClusterState cluster;
  cluster.in_service = view.InService();
  cluster.zones = view.Zones();
  cluster.liveness = [&view](const NodeLife& life) {
    if (view.Lives(life)) return Liveness::kAlive;
    DiskId disk = view.DiskOf(life.node);
    return disk != DiskId() && disk != life.disk ? Liveness::kDead : Liveness::kSuspected;
  };
  for (const auto& [number, node] : view.nodes) {
    const std::optional<uint64_t>& room = node.status.journal.copy_room;
    // A move that is under way has used some of its target's room.
    const auto is_copy = [&](const server::LogletStatus& each) {
      return each.loglet.id.segment == segment.index && each.loglet.id.log == log.name;
    };
    const auto may_lack = [&room](const loglets::Inventory& each) { return *room < each.bytes; };
    if (room && (*room == 0 || (std::ranges::any_of(segment.inventories, may_lack) &&
                                std::ranges::none_of(node.status.loglets, is_copy))))
      cluster.copy_room[number] = *room;
  }
  const SegmentView* open = log.open_segment();
  virtuallog::SegmentState state = static_cast<const virtuallog::SegmentState&>(segment);
  if (&segment == open) state.committed = Committed(view, log);
  for (size_t part = 1; &segment == open && part < segment.needs.parts.size(); ++part) {
    state.committed_in_parts[part] = Committed(view, log, part);
  }
  loglets::Needs active = open == nullptr ? loglets::Needs() : open->needs;
  return virtuallog::Reconcile(virtuallog::TargetOf(log.policy, active), state, cluster);
}

std::vector<LogProblem> ProblemsOf(const ClusterView& view, const LogView& log) {
  std::vector<LogProblem> problems;
  for (const SegmentView& segment : log.segments) {
    for (const virtuallog::Problem& problem : VerdictOf(view, log, segment).problems) {
      auto same = std::find_if(
          problems.begin(), problems.end(),
          [&problem](const LogProblem& each) { return each.problem.text == problem.text; });
      if (same == problems.end()) same = problems.insert(same, LogProblem{problem, {}});
      same->segments.push_back(segment.index);
    }
  }
  // The reconciler asks for no more replicas than there are nodes in service. After a restore, or
  // a forgotten undrain, that would hide records with a single replica.
  std::vector<NodeId> in_service = view.InService();
  size_t running = 0;
  for (const auto& [number, node] : view.nodes) running += node.answer.ok() ? 1 : 0;
  size_t wanted = std::min(running, loglets::CopiesWanted(log.policy));
  if (in_service.size() < wanted && problems.empty() && !log.segments.empty() &&
      !log.segments.back().needs.external) {
    std::string text = absl::StrCat("it can have only ", in_service.size(), " of its ", wanted,
                                    " replicas; 'vlog undrain' the nodes that are not in service");
    problems.push_back({{Fault::kTooFew, text}, {log.segments.back().index}});
  }
  if (log.awaited_quorum > 0)
    problems.push_back({{Fault::kLowQuorum, AwaitedQuorumText(log)}, {log.segments.back().index}});
  // A built-in type fails over at once. For another one, the nodes may have restarted without it.
  if (const SegmentView* open = log.open_segment();
      open != nullptr && !registry::IsBuiltIn(open->kind) &&
      !std::ranges::all_of(open->needs.all_of,
                           [&view](const NodeLife& life) { return view.Lives(life); })) {
    problems.push_back(
        {{Fault::kUnknown, "its leader is gone, and a failover needs nodes with the loglet type '" +
                               Printable(open->kind) + "'"},
         {open->index}});
  }
  if (!IsTailKnown(view, log) && !log.open_segment()->needs.external) {
    problems.push_back({{Fault::kUnknown, "it has no leader that has determined the log's tail"},
                        {log.open_segment()->index}});
  }
  return problems;
}

uint64_t UnderReplicatedBytes(const ClusterView& view, const LogView& log) {
  uint64_t bytes = 0;
  for (const SegmentView& segment : log.segments)
    bytes += VerdictOf(view, log, segment).under_replicated_bytes;
  return bytes;
}

LogHealth HealthOf(const ClusterView& view, const LogView& log) {
  LogHealth health;
  for (const SegmentView& segment : log.segments) {
    if (segment.under_replicated()) health.under_replicated.push_back(segment);
  }
  health.problem = FlagsText(health.under_replicated);
  const auto hides = [&log](const SegmentView& each) {
    return !virtuallog::HasCopies(each.least_copies, each.needs, log.policy);
  };
  if (std::ranges::any_of(log.segments, hides))
    health.problem += ", so readers wait for the repair";
  if (log.open_segment() == nullptr) {
    if (!log.segments.empty()) health.tail = log.segments.back().end.value_or(Lsn());
    return health;
  }
  const loglets::Needs& needs = log.open_segment()->needs;
  Offset committed = Committed(view, log);
  health.tail = log.open_segment()->base + committed.value();
  health.tail_known = IsTailKnown(view, log);
  health.write_quorum = needs.acknowledging();
  health.sequencers = needs.all_of;
  for (const NodeLife& life : needs.some_of) {
    health.copies.push_back(CopyOn(view, log, life, committed));
  }
  health.leader = LeaderOf(view, log);
  health.fatal_zone = loglets::FindFatalZone(view.Zones(), needs);
  // A loglet with parts fares as the one with the fewest replicas that have room.
  LogHealth weakest = health;
  size_t fewest = SIZE_MAX;
  for (const loglets::Needs& part : needs.parts) {
    LogHealth own = health;
    std::erase_if(own.copies, [&part](const CopyHealth& copy) {
      return std::ranges::count(part.some_of, copy.replica.node, &NodeLife::node) == 0;
    });
    auto usable = static_cast<size_t>(std::ranges::count_if(
        own.copies, [](const CopyHealth& copy) { return copy.counts() && !copy.full; }));
    if (usable < std::exchange(fewest, std::min(fewest, usable))) weakest = std::move(own);
  }
  std::string no_room = NoRoomText(weakest);
  health.has_quorum = Counting(weakest) >= needs.least && no_room.empty();
  AddProblem(PolicyText(view, log), &health);
  AddProblem(Problem(view, weakest, needs.least), &health);
  AddProblem(no_room, &health);
  return health;
}

std::vector<NodeId> DisksToReplace(const ClusterView& view) {
  std::vector<NodeId> nodes;
  for (const auto& [number, node] : view.nodes) {
    if (node.status.lost_votes || !node.status.journal.scrub.beyond_repair.empty())
      nodes.push_back(number);
  }
  return nodes;
}

std::string ReplaceDiskText(const ClusterView& view, NodeId node) {
  std::string why = Printable(view.nodes.at(node).status.journal.scrub.beyond_repair);
  if (why.empty()) why = "its journal has lost entries, so it no longer votes";
  std::string advice = absl::StrCat(
      "once the other replicas are verified and complete, start it on an empty disk and run 'vlog "
      "replace-disk ",
      node.value(), "'");
  if (view.voters.acceptors.size() < 3)
    advice = "keep its directory, and restore a backup or use 'vlogd --recover'";
  return absl::StrCat("node ", node.value(), ": ", why, "; ", advice);
}

std::string ImpairmentOf(const ClusterView& view, NodeId node) {
  const server::LoadStatus& load = view.nodes.at(node).status.load;
  if (load.impaired) return load.problem;
  std::vector<NodeId> cut = load.unheard;
  std::erase_if(cut, [&view](NodeId peer) { return !view.Lives({peer, Incarnation(), DiskId()}); });
  return cut.empty()
             ? ""
             : absl::StrCat("it cannot reach node", cut.size() == 1 ? " " : "s ", Listed(cut));
}

bool QuorumsLive(const ClusterView& view) {
  auto live = [&view](const LogView& log) {
    return HealthOf(view, log).has_quorum && log.room.level() < virtuallog::ChainRoom::Level::kFull;
  };
  return view.metastore.ok() && view.unreadable.empty() && std::ranges::all_of(view.logs, live);
}

bool IsReplicated(const ClusterView& view) {
  auto is_clean = [&view](const LogView& log) {
    return ProblemsOf(view, log).empty() &&
           log.room.level() < virtuallog::ChainRoom::Level::kReserve;
  };
  auto impaired = [](const auto& node) {
    return node.second.status.load.impaired || !node.second.status.journal.scrub.problem.empty();
  };
  return view.whole.ok() && QuorumsLive(view) && std::ranges::none_of(view.nodes, impaired) &&
         DisksToReplace(view).empty() && std::all_of(view.logs.begin(), view.logs.end(), is_clean);
}

std::string ProblemOfNode(const ClusterView& view, NodeId node) {
  const server::NodeStatus& status = view.nodes.at(node).status;
  if (const Status& answer = view.nodes.at(node).answer; !answer.ok()) return Message(answer);
  const std::string& skipped = status.journal.scrub.problem;
  const uint64_t corrupt = status.journal.scrub.corrupt_replicas;
  for (const std::string& problem : {status.problem, status.journal.full, status.unreached,
                                     corrupt > 0 ? absl::StrCat("corrupt replicas: ", corrupt) : "",
                                     skipped.empty() ? ""
                                                     : "the scrub is incomplete (" + skipped +
                                                           "); correct that, and run 'vlog verify'",
                                     ImpairmentOf(view, node)}) {
    if (!problem.empty()) return problem;
  }
  return status.load.problem;
}

}  // namespace vlog::client

#include "status_text.h"

#include <algorithm>
#include <map>

#include "admin/new_disk.h"
#include "chain_text.h"
#include "client/log_health.h"
#include "config/values.h"
#include "consensus/quorum.h"
#include "output.h"
#include "table.h"

namespace vlog::cli {
namespace {

using client::ClusterView;
using client::CopyHealth;
using client::LogHealth;
using client::LogView;

std::string Text(Duration time) {
  auto seconds = std::chrono::duration_cast<std::chrono::seconds>(time).count();
  if (seconds < 120) return absl::StrCat(seconds, "s");
  if (seconds < 7200) return absl::StrCat(seconds / 60, "m");
  return absl::StrCat(seconds / 3600, "h");
}

// What the logs ask of one node.
struct Part {
  uint64_t leads = 0;   // as their sequencer, or as an elected leader
  uint64_t copies = 0;  // of open segments
  uint64_t lag = 0;     // the worst of them
  bool lag_known = true;
};

Part PartOf(NodeId node, const std::vector<LogHealth>& logs) {
  Part part;
  for (const LogHealth& log : logs) {
    for (const loglets::NodeLife& life : log.sequencers) part.leads += life.node == node;
    part.leads += log.leader == node;
    for (const CopyHealth& copy : log.copies) {
      if (copy.replica.node != node) continue;
      ++part.copies;
      part.lag = std::max(part.lag, copy.lag);
      part.lag_known = part.lag_known && copy.serves;
    }
  }
  return part;
}

bool VotesIn(const ClusterView& view, NodeId node) {
  for (const Replica& voter : view.voters.acceptors) {
    if (voter.node == node) return voter.disk == view.DiskOf(node) || view.DiskOf(node) == DiskId();
  }
  return false;
}

std::vector<LogHealth> HealthOfAll(const ClusterView& view) {
  std::vector<LogHealth> logs;
  for (const LogView& log : view.logs) logs.push_back(client::HealthOf(view, log));
  return logs;
}

std::string MetastoreLine(const ClusterView& view) {
  const std::vector<Replica>& voters = view.voters.acceptors;
  if (voters.empty()) return "metastore: " + Message(view.metastore);
  std::string line =
      absl::StrCat("metastore: ", view.Serving(voters), " of ", voters.size(), " voters serve, ",
                   consensus::Majority(voters.size()), " are needed (nodes ",
                   client::Listed(client::NodesOf(voters)), ")");
  size_t spare = voters.size() - consensus::Majority(voters.size());
  if (auto zone = loglets::FindCrowdedZone(view.Zones(), client::NodesOf(voters), spare)) {
    line += "; " + loglets::FatalZoneText(*zone);
  }
  if (view.directory.engine != EngineId()) line += "; the chains are stored in an engine";
  if (!view.metastore.ok()) line += "; " + Message(view.metastore);
  return line;
}

std::string NodeTable(const ClusterView& view, const std::vector<LogHealth>& logs) {
  std::vector<Row> rows;
  rows.push_back({"NODE", "ADDRESS", "STATE", "VOTES", "LEADS", "COPIES", "LAG", "DISK", "BOOT",
                  "UP", "PROBLEM"});
  loglets::Zones zones = view.Zones();
  bool zoned = std::ranges::any_of(zones, [](const auto& each) { return !each.second.empty(); });
  if (zoned) rows[0].insert(rows[0].begin() + 2, "ZONE");
  for (const auto& [number, node] : view.nodes) {
    Part part = PartOf(number, logs);
    const auto figure = [&view](uint64_t sum) {
      if (view.HasAllLogs()) return std::to_string(sum);
      return sum > 0 ? absl::StrCat(sum, "+") : "?";
    };
    Row row = {std::to_string(number.value()),
               node.member.address,
               "no answer",
               VotesIn(view, number) ? "yes" : "no",
               figure(part.leads),
               figure(part.copies),
               "?",
               "?",
               "?",
               "?",
               Printable(Message(node.answer))};
    if (node.answer.ok()) {
      const server::NodeStatus& status = node.status;
      row[2] = server::ToString(status.state);
      if (!status.tls.cut_off.empty()) row[2] = "cut off";
      row[6] = part.lag == 0 && !part.lag_known ? "?" : figure(part.lag);
      row[7] = server::HexIdText(status.identity.disk.value());
      row[8] = std::to_string(status.identity.incarnation.value());
      row[9] = Text(status.uptime);
      row[10] = Printable(client::ProblemOfNode(view, number));
    }
    if (zoned) row.insert(row.begin() + 2, zones[number].empty() ? "-" : Printable(zones[number]));
    rows.push_back(std::move(row));
  }
  return Table(rows, {"NODE", "LEADS", "COPIES", "LAG", "BOOT", "UP"});
}

std::string LargestLogsText(const ClusterView& view) {
  constexpr size_t kShown = 3;
  std::string text;
  for (const auto& [number, node] : view.nodes) {
    const std::vector<server::LogSize>& logs = node.status.largest_logs;
    std::string line;
    for (size_t i = 0; i < std::min(kShown, logs.size()) && logs[i].bytes >> 20 > 0; ++i)
      absl::StrAppend(&line, i == 0 ? "" : ", ", Printable(logs[i].log), " ", logs[i].bytes >> 20,
                      " MiB");
    if (!line.empty())
      absl::StrAppend(&text, "largest logs on node ", number.value(), ": ", line, "\n");
  }
  return text;
}

// What is wrong with certificates, and who comes without one: each once, with its nodes.
std::string TlsText(const ClusterView& view) {
  std::map<std::string, std::vector<NodeId>> nodes;
  for (const auto& [number, node] : view.nodes) {
    for (const std::string& problem : node.status.tls.problems) nodes[problem].push_back(number);
    for (const std::string& peer : node.status.tls.plain) {
      nodes["accepts connections without a certificate, from " + peer].push_back(number);
    }
  }
  std::string text;
  for (const auto& [what, where] : nodes) {
    absl::StrAppend(&text, where.size() == 1 ? "node " : "nodes ", client::Listed(where), ": ",
                    Printable(what), "\n");
  }
  return text;
}

// Nodes that wait for a command of the operator.
std::string MembershipText(const ClusterView& view) {
  std::string text;
  for (NodeId node : client::DisksToReplace(view))
    text += client::ReplaceDiskText(view, node) + "\n";
  for (const auto& [number, node] : view.nodes) {
    const std::string new_disk =
        absl::StrCat("node ", number.value(), ": ", server::NewDiskText(number), "\n");
    // Without a quorum there is no catalog to compare with, but the node has heard who votes.
    if (!view.metastore.ok() &&
        server::HasNewDisk(node.status.identity.replica(), node.status.voters))
      text += new_disk;
    if (!node.serves() || !view.metastore.ok()) continue;
    const std::vector<Replica>& in_service = view.directory.default_acceptors;
    auto listed =
        std::find_if(in_service.begin(), in_service.end(),
                     [number = number](const Replica& each) { return each.node == number; });
    auto stored = view.directory.addresses.find(number);
    uint64_t id = number.value();
    if (listed == in_service.end()) {
      absl::StrAppend(&text, "node ", id, ": is not in service; 'vlog undrain ", id, "' adds it\n");
    } else if (listed->disk != view.DiskOf(number)) {
      text += new_disk;
    } else if (stored != view.directory.addresses.end() &&
               stored->second != node.status.advertise) {
      absl::StrAppend(&text, "node ", id,
                      ": the log catalog has another address for it; 'vlog undrain ", id,
                      "' records ", Printable(node.status.advertise), "\n");
    }
  }
  return text;
}

std::string CopiesText(const LogHealth& health) {
  std::string text;
  for (const CopyHealth& copy : health.copies) {
    std::string lag = copy.serves ? std::to_string(copy.lag) : "?";
    absl::StrAppend(&text, text.empty() ? "" : " ", copy.replica.node.value(), ":", lag);
  }
  return text;
}

// What the log's policy says of its copies, "2/3 on 1, 2, 3"; "-" if it says nothing.
std::string WantedText(const loglets::Policy& policy) {
  auto number = [](uint32_t value) { return value == 0 ? "?" : std::to_string(value); };
  bool counted = policy.copies > 0 || policy.write_quorum > 0;
  if (!counted && policy.candidates.empty()) return "-";
  std::string text = number(policy.write_quorum) + "/" + number(policy.copies);
  if (!policy.candidates.empty()) text += " on " + client::Listed(policy.candidates);
  return text;
}

// What a log is exposed to, although it may be placed as well as the cluster allows.
std::string RisksText(const LogView& log, const LogHealth& health) {
  std::string text;
  if (health.fatal_zone) {
    std::string risk = loglets::FatalZoneText(*health.fatal_zone);
    if (health.problem.find(risk) == std::string::npos)
      text = "log " + log.name + ": " + risk + "\n";
  }
  const client::SegmentView* open = log.open_segment();
  if (open != nullptr && open->needs.min_in_sync > 0 && open->needs.some_of.size() == 1) {
    text += "log " + log.name + ": only one replica is in sync, so one disk acknowledges appends\n";
  }
  return text;
}

// One line for all logs that tolerate the same failures.
std::string TolerancesText(const ClusterView& view) {
  constexpr size_t kMostNamed = 3;
  std::map<std::string, std::vector<std::string>> logs;
  for (const LogView& log : view.logs) {
    if (const client::SegmentView* open = log.open_segment())
      logs[ToleranceText(open->needs, view.Availability())].push_back(log.name);
  }
  logs.erase("");
  std::string text;
  for (const auto& [tolerance, names] : logs) {
    text += names.size() == 1 ? "log " : "logs ";
    for (size_t i = 0; i < std::min(names.size(), kMostNamed); ++i)
      absl::StrAppend(&text, i == 0 ? "" : ", ", names[i]);
    if (names.size() > kMostNamed)
      absl::StrAppend(&text, " and ", names.size() - kMostNamed, " more");
    absl::StrAppend(&text, ": ", tolerance, "\n");
  }
  return text;
}

std::string LogTable(const ClusterView& view, const std::vector<LogHealth>& logs) {
  std::vector<Row> rows;
  rows.push_back(
      {"LOG", "SEGMENT", "TYPE", "TAIL", "QUORUM", "WANTED", "LEADER", "NODE:LAG", "PROBLEM"});
  for (size_t i = 0; i < view.logs.size(); ++i) {
    const LogView& log = view.logs[i];
    const LogHealth& health = logs[i];
    if (log.open_segment() == nullptr) {
      rows.push_back({log.name, "-", "ended", std::to_string(health.tail.value()), "-", "-", "-",
                      "", health.problem});
      continue;
    }
    const loglets::Needs& needs = log.open_segment()->needs;
    std::vector<NodeId> leaders = client::NodesOf(health.sequencers);
    if (health.leader) leaders.push_back(*health.leader);
    std::string leader = leaders.empty() ? "-" : client::Listed(leaders);
    if (!needs.owner.empty()) leader = Printable(needs.owner);
    rows.push_back({log.name, std::to_string(log.open_segment()->index.value()),
                    log.open_segment()->kind,
                    health.tail_known ? std::to_string(health.tail.value()) : "?",
                    log.open_segment()->needs.external
                        ? "-"
                        : absl::StrCat(health.write_quorum, "/", needs.groups()[0].some_of.size()),
                    WantedText(log.policy), leader, CopiesText(health), health.problem});
  }
  std::string text = Table(rows, {"SEGMENT", "TAIL", "LEADER"});
  for (size_t i = 0; i < view.logs.size(); ++i) text += RisksText(view.logs[i], logs[i]);
  return text + TolerancesText(view);
}

// "log a: segments 0, 1, 2: node 3 lacks records"
std::string ProblemsText(const ClusterView& view, const LogView& log, bool all) {
  constexpr size_t kMostListed = 8;
  std::string text;
  for (client::LogProblem& each : client::ProblemsOf(view, log)) {
    if (!all && each.problem.fault == virtuallog::Fault::kUnknown) continue;
    if (!all && log.open_segment() != nullptr) std::erase(each.segments, log.open_segment()->index);
    if (each.segments.empty()) continue;
    absl::StrAppend(&text, "log ", log.name,
                    each.segments.size() == 1 ? ": segment " : ": segments ");
    for (size_t i = 0; i < std::min(each.segments.size(), kMostListed); ++i) {
      absl::StrAppend(&text, i == 0 ? "" : ", ", each.segments[i].value());
    }
    if (each.segments.size() > kMostListed) {
      absl::StrAppend(&text, " and ", each.segments.size() - kMostListed, " more");
    }
    absl::StrAppend(&text, ": ", each.problem.text, "\n");
  }
  return text;
}

std::string FlagText(const LogView& log, const client::SegmentView& segment) {
  if (!segment.under_replicated()) return "";
  return absl::StrCat("log ", log.name, ": records of segment ", segment.index.value(), ", [",
                      segment.base.value(), ", ", segment.end.value_or(segment.base).value(),
                      "), may be on ", segment.least(), " of nodes ",
                      client::Listed(client::NodesOf(segment.needs.some_of)),
                      " only, because too few were up when it was sealed",
                      virtuallog::HasCopies(segment.least_copies, segment.needs, log.policy)
                          ? ""
                          : "; readers wait at its last records until it is repaired",
                      "\n");
}

}  // namespace

std::string StatusTable(const ClusterView& view, bool all_problems) {
  std::vector<LogHealth> logs = HealthOfAll(view);
  std::string text = "cluster " + server::HexIdText(view.cluster.value()) + "\n" +
                     Printable(MetastoreLine(view)) + "\n\n" + NodeTable(view, logs);
  text += MembershipText(view) + TlsText(view) + LargestLogsText(view);
  if (!view.whole.ok()) text += "partial view: " + Message(view.whole) + "\n";
  if (!view.metastore.ok()) text += "the logs cannot be listed without the metastore\n";
  if (!logs.empty()) text += "\n" + LogTable(view, logs);
  uint64_t lacking = 0;
  for (const LogView& log : view.logs) {
    text += ProblemsText(view, log, all_problems);
    for (const client::SegmentView& segment : log.segments) text += FlagText(log, segment);
    if (const std::string room = log.room.Text(); !room.empty())
      absl::StrAppend(&text, "log ", log.name, ": warning: its chain ", room, "\n");
    lacking += client::UnderReplicatedBytes(view, log);
  }
  if (lacking > 0)
    text += "under-replicated: about " + Grouped(lacking) + " bytes lack a replica\n";
  for (const LogView& log : view.unfinished) {
    if (log.deleted) continue;
    absl::StrAppend(&text, "log ", log.name, ": its creation never ended; 'vlog create ", log.name,
                    "' completes it\n");
  }
  for (const client::UnreadableLog& log : view.unreadable) {
    absl::StrAppend(&text, "log ", log.name, ": its chain cannot be read (",
                    Printable(Message(log.why)), "); its metastore voters are nodes ",
                    client::Listed(client::NodesOf(log.acceptors)), "\n");
  }
  return text;
}

}  // namespace vlog::cli

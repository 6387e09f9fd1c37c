#include "vlog/console/picture.h"

#include <algorithm>

#include "absl/strings/ascii.h"

namespace vlog::cli::console {
namespace {

using client::ClusterView;
using client::CopyHealth;
using client::LogHealth;
using client::LogView;
using client::NodeView;

const LogView* LogOf(const Picture& picture) {
  return picture.view.logs.empty() ? nullptr : &picture.view.logs.front();
}

LogHealth HealthOf(const Picture& picture) {
  const LogView* log = LogOf(picture);
  return log == nullptr ? LogHealth() : client::HealthOf(picture.view, *log);
}

// Who orders the records now, and answers.
std::vector<NodeId> LeadersOf(const ClusterView& view, const LogHealth& health) {
  std::vector<NodeId> leaders;
  for (const loglets::NodeLife& life : health.sequencers) {
    if (view.Lives(life)) leaders.push_back(life.node);
  }
  if (health.leader) leaders.push_back(*health.leader);
  std::ranges::sort(leaders);
  leaders.erase(std::unique(leaders.begin(), leaders.end()), leaders.end());
  return leaders;
}

// "Node 1 is", "Nodes 1, 2 are"
std::string Subject(const std::vector<NodeId>& nodes) {
  return (nodes.size() == 1 ? "Node " : "Nodes ") + client::Listed(nodes) +
         (nodes.size() == 1 ? " is" : " are");
}

std::string NodeJson(const Picture& picture, NodeId number, const NodeView& node,
                     const LogHealth& health) {
  const std::vector<NodeId> leaders = LeadersOf(picture.view, health);
  const std::vector<NodeId> used = picture.view.InService();
  auto has = [number](const std::vector<NodeId>& nodes) {
    return std::find(nodes.begin(), nodes.end(), number) != nodes.end();
  };
  JsonObject json;
  json.Number("node", number.value()).Text("address", node.member.address);
  json.Bool("serves", node.serves()).Bool("leads", has(leaders)).Bool("drained", !has(used));
  std::string state = node.answer.ok() ? server::ToString(node.status.state) : "no answer";
  json.Text("state", state).Text("problem", node.answer.ok() ? node.status.problem : "");
  for (const CopyHealth& copy : health.copies) {
    if (copy.replica.node != number || !copy.serves) continue;
    json.Number("behind", copy.lag);
  }
  auto syncs = picture.syncs.find(number);
  if (node.serves() && syncs != picture.syncs.end()) json.Real("syncs", syncs->second);
  return json.Finish();
}

}  // namespace

Sentence Tell(const Picture& picture) {
  std::vector<NodeId> away;
  for (const auto& [number, node] : picture.view.nodes) {
    if (!node.serves()) away.push_back(number);
  }
  Sentence told;
  if (!away.empty()) told.bad = Subject(away) + " unavailable. ";
  const LogView* log = LogOf(picture);
  if (log == nullptr) {
    const Status& why = picture.view.metastore;
    told.bad += "The log was not found" + (why.ok() ? "." : ": " + Message(why));
    return told;
  }
  if (log->deleted) {
    told.bad += "The log was deleted.";
    return told;
  }
  if (log->open_segment() == nullptr) {
    told.rest = "The log is sealed and permanently read-only.";
    return told;
  }
  LogHealth health = HealthOf(picture);
  std::vector<NodeId> leaders = LeadersOf(picture.view, health);
  const client::SegmentView& open = *log->open_segment();
  bool needs_no_leader = open.needs.external || !open.needs.owner.empty();
  if (!health.has_quorum || (leaders.empty() && !needs_no_leader)) {
    told.bad += "The log is not accepting appends" +
                (health.problem.empty() ? "." : ": " + health.problem + ".");
    return told;
  }
  const bool several = leaders.size() > 1 && !needs_no_leader;
  std::string leader = (several ? "nodes " : "node ") + client::Listed(leaders);
  if (needs_no_leader) leader = open.needs.external ? "an engine" : "a client";
  if (away.empty()) leader[0] = absl::ascii_toupper(leader[0]);
  told.rest = absl::StrCat(away.empty() ? "All nodes are up. " : "The log is available: ", leader,
                           several ? " lead (" : " leads (", open.kind, ").");
  return told;
}

Lsn TailOf(const Picture& picture) { return HealthOf(picture).tail; }

void AddTo(JsonObject* json, const Picture& picture) {
  Sentence told = Tell(picture);
  JsonObject sentence;
  sentence.Text("bad", told.bad).Text("rest", told.rest);
  LogHealth health = HealthOf(picture);
  JsonArray nodes;
  for (const auto& [number, node] : picture.view.nodes) {
    nodes.Raw(NodeJson(picture, number, node, health));
  }
  json->Raw("sentence", sentence.Finish()).Text("problem", health.problem);
  json->Raw("nodes", nodes.Finish());
}

std::string ChainJson(const Picture& picture) {
  JsonArray chain;
  const LogView* log = LogOf(picture);
  if (log == nullptr) return chain.Finish();
  for (const client::SegmentView& segment : log->segments) {
    JsonArray one;
    one.Raw(std::to_string(segment.index.value())).Raw(std::to_string(segment.base.value()));
    chain.Raw(one.Raw(JsonString(segment.kind)).Finish());
  }
  return chain.Finish();
}

}  // namespace vlog::cli::console

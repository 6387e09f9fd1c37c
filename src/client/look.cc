// Looking at a cluster: asks its nodes and its metastore.
#include <algorithm>

#include "absl/strings/str_split.h"
#include "admin/node_wire.h"
#include "async/task_group.h"
#include "client/access.h"
#include "client/act_caller.h"
#include "client/cluster.h"
#include "client/cluster_view.h"
#include "consensus/quorum.h"
#include "rpc/call_table.h"
#include "virtuallog/monitor_core.h"
#include "virtuallog/restored_quorum.h"

namespace vlog::client {
namespace {

constexpr int kLooksAtOnce = 16;

Task<StatusOr<server::NodeStatus>> AskStatus(Cluster& cluster, NodeId node, Instant deadline,
                                             const LookOptions* options) {
  const std::string logs = options->logs && options->only.empty() ? rpc::kAllLogs : options->only;
  rpc::Peers& peers = cluster.nodes().peers();
  const auto start = [&](rpc::CallDone done) {
    peers.Beside(node)->Start(
        server::StatusCall(deadline, logs),
        options->skip_silent ? peers.UnlessSilent(node, std::move(done)) : std::move(done));
  };
  const StatusOr<rpc::Reply> reply = co_await rpc::RunCall(cluster.env().scheduler(), start);
  VLOG_CO_RETURN_IF_ERROR(reply);
  co_return server::DecodeStatus(*reply);
}

Task<void> AskNode(Cluster& cluster, NodeId node, Instant deadline, const LookOptions* options,
                   NodeView* view) {
  rpc::Peers& peers = cluster.nodes().peers();
  const std::optional<env::Address> address = peers.AddressOf(node);
  StatusOr<server::NodeStatus> status = co_await AskStatus(cluster, node, deadline, options);
  // Meanwhile the node may have been found at another address, or its link to be congested.
  // An idle connection learns only now that its node has been restarted.
  if (!status.ok() &&
      (env::DisconnectOf(status.status()) == env::Disconnect::kReset ||
       peers.AddressOf(node) != address || peers.round_trip().stall() > Duration(0))) {
    deadline = cluster.env().scheduler().Now() + peers.round_trip().Nested(std::chrono::seconds(1));
    status = co_await AskStatus(cluster, node, deadline, options);
  }
  view->answer = status.status();
  if (status.ok()) view->status = *std::move(status);
  std::ranges::stable_sort(view->status.loglets,
                           [](const auto& a, const auto& b) { return a.loglet.id < b.loglet.id; });
  view->sorted = true;
}

// Those that are not in the view yet.
Task<void> AskNodes(Cluster& cluster, LookOptions options, ClusterView* view) {
  async::Scheduler& scheduler = cluster.env().scheduler();
  Instant deadline = scheduler.Now() + cluster.nodes().peers().round_trip().Nested(options.answer);
  async::TaskGroup asking(scheduler);
  for (const auto& [node, member] : cluster.members().nodes) {
    auto [each, added] = view->nodes.try_emplace(node);
    each->second.member = member;
    if (added) asking.Spawn(AskNode(cluster, node, deadline, &options, &each->second));
  }
  co_await asking.Join();
}

// Without the metastore: the voters of the newest directory that any node knows.
void GuessVoters(ClusterView* view) {
  for (const auto& [number, node] : view->nodes) {
    if (!node.answer.ok() || node.status.voters.empty()) continue;
    bool newer = node.status.directory_version > view->voters.version;
    if (!newer && !view->voters.acceptors.empty()) continue;
    view->voters.version = node.status.directory_version;
    view->voters.acceptors = node.status.voters;
  }
}

Status CheckVoters(const ClusterView& view) {
  const std::vector<Replica>& voters = view.voters.acceptors;
  if (std::ranges::none_of(view.nodes, [](const auto& each) { return each.second.answer.ok(); }))
    return absl::UnavailableError(
        "no node answered in time; the nodes are down, unreachable or overloaded");
  if (voters.empty()) return absl::UnavailableError("no node has joined the cluster yet");
  size_t serving = view.Serving(voters);
  size_t needed = consensus::Majority(voters.size());
  if (serving >= needed) return absl::OkStatus();
  return absl::UnavailableError(absl::StrCat("the metastore has no majority: ", serving, " of ",
                                             voters.size(), " voters are available, ", needed,
                                             " are needed (nodes ", Listed(NodesOf(voters)), ")"));
}

loglets::Needs NeedsOf(const loglets::LogletFactory& factory, const virtuallog::Proposal& made) {
  StatusOr<loglets::LogletKind*> kind = factory.KindOf(made);
  if (kind.ok()) return (*kind)->NeedsOf(made.params);
  loglets::Needs needs;
  needs.external = engine::IsEngineKind(made.kind);
  return needs;
}

// A log that has no chain yet is one without segments.
Task<StatusOr<LogView>> LookAtLog(Cluster& cluster, std::string name, bool on_nodes) {
  LogView log;
  log.name = name;
  StatusOr<metastore::Versioned> value = co_await cluster.metastore().Read(name);
  if (metastore::IsPurged(value.status()))
    co_return metastore::Purged(absl::UnavailableError(
        "the log was deleted, and its name is being purged; 'vlog purge' completes that"));
  if (!value.ok() && !absl::IsNotFound(value.status())) co_return value.status();
  // A register whose acceptors were moved before anything was written has an empty value.
  if (value.ok() && !value->value.empty()) {
    StatusOr<virtuallog::Chain> chain = virtuallog::Chain::Decode(value->value);
    VLOG_CO_RETURN_IF_ERROR(chain);
    // Of one that was deleted only the votes are left, as of one that was never finished.
    log = ViewOf(cluster, std::move(log.name), *chain);
    log.room = {value->value.size(), cluster.metastore().max_value_bytes()};
    log.growth_backoff =
        virtuallog::PatienceToGrow(*chain, Duration(1), cluster.env().WallNow()).count();
  }
  if (!on_nodes) co_return std::move(log);
  StatusOr<metastore::Anchor> acceptors = co_await cluster.metastore().ReadAcceptors(name);
  VLOG_CO_RETURN_IF_ERROR(acceptors);
  log.acceptors = *std::move(acceptors);
  co_return std::move(log);
}

// Looks at the logs whose names are left, one after the other.
Task<void> LookAtLogs(Cluster& cluster, std::vector<std::string>* left, ClusterView* view) {
  while (!left->empty()) {
    std::string name = std::move(left->back());
    left->pop_back();
    bool on_nodes = view->directory.logs.contains(name);
    metastore::Anchor anchor = on_nodes ? view->directory.logs.at(name) : metastore::Anchor();
    StatusOr<LogView> log = co_await LookAtLog(cluster, name, on_nodes);
    if (!log.ok()) {
      view->unreadable.push_back({name, log.status(), anchor.acceptors});
      continue;
    }
    log->anchored = log->acceptors.acceptors == anchor.acceptors;
    bool exists = log->ended || !log->segments.empty();
    (exists ? view->logs : view->unfinished).push_back(*std::move(log));
  }
}

// Surveys the segments that are left, one after the other.
Task<void> SurveySegments(Cluster& cluster, const ClusterView* view,
                          std::vector<std::pair<std::string, SegmentView*>>* left) {
  while (!left->empty()) {
    SegmentView* segment = left->back().second;
    LogletId id{std::move(left->back().first), segment->index, segment->proposal};
    left->pop_back();
    StatusOr<loglets::LogletKind*> kind = cluster.factory().KindOf(*segment);
    if (!kind.ok()) continue;
    std::vector<NodeId> nodes = NodesWithCopies(segment->needs);
    std::erase_if(nodes, [view](NodeId node) { return view->DiskOf(node) == DiskId(); });
    segment->inventories = co_await (*kind)->Survey(id, segment->params, std::move(nodes));
  }
}

Task<void> Survey(Cluster& cluster, ClusterView* view) {
  std::vector<std::pair<std::string, SegmentView*>> left;
  for (LogView& log : view->logs) {
    for (SegmentView& segment : log.segments) left.emplace_back(log.name, &segment);
  }
  async::TaskGroup asking(cluster.env().scheduler());
  for (int i = 0; i < kLooksAtOnce; ++i) asking.Spawn(SurveySegments(cluster, view, &left));
  co_await asking.Join();
}

// Leaves out the names that a majority of their acceptors knows to be deleted.
Task<void> SkipDeleted(Cluster* cluster, const ClusterView* view, std::vector<std::string>* names) {
  std::map<std::string, size_t> votes;
  for (const auto& [node, each] : view->nodes) {
    if (!each.serves()) continue;
    ActCall call;
    call.method = server::kListLogsMethod;
    call.request.what = server::ActRequest::What::kDelete;
    call.only = node;
    StatusOr<server::ActReply> reply = co_await cluster->caller().Run(std::move(call));
    if (!reply.ok()) continue;
    for (auto name : absl::StrSplit(reply->value, '\n', absl::SkipEmpty()))
      ++votes[std::string(name)];
  }
  std::erase_if(*names, [&](const std::string& name) {
    auto anchor = view->directory.logs.find(name);
    return anchor != view->directory.logs.end() &&
           2 * votes[name] > std::max(anchor->second.acceptors.size(), view->nodes.size());
  });
}

Task<Status> AskMetastore(Cluster& cluster, LookOptions options, ClusterView* view) {
  StatusOr<metastore::Anchor> voters =
      co_await cluster.metastore().ReadAcceptors(metastore::kDirectoryLog);
  VLOG_CO_RETURN_IF_ERROR(voters);
  view->voters = *std::move(voters);
  StatusOr<metastore::Directory> directory = co_await cluster.metastore().ReadDirectory();
  VLOG_CO_RETURN_IF_ERROR(directory);
  view->directory = *std::move(directory);
  if (options.only.empty()) {
    view->whole = CheckOwnRight(cluster, view->directory.access, rpc::Right::kRead, rpc::kAllLogs,
                                "all logs");
  }
  if (!options.logs) co_return absl::OkStatus();
  std::vector<std::string> names;
  for (const auto& [name, anchor] : view->directory.logs) names.push_back(name);
  if (view->directory.engine != EngineId()) {
    StatusOr<std::vector<std::string>> all = co_await cluster.metastore().List();
    VLOG_CO_RETURN_IF_ERROR(all);
    names = *std::move(all);
  }
  if (!options.only.empty())
    std::erase_if(names, [&](const auto& name) { return name != options.only; });
  if (options.skip_deleted && names.size() > kLooksAtOnce)
    co_await SkipDeleted(&cluster, view, &names);
  // Each that cannot be read takes the whole patience of a read: the others need not wait for it.
  async::TaskGroup looking(cluster.env().scheduler());
  for (int i = 0; i < kLooksAtOnce; ++i) looking.Spawn(LookAtLogs(cluster, &names, view));
  co_await looking.Join();
  auto by_name = [](const auto& a, const auto& b) { return a.name < b.name; };
  std::sort(view->logs.begin(), view->logs.end(), by_name);
  std::sort(view->unfinished.begin(), view->unfinished.end(), by_name);
  std::sort(view->unreadable.begin(), view->unreadable.end(), by_name);
  co_return absl::OkStatus();
}

}  // namespace

LogView ViewOf(const Cluster& cluster, std::string name, const virtuallog::Chain& chain) {
  LogView log;
  log.name = std::move(name);
  log.deleted = chain.deleted();
  if (log.deleted) return log;
  log.ended = chain.ended();
  log.policy = chain.policy();
  if (chain.keeping() != nullptr) log.keeping = *chain.keeping();
  for (const virtuallog::Segment& segment : chain.segments()) {
    if (segment.is_marker()) continue;
    SegmentView view;
    view.index = segment.index;
    view.base = segment.base;
    view.end = chain.EndOf(segment.index);
    view.kind = segment.made.kind;
    view.proposal = segment.made.id;
    view.params = segment.made.params;
    view.needs = NeedsOf(cluster.factory(), segment.made);
    view.least_copies = segment.least_copies;
    log.segments.push_back(std::move(view));
  }
  if (const SegmentView* open = log.open_segment())
    log.awaited_quorum = virtuallog::AwaitedQuorum(chain.last().made, open->needs);
  const std::optional<virtuallog::Intent>& intent = chain.intent();
  if (intent && intent->replaces == chain.last().index) {
    log.planned = NeedsOf(cluster.factory(), intent->successor);
  }
  return log;
}

Task<ClusterView> Look(Cluster& cluster, LookOptions options) {
  ClusterView view;
  view.metastore = co_await cluster.AwaitNodes();
  if (!view.metastore.ok()) co_return std::move(view);
  view.cluster = cluster.members().cluster;
  co_await AskNodes(cluster, options, &view);
  GuessVoters(&view);
  auto unknown = [&view](const Replica& voter) { return !view.nodes.contains(voter.node); };
  if (std::any_of(view.voters.acceptors.begin(), view.voters.acceptors.end(), unknown)) {
    co_await cluster.nodes().Refresh();
    co_await AskNodes(cluster, options, &view);
    GuessVoters(&view);
  }
  view.metastore = CheckVoters(view);
  if (view.metastore.ok()) {
    view.metastore = co_await AskMetastore(cluster, options, &view);
  }
  if (options.survey) co_await Survey(cluster, &view);
  co_return std::move(view);
}

}  // namespace vlog::client

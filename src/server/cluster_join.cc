#include "server/cluster_join.h"

#include <algorithm>
#include <set>
#include <utility>

#include "admin/new_disk.h"
#include "async/task_group.h"
#include "consensus/quorum.h"
#include "env/retry.h"
#include "server/member_table.h"
#include "server/node_identity_core.h"
#include "server/own_lives.h"

namespace vlog::server {
namespace {

// A peer that does not answer so soon is asked again in the next round.
constexpr Duration kAnswerTimeout = std::chrono::seconds(1);
// The same while the node waits to serve: a silent peer holds it up for so long.
constexpr Duration kShowTimeout = std::chrono::milliseconds(200);
// Between rounds.
constexpr Duration kWatchPause = std::chrono::seconds(1);

// A node that waits to join names the peers that it cannot reach at this interval.
constexpr Duration kNameUnreachable = std::chrono::seconds(10);

// Longer than any connection of a process that is gone lingers.
constexpr Duration kOtherPatience = std::chrono::seconds(6);

// Why a peer refused this node.
rpc::Refusal RefusalOfSelf(const Status& status, NodeId self) {
  return rpc::RefusedNodeOf(status) == self ? rpc::RefusalOf(status) : rpc::Refusal::kNone;
}

bool HasMajority(const std::set<NodeId>& witnesses, const std::set<NodeId>& of) {
  auto seen = [&witnesses](NodeId node) { return witnesses.contains(node); };
  return static_cast<size_t>(std::count_if(of.begin(), of.end(), seen)) >=
         consensus::Majority(of.size());
}

}  // namespace

// Refuses a disk that came back after it was retired: what it promised and stored, others have now.
Status CheckRetired(const std::string& who, const std::vector<Replica>& retired,
                    const NodeIdentity& self) {
  auto has = [&retired](const Replica& each) {
    return std::find(retired.begin(), retired.end(), each) != retired.end();
  };
  if (!has(self.replica())) return absl::OkStatus();
  if (has(metastore::RemovalOf(self.node))) {
    return absl::DataLossError(absl::StrFormat(
        "%s says that this node was removed by 'vlog remove %d'. Its records are on other nodes, "
        "so its directory can be deleted",
        who, self.node.value()));
  }
  return absl::DataLossError(absl::StrFormat(
      "%s says that this disk, %016x, was replaced by 'vlog replace-disk %d': it must not serve "
      "again. Give the node its new disk back; or empty this directory, format it with 'vlogd "
      "--init', start the node and run 'vlog replace-disk %d'",
      who, self.disk.value(), self.node.value(), self.node.value()));
}

// What this disk has forgotten others may count on.
Status RefuseOld(NodeId by, const Status& why, const NodeIdentity& self) {
  return absl::DataLossError(absl::StrFormat(
      "node %d %s: %s. If only this node runs on a copy, empty its directory, format it with "
      "'vlogd --init', start it and run 'vlog replace-disk %d'. If all nodes were restored from "
      "file copies, keep them: stop all, delete the file 'peers' in every data directory and start "
      "them again. If most were, use 'vlogd --recover'",
      by.value(), kRefusedAsStale, Message(why), self.node.value()));
}

// What came back of one round. Shared with tasks that may end after it.
struct ClusterJoin::Round {
  std::map<NodeId, OriginAnswer> answers;
  Status refused;              // some node knows a later state of this disk, or that it was retired
  bool proven = false;         // `refused` holds for ever
  Status other;                // some node hears another process of this disk
  std::set<NodeId> strangers;  // of another cluster
  std::map<NodeId, std::string> distrust;  // why they and this node do not accept each other
  std::map<NodeId, ConnectionWord> unreachable;

  void Refuse(const Status& retired) {
    if (retired.ok()) return;
    refused = retired;
    proven = true;
  }
  std::string WithDistrust(const std::string& waiting) const {
    return distrust.empty() ? waiting : waiting + "; " + distrust.begin()->second;
  }
  void NameUnreachable(const Logger& log, Instant now, Instant* last) const {
    if (now - *last < kNameUnreachable) return;
    *last = now;
    for (const auto& [node, word] : unreachable) {
      log.Warning("cannot reach a peer",
                  {{"peer", node}, {"address", word.tried}, {"reason", word.error}});
    }
  }
};

ClusterJoin::ClusterJoin(env::Env& env, NodeIdentity self, OwnLives& lives, MemberTable& members,
                         std::shared_ptr<uint64_t> incarnation, rpc::Dispatcher& dispatcher,
                         rpc::Peers& peers, metastore::AcceptorServer& acceptor, Logger log)
    : env_(env),
      self_(std::move(self)),
      lives_(lives),
      members_(members),
      incarnation_(std::move(incarnation)),
      peers_(peers),
      acceptor_(acceptor),
      log_(std::move(log)),
      stop_(env.scheduler()) {
  *incarnation_ = ClusterIncarnation(acceptor_.record().acceptors);
  std::set<NodeId> configured{self_.node};
  for (const auto& [node, address] : members_.configured()) configured.insert(node);
  configured_.assign(configured.begin(), configured.end());
  auto tell = [this](const rpc::Request& request, rpc::Responder respond) {
    Origin origin;
    origin.configured = configured_;
    origin.first_acceptors = acceptor_.record().acceptors;
    origin.roster = members_.roster();
    origin.retired = origin.roster.retired;
    origin.configured_addresses = members_.configured();
    origin.round_trip = peers_.health().longest_round_trip();
    origin.started_without_peers = lives_.without_peers();
    origin.stale = lives_.stale();
    if (request.peer != nullptr) origin.connection = ConnectionTo(request.peer->node);
    respond(EncodeOrigin(origin));
  };
  dispatcher.Register(kOriginMethod, rpc::Access::kNode, std::move(tell));
}

ConnectionWord ClusterJoin::ConnectionTo(NodeId node) {
  std::optional<env::Address> address = peers_.AddressOf(node);
  if (node == self_.node || !address) return ConnectionWord();
  std::shared_ptr<rpc::Channel> channel = peers_.To(node);
  ConnectionWord word;
  word.connected = channel->peer() != nullptr;
  if (word.connected || channel->last_error().ok()) return word;
  word.tried = address->ToString();
  word.error = Message(channel->last_error());
  return word;
}

Status ClusterJoin::CheckRecord() const {
  const metastore::ClusterRecord& record = acceptor_.record();
  if (record.cluster == self_.cluster && record.self == self_.replica()) return absl::OkStatus();
  return absl::DataLossError(
      absl::StrCat("the journal in the data directory belongs to node ", record.self.node.value(),
                   ", but the identity file belongs to ", DescribeIdentity(self_),
                   ": files of two directories were mixed; restore them as they were"));
}

Task<Status> ClusterJoin::Join() {
  Status found = has_record() ? CheckRecord() : absl::OkStatus();
  VLOG_CO_RETURN_IF_ERROR(found);
  if (!has_record()) found = co_await FindOrigin();
  if (found.ok() && lives_.stale()) found = co_await AwaitRestore();
  VLOG_CO_RETURN_IF_ERROR(found);
  Status shown = co_await Show();
  if (shown.ok() && HasNewDisk(self_.replica(), members_.roster().voters)) {
    log_.Warning("this node does not count as a replica or voter",
                 {{"reason", "it " + NewDiskText(self_.node)}});
  }
  if (shown.ok() && std::ranges::count(members_.roster().Removed(), self_.node) > 0) {
    log_.Warning(
        "this node does not count as a replica or voter",
        {{"reason",
          "its ID was removed from the cluster; start it with a new ID on an empty directory"}});
  }
  co_return shown;
}

Status ClusterJoin::JudgeRound(const Round& round) {
  disk_is_old_ |= round.proven;
  VLOG_RETURN_IF_ERROR(round.refused);
  Instant now = env_.scheduler().Now();
  if (round.other.ok()) other_since_.reset();
  if (round.other.ok()) return absl::OkStatus();
  if (!other_since_.has_value()) other_since_ = now;
  if (now - *other_since_ < kOtherPatience) return absl::OkStatus();
  return absl::AlreadyExistsError(
      absl::StrCat("another process runs on this disk or on a copy of it (", Message(round.other),
                   "). If this directory is the copy, delete it; if it is the original, stop the "
                   "other process and start this one again"));
}

Task<Status> ClusterJoin::FindOrigin() {
  Instant named = env_.scheduler().Now();
  for (env::Retry retry(env_, &stop_); !stopped_;) {
    std::shared_ptr<Round> round = co_await AskAll(kAnswerTimeout);
    if (stopped_) break;
    Status judged = JudgeRound(*round);
    VLOG_CO_RETURN_IF_ERROR(judged);
    OriginVerdict verdict = SettleOrigin(self_.replica(), configured_, round->answers);
    if (!verdict.first_acceptors.empty()) co_return co_await Settle(std::move(verdict));
    bool strange = !strangers_.empty();
    Tell(strange ? StrangersText() : round->WithDistrust(verdict.waiting),
         strange || verdict.conflict);
    round->NameUnreachable(log_, env_.scheduler().Now(), &named);
    Status paused = co_await retry.Pause(env_.scheduler().Now() + kWatchPause / 4);
    VLOG_CO_RETURN_IF_ERROR(paused);
  }
  co_return absl::CancelledError("this node is stopping");
}

Task<Status> ClusterJoin::AwaitRestore() {
  for (env::Retry retry(env_, &stop_); !stopped_;) {
    std::shared_ptr<Round> round = co_await AskAll(kAnswerTimeout);
    Status judged = JudgeRound(*round);
    VLOG_CO_RETURN_IF_ERROR(judged);
    std::string missing;
    for (const Replica& voter : members_.roster().voters) {
      auto answer = round->answers.find(voter.node);
      bool restored = answer != round->answers.end() && answer->second.disk == voter.disk &&
                      answer->second.origin.started_without_peers;
      if (!restored && voter != self_.replica()) absl::StrAppend(&missing, " ", voter.node.value());
    }
    if (missing.empty()) {
      log_.Warning(
          "accepted this node's stale disk, because all voters started without the file 'peers', "
          "as after a restore of all nodes");
      co_return co_await lives_.Admit();
    }
    Tell(
        "this node's disk was refused as stale and is accepted only when all voters have started "
        "without the file 'peers'; waiting for nodes" +
            missing,
        /*conflict=*/true);
    Status paused = co_await retry.Pause(env_.scheduler().Now() + kWatchPause / 4);
    VLOG_CO_RETURN_IF_ERROR(paused);
  }
  co_return absl::CancelledError("this node is stopping");
}

std::set<NodeId> ClusterJoin::KnownVoters() const {
  std::set<NodeId> voters;
  for (const Replica& voter : members_.roster().voters) voters.insert(voter.node);
  return voters;
}

std::set<NodeId> ClusterJoin::Everybody() const {
  std::set<NodeId> nodes = KnownVoters();
  nodes.insert(configured_.begin(), configured_.end());
  for (NodeId removed : members_.roster().Removed()) nodes.erase(removed);
  nodes.insert(self_.node);
  return nodes;
}

Task<Status> ClusterJoin::Show() {
  std::set<NodeId> witnesses{self_.node};
  Instant named = env_.scheduler().Now();
  for (env::Retry retry(env_, &stop_); !stopped_;) {
    // Once in any case: whoever is there may know better, also where nobody's word is needed.
    std::shared_ptr<Round> round = co_await AskAll(kShowTimeout);
    Status judged = JudgeRound(*round);
    VLOG_CO_RETURN_IF_ERROR(judged);
    for (const auto& [node, answer] : round->answers) {
      if (!answer.origin.stale) witnesses.insert(node);
    }
    std::set<NodeId> voters = KnownVoters();
    std::set<NodeId> everybody = Everybody();
    bool enough = HasMajority(witnesses, voters) || HasMajority(witnesses, everybody);
    if (enough && round->other.ok()) {
      waiting_for_.clear();
      co_return absl::OkStatus();
    }
    std::string waiting = absl::StrFormat(
        "waiting for a quorum: only %d of %d nodes answer; a majority of them, or of the cluster's "
        "%d voters, is needed",
        witnesses.size(), everybody.size(), voters.size());
    if (!strangers_.empty()) waiting += "; " + StrangersText();
    if (!round->other.ok()) waiting = Message(round->other);
    Tell(round->WithDistrust(waiting), /*conflict=*/!strangers_.empty());
    round->NameUnreachable(log_, env_.scheduler().Now(), &named);
    Status paused = co_await retry.Pause(env_.scheduler().Now() + kWatchPause / 4);
    VLOG_CO_RETURN_IF_ERROR(paused);
  }
  co_return absl::CancelledError("this node is stopping");
}

Task<Status> ClusterJoin::Watch() {
  while (!stopped_) {
    std::shared_ptr<Round> round = co_await AskAll(kAnswerTimeout);
    // Who hears another process may be the one that was fooled: what serves goes on.
    disk_is_old_ |= round->proven;
    VLOG_CO_RETURN_IF_ERROR(round->refused);
    Status paused =
        co_await stop_.Wait(env_.scheduler().Now() + Jittered(kWatchPause, env_.RandomId()));
    if (absl::IsCancelled(paused)) co_return paused;
  }
  co_return absl::CancelledError("this node is stopping");
}

void ClusterJoin::Stop() {
  stopped_ = true;
  stop_.NotifyAll();
}

Task<std::shared_ptr<ClusterJoin::Round>> ClusterJoin::AskAll(Duration timeout) {
  Instant deadline = env_.scheduler().Now() + peers_.round_trip().Exchange(timeout);
  auto round = std::make_shared<Round>();
  round->Refuse(CheckRetired("the log catalog", members_.roster().retired, self_));
  async::TaskGroup asking(env_.scheduler());
  for (NodeId node : Everybody()) {
    if (node != self_.node) asking.Spawn(AskOne(node, deadline, round));
  }
  co_await asking.Join();
  strangers_.insert(round->strangers.begin(), round->strangers.end());
  for (const auto& [node, answer] : round->answers) {
    strangers_.erase(node);
    complaints_.Note(node, answer.origin.connection, env_.scheduler().Now());
  }
  co_return round;
}

Task<void> ClusterJoin::AskOne(NodeId node, Instant deadline, std::shared_ptr<Round> round) {
  std::shared_ptr<rpc::Channel> channel = peers_.To(node);
  // A queue on the connection is no distance.
  bool connected = channel->peer() != nullptr &&
                   peers_.health().detector().Of(node).backlog_until <= env_.scheduler().Now();
  Instant began = env_.scheduler().Now();
  rpc::Call call(kOriginMethod, std::string(), rpc::Payload(), deadline);
  StatusOr<rpc::Reply> reply = co_await channel->Run(std::move(call));
  rpc::Refusal refusal = RefusalOfSelf(reply.status(), self_.node);
  if (refusal == rpc::Refusal::kOldDisk || refusal == rpc::Refusal::kOldCopy) {
    round->refused = RefuseOld(node, reply.status(), self_);
    round->proven |= refusal == rpc::Refusal::kOldDisk;
  }
  if (refusal == rpc::Refusal::kOtherProcess) {
    round->other = Annotate(reply.status(), absl::StrCat("node ", node.value()));
  }
  if (rpc::RefusalOf(reply.status()) == rpc::Refusal::kOtherCluster) round->strangers.insert(node);
  if (rpc::RefusalOf(reply.status()) == rpc::Refusal::kCertificate ||
      rpc::RefusalOf(reply.status()) == rpc::Refusal::kOtherBootstrap) {
    round->distrust[node] = Message(reply.status());
  }
  if (!reply.ok() && !stopped_) {
    if (ConnectionWord word = ConnectionTo(node); !word.error.empty())
      round->unreachable[node] = std::move(word);
  }
  if (!reply.ok() || reply->peer == nullptr) co_return;
  StatusOr<Origin> origin = DecodeOrigin(*reply);
  if (!origin.ok()) co_return;
  if (connected) peers_.health().Sample(node, env_.scheduler().Now() - began);
  peers_.health().Reported(node, origin->round_trip);
  members_.Hear(*origin);
  round->Refuse(CheckRetired(absl::StrCat("node ", node.value()), origin->retired, self_));
  OriginAnswer& answer = round->answers[node];
  answer.disk = reply->peer->disk;
  answer.origin = *std::move(origin);
}

Task<Status> ClusterJoin::Settle(OriginVerdict verdict) {
  metastore::ClusterRecord record;
  record.cluster = self_.cluster;
  record.self = self_.replica();
  record.acceptors = verdict.first_acceptors;
  Status durable = co_await acceptor_.Format(std::move(record));
  VLOG_CO_RETURN_IF_ERROR(durable);
  *incarnation_ = ClusterIncarnation(verdict.first_acceptors);
  waiting_for_.clear();
  const std::vector<Replica>& first = verdict.first_acceptors;
  bool votes = std::find(first.begin(), first.end(), self_.replica()) != first.end();
  log_.Info(verdict.settled_here ? "chose the cluster's initial voters"
                                 : "learned the cluster's initial voters",
            {{"acceptors", first.size()}, {"votes", votes}});
  co_return absl::OkStatus();
}

std::string ClusterJoin::StrangersText() const {
  std::string nodes;
  for (NodeId node : strangers_) absl::StrAppend(&nodes, nodes.empty() ? "" : ", ", node.value());
  return absl::StrFormat(
      "this node is in cluster %016x, and %s not. 'vlogd --init' without --cluster-id creates a "
      "new cluster each time: choose one, empty the data directories of the nodes that are not in "
      "it, and run 'vlogd --init --cluster-id ID' on them, or give them that cluster.id if they "
      "start with --init-if-empty",
      self_.cluster.value(),
      strangers_.size() == 1 ? "node " + nodes + " is" : "nodes " + nodes + " are");
}

void ClusterJoin::Tell(const std::string& waiting, bool conflict) {
  if (waiting == waiting_for_) return;
  waiting_for_ = waiting;
  log_.Log(conflict ? LogLevel::kError : LogLevel::kInfo,
           "this node has not joined its cluster yet", {{"reason", waiting_for_}});
}

}  // namespace vlog::server

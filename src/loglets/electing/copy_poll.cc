#include "loglets/electing/copy_poll.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "loglets/move_session.h"
#include "loglets/on_nodes/copies_core.h"
#include "loglets/on_nodes/copy_poll.h"

namespace vlog::loglets::electing {
namespace {

using State = CopyWord::State;

State StateOf(const ReplicaReply& reply, Offset offset) {
  const std::vector<StoredBatch>& batches = reply.batches;
  switch (reply.word.code) {
    case Code::kOk: {
      bool covers = !batches.empty() && batches[0].first <= offset &&
                    offset < batches[0].first + batches[0].batch.header.count;
      return covers ? State::kHolds : State::kLacks;
    }
    case Code::kTrimmed:
      return State::kTrimmed;
    case Code::kGone:
    case Code::kLost:
      return State::kGone;
    default:
      return State::kLacks;
  }
}

std::string RoleOf(const Member& member, const Word& word) {
  if (word.leader == member.replica.node) return "leads";
  if (!member.votes) return "only serves";
  return member.serves ? "follows" : "only votes";
}

// How it stands there, in offsets of the loglet.
std::string DetailOf(const Member& member, const ReplicaReply& reply) {
  const Word& word = reply.word;
  if (word.code == Code::kGone) return "the node has deleted its replica of this segment";
  if (word.code == Code::kLost) return "the node's disk was replaced, or has lost its data";
  std::string text = absl::StrCat(RoleOf(member, word), ", ", word.sealed ? "sealed" : "open",
                                  ", applied up to offset ", word.applied_end.value());
  if (word.code == Code::kTrimmed) absl::StrAppend(&text, ", trimmed to ", word.trim.value());
  if (word.code == Code::kLacks) absl::StrAppend(&text, ", damaged there");
  return text;
}

CopyWord WordOf(const Member& member, const StatusOr<ReplicaReply>& reply, Offset offset) {
  CopyWord word;
  if (!reply.ok()) {
    word.detail = Message(reply.status());
    return word;
  }
  word.state = StateOf(*reply, offset);
  word.detail = DetailOf(member, *reply);
  word.leads = word.state != State::kGone && reply->word.leader == member.replica.node;
  return word;
}

}  // namespace

Task<std::vector<CopyWord>> PollCopies(std::shared_ptr<ReplicaClient> client, Offset offset) {
  std::vector<Replica> replicas;
  for (const Member& member : client->params.members) replicas.push_back(member.replica);
  auto poll = std::make_shared<on_nodes::CopyPoll>(client->env.scheduler(), replicas);
  for (size_t number = 0; number < client->members(); ++number) {
    ReplicaRequest request;
    request.from = offset;
    request.to = offset + 1;
    request.max_bytes = 1;
    const Member& member = client->params.members[number];
    auto heard = [poll, number, member, offset](StatusOr<ReplicaReply> reply) {
      poll->Take(number, WordOf(member, reply, offset));
    };
    client->Ask(number, kReadVerb, std::move(request), client->timing().read, std::move(heard));
  }
  return on_nodes::CopyPoll::Await(std::move(poll));
}

Task<NodeId> PollLeader(std::shared_ptr<ReplicaClient> client) {
  struct Votes {
    explicit Votes(async::Scheduler& scheduler) : heard(scheduler) {}
    async::Event heard;
    std::set<NodeId> awaited;
    std::map<NodeId, size_t> by_leader;
  };
  auto votes = std::make_shared<Votes>(client->env.scheduler());
  for (size_t member = 0; member < client->members(); ++member) {
    const NodeId node = client->NodeOf(member);
    votes->awaited.insert(node);
    auto heard = [votes, node](const StatusOr<ReplicaReply>& reply) {
      votes->awaited.erase(node);
      if (reply.ok() && reply->word.leader != NodeId()) ++votes->by_leader[reply->word.leader];
      votes->heard.NotifyAll();
    };
    client->Ask(member, kStatusVerb, ReplicaRequest(), client->timing().answer, std::move(heard));
  }
  const auto is_silent = [&client](NodeId node) { return client->peers.SeemsSilent(node); };
  const Instant deadline = client->Now() + client->timing().answer;
  NodeId leader = client->params.first_leader;
  for (size_t most = 0; 2 * most <= client->members();) {
    const Status waited = co_await votes->heard.Wait(deadline);
    for (const auto& [node, count] : votes->by_leader) {
      if (count > most) std::tie(leader, most) = std::pair(node, count);
    }
    if (!waited.ok() || std::ranges::all_of(votes->awaited, is_silent)) break;
  }
  co_return leader;
}

Task<std::vector<Inventory>> SurveyMembers(std::shared_ptr<ReplicaClient> client,
                                           std::vector<NodeId> nodes) {
  std::vector<Inventory> inventories;
  for (size_t member = 0; member < client->members(); ++member) {
    if (!on_nodes::Contains(nodes, client->NodeOf(member))) continue;
    ReplicaRequest request;
    StatusOr<ReplicaReply> reply =
        co_await client->Run(member, kStatusVerb, std::move(request), client->timing().read);
    Inventory& inventory = inventories.emplace_back();
    inventory.node = client->NodeOf(member);
    if (!reply.ok()) continue;
    const Word& word = reply->word;
    if (word.code == Code::kLost) inventory.state = Inventory::State::kLost;
    if (word.code != Code::kOk && word.code != Code::kGone) continue;
    bool serves = client->params.members[member].serves;
    inventory.state = serves ? Inventory::State::kServes : Inventory::State::kOnlyVotes;
    inventory.trim = word.code == Code::kGone ? kMaxOffset : word.trim;
    inventory.tail = word.applied_end;
    inventory.corrupt_at = word.corrupt_at;
    inventory.bytes = word.bytes;
  }
  co_return inventories;
}

Task<StatusOr<ReplicaRange>> ReadMember(std::shared_ptr<ReplicaClient> client, ReplicaRead read) {
  std::optional<size_t> member = client->params.Find(read.node);
  if (!member) co_return absl::InvalidArgumentError("the node has no replica of this segment");
  ReplicaRequest request;
  request.from = read.from;
  request.to = read.to;
  request.max_bytes = on_nodes::kReplicaReadBytes;
  request.uncached = true;
  StatusOr<ReplicaReply> reply = co_await client->Run(
      *member, kReadVerb, std::move(request), client->peers.round_trip().Nested(read.timeout));
  VLOG_CO_RETURN_IF_ERROR(reply);
  ReplicaRange range{read.to, reply->word.code == Code::kGone};
  if (reply->word.code == Code::kLacks) range.end = reply->next;
  if (reply->word.code == Code::kTrimmed) range = {reply->word.trim, true};
  if (!reply->batches.empty()) range = {reply->batches.back().end(), true};
  range.bytes = BodyBytesOf(reply->batches);
  co_return range;
}

}  // namespace vlog::loglets::electing

#include "loglets/sequencer/copy_poll.h"

#include <algorithm>
#include <utility>

#include "loglets/move_session.h"
#include "loglets/on_nodes/copies_core.h"
#include "loglets/on_nodes/copy_poll.h"

namespace vlog::loglets::sequencer {
namespace {

using State = CopyWord::State;

State StateOf(ReadCode code) {
  switch (code) {
    case ReadCode::kBatches:
      return State::kHolds;
    case ReadCode::kTrimmed:
      return State::kTrimmed;
    case ReadCode::kLacks:
      return State::kLacks;
    case ReadCode::kGone:
    case ReadCode::kWrongDisk:
      return State::kGone;
  }
  return State::kSilent;
}

// How it stands there, in offsets of the loglet.
std::string DetailOf(const ReadReply& reply) {
  const ServerWord& word = reply.word;
  if (reply.code == ReadCode::kGone) return "the node has deleted its replica of this segment";
  if (reply.code == ReadCode::kWrongDisk) return "the node's disk was replaced";
  std::string text = absl::StrCat(word.sealed ? "sealed" : "open", ", durable up to offset ",
                                  word.durable_tail.value());
  if (reply.code == ReadCode::kTrimmed) absl::StrAppend(&text, ", trimmed to ", word.trim.value());
  bool above = reply.code == ReadCode::kLacks && reply.next != kMaxOffset;
  if (above) absl::StrAppend(&text, ", next stored offset ", reply.next.value());
  return text;
}

CopyWord WordOf(const StatusOr<ReadReply>& reply, Offset offset) {
  CopyWord word;
  if (!reply.ok()) {
    word.detail = Message(reply.status());
    return word;
  }
  word.state = StateOf(reply->code);
  bool covers = !reply->batches.empty() && reply->batches[0].first <= offset &&
                reply->batches[0].end() > offset;
  if (word.state == State::kHolds && !covers) word.state = State::kLacks;
  word.detail = DetailOf(*reply);
  return word;
}

}  // namespace

Task<std::vector<CopyWord>> PollCopies(std::shared_ptr<LogletClient> client, Offset offset) {
  const std::vector<Replica>& replicas = client->params.replicas;
  auto poll = std::make_shared<on_nodes::CopyPoll>(client->env.scheduler(), replicas);
  for (size_t server = 0; server < replicas.size(); ++server) {
    ReadRequest request;
    request.from = offset;
    request.to = offset + 1;
    request.max_bytes = 1;
    auto heard = [poll, server, offset](StatusOr<ReadReply> reply) {
      poll->Take(server, WordOf(reply, offset));
    };
    client->AskRead(server, request, std::move(heard));
  }
  return on_nodes::CopyPoll::Await(std::move(poll));
}

Task<std::vector<Inventory>> SurveyServers(std::shared_ptr<LogletClient> client,
                                           std::vector<NodeId> nodes) {
  using Completer = async::Completer<StatusOr<ServerAnswer>>;
  std::vector<Inventory> inventories;
  for (size_t server = 0; server < client->params.replica_count(); ++server) {
    Replica replica = client->params.replicas[server];
    if (!on_nodes::Contains(nodes, replica.node)) continue;
    auto start = [client, server, disk = replica.disk](Completer completer) {
      TimedTailRequest request;
      request.tail.disk = disk;
      client->Ask(server, kTailMethod, request, client->timing().trim, std::move(completer));
    };
    StatusOr<ServerAnswer> answer =
        co_await Completer::Await(client->env.scheduler(), std::move(start));
    Inventory& inventory = inventories.emplace_back();
    inventory.node = replica.node;
    if (!answer.ok()) continue;
    const ServerWord& word = answer->word;
    bool lost = word.code == ServerCode::kWrongDisk;
    inventory.state = lost ? Inventory::State::kLost : Inventory::State::kServes;
    if (lost) continue;
    inventory.trim = word.code == ServerCode::kGone ? kMaxOffset : word.trim;
    inventory.holds_from = word.syncing_from ? word.trim : word.holds_from;
    inventory.tail = word.syncing_from.value_or(word.durable_tail);
    inventory.sealed = word.sealed;
    inventory.damaged = !word.exact();
    inventory.corrupt_at = word.corrupt_at;
    inventory.bytes = word.bytes;
    inventory.pending_write = answer->pending_write;
  }
  co_return inventories;
}

Task<StatusOr<ReplicaRange>> ReadServer(std::shared_ptr<LogletClient> client, ReplicaRead read) {
  const std::vector<Replica>& replicas = client->params.replicas;
  auto server = std::ranges::find(replicas, read.node, &Replica::node);
  if (server == replicas.end())
    co_return absl::InvalidArgumentError("the node has no replica of this segment");
  ReadRequest request{server->disk, read.from, read.to, on_nodes::kReplicaReadBytes,
                      /*uncached=*/true};
  StatusOr<ReadReply> reply =
      co_await client->Read(static_cast<size_t>(server - replicas.begin()), request,
                            client->peers.round_trip().Nested(read.timeout));
  VLOG_CO_RETURN_IF_ERROR(reply);
  ReplicaRange range{read.to, reply->code == ReadCode::kGone};
  if (reply->code == ReadCode::kLacks) range.end = reply->next;
  if (reply->code == ReadCode::kTrimmed) range = {reply->word.trim, true};
  if (!reply->batches.empty()) range = {reply->batches.back().end(), true};
  range.bytes = BodyBytesOf(reply->batches);
  co_return range;
}

}  // namespace vlog::loglets::sequencer

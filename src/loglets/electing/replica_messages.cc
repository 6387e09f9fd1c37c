// What a replica sends to the other replicas, and what they reply.
#include <algorithm>
#include <utility>

#include "base/send_window.h"
#include "env/inspector.h"
#include "loglets/electing/replica.h"
#include "loglets/on_nodes/notice_window.h"

namespace vlog::loglets::electing {

rpc::Call HostedReplica::CallTo(const Replica& to, Verb verb, ReplicaRequest request,
                                Duration patience) const {
  request.loglet = id_;
  request.disk = to.disk;
  request.params = encoded_params_;
  rpc::Message message = Encode(request);
  rpc::Call call(context_->kind.base + verb, std::move(message.header), std::move(message.payload),
                 Clock() + patience);
  call.disk = to.disk;
  return call;
}

// If the prompt is lost, the reader waits for the leader's next heartbeat.
void HostedReplica::PromptLeader() {
  const NodeId leader = core_->leader();
  const auto leads = [leader](const Member& member) { return member.replica.node == leader; };
  const auto member = std::ranges::find_if(params_.members, leads);
  if (member == params_.members.end() || !std::exchange(said_unwatched_, false)) return;
  if (leader == context_->self().node || core_->sealed()) return;
  ReplicaRequest request;
  request.at_once = true;
  context_->peers.Start(
      leader, rpc::Lane::kControl,
      CallTo(member->replica, kStatusVerb, std::move(request), on_nodes::kUnwatchedNotice),
      [](const StatusOr<rpc::Reply>&) {});
}

void HostedReplica::Send(ReplicaCore::Send send) {
  ReplicaRequest request;
  request.peer = std::move(send.message);
  // The patience follows the fastest quorum, but an election may need a member beyond it.
  const Duration distance =
      IsLed() ? Duration(0)
              : context_->peers.health().RoundTripTo(send.to.node).value_or(Duration(0));
  rpc::Call call = CallTo(send.to, kPeerVerb, std::move(request), send.patience + 2 * distance);
  call.shared = send.shared;
  auto answered = [self = shared_from_this(), id = send.call, node = send.to.node,
                   prompts = prompts_](StatusOr<rpc::Reply> reply) {
    self->Sent(id, node, prompts, std::move(reply));
  };
  if (send.control)
    return context_->peers.Start(send.to.node, rpc::Lane::kControl, std::move(call),
                                 std::move(answered));
  call.expiry =
      call.payload.size() > 0 ? rpc::Expiry::kWithConnection : rpc::Expiry::kWithoutProgress;
  context_->peers.To(send.to.node)->Start(std::move(call), std::move(answered));
}

void HostedReplica::Sent(CallId call, NodeId node, uint64_t prompts, StatusOr<rpc::Reply> reply) {
  if (ended() || context_->env.scheduler().stopping()) return;
  StatusOr<PeerMessage> message = PeerMessage();
  if (!reply.ok()) {
    message = reply.status();
  } else {
    StatusOr<ReplicaReply> decoded =
        DecodeReply(kPeerVerb, reply->header, std::move(reply->payload));
    if (!decoded.ok()) {
      message = absl::UnknownError(Message(decoded.status()));
    } else if (decoded->word.code == Code::kOk) {
      message = std::move(decoded->peer);
      // A prompt may have overtaken this reply.
      core_->SetUnwatched(node, decoded->unwatched && prompts == prompts_);
    } else if (decoded->word.code == Code::kGone || decoded->word.code == Code::kLost) {
      message = absl::NotFoundError("the replica was deleted or lost");
    } else {
      message = absl::UnavailableError("another replica refused the Raft or Paxos request");
    }
  }
  core_->OnReply(call, std::move(message), Clock());
  SettleSoon();
}

void HostedReplica::Reply(ReplicaCore::Reply reply) {
  std::optional<rpc::Responder> respond = peers_waiting_.Take(reply.to);
  if (!respond) return;
  if (env::Inspector* inspector = context_->env.inspector();
      inspector != nullptr && reply.promise) {
    const storage::Stream* stream = context_->journal.streams().Find(stream_);
    inspector->OnPromised(
        Voter(), *reply.promise,
        stream == nullptr ? ReplicaPromise() : context_->kind.promise(*stream->state));
  }
  ReplicaReply out;
  out.peer = std::move(reply.message);
  // Over a long distance, a prompt would cost the reader a round trip.
  out.unwatched = feed_.expired() && waiters_.empty() && DistanceOf(trip_) == Duration(0);
  said_unwatched_ = said_unwatched_ || out.unwatched;
  (*respond)(Encode(out));
}

}  // namespace vlog::loglets::electing

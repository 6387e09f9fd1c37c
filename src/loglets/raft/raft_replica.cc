#include "loglets/raft/raft_replica.h"

#include "loglets/raft/wire.h"
#include "rpc/methods.h"

namespace vlog::loglets::raft {
namespace {

RaftConfig ConfigOf(const electing::CoreSetup& setup) {
  RaftConfig config;
  config.self = setup.self;
  for (const electing::Member& member : setup.params.members) {
    config.voters.push_back(member.replica);
  }
  config.commit_quorum = setup.params.write_quorum;
  return config;
}

ReplicaPromise PromiseOf(const HardState& hard) { return {{hard.term.value()}, hard.vote.node}; }

}  // namespace

Status CheckParams(const electing::Params& params) {
  for (const electing::Member& member : params.members) {
    if (!member.votes || !member.serves) {
      return absl::InvalidArgumentError(absl::StrCat("a Raft loglet has no roles, so node ",
                                                     member.replica.node.value(),
                                                     " must both vote and serve reads"));
    }
  }
  size_t majority = consensus::Majority(params.members.size());
  // More would keep it from being sealed while fewer than that live.
  if (params.write_quorum != majority) {
    return absl::InvalidArgumentError(
        absl::StrCat("a Raft loglet uses majority quorums: on ", params.members.size(),
                     " nodes its write quorum is ", majority, ", not ", params.write_quorum));
  }
  return absl::OkStatus();
}

RaftReplica::RaftReplica(const electing::CoreSetup& setup, RaftOptions options)
    : core_(ConfigOf(setup), options, static_cast<const RaftState&>(setup.recovered),
            setup.random) {}

ReplicaCore::Output RaftReplica::TakeOutput() {
  RaftCore::Output typed = core_.TakeOutput();
  Output output = std::exchange(malformed_, {});
  output.persist = std::move(typed.persist);
  for (const RaftCore::Send& send : typed.send) {
    const auto* append = std::get_if<AppendRequest>(&send.message);
    bool control = append != nullptr ? append->entries.empty()
                                     : std::holds_alternative<VoteRequest>(send.message);
    output.send.push_back(
        {send.call, send.to, Encode(send.message), send.patience, control, append != nullptr});
  }
  for (const RaftCore::Reply& reply : typed.replies) {
    output.replies.push_back({reply.to, Encode(reply.message)});
    const auto* vote = std::get_if<VoteReply>(&reply.message);
    if (const auto asked = votes_asked_.extract(reply.to);
        asked && vote != nullptr && vote->code == Code::kOk)
      output.replies.back().promise = asked.mapped();
  }
  output.answers = std::move(typed.answers);
  output.loads = std::move(typed.loads);
  output.odd = std::move(typed.odd);
  return output;
}

void RaftReplica::OnRequest(const Replica& from, electing::PeerMessage message, ReplyTo to,
                            Instant now) {
  StatusOr<RequestMessage> request = DecodeRequest(message);
  if (request.ok()) {
    if (const auto* vote = std::get_if<VoteRequest>(&*request); vote != nullptr && !vote->pre)
      votes_asked_[to] = PromiseOf({vote->term, from});
    core_.OnRequest(from, *std::move(request), to, now);
  } else {
    malformed_.replies.push_back({to, {}});
  }
}

void RaftReplica::OnReply(CallId call, StatusOr<electing::PeerMessage> reply, Instant now) {
  if (!reply.ok()) return core_.OnReply(call, reply.status(), now);
  core_.OnReply(call, DecodeReply(*reply), now);
}

void RaftReplica::Append(Batch batch, Token token, Instant now) {
  core_.Append(std::move(batch), token, now);
}

std::string RaftReplica::role() const {
  switch (core_.role()) {
    case RaftCore::Role::kLeader:
      return "leader";
    case RaftCore::Role::kFollower:
      return "follower";
    default:
      return "candidate";
  }
}

ReplicaPromise RaftReplica::promise() const { return PromiseOf(state().hard()); }

std::string RaftReplica::impaired() const {
  return state().impaired() ? "its journal lost entries" : "";
}

ReplicaCore::Place RaftReplica::FindRecords(Offset from, Offset to) const {
  std::optional<RaftState::Place> place = state().FindRecords(from, to);
  if (!place) return {0, 0, state().NextHeld(from)};
  return {place->from, place->to, from + (place->to - place->from)};
}

std::optional<std::pair<Offset, Batch>> RaftReplica::ToBatch(const storage::Entry& entry) const {
  StatusOr<StoredEntry> stored = RaftState::ToStored(entry);
  if (!stored.ok() || stored->entry.type != EntryType::kBatch) return std::nullopt;
  return std::pair(stored->begin, std::move(stored->entry.batch));
}

electing::ReplicaKind RaftReplicaKind(RaftOptions options) {
  electing::ReplicaKind kind;
  kind.name = kRaftKindName;
  kind.base = rpc::kRaftLogletBase;
  kind.stream_kind = kRaftStreamKind;
  kind.copies = "raft-copy";
  kind.tombstones = "raft-dropped";
  kind.new_state = [] { return std::make_unique<RaftState>(); };
  kind.new_core = [options](electing::CoreSetup setup) {
    return std::make_unique<RaftReplica>(setup, options.With(setup.limits));
  };
  kind.view = [](const storage::StreamState& state) {
    const auto& raft = static_cast<const RaftState&>(state);
    const AppliedState& applied = raft.log().applied();
    return electing::StateView{raft.trim_point(), applied.end(), applied.sealed()};
  };
  kind.promise = [](const storage::StreamState& state) {
    return PromiseOf(static_cast<const RaftState&>(state).hard());
  };
  kind.salvage = [](const storage::StreamState& state) {
    const auto* raft = static_cast<const RaftState*>(&state);
    Remains remains;
    remains.trim = raft->trim_point();
    remains.committed = raft->log().applied().end();
    remains.tail = raft->log().end();
    remains.rank.emplace(raft->last_term().value(), raft->last().value());
    remains.term = raft->hard().term.value();
    std::vector<RecordId>& undecided = remains.undecided.emplace();
    remains.has_seal = raft->log().applied().sealed();
    for (const Unapplied& entry : raft->log().unapplied()) {
      if (entry.type == EntryType::kSeal) remains.has_seal = true;
      if (entry.taken) undecided.push_back({entry.batch.writer, entry.batch.first});
    }
    remains.find = [raft](Offset from, Offset to) {
      std::optional<RaftState::Place> place = raft->FindRecords(from, to);
      return place ? Remains::Place{place->from, place->to} : Remains::Place();
    };
    remains.to_batch = [](const storage::Entry& entry) -> std::optional<StoredBatch> {
      StatusOr<StoredEntry> stored = RaftState::ToStored(entry);
      if (!stored.ok() || stored->entry.type != EntryType::kBatch) return std::nullopt;
      return StoredBatch{stored->begin, std::move(stored->entry.batch)};
    };
    return remains;
  };
  kind.check = CheckParams;
  kind.majority = true;
  return kind;
}

}  // namespace vlog::loglets::raft

// Raft as a kind of electing loglet: RaftCore behind the interface of the shared shell, its
// messages as bytes.
#ifndef VLOG_LOGLETS_RAFT_RAFT_REPLICA_H_
#define VLOG_LOGLETS_RAFT_RAFT_REPLICA_H_

#include <map>
#include <memory>
#include <string>
#include <utility>

#include "loglets/electing/replica_kind.h"
#include "loglets/raft/raft_core.h"

namespace vlog::loglets::raft {

inline constexpr char kRaftKindName[] = "raft";

// Every member votes and serves, and the write quorum is a majority or more: an elected leader must
// know all that was decided.
Status CheckParams(const electing::Params& params);

// Thread rule: none, as ReplicaCore.
class RaftReplica final : public ReplicaCore {
 public:
  // REQUIRES: setup.recovered is a RaftState and CheckParams(setup.params) is OK.
  RaftReplica(const electing::CoreSetup& setup, RaftOptions options);

  Output TakeOutput() override;
  void Tick(Instant now) override { core_.Tick(now); }
  Instant next_tick() const override { return core_.next_tick(); }
  void SetRoundTrip(RoundTrip trip) override { core_.SetRoundTrip(trip); }
  void SetRest(std::optional<electing::RestOptions> rest) override { core_.SetRest(rest); }
  size_t cached_bytes() const override { return core_.cached_bytes(); }
  void DropCache() override { core_.DropCache(); }
  void OnRequest(const Replica& from, electing::PeerMessage message, ReplyTo to,
                 Instant now) override;
  void OnReply(CallId call, StatusOr<electing::PeerMessage> reply, Instant now) override;
  void Append(Batch batch, Token token, Instant now) override;
  void CheckTail(Token token, Instant now) override { core_.CheckTail(token, now); }
  void Seal(std::string proposal, Token token, Instant now) override {
    core_.Seal(std::move(proposal), token, now);
  }
  void Trim(Offset to, Token token, Instant now) override { core_.Trim(to, token, now); }
  void Campaign(bool at_once, Instant now) override { core_.Campaign(at_once, now); }
  void NodeGone(NodeId node, Instant now) override { core_.NodeGone(node, now); }
  void Abdicate(Instant now) override { core_.Abdicate(now); }
  void SetFull(NodeId node, bool full) override { core_.SetFull(node, full); }
  void SetWriteLatency(NodeId node, Duration latency) override {
    core_.SetWriteLatency(node, latency);
  }
  void SetUnwatched(NodeId node, bool unwatched) override { core_.SetUnwatched(node, unwatched); }
  void VoterReturned() override { core_.VoterReturned(); }
  uint64_t progress() const override { return core_.progress(); }
  void Persisted(Ticket ticket, Instant now) override { core_.Persisted(ticket, now); }
  void Refused(Ticket ticket, Instant now) override { core_.Refused(ticket, now); }
  void Loaded(uint64_t id, StatusOr<std::vector<storage::Entry>> entries, Instant now) override {
    core_.Loaded(id, std::move(entries), now);
  }

  Offset applied_end() const override { return core_.applied().end(); }
  Offset trim_point() const override { return core_.log().durable_trim(); }
  bool sealed() const override { return core_.seal_proven(); }
  bool seal_applied() const override { return core_.sealed(); }
  const std::string& proposal() const override { return core_.applied().proposal(); }
  NodeId leader() const override { return core_.leader(); }
  std::string role() const override;
  std::optional<Leadership> leadership() const override {
    return Leadership{core_.term().value(), "term " + std::to_string(core_.term().value())};
  }
  ReplicaPromise promise() const override;
  std::string impaired() const override;
  size_t bytes_in_memory() const override { return core_.bytes_in_memory(); }
  Place FindRecords(Offset from, Offset to) const override;
  std::optional<std::pair<Offset, Batch>> ToBatch(const storage::Entry& entry) const override;
  void CheckInvariants() const override { core_.CheckInvariants(); }

 private:
  const RaftState& state() const { return core_.log().state(); }

  RaftCore core_;
  Output malformed_;                               // answers to what could not be read
  std::map<ReplyTo, ReplicaPromise> votes_asked_;  // requests for a vote that await their reply
};

// For NewElectingKind() and NewElectingHostable().
electing::ReplicaKind RaftReplicaKind(RaftOptions options = RaftOptions());

}  // namespace vlog::loglets::raft

#endif  // VLOG_LOGLETS_RAFT_RAFT_REPLICA_H_

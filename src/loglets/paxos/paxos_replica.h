// A Paxos replica as the shell of electing loglets sees it: PaxosCore with its messages as bytes.
// Thread rule: as ReplicaCore.
#ifndef VLOG_LOGLETS_PAXOS_PAXOS_REPLICA_H_
#define VLOG_LOGLETS_PAXOS_PAXOS_REPLICA_H_

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "loglets/electing/replica_kind.h"
#include "loglets/paxos/paxos_core.h"

namespace vlog::loglets::paxos {

inline ReplicaPromise PromiseOf(const Ballot& ballot) {
  return {{ballot.round, ballot.node.value(), ballot.incarnation.value()}};
}

class PaxosReplica final : public electing::ReplicaCore {
 public:
  // REQUIRES: setup.self is a member; setup.recovered is a PaxosState.
  explicit PaxosReplica(electing::CoreSetup setup, PaxosOptions options = {});

  Output TakeOutput() override;
  void Tick(Instant now) override { core_.Tick(now); }
  Instant next_tick() const override { return core_.next_tick(); }
  void SetRoundTrip(RoundTrip trip) override { core_.SetRoundTrip(trip); }
  void SetRest(std::optional<electing::RestOptions> rest) override { core_.SetRest(rest); }
  size_t cached_bytes() const override { return core_.cached_bytes(); }
  void DropCache() override { core_.DropCache(); }
  void OnRequest(const Replica& from, electing::PeerMessage message, electing::ReplyTo to,
                 Instant now) override;
  void OnReply(electing::CallId call, StatusOr<electing::PeerMessage> reply, Instant now) override;

  void Append(Batch batch, electing::Token token, Instant now) override;
  void CheckTail(electing::Token token, Instant now) override { core_.CheckTail(token, now); }
  void Seal(std::string proposal, electing::Token token, Instant now) override;
  void Trim(Offset to, electing::Token token, Instant now) override;
  void Campaign(bool at_once, Instant now) override { core_.Campaign(at_once, now); }
  void NodeGone(NodeId node, Instant now) override { core_.NodeGone(node, now); }
  void Abdicate(Instant now) override { core_.Abdicate(now); }
  void SetWriteLatency(NodeId node, Duration latency) override {
    core_.SetWriteLatency(node, latency);
  }
  void SetUnwatched(NodeId node, bool unwatched) override { core_.SetUnwatched(node, unwatched); }
  void VoterReturned() override { core_.VoterReturned(); }
  uint64_t progress() const override { return core_.proposer().progress(); }
  void Persisted(Ticket ticket, Instant now) override { core_.Persisted(ticket, now); }
  void Refused(Ticket ticket, Instant now) override { core_.Refused(ticket, now); }
  void Loaded(uint64_t id, StatusOr<std::vector<storage::Entry>> entries, Instant now) override;

  Offset applied_end() const override { return core_.log().applied().end(); }
  Offset stored_end() const override { return core_.log().mapped().end().offset; }
  Offset trim_point() const override { return core_.log().mapped().trim(); }
  bool sealed() const override { return core_.log().seal_proven(); }
  bool seal_applied() const override { return core_.log().applied().sealed(); }
  const std::string& proposal() const override { return core_.log().applied().proposal(); }
  NodeId leader() const override { return core_.leader(); }
  bool taking_over() const override {
    return core_.proposer().state() == ProposerCore::State::kPreparing;
  }
  std::string role() const override { return core_.role(); }
  std::optional<Leadership> leadership() const override {
    return Leadership{core_.proposer().ballot().round,
                      "ballot " + ToString(core_.proposer().ballot())};
  }
  ReplicaPromise promise() const override { return PromiseOf(core_.log().promised()); }
  std::string impaired() const override { return core_.impaired(); }
  size_t bytes_in_memory() const override { return core_.bytes_in_memory(); }
  Place FindRecords(Offset from, Offset to) const override;
  std::optional<std::pair<Offset, Batch>> ToBatch(const storage::Entry& entry) const override;
  void CheckInvariants() const override { core_.CheckInvariants(); }

 private:
  const std::vector<electing::Member> members_;
  PaxosCore core_;
  std::vector<ReplicaCore::Reply> malformed_;  // answers to what nobody understands, or believes
  std::vector<std::string> odd_;
};

}  // namespace vlog::loglets::paxos

#endif  // VLOG_LOGLETS_PAXOS_PAXOS_REPLICA_H_

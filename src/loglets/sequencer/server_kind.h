// The client's half of every loglet type that keeps its records on log servers. By itself it is the
// sequencer type; ledger, isr and striped replace parts of it.
#ifndef VLOG_LOGLETS_SEQUENCER_SERVER_KIND_H_
#define VLOG_LOGLETS_SEQUENCER_SERVER_KIND_H_

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "loglets/on_nodes/census.h"
#include "loglets/sequencer/placement_core.h"
#include "loglets/sequencer/sequencer_kind.h"

namespace vlog::loglets::sequencer {

// Whom a loglet with these parameters needs.
Needs NeedsOfParams(const Params& params);

// Thread rule: as LogletKind. Env and peers outlive it and every loglet that it opened.
class ServerKind : public LogletKind {
 public:
  ServerKind(std::string name, env::Env& env, rpc::Peers& peers, SequencerKindOptions options)
      : env_(env), peers_(peers), name_(std::move(name)), options_(std::move(options)) {}

  std::string name() const override { return name_; }
  Task<StatusOr<std::string>> ProposeParams(ProposeRequest request) override;
  Needs NeedsOf(const std::string& params) const override;
  Task<std::vector<CopyWord>> AskCopies(LogletId id, std::string params, Offset offset) override;
  Task<std::vector<Inventory>> Survey(LogletId id, std::string params,
                                      std::vector<NodeId> nodes) override;
  Task<StatusOr<ReplicaRange>> ReadReplica(ReplicaRead read) override;
  std::unique_ptr<Filler> NewFiller(const LogletId& id, const std::string& params) override;
  Task<Status> Prepare(LogletId id, std::string params) override;
  Task<StatusOr<Rehomed>> Rehome(RehomeRequest request) override;
  Task<StatusOr<std::shared_ptr<Loglet>>> Open(LogletId id, std::string params,
                                               std::optional<Offset> known_tail) override;
  std::shared_ptr<Loglet> OpenAtOnce(const LogletId& id, const std::string& params) override;
  Task<Status> Drop(std::string log, SegmentIndex from, SegmentIndex to) override;

  // Who may hold the copies of a new loglet, and who of them answers.
  struct Roll {
    Wanted wanted;  // with the disks and zones of the candidates
    std::vector<NodeId> candidates;
    on_nodes::CensusResult census;
  };
  Task<StatusOr<Roll>> CallRoll(Wanted wanted);
  // With the first of `sequencers` that itself reaches a write quorum of the copies. That a client
  // reaches it is not enough (race 24). All are asked at once.
  Task<StatusOr<Params>> ChooseSequencer(Copies copies, std::vector<SequencerId> sequencers,
                                         on_nodes::Census census);
  // Until all have answered, or a moment longer than until they are `enough`.
  Task<StatusOr<on_nodes::CensusResult>> AskNodes(std::vector<NodeId> nodes,
                                                  on_nodes::Enough enough,
                                                  std::optional<RoundTrip> trip = std::nullopt);
  std::shared_ptr<LogletClient> NewClient(LogletId id, Params params);

 protected:
  virtual Task<StatusOr<Params>> ChooseParams(ProposeRequest request, Roll roll);
  virtual std::shared_ptr<Loglet> NewLoglet(std::shared_ptr<LogletClient> client,
                                            std::optional<Offset> end);

  env::Env& env() const { return env_; }
  rpc::Peers& peers() const { return peers_; }

 private:
  Task<std::vector<NodeId>> FindCandidates(Wanted wanted) const;
  Task<StatusOr<Rehomed>> Move(RehomeRequest request, Home home);

  env::Env& env_;
  rpc::Peers& peers_;
  const std::string name_;
  const SequencerKindOptions options_;
};

}  // namespace vlog::loglets::sequencer

#endif  // VLOG_LOGLETS_SEQUENCER_SERVER_KIND_H_

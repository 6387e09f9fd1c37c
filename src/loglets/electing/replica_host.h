// All replicas of one kind on one node, on its one journal.
#ifndef VLOG_LOGLETS_ELECTING_REPLICA_HOST_H_
#define VLOG_LOGLETS_ELECTING_REPLICA_HOST_H_

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "loglets/electing/copy_host.h"
#include "loglets/electing/replica.h"
#include "loglets/host.h"
#include "loglets/on_nodes/append_gate.h"
#include "loglets/on_nodes/feeds.h"
#include "loglets/tombstones.h"

namespace vlog::loglets::electing {

// Serves what the journal has, and what it is asked to store from now on. A replica's object is
// made when it is first asked for or contacted; one that has stored nothing is let go of again.
//
// A loglet that is not found in a journal that lost entries may have voted here: its replica counts
// as lost, unless the loglet was proposed in this very life of the node, which is after the loss.
//
// Of a sealed loglet the node may hold a copy that was filled from others: alone, or beside a
// replica that missed the end. A copy that is whole takes the replica's place.
//
// Thread rule: the Env's executor. What `context` names outlives it; Stop() is awaited before it is
// destroyed (a crash drops all of them).
class ReplicaHost final : public KindHost {
 public:
  ReplicaHost(HostContext context, ReplicaKind kind);
  ~ReplicaHost() override;

  Task<Status> Start() override;
  Task<void> Stop() override;
  Task<Status> Drop(std::string log, SegmentIndex from, SegmentIndex to) override;
  Task<Status> Forget(LogletId id) override;
  Task<Status> Vacate(LogletId id, Task<Status> release) override;
  void OnSealed(const std::string& kind, const LogletId& id, const std::string& params) override;
  // Those that the journal has.
  std::vector<HostedLoglet> Loglets() const override { return LogletsOf(""); }
  std::vector<HostedLoglet> LogletsOf(const std::string& log) const override;
  // That are in memory.
  size_t objects() const { return replicas_.size(); }
  // Of all cores. For tests; costs as much as they hold.
  void CheckInvariants() const;

 private:
  void Register(Verb verb, rpc::Handler handler);
  void Serve(Verb verb, rpc::Request in, rpc::Responder respond);
  void Route(Verb verb, const rpc::Request& in, ReplicaRequest request, rpc::Responder respond);
  Status Ready() const;
  // What is served is the copy, not a replica.
  bool IsCopy(const LogletId& id) const;
  bool HasReplica(const LogletId& id) const;
  // The status of a replica from its durable state, so that a survey need not load it.
  std::optional<ReplicaReply> StoredStatus(const LogletId& id) const;
  StatusOr<std::shared_ptr<HostedReplica>> Find(Verb verb, const ReplicaRequest& request);
  StatusOr<std::shared_ptr<HostedReplica>> Make(const ReplicaRequest& request);
  void ForgetIfEmpty(const LogletId& id);
  std::vector<std::string> StreamKeysOf(const LogletId& id) const;
  void DropDead(const std::string& log = "");  // "": of all logs

  bool Idle() const;

  HostContext context_;
  std::shared_ptr<ReplicaContext> shared_;
  std::shared_ptr<CopyHost> copies_;
  Tombstones tombstones_;
  Leaving leaving_;
  on_nodes::Feeds feeds_;
  std::vector<rpc::Method> methods_;
  uint64_t listener_ = 0;  // of the peers' health
  std::map<LogletId, std::shared_ptr<HostedReplica>> replicas_;
  bool ended_ = false;
  const std::shared_ptr<on_nodes::AppendGate> gate_ =
      std::make_shared<on_nodes::AppendGate>(context_.env.scheduler(), context_.journal);
  const std::shared_ptr<on_nodes::AppendGate> copy_gate_ = std::make_shared<on_nodes::AppendGate>(
      context_.env.scheduler(), on_nodes::AppendGate::kCopyBytes);
};

}  // namespace vlog::loglets::electing

#endif  // VLOG_LOGLETS_ELECTING_REPLICA_HOST_H_

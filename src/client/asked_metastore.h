// The metastore of a program with a certificate: nodes read and write for it.
#ifndef VLOG_CLIENT_ASKED_METASTORE_H_
#define VLOG_CLIENT_ASKED_METASTORE_H_

#include <string>
#include <vector>

#include "client/act_caller.h"
#include "metastore/paxos/cluster_metastore.h"

namespace vlog::client {

// Chains are read, and only nodes write them: Write() is kPermissionDenied.
//
// Thread rule: the caller's, which outlives it.
class AskedMetastore final : public metastore::ClusterMetastore {
 public:
  explicit AskedMetastore(env::Env& env, ActCaller& caller) : env_(env), caller_(caller) {}

  Task<StatusOr<metastore::Versioned>> Read(std::string log) override;
  Task<StatusOr<metastore::Versioned>> ReadKnown(std::string log) override;
  Task<StatusOr<Version>> Write(std::string log, std::string value, Version expected) override;
  Task<StatusOr<Version>> AwaitChange(std::string log, Version known, Instant deadline) override;
  Task<StatusOr<metastore::Versioned>> AwaitNewer(std::string log, Version known,
                                                  Instant deadline) override;
  void EndWaits(const std::string& log) override { caller_.EndReads(log); }
  Task<StatusOr<std::vector<std::string>>> List() override;
  size_t max_value_bytes() const override { return max_value_bytes_; }

  Task<StatusOr<Version>> ChangeAcceptors(std::string log, std::vector<Replica> acceptors,
                                          Version expected) override {
    return ChangeVoters(std::move(log), std::move(acceptors), expected, nullptr);
  }
  Task<StatusOr<Version>> ChangeVoters(std::string log, std::vector<Replica> acceptors,
                                       Version expected, SharedGate gate);
  Task<Status> ChangeMembers(metastore::MemberChange change) override;
  Task<Status> ChangeAccessIf(metastore::AccessChange change, metastore::Act act,
                              std::optional<uint64_t> audit) override;
  Task<Status> ChangeEngine(metastore::EngineStep step, EngineId engine) override;
  Task<StatusOr<metastore::Directory>> ReadDirectory() override;
  Task<StatusOr<std::vector<NodeId>>> NodesInService() override;
  Task<StatusOr<metastore::Anchor>> ReadAcceptors(std::string log) override;
  Task<void> Close() override;

  // OK if this node reaches the engine and could attach to it.
  Task<Status> CheckEngineOn(NodeId node, EngineId engine);

 private:
  Task<Status> RunAudited(ActCall* call);
  StatusOr<metastore::Versioned> ValueOf(StatusOr<server::ActReply> reply);

  env::Env& env_;
  ActCaller& caller_;
  size_t max_value_bytes_ = SIZE_MAX;  // until a node has told it
};

}  // namespace vlog::client

#endif  // VLOG_CLIENT_ASKED_METASTORE_H_

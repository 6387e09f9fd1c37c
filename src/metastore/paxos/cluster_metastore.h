// The metastore of a cluster, with what its operators ask beside its registers: who votes, which
// nodes are in service, who may do what. Nodes and plain clients speak to the registers themselves
// (PaxosMetastore); clients with certificates ask nodes to do it.
#ifndef VLOG_METASTORE_PAXOS_CLUSTER_METASTORE_H_
#define VLOG_METASTORE_PAXOS_CLUSTER_METASTORE_H_

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "metastore/metastore.h"
#include "metastore/paxos/acceptor_core.h"
#include "metastore/paxos/directory.h"

namespace vlog::metastore {

enum class EngineStep {
  kCheck,   // whether a node reaches the engine; changes nothing
  kAttach,  // the engine has the chains from now on
  kDetach,  // they move to the nodes
};

// A change to the whole cluster begins anew so often. Each time, another one has succeeded.
inline constexpr int kMostAuditRaces = 100;

// Thread rule: as Metastore. Close() is awaited before it is destroyed.
class ClusterMetastore : public Metastore {
 public:
  // Moves a log's register, or the directory's (kDirectoryLog), to other acceptors: a version more
  // with the same value. OK: a majority of the new ones knows it and the directory names them; the
  // former may go when all their registers have moved. kAborted: the version is not `expected`.
  // kUnavailable: no majority of the new ones answers, nothing was changed. kUnknown: may have
  // moved; call again with the version that Read() tells.
  virtual Task<StatusOr<Version>> ChangeAcceptors(std::string log, std::vector<Replica> acceptors,
                                                  Version expected) = 0;
  // Who votes on logs that are created from now on, and where nodes listen, relative to whatever
  // the directory says then, so that two operators do not undo each other's work; and which disks
  // are retired. Idempotent. kUnavailable, kUnknown: call again. kFailedPrecondition,
  // kInvalidArgument as Change(): nothing was changed.
  virtual Task<Status> ChangeMembers(MemberChange change) = 0;
  // Changes the permissions by what `plan` makes of the present ones, or returns its error. OK: no
  // earlier call can take effect any more. Other errors are those of ChangeMembers(). The audit
  // entry gets its `what` here.
  using AccessPlan = std::function<StatusOr<AccessChange>(const AccessTable&)>;
  Task<Status> PlanAccess(AccessPlan plan, Act act);
  Task<Status> ChangeAccess(AccessChange change, Act act) {
    return PlanAccess([change = std::move(change)](const AccessTable&) { return change; },
                      std::move(act));
  }
  // One attempt, which is Outdated() unless AuditVersionOf() is `audit`.
  virtual Task<Status> ChangeAccessIf(AccessChange change, Act act,
                                      std::optional<uint64_t> audit) = 0;
  // The newest value that this process knows to be in force, or to have been, without asking.
  virtual std::optional<Versioned> Cached(const std::string& /*log*/) { return std::nullopt; }
  // The directory as it is now.
  virtual Task<StatusOr<Directory>> ReadDirectory() = 0;
  // The same without a copy, for whoever asks often.
  virtual Task<StatusOr<std::shared_ptr<const Directory>>> ReadSharedDirectory() {
    StatusOr<Directory> read = co_await ReadDirectory();
    VLOG_CO_RETURN_IF_ERROR(read);
    co_return std::make_shared<const Directory>(*std::move(read));
  }
  // Idempotent; after kUnavailable or kUnknown, call again. kFailedPrecondition: what is in the
  // way. A detach ignores `engine`.
  virtual Task<Status> ChangeEngine(EngineStep /*step*/, EngineId /*engine*/) {
    co_return absl::FailedPreconditionError(
        "the node has no engine; set engine.url in its configuration and restart it");
  }
  // The nodes of its default acceptors.
  Task<StatusOr<std::vector<NodeId>>> NodesInService() override = 0;
  // The version and the acceptors of the next one; of kDirectoryLog as well.
  virtual Task<StatusOr<Anchor>> ReadAcceptors(std::string log) = 0;

  // Ends all calls, waits for what runs.
  virtual Task<void> Close() = 0;
  // Removes these names from the catalog, each if its register is still at that version, and
  // returns how many it removed. `highest`: of their segment indexes. After an error, call again.
  virtual Task<StatusOr<size_t>> Purge(std::map<std::string, Version> /*logs*/,
                                       SegmentIndex /*highest*/) {
    co_return absl::PermissionDeniedError("only a node can purge names from the log catalog");
  }
};

}  // namespace vlog::metastore

#endif  // VLOG_METASTORE_PAXOS_CLUSTER_METASTORE_H_

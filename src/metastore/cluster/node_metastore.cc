#include "metastore/cluster/node_metastore.h"

#include <set>

#include "absl/strings/str_join.h"
#include "metastore/cluster/routed_metastore.h"
#include "metastore/engine/engine_metastore.h"
#include "metastore/paxos/access_plans.h"

namespace vlog::metastore {
namespace {

constexpr int kMoveAttempts = 20;
constexpr size_t kMostLogsNamed = 20;

Status StillUsed(std::vector<std::string> logs) {
  std::string more;
  if (logs.size() > kMostLogsNamed)
    more = absl::StrCat(" and ", logs.size() - kMostLogsNamed, " more");
  logs.resize(std::min(logs.size(), kMostLogsNamed));
  return absl::FailedPreconditionError(absl::StrCat(
      "these logs still have segments on the engine: ", absl::StrJoin(logs, ", "), more));
}

class AttachedMetastore final : public RoutedMetastore {
 public:
  AttachedMetastore(env::Env& env, rpc::Peers& peers, const PaxosMetastoreOptions& options,
                    const NodeEngine& node)
      : paxos_(std::make_unique<PaxosMetastore>(env, peers, options)),
        cluster_(options.cluster),
        node_(node),
        engine_(*node.chains) {}

  void EndWaits(const std::string& log) override {
    RoutedMetastore::EndWaits(log);
    paxos_->EndWaits(log);
    engine_.EndWaits(log);
  }
  Task<StatusOr<std::vector<std::string>>> List() override {
    StatusOr<std::shared_ptr<const Directory>> directory = co_await ReadSharedDirectory();
    VLOG_CO_RETURN_IF_ERROR(directory);
    StatusOr<std::vector<std::string>> on_engine = std::vector<std::string>();
    if ((*directory)->engine != EngineId()) {
      engine_.Expect((*directory)->engine);
      on_engine = co_await engine_.Names();
    }
    VLOG_CO_RETURN_IF_ERROR(on_engine);
    std::set<std::string> names(on_engine->begin(), on_engine->end());
    for (const auto& [log, anchor] : (*directory)->logs) names.insert(log);
    co_return std::vector<std::string>(names.begin(), names.end());
  }
  std::string names_log() const override { return attached() ? "" : paxos_->names_log(); }
  size_t known_logs() const override { return attached() ? SIZE_MAX : paxos_->known_logs(); }
  size_t max_value_bytes() const override {
    return attached() ? engine_.max_value_bytes() : paxos_->max_value_bytes();
  }

  Task<Status> ChangeEngine(EngineStep step, EngineId id) override {
    if (step == EngineStep::kDetach) return Detach();
    return step == EngineStep::kAttach ? Attach(id) : Check(id);
  }
  Task<void> Close() override { return paxos_->Close(); }

 private:
  bool attached() const { return paxos_->engine() != EngineId(); }

  ClusterMetastore& Cluster() override { return *paxos_; }
  Metastore& First() const override { return *paxos_; }
  void Served(Metastore* by, const std::string& log) override {
    if (by == paxos_.get()) engine_.Leave(log);
  }
  Task<StatusOr<Metastore*>> Next(Metastore* refused, std::string log, bool writes) override {
    if (refused == paxos_.get()) {
      if (!attached()) co_return paxos_.get();
      engine_.Expect(paxos_->engine());
      co_return &engine_;
    }
    StatusOr<EngineMetastore::Register> found = co_await engine_.ReadRegister(log);
    VLOG_CO_RETURN_IF_ERROR(found);
    bool absent = found->chain.version == Version();
    if (!absent && !found->moved_to) co_return &engine_;  // created just before the root was closed
    if (absent && !writes) co_return absl::NotFoundError("there is no log '" + log + "'");
    Status adopted = co_await Adopt(log, *std::move(found));
    VLOG_CO_RETURN_IF_ERROR(adopted);
    co_return paxos_.get();
  }

  // Every node derives the same value from what the engine has decided.
  Task<Status> Adopt(std::string log, EngineMetastore::Register found) {
    std::optional<Chosen> last;
    if (found.moved_to) {
      Decoder in(*found.moved_to);
      std::vector<Replica> acceptors = GetReplicas(in);
      if (!in.done() || !NormalizeAcceptors(&acceptors).ok()) {
        co_return absl::DataLossError(
            "cannot find the log's metastore voters: the engine holds a malformed key moved/" +
            log);
      }
      last = {found.chain.version, NextValue(Bootstrap(acceptors), ProposalId(engine_.id().value()),
                                             std::move(found.chain.value))};
    }
    co_return co_await paxos_->Adopt(std::move(log), std::move(last));
  }

  Status CheckFree(const engine::Root& root) const {
    if (root.closed)
      return absl::FailedPreconditionError(
          "this engine prefix was permanently detached from its cluster by 'vlog engine detach'");
    if (root.cluster == ClusterId() || root.cluster == cluster_) return absl::OkStatus();
    return absl::FailedPreconditionError(
        absl::StrFormat("the engine is attached to another cluster, %016x", root.cluster.value()));
  }

  Task<Status> Check(EngineId id) {
    StatusOr<engine::Root> root = co_await engine::ReadRoot(&engine_.engine());
    if (absl::IsNotFound(root.status()) || (root.ok() && root->id != id)) {
      co_return absl::FailedPreconditionError(
          "the node's engine.url names another engine or prefix than the one in the request");
    }
    VLOG_CO_RETURN_IF_ERROR(root);
    StatusOr<std::shared_ptr<const Directory>> directory = co_await ReadSharedDirectory();
    VLOG_CO_RETURN_IF_ERROR(directory);
    // The directory is written first, so these are other nodes than the ones that were attached.
    if (root->cluster == cluster_ && !root->closed && (*directory)->engine != id) {
      co_return absl::FailedPreconditionError(
          "the engine is attached to an earlier cluster with this ID, not to these nodes");
    }
    co_return CheckFree(*root);
  }

  Task<Status> Attach(EngineId id) {
    Status done = co_await Check(id);
    if (done.ok()) done = co_await paxos_->SetEngine(id);
    VLOG_CO_RETURN_IF_ERROR(done);
    std::function<Status(engine::Root&)> claim = [this](engine::Root& root) {
      Status free = CheckFree(root);
      root.cluster = cluster_;
      root.seeds = node_.addresses();
      return free;
    };
    // The write also stops a detach that began earlier: see CloseRoot().
    done = co_await engine::ChangeRoot(&engine_.engine(), id, std::move(claim), /*always=*/true);
    co_return done;
  }

  // An attach writes its audit entry and then the root. This reads them in the opposite order, and
  // closes only the root that it has read, so it never follows a later attach that has succeeded.
  Task<Status> CloseRoot(EngineId id) {
    Status closed;
    for (int attempt = 0; attempt < kMoveAttempts; ++attempt) {
      const StatusOr<engine::Root> seen = co_await engine::ReadRoot(&engine_.engine());
      VLOG_CO_RETURN_IF_ERROR(seen);
      StatusOr<std::shared_ptr<const Directory>> directory = co_await ReadSharedDirectory();
      VLOG_CO_RETURN_IF_ERROR(directory);
      const Status wanted = CheckEngineAct((*directory)->access, kDetachAct);
      if (!seen->closed && !wanted.ok()) co_return wanted;
      std::function<Status(engine::Root&)> close = [version = seen->version](engine::Root& root) {
        if (std::exchange(root.closed, true) || root.version == version) return absl::OkStatus();
        return absl::AbortedError("the engine's root key keeps changing; try again");
      };
      closed = co_await engine::ChangeRoot(&engine_.engine(), id, std::move(close));
      if (!absl::IsAborted(closed)) break;
    }
    co_return closed;
  }

  Task<Status> CheckUnused() {
    StatusOr<std::vector<std::string>> logs = co_await engine_.Names();
    VLOG_CO_RETURN_IF_ERROR(logs);
    std::vector<std::string> used;
    for (const std::string& log : *logs) {
      StatusOr<EngineMetastore::Register> found = co_await engine_.ReadRegister(log);
      VLOG_CO_RETURN_IF_ERROR(found);
      if (node_.uses_engine(found->chain.value)) used.push_back(log);
    }
    co_return used.empty() ? absl::OkStatus() : StillUsed(std::move(used));
  }

  Task<Status> MoveLog(std::string log) {
    for (int attempt = 0; attempt < kMoveAttempts; ++attempt) {
      StatusOr<EngineMetastore::Register> found = co_await engine_.ReadRegister(log);
      VLOG_CO_RETURN_IF_ERROR(found);
      if (found->moved_to) co_return co_await Adopt(log, *std::move(found));
      if (node_.uses_engine(found->chain.value)) co_return StillUsed({log});
      StatusOr<std::shared_ptr<const Directory>> directory = co_await ReadSharedDirectory();
      VLOG_CO_RETURN_IF_ERROR(directory);
      std::string to;
      PutReplicas(&to, (*directory)->default_acceptors);
      Status moved = co_await engine_.Move(log, std::move(found->chain), std::move(to));
      if (!moved.ok() && !absl::IsAborted(moved) && !absl::IsUnknown(moved)) co_return moved;
    }
    co_return absl::UnavailableError(
        "the chain of '" + log +
        "' could not be moved from the engine, because it keeps changing; try again");
  }

  Task<Status> Detach() {
    StatusOr<std::shared_ptr<const Directory>> directory = co_await ReadSharedDirectory();
    if (!directory.ok() || (*directory)->engine == EngineId()) co_return directory.status();
    const Status wanted = CheckEngineAct((*directory)->access, kDetachAct);
    VLOG_CO_RETURN_IF_ERROR(wanted);
    const EngineId id = (*directory)->engine;
    StatusOr<engine::Root> root = co_await engine::ReadRoot(&engine_.engine());
    bool same = root.ok() && root->id == id;
    if (same && root->cluster != ClusterId() && root->cluster != cluster_) {
      // Another cluster has won a race of two attaches, so this one has never used the engine.
      co_return co_await paxos_->ClearEngine(id, std::vector<std::string>());
    }
    engine_.Expect(id);
    Status done = co_await CheckUnused();
    if (done.ok()) done = co_await CloseRoot(id);
    VLOG_CO_RETURN_IF_ERROR(done);
    StatusOr<std::vector<std::string>> logs = co_await engine_.Names();  // final now
    VLOG_CO_RETURN_IF_ERROR(logs);
    for (const std::string& log : *logs) {
      if ((*directory)->logs.contains(log)) continue;
      done = co_await MoveLog(log);
      VLOG_CO_RETURN_IF_ERROR(done);
    }
    co_return co_await paxos_->ClearEngine(id, *std::move(logs));
  }

  const std::unique_ptr<PaxosMetastore> paxos_;
  const ClusterId cluster_;
  const NodeEngine& node_;
  EngineMetastore& engine_;
};

}  // namespace

std::unique_ptr<ClusterMetastore> NewClusterMetastore(env::Env& env, rpc::Peers& peers,
                                                      ClusterMetastoreOptions options,
                                                      const NodeEngine* engine) {
  if (engine == nullptr) return std::make_unique<PaxosMetastore>(env, peers, std::move(options));
  return std::make_unique<AttachedMetastore>(env, peers, options, *engine);
}

}  // namespace vlog::metastore

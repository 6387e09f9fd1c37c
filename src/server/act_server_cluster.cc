// The admin requests that concern the whole cluster: the log catalog, members, the engine and
// access rules.
#include "metastore/paxos/acceptor_core.h"
#include "metastore/paxos/access_plans.h"
#include "server/act_rights.h"
#include "server/act_server.h"
#include "virtuallog/log_names.h"

namespace vlog::server {

using metastore::Directory;
using rpc::Right;
using What = ActRequest::What;

namespace {

// It votes on the log's next chain, and has accepted nothing since the deletion.
bool HoldsDeletion(const metastore::AcceptorCore& acceptor, const std::string& log) {
  if (!acceptor.votes() || !acceptor.open_slot(log).accepted.none()) return false;
  StatusOr<metastore::RegisterValue> value =
      metastore::DecodeRegisterValue(acceptor.chosen(log).view());
  return value.ok() && std::ranges::count(value->acceptors, acceptor.record().self) > 0 &&
         virtuallog::IsDeleted(value->user);
}

}  // namespace

// kLook answers in the header, which holds too few names. kDo answers with lines in the payload,
// and kDelete with those of the logs that are deleted as far as this node knows.
Task<StatusOr<ActReply>> ActServer::ListLogs(rpc::Request request, ActRequest act) {
  StatusOr<std::vector<std::string>> logs = co_await store_->List();
  VLOG_CO_RETURN_IF_ERROR(logs);
  ActReply reply;
  for (std::string& log : *logs) {
    if (!MayLook(request, log).ok()) continue;
    if (act.what == What::kLook) {
      reply.names.push_back(std::move(log));
    } else if (act.what != What::kDelete ||
               (options_.acceptor != nullptr && HoldsDeletion(*options_.acceptor, log))) {
      reply.value += log + "\n";
    }
  }
  co_return std::move(reply);
}

Task<StatusOr<ActReply>> ActServer::Purge(std::vector<std::string> logs) {
  std::map<std::string, Version> versions;
  SegmentIndex highest;
  for (const std::string& log : logs) {
    StatusOr<metastore::Versioned> read = co_await store_->Read(log);
    if (absl::IsNotFound(read.status())) read = metastore::Versioned();
    VLOG_CO_RETURN_IF_ERROR(read);
    StatusOr<virtuallog::Chain> chain = virtuallog::Chain::Decode(read->value);
    if (chain.ok() ? !chain->deleted() : !read->value.empty()) continue;
    if (chain.ok()) highest = std::max(highest, chain->last().index);
    versions[log] = read->version;
  }
  StatusOr<size_t> removed = co_await store_->Purge(std::move(versions), highest);
  VLOG_CO_RETURN_IF_ERROR(removed);
  ActReply reply;
  reply.done = true;
  reply.lsn = Lsn(*removed);
  co_return std::move(reply);
}

ActServer::Answer ActServer::ReadCatalog(rpc::Request request) {
  StatusOr<std::shared_ptr<const Directory>> read = co_await store_->ReadSharedDirectory();
  VLOG_CO_RETURN_IF_ERROR(read);
  ActReply reply;
  reply.value = metastore::EncodeDirectory(VisibleTo(request, **read));
  co_return std::move(reply);
}

ActServer::Answer ActServer::ReadVoters(ActRequest act) {
  StatusOr<metastore::Anchor> anchor = co_await store_->ReadAcceptors(act.log);
  VLOG_CO_RETURN_IF_ERROR(anchor);
  ActReply reply;
  reply.version = anchor->version;
  reply.acceptors = std::move(anchor->acceptors);
  co_return std::move(reply);
}

ActServer::Answer ActServer::ChangeVoters(ActRequest act) {
  StatusOr<Version> changed =
      co_await store_->ChangeAcceptors(act.log, std::move(act.acceptors), act.version);
  VLOG_CO_RETURN_IF_ERROR(changed);
  ActReply reply;
  reply.version = *changed;
  co_return std::move(reply);
}

ActServer::Answer ActServer::ChangeMembers(rpc::Request request, ActRequest act) {
  act.members.act = NewAct(request, metastore::ToString(act.members), std::move(act.reason));
  act.members.condition = act.condition;
  Status changed = co_await store_->ChangeMembers(std::move(act.members));
  VLOG_CO_RETURN_IF_ERROR(changed);
  co_return ActReply();
}

ActServer::Answer ActServer::ChangeEngine(rpc::Request request, metastore::EngineStep step,
                                          ActRequest act) {
  Status done;
  if (step != metastore::EngineStep::kCheck && options_.engine != nullptr) {
    // The steps are not one write, so an audit entry puts the request in order with the others.
    const bool attaches = step == metastore::EngineStep::kAttach;
    metastore::MemberChange entry;
    entry.act = NewAct(request, attaches ? metastore::kAttachAct : metastore::kDetachAct, "");
    entry.condition = act.condition;
    done = co_await store_->ChangeMembers(std::move(entry));
  }
  if (done.ok()) done = co_await store_->ChangeEngine(step, EngineId(act.version.value()));
  VLOG_CO_RETURN_IF_ERROR(done);
  co_return ActReply();
}

Task<Status> ActServer::GrantToMember(std::string client) {
  if (peers_ == nullptr || stopping_) co_return absl::UnavailableError("the node does not serve");
  if (store_ == nullptr) Open();
  const NodeId self = peers_->identity().node;
  metastore::Act record{env_.WallNow(), absl::StrCat("node/", self.value()), self, "",
                        metastore::kMemberGrantReason};
  metastore::ClusterMetastore::AccessPlan plan = [client](const metastore::AccessTable& now) {
    return metastore::PlanMemberGrant(now, client);
  };
  ++running_;
  const Status granted = co_await store_->PlanAccess(std::move(plan), std::move(record));
  --running_;
  idle_.NotifyAll();
  co_return absl::IsAlreadyExists(granted) ? absl::OkStatus() : granted;
}

ActServer::Answer ActServer::ChangeAccess(rpc::Request request, ActRequest act) {
  metastore::Act record = NewAct(request, metastore::ToString(act.access), std::move(act.reason));
  Status changed = co_await store_->ChangeAccessIf(std::move(act.access), std::move(record),
                                                   act.condition.audit);
  VLOG_CO_RETURN_IF_ERROR(changed);
  co_return ActReply();
}

ActServer::Answer ActServer::ReadAccess(rpc::Request request) {
  StatusOr<std::shared_ptr<const Directory>> read = co_await store_->ReadSharedDirectory();
  VLOG_CO_RETURN_IF_ERROR(read);
  // A caller that has asked all nodes can then rely on a change that it has made.
  const Instant until = env_.scheduler().Now() + std::chrono::seconds(1);
  for (Status waited; waited.ok() && following_ && !stopping_ &&
                      (directory_ == nullptr || directory_->access != (*read)->access);)
    waited = co_await followed_.Wait(until);
  ActReply reply;
  metastore::PutAccessTable(&reply.value, VisibleTo(request, (*read)->access));
  bool operates = request.Check(Right::kOperate, rpc::kCluster).ok();
  if (operates && options_.connected) reply.names = options_.connected();
  co_return std::move(reply);
}

}  // namespace vlog::server

#include "client/asked_metastore.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_split.h"
#include "client/cluster_view.h"
#include "env/retry.h"

namespace vlog::client {
namespace {

using server::ActReply;
using server::ActRequest;

// A node that is silent for so long is not waited for where another one can answer.
constexpr Duration kNodeAnswers = std::chrono::seconds(2);
// Longer waits are made of several.
constexpr Duration kLongestWait = std::chrono::seconds(50);

ActCall MetastoreCallOf(rpc::Method method, std::string log, ActRequest::What what) {
  ActCall call;
  call.method = method;
  call.request.log = std::move(log);
  call.request.what = what;
  return call;
}

ActCall ReadOf(std::string log) {
  ActCall call = MetastoreCallOf(server::kReadChainMethod, std::move(log), ActRequest::What::kLook);
  call.node_patience = kNodeAnswers;
  return call;
}

ActCall EngineCallOf(metastore::EngineStep step, EngineId engine) {
  ActCall call = MetastoreCallOf(server::kEngineMethod, std::string(), ActRequest::What::kDo);
  if (step == metastore::EngineStep::kCheck) call.request.what = ActRequest::What::kLook;
  if (step == metastore::EngineStep::kDetach) {
    call.request.what = ActRequest::What::kDelete;
    call.patience = call.node_patience = std::chrono::minutes(10);  // for thousands of logs
  }
  call.request.version = Version(engine.value());
  return call;
}

}  // namespace

StatusOr<metastore::Versioned> AskedMetastore::ValueOf(StatusOr<ActReply> reply) {
  VLOG_RETURN_IF_ERROR(reply);
  if (reply->max_chain_bytes > 0) max_value_bytes_ = reply->max_chain_bytes;
  if (reply->done) return metastore::PurgedBelow(absl::NotFoundError(reply->text), reply->version);
  metastore::Versioned read;
  read.version = reply->version;
  read.value = std::move(reply->value);
  read.may_be_old = reply->may_be_old;
  return read;
}

Task<StatusOr<metastore::Versioned>> AskedMetastore::Read(std::string log) {
  ActCall call = ReadOf(std::move(log));
  co_return ValueOf(co_await caller_.Run(std::move(call)));
}

Task<StatusOr<metastore::Versioned>> AskedMetastore::ReadKnown(std::string log) {
  ActCall call = ReadOf(std::move(log));
  call.request.may_be_old = true;
  co_return ValueOf(co_await caller_.Run(std::move(call)));
}

Task<StatusOr<Version>> AskedMetastore::Write(std::string log, std::string, Version) {
  co_return absl::PermissionDeniedError("only nodes may write the chain of '" + log + "'");
}

Task<StatusOr<Version>> AskedMetastore::AwaitChange(std::string log, Version known,
                                                    Instant deadline) {
  StatusOr<metastore::Versioned> newer = co_await AwaitNewer(std::move(log), known, deadline);
  VLOG_CO_RETURN_IF_ERROR(newer);
  co_return newer->version;
}

Task<StatusOr<metastore::Versioned>> AskedMetastore::AwaitNewer(std::string log, Version known,
                                                                Instant deadline) {
  ActCall call = ReadOf(std::move(log));
  call.request.version = known;
  Duration left = deadline - env_.scheduler().Now();
  call.request.wait = std::clamp<Duration>(left, std::chrono::milliseconds(1), kLongestWait);
  call.node_patience = call.request.wait + kNodeAnswers;
  call.patience = call.node_patience + kNodeAnswers;
  co_return ValueOf(co_await caller_.Run(std::move(call)));
}

Task<StatusOr<std::vector<std::string>>> AskedMetastore::List() {
  ActCall call = MetastoreCallOf(server::kListLogsMethod, std::string(), ActRequest::What::kDo);
  StatusOr<ActReply> reply = co_await caller_.Run(std::move(call));
  VLOG_CO_RETURN_IF_ERROR(reply);
  for (auto name : absl::StrSplit(reply->value, '\n', absl::SkipEmpty()))
    reply->names.emplace_back(name);
  co_return std::move(reply->names);
}

Task<StatusOr<Version>> AskedMetastore::ChangeVoters(std::string log,
                                                     std::vector<Replica> acceptors,
                                                     Version expected, SharedGate gate) {
  ActCall call = MetastoreCallOf(server::kMembersActMethod, std::move(log),
                                 ActRequest::What::kChangeAcceptors);
  call.request.acceptors = std::move(acceptors);
  call.request.version = expected;
  call.request.condition.gate = std::move(gate);
  StatusOr<ActReply> reply = co_await caller_.Run(std::move(call));
  VLOG_CO_RETURN_IF_ERROR(reply);
  co_return reply->version;
}

// Sends a change to the whole cluster under the present versions, until they hold.
Task<Status> AskedMetastore::RunAudited(ActCall* call) {
  Condition& condition = call->request.condition;
  Status changed = Outdated("the log catalog");
  for (int races = 0; races < metastore::kMostAuditRaces && HasCause(changed, kCauseOutdated);
       ++races) {
    const StatusOr<metastore::Anchor> catalog = co_await ReadAcceptors(metastore::kDirectoryLog);
    VLOG_CO_RETURN_IF_ERROR(catalog);
    const StatusOr<metastore::Directory> now = co_await ReadDirectory();
    VLOG_CO_RETURN_IF_ERROR(now);
    condition.version = catalog->version.value();
    condition.audit = AuditVersionOf(now->access);
    changed = (co_await caller_.Run(*call)).status();
  }
  co_return changed;
}

Task<Status> AskedMetastore::ChangeMembers(metastore::MemberChange change) {
  ActCall call = MetastoreCallOf(server::kMembersActMethod, std::string(), ActRequest::What::kDo);
  if (change.act) call.request.reason = std::move(change.act->why);
  call.request.members = change;
  call.request.condition.gate = change.condition.gate;
  const Status changed = co_await RunAudited(&call);
  if (!absl::IsUnknown(changed) || HasCause(changed, kCauseUnrepeatable)) co_return changed;
  // The lost copy can no longer apply if the version has changed.
  const StatusOr<metastore::Directory> now = co_await ReadDirectory();
  if (!now.ok() || AuditVersionOf(now->access) == call.request.condition.audit) co_return changed;
  change.expected.clear();
  const StatusOr<metastore::Directory> wanted = metastore::Change(*now, change);
  co_return wanted.ok() && *wanted == *now ? absl::OkStatus() : changed;
}

// Who did it the node writes, from the certificate.
Task<Status> AskedMetastore::ChangeAccessIf(metastore::AccessChange change, metastore::Act act,
                                            std::optional<uint64_t> audit) {
  ActCall call = MetastoreCallOf(server::kAccessMethod, std::string(), ActRequest::What::kDo);
  call.request.access = std::move(change);
  call.request.reason = std::move(act.why);
  call.request.condition.audit = audit;
  StatusOr<ActReply> reply = co_await caller_.Run(std::move(call));
  co_return reply.status();
}

Task<Status> AskedMetastore::ChangeEngine(metastore::EngineStep step, EngineId engine) {
  ActCall call = EngineCallOf(step, engine);
  if (step != metastore::EngineStep::kCheck) co_return co_await RunAudited(&call);
  co_return (co_await caller_.Run(std::move(call))).status();
}

Task<Status> AskedMetastore::CheckEngineOn(NodeId node, EngineId engine) {
  ActCall call = EngineCallOf(metastore::EngineStep::kCheck, engine);
  call.only = node;
  StatusOr<ActReply> reply = co_await caller_.Run(std::move(call));
  co_return reply.status();
}

Task<StatusOr<metastore::Directory>> AskedMetastore::ReadDirectory() {
  ActCall call = MetastoreCallOf(server::kMembersActMethod, std::string(), ActRequest::What::kLook);
  StatusOr<ActReply> reply = co_await caller_.Run(std::move(call));
  VLOG_CO_RETURN_IF_ERROR(reply);
  co_return metastore::DecodeDirectory(reply->value, {});
}

Task<StatusOr<std::vector<NodeId>>> AskedMetastore::NodesInService() {
  StatusOr<metastore::Directory> directory = co_await ReadDirectory();
  VLOG_CO_RETURN_IF_ERROR(directory);
  co_return NodesOf(directory->default_acceptors);
}

Task<StatusOr<metastore::Anchor>> AskedMetastore::ReadAcceptors(std::string log) {
  ActCall call =
      MetastoreCallOf(server::kMembersActMethod, std::move(log), ActRequest::What::kAcceptors);
  StatusOr<ActReply> reply = co_await caller_.Run(std::move(call));
  VLOG_CO_RETURN_IF_ERROR(reply);
  metastore::Anchor anchor;
  anchor.version = reply->version;
  anchor.acceptors = std::move(reply->acceptors);
  co_return std::move(anchor);
}

Task<void> AskedMetastore::Close() {
  caller_.Close();
  co_return;
}

}  // namespace vlog::client

#include "client/access.h"

#include <utility>

#include "admin/act_wire.h"
#include "client/cluster.h"
#include "env/trust.h"

namespace vlog::client {
namespace {

constexpr Duration kAnswer = std::chrono::seconds(2);

// A node that is silent has no clients.
Task<void> AskClients(Cluster& cluster, NodeId node, std::set<std::string>* clients) {
  server::ActRequest request;
  request.what = server::ActRequest::What::kLook;
  rpc::Message message = server::Encode(request);
  Instant deadline =
      cluster.env().scheduler().Now() + cluster.nodes().peers().round_trip().Nested(kAnswer);
  rpc::Call call(server::kAccessMethod, std::move(message.header), rpc::Payload(), deadline);
  StatusOr<rpc::Reply> reply = co_await cluster.nodes().peers().Beside(node)->Run(std::move(call));
  if (!reply.ok()) co_return;
  StatusOr<server::ActReply> told = server::DecodeActReply(*reply);
  if (told.ok()) clients->insert(told->names.begin(), told->names.end());
}

}  // namespace

Status CheckOwnRight(Cluster& cluster, const metastore::AccessTable& table, rpc::Right right,
                     const std::string& log, const std::string& needed_for) {
  std::shared_ptr<const env::Certificate> own = cluster.env().network().certificate();
  if (own == nullptr || own->kind != env::PeerKind::kClient) return absl::OkStatus();
  if (metastore::FindRule(table, env::NameOf(*own), right, log) != nullptr) return absl::OkStatus();
  std::string grant = absl::StrCat(ToString(right), log == rpc::kAllLogs ? " '*'" : "");
  return absl::PermissionDeniedError(
      absl::StrCat(env::NameOf(*own), " may not see ", needed_for,
                   "; use an operator's certificate, or grant it with: vlog access allow ",
                   own->name, " ", grant));
}

Task<StatusOr<AccessView>> LookAtAccess(Cluster& cluster) {
  AccessView view;
  StatusOr<metastore::Directory> directory = co_await cluster.metastore().ReadDirectory();
  VLOG_CO_RETURN_IF_ERROR(directory);
  view.table = std::move(directory->access);
  StatusOr<std::vector<std::string>> logs = co_await cluster.Logs();
  VLOG_CO_RETURN_IF_ERROR(logs);
  view.logs = *std::move(logs);
  co_return std::move(view);
}

Task<std::set<std::string>> AskNodesForClients(Cluster* cluster) {
  std::set<std::string> clients;
  async::TaskGroup asking(cluster->env().scheduler());
  for (const auto& [node, member] : cluster->members().nodes) {
    asking.Spawn(AskClients(*cluster, node, &clients));
  }
  co_await asking.Join();
  co_return clients;
}

}  // namespace vlog::client

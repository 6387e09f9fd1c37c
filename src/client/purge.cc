#include "client/purge.h"

#include <set>

#include "absl/strings/str_cat.h"
#include "client/act_caller.h"
#include "client/cluster.h"
#include "client/cluster_view.h"

namespace vlog::client {
namespace {

constexpr size_t kNamesPerRequest = 200;

// Only the chain of a deleted log tells a node to delete its replicas.
StatusOr<std::set<std::string>> LogsWithReplicas(const ClusterView& view) {
  std::set<std::string> logs;
  for (const auto& [number, node] : view.nodes) {
    if (!node.serves() || node.status.loglets.size() < node.status.loglet_count)
      return absl::UnavailableError(absl::StrCat(
          "nothing was purged, because node ", number.value(),
          node.serves() ? " did not list all its replicas; trim the logs, and try again"
                        : " is down; start or remove it"));
    for (const server::LogletStatus& each : node.status.loglets) {
      if (each.loglet.tail > Offset()) logs.insert(each.loglet.id.log);
    }
  }
  return logs;
}

}  // namespace

Task<StatusOr<PurgeResult>> Purge(Cluster* cluster, bool dry_run, Progress tell) {
  LookOptions options;
  const ClusterView view = co_await Look(*cluster, options);
  VLOG_CO_RETURN_IF_ERROR(view.metastore);
  VLOG_CO_RETURN_IF_ERROR(view.whole);
  StatusOr<std::set<std::string>> held = LogsWithReplicas(view);
  VLOG_CO_RETURN_IF_ERROR(held);
  std::vector<std::string> names;
  names.reserve(view.unfinished.size());
  for (const LogView& log : view.unfinished) names.push_back(log.name);
  PurgeResult result;
  result.held =
      std::erase_if(names, [&held](const std::string& name) { return held->contains(name); });
  for (const UnreadableLog& log : view.unreadable) {
    if (metastore::IsPurged(log.why)) names.push_back(log.name);
  }
  const size_t all = names.size();
  if (dry_run) result.purged = all;
  for (size_t i = 0; dry_run && tell && i < all; ++i) tell(names[i]);
  while (!dry_run && !names.empty()) {
    ActCall call;
    call.method = server::kMembersActMethod;
    call.request.what = server::ActRequest::What::kDelete;
    call.patience = call.node_patience = std::chrono::minutes(2);
    for (; !names.empty() && call.request.logs.size() < kNamesPerRequest; names.pop_back())
      call.request.logs.push_back(std::move(names.back()));
    StatusOr<server::ActReply> reply = co_await cluster->caller().Run(std::move(call));
    VLOG_CO_RETURN_IF_ERROR(reply);
    result.purged += reply->lsn.value();
    if (tell && !names.empty())
      tell(absl::StrCat("purged ", result.purged, " of ", all, " names of deleted logs"));
  }
  co_return result;
}

}  // namespace vlog::client

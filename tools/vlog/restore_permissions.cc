#include "restore_permissions.h"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "client/access.h"
#include "exit_code.h"
#include "metastore/paxos/access_plans.h"

namespace vlog::cli {
namespace {

using metastore::AccessChange;
using metastore::AccessTable;

struct ArchivedAccess {
  std::map<std::string, metastore::Revoked> revoked;  // of all tables, by serial
  std::optional<AccessTable> list;                    // the newest
  Status unclear;                                     // why that one may not be the right one
  Status unread;                                      // why revocations may be missing
};

// Before version 0.1.10, a cluster with only the default entry saved no list.
StatusOr<AccessTable> DecodeArchivedAccess(const StoredTable& table) {
  if (!table.range.problem.empty()) return absl::UnavailableError(table.range.problem);
  if (table.origin.access.empty()) return AccessTable{metastore::FirstRules()};
  Decoder in(table.origin.access);
  AccessTable saved = metastore::GetAccessTable(in);
  if (in.done()) return saved;
  return absl::InvalidArgumentError("they have a newer format; upgrade this program");
}

ArchivedAccess CollectAccess(std::vector<StoredTable> tables, const std::string& writer) {
  std::ranges::sort(tables, std::greater(), [](const auto& each) { return each.origin.access_at; });
  ArchivedAccess archived;
  std::set<std::string> writers;
  for (const StoredTable& table : tables) {
    const StatusOr<AccessTable> saved = DecodeArchivedAccess(table);
    archived.unread.Update(Annotate(saved.status(), "the archived permissions cannot be read"));
    if (!saved.ok() || table.origin.access_at == WallTime()) continue;
    for (const metastore::Revoked& each : saved->revoked)
      archived.revoked.emplace(each.serial, each);
    if (!writer.empty() && table.origin.writer != writer) continue;
    if (!archived.list) archived.list = *saved;
    const bool is_newest_of_writer = writers.insert(table.origin.writer).second;
    if (is_newest_of_writer &&
        (saved->rules != archived.list->rules || saved->rates != archived.list->rates)) {
      archived.unclear = absl::InvalidArgumentError(
          "the archive tables have the permissions of several clusters; choose one with --writer");
    }
  }
  return archived;
}

bool ChangesList(const AccessChange& change) {
  return !change.allow.empty() || !change.remove.empty() || !change.rates.empty();
}

StatusOr<AccessChange> PlanPermissions(const ArchivedAccess& archived,
                                       const RestoreArguments& arguments, const AccessTable& now) {
  AccessChange change;
  if (arguments.all && arguments.permissions != "current" && archived.list)
    change = metastore::PlanRestore(now, *archived.list);
  if (ChangesList(change) && arguments.permissions.empty() && metastore::IsSetByOperator(now)) {
    return absl::InvalidArgumentError(
        "nothing was restored, because an operator has changed this cluster's ACL and the archived "
        "one differs. Add --permissions current to keep it, or --permissions archived to " +
        metastore::ToString(change));
  }
  for (const auto& [serial, each] : archived.revoked) {
    if (std::ranges::count(now.revoked, serial, &metastore::Revoked::serial) == 0)
      change.revoke.push_back(each);
  }
  return change;
}

}  // namespace

Task<Status> RestorePermissions(client::Cluster* cluster, virtuallog::KeepService* service,
                                RestoreArguments arguments, std::vector<StoredTable> tables) {
  virtuallog::KeepRequest request;
  request.archive.store = arguments.request.archive.store;
  request.force = true;
  std::vector<StoredTable*> described;
  described.reserve(tables.size());
  for (StoredTable& table : tables) described.push_back(&table);
  env::Env& env = cluster->env();
  co_await DescribeTables(&env.scheduler(), service, request, described);
  const ArchivedAccess archived = CollectAccess(std::move(tables), arguments.writer);
  if (arguments.all && arguments.permissions != "current") {
    const Status& doubt = archived.unread.ok() ? archived.unclear : archived.unread;
    if (!doubt.ok()) {
      co_return Status(doubt.code(),
                       Message(doubt) + ", or keep this cluster's with --permissions current");
    }
    if (!archived.list)
      Say("the archive tables have no ACL of another cluster; 'vlog access list' shows this "
          "cluster's");
  }
  if (!archived.unread.ok()) Say("repeat earlier revocations, because " + Message(archived.unread));
  if ((!archived.list || !arguments.all) && archived.revoked.empty()) co_return absl::OkStatus();
  StatusOr<AccessChange> change;
  metastore::ClusterMetastore::AccessPlan plan = [&](const AccessTable& now) {
    return change = PlanPermissions(archived, arguments, now);
  };
  metastore::Act act{env.WallNow(), env.ProcessName(), NodeId(), "", "vlog restore"};
  const Status changed = co_await cluster->metastore().PlanAccess(std::move(plan), std::move(act));
  VLOG_CO_RETURN_IF_ERROR(changed);
  if (!ChangesList(*change) && change->revoke.empty()) co_return changed;
  co_await client::AskNodesForClients(cluster);
  Say(absl::StrCat("restored the ", ChangesList(*change) ? "permissions and " : "",
                   "revocations; 'vlog access list' shows them"));
  if (!change->remove.empty()) {
    Say("the archived ACL lacks entries of this cluster, so the restore had to " +
        metastore::ToString(AccessChange{.remove = change->remove}));
  }
  co_return changed;
}

}  // namespace vlog::cli

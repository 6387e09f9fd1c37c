#include "metastore/paxos/cluster_metastore.h"

#include "env/retry.h"

namespace vlog::metastore {

Task<Status> ClusterMetastore::PlanAccess(AccessPlan plan, Act act) {
  Status changed = Outdated("the ACL");
  for (int races = 0; races < kMostAuditRaces && HasCause(changed, kCauseOutdated); ++races) {
    const StatusOr<std::shared_ptr<const Directory>> now = co_await ReadSharedDirectory();
    if (env::IsTransient(now.status())) co_return absl::UnavailableError(Message(now.status()));
    VLOG_CO_RETURN_IF_ERROR(now);
    StatusOr<AccessChange> change = plan((*now)->access);
    VLOG_CO_RETURN_IF_ERROR(change);
    act.what = ToString(*change);
    const std::optional<uint64_t> audit = AuditVersionOf((*now)->access);
    changed = co_await ChangeAccessIf(*std::move(change), act, audit);
  }
  co_return changed;
}

}  // namespace vlog::metastore

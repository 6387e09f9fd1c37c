// The changes of permissions that no operator spells out: a member's grant and a restore. Pure.
#ifndef VLOG_METASTORE_PAXOS_ACCESS_PLANS_H_
#define VLOG_METASTORE_PAXOS_ACCESS_PLANS_H_

#include <string>

#include "metastore/paxos/access_table.h"

namespace vlog::metastore {

// The reason in the audit entry of a member's grant.
inline constexpr const char* kMemberGrantReason = "the first start of a member";

// Lets `client`, such as "client/shop", use every log. kAlreadyExists: an entry or the audit trail
// names that client, so its permissions are settled.
StatusOr<AccessChange> PlanMemberGrant(const AccessTable& now, const std::string& client);

// Whether the entries or quotas are an operator's work, as opposed to members' grants and the
// entry that a log catalog without a list stands for.
bool IsSetByOperator(const AccessTable& table);

// Leads to the entries and quotas of `saved`, and is empty if `now` has them. It also
// removes members' grants, because an operator may have removed them from `saved`.
AccessChange PlanRestore(const AccessTable& now, const AccessTable& saved);

// The audit entries with which an attach and a detach begin.
inline constexpr const char* kAttachAct = "attach the engine";
inline constexpr const char* kDetachAct = "detach the engine";
// kAborted: the opposite of `act` has begun since, so `act` must not go on.
Status CheckEngineAct(const AccessTable& now, const std::string& act);

}  // namespace vlog::metastore

#endif  // VLOG_METASTORE_PAXOS_ACCESS_PLANS_H_

#include "metastore/paxos/access_plans.h"

#include <algorithm>

namespace vlog::metastore {
namespace {

AccessRule GrantTo(const std::string& client) {
  return {client, FirstRules().front().rights, rpc::kAllLogs};
}

bool IsMemberGrant(const AccessTable& table, const AccessRule& rule) {
  const std::string what = ToString(AccessChange{{rule}});
  return std::ranges::any_of(table.acts, [&what](const Act& act) {
    return act.why == kMemberGrantReason && act.what == what;
  });
}

bool ChangesEntries(const Act& act) {
  return act.what.starts_with("allow ") || act.what.starts_with("remove ") ||
         act.what.starts_with("limit ");
}

// The permissions of `rule` that the entry for the same client and log in `table` lacks.
AccessRule Beyond(AccessRule rule, const AccessTable& table) {
  for (const AccessRule& other : table.rules) {
    if (other.who == rule.who && other.log == rule.log)
      rule.rights &= static_cast<Rights>(~other.rights);
  }
  return rule;
}

}  // namespace

StatusOr<AccessChange> PlanMemberGrant(const AccessTable& now, const std::string& client) {
  const auto removes = [&client](const Act& act) {
    return act.what.find("remove " + client + " ") != std::string::npos;
  };
  if (std::ranges::count(now.rules, client, &AccessRule::who) > 0 ||
      std::ranges::any_of(now.acts, removes))
    return absl::AlreadyExistsError("the permissions of " + client + " are settled");
  return AccessChange{{GrantTo(client)}};
}

bool IsSetByOperator(const AccessTable& table) {
  // The audit trail forgets its oldest entries, so the list itself counts too.
  const auto is_automatic = [&table](const AccessRule& rule) {
    return rule == FirstRules().front() || IsMemberGrant(table, rule);
  };
  return !table.rates.empty() || !std::ranges::all_of(table.rules, is_automatic) ||
         std::ranges::any_of(table.acts, [](const Act& act) {
           return ChangesEntries(act) && act.why != kMemberGrantReason;
         });
}

AccessChange PlanRestore(const AccessTable& now, const AccessTable& saved) {
  AccessChange change;
  for (const AccessRule& rule : saved.rules) {
    if (Beyond(rule, now).rights != 0) change.allow.push_back(rule);
  }
  for (const AccessRule& rule : now.rules) {
    const AccessRule surplus = Beyond(rule, saved);
    if (surplus.rights != 0) change.remove.push_back(surplus);
  }
  for (const AccessRate& rate : saved.rates) {
    if (RateOf(now, rate.who) != rate) change.rates.push_back(rate);
  }
  for (const AccessRate& rate : now.rates) {
    if (RateOf(saved, rate.who).who.empty()) change.rates.push_back({rate.who});
  }
  return change;
}

Status CheckEngineAct(const AccessTable& now, const std::string& act) {
  std::string last = act;
  for (const Act& each : now.acts) {
    if (each.what == kAttachAct || each.what == kDetachAct) last = each.what;
  }
  if (last == act) return absl::OkStatus();
  return absl::AbortedError("nothing was changed, because a later command has begun to " + last);
}

}  // namespace vlog::metastore

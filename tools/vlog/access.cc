// vlog access and vlog audit: who may do what on a cluster, and who changed it.
#include "client/access.h"

#include <algorithm>

#include "absl/strings/str_join.h"
#include "chain_text.h"
#include "commands.h"
#include "config/values.h"
#include "env/trust.h"
#include "exit_code.h"
#include "revocation.h"
#include "table.h"

namespace vlog::cli {
namespace {

using client::AccessView;
using metastore::AccessChange;
using metastore::AccessRule;

std::string Rate(uint64_t bytes) {
  return bytes == 0 ? "no limit" : server::SizeText(bytes) + "/s";
}

StatusOr<uint64_t> ParseRate(const std::string& flag, std::string text) {
  if (text.ends_with("/s")) text.resize(text.size() - 2);
  StatusOr<uint64_t> rate = server::ParseSize(text);
  if (rate.ok()) return rate;

  return absl::InvalidArgumentError(flag + " is '" + text +
                                    "'; write '50MiB/s', or 0 for no limit");
}

// "client/* append,trim,reconfigure on *"
StatusOr<AccessRule> RuleOf(const AccessArguments& arguments) {
  AccessRule rule;
  StatusOr<std::string> who = metastore::ParseWho(arguments.who);
  VLOG_RETURN_IF_ERROR(who);
  StatusOr<metastore::Rights> rights = metastore::ParseRights(arguments.rights);
  VLOG_RETURN_IF_ERROR(rights);
  rule.who = *std::move(who);
  rule.rights = *rights;
  if (rule.rights == metastore::Bit(rpc::Right::kOperate) && arguments.log.empty()) return rule;
  if (arguments.log.empty()) {
    return absl::InvalidArgumentError("specify a log name, a prefix such as 'orders*', or '*'");
  }
  StatusOr<std::string> log = metastore::ParseLogs(arguments.log);
  VLOG_RETURN_IF_ERROR(log);
  rule.log = *std::move(log);
  return rule;
}

template <typename Names>
std::string CoveredBy(const std::string& pattern, const Names& names, const std::string& what) {
  std::vector<std::string> covered;
  for (const std::string& name : names) {
    if (metastore::Covers(pattern, name)) covered.push_back(name);
  }
  return covered.empty() ? "no " + what + " now" : absl::StrJoin(covered, ", ");
}

void PrintCovered(Shell& shell, const AccessRule& rule, const AccessView& view,
                  const std::set<std::string>& clients) {
  if (shell.json()) return;
  shell.out().Line("clients that are connected: " + CoveredBy(rule.who, clients, "client"));
  if (rule.log.empty()) return;
  shell.out().Line("logs: " + CoveredBy(rule.log, view.logs, "log"));
}

void PrintRules(Shell& shell, const AccessView& view) {
  std::vector<Row> rows = {{"WHO", "RIGHTS", "LOG"}};
  for (const AccessRule& rule : view.table.rules) {
    std::string rights = metastore::RightsText(rule.rights);
    JsonObject json;
    json.Text("who", rule.who).Text("rights", rights).Text("log", rule.log);
    if (shell.json()) shell.out().Line(json.Finish());
    rows.push_back({rule.who, rights, rule.log});
  }
  if (!shell.json()) shell.out().Write(Table(rows, {}));
}

void PrintRates(Shell& shell, const AccessView& view) {
  for (const metastore::AccessRate& rate : view.table.rates) {
    JsonObject json;
    json.Text("who", rate.who).Number("append", rate.append).Number("read", rate.read);
    shell.Answer(rate.who + " appends at most " + Rate(rate.append) + " and reads at most " +
                     Rate(rate.read) + " on each node",
                 json);
  }
}

int List(Shell& shell, const AccessView& view) {
  PrintRules(shell, view);
  PrintRates(shell, view);
  for (const metastore::Revoked& each : view.table.revoked) {
    JsonObject json;
    json.Text("revoked", each.serial).Text("until", IsoTime(each.until));
    shell.Answer("revoked: " + each.serial, json);
  }
  return kDone;
}

// Others are shown only the entries that apply to them.
Status CheckOperates(Shell& shell, const metastore::AccessTable& table, const std::string& what) {
  return client::CheckOwnRight(shell.cluster(), table, rpc::Right::kOperate, rpc::kCluster, what);
}

int Explain(Shell& shell, const AccessArguments& arguments, const AccessView& view) {
  StatusOr<AccessRule> asked = RuleOf(arguments);
  if (!asked.ok()) return Fail(asked.status());
  Status sees = CheckOperates(shell, view.table, "the permissions of others");
  if (!sees.ok() && asked->who != env::NameOf(*shell.cluster().env().network().certificate())) {
    return Fail(sees);
  }
  int code = kDone;
  for (int bit = 0; (asked->rights >> bit) != 0; ++bit) {
    auto right = static_cast<rpc::Right>(1 << bit);
    if ((asked->rights & metastore::Bit(right)) == 0) continue;
    const AccessRule* rule = metastore::FindRule(view.table, asked->who, right, asked->log);
    std::string may = asked->who + (rule == nullptr ? " may not " : " may ") + ToString(right);
    if (!asked->log.empty()) may += " on " + asked->log;
    std::string why = "no ACL entry grants it";
    if (rule != nullptr) {
      why = "by the ACL entry: " + rule->who + " " + metastore::RightsText(rule->rights);
      if (!rule->log.empty()) why += " " + rule->log;
    }
    JsonObject json;
    json.Text("who", asked->who).Text("right", ToString(right)).Text("log", asked->log);
    json.Bool("allowed", rule != nullptr).Text("why", why);
    shell.Answer(may + ", " + why, json);
    if (rule == nullptr) code = kNotDone;
  }
  return code;
}

StatusOr<AccessChange> ChangeOf(const AccessArguments& arguments,
                                const metastore::AccessTable& table) {
  AccessChange change;
  if (arguments.action != "limit") {
    StatusOr<AccessRule> rule = RuleOf(arguments);
    VLOG_RETURN_IF_ERROR(rule);
    (arguments.action == "allow" ? change.allow : change.remove).push_back(*std::move(rule));
    return change;
  }
  StatusOr<std::string> who = metastore::ParseWho(arguments.who);
  VLOG_RETURN_IF_ERROR(who);
  if (who->ends_with("*"))
    return absl::InvalidArgumentError("a rate limit applies to one client name, without '*'");
  metastore::AccessRate rate = metastore::RateOf(table, *who);
  rate.who = *std::move(who);
  for (auto [flag, text, bytes] : {std::tuple("--append", &arguments.append, &rate.append),
                                   std::tuple("--read", &arguments.read, &rate.read)}) {
    if (text->empty()) continue;
    StatusOr<uint64_t> parsed = ParseRate(flag, *text);
    VLOG_RETURN_IF_ERROR(parsed);
    *bytes = *parsed;
  }
  change.rates = {rate};
  return change;
}

// A removal succeeds without such an entry, so the operator must learn if it has had no effect.
void SayWhatStays(const AccessRule& removed, const metastore::AccessTable& before,
                  const AccessChange& change) {
  const metastore::AccessTable after =
      metastore::Change(before, change, WallTime()).value_or(before);
  if (after.rules == before.rules) Say("there was no such ACL entry; 'vlog access list' shows all");
  for (int bit = 0; (removed.rights >> bit) != 0; ++bit) {
    const auto right = static_cast<rpc::Right>(1 << bit);
    const AccessRule* rule = metastore::FindRule(after, removed.who, right, removed.log);
    if ((removed.rights & metastore::Bit(right)) == 0 || rule == nullptr) continue;
    Say(absl::StrCat(removed.who, " may still ", ToString(right), ", by the ACL entry: ", rule->who,
                     " ", metastore::RightsText(rule->rights), " ", rule->log));
  }
}

}  // namespace

Task<int> Access(Shell& shell, AccessArguments arguments) {
  Status fits = CheckLength("--why", arguments.why, metastore::kMostActBytes);
  if (!fits.ok()) co_return Fail(fits);
  StatusOr<client::Cluster*> cluster = co_await shell.OpenNodes();
  if (!cluster.ok()) co_return Fail(cluster.status());
  StatusOr<AccessView> view = co_await client::LookAtAccess(**cluster);
  if (!view.ok()) co_return Fail(view.status());
  if (arguments.action == "list") {
    Status sees = CheckOperates(shell, view->table, "the ACL entries of others");
    if (!sees.ok()) Say("partial view of the ACL: " + Message(sees));
    co_return List(shell, *view);
  }
  if (arguments.action == "explain") co_return Explain(shell, arguments, *view);
  env::Env& env = (*cluster)->env();
  Status holds;
  StatusOr<AccessChange> change = AccessChange();
  if (arguments.action == "revoke") {
    StatusOr<Revocation> revocation = co_await PlanRevocation(shell, arguments);
    if (!revocation.ok()) co_return Fail(revocation.status());
    change->revoke = {revocation->entry};
    holds = revocation->holds;
  }
  metastore::Act act;
  act.when = env.WallNow();
  act.who = env.ProcessName();  // on plain connections; else the node knows better
  act.why = arguments.why;
  metastore::ClusterMetastore::AccessPlan plan = [&](const metastore::AccessTable& now) {
    view->table = now;
    if (arguments.action != "revoke") change = ChangeOf(arguments, now);
    return change;
  };
  Status changed = co_await (*cluster)->metastore().PlanAccess(std::move(plan), std::move(act));
  if (!changed.ok()) co_return Fail(changed);
  const std::set<std::string> clients = co_await client::AskNodesForClients(*cluster);
  const std::string done = metastore::ToString(*change);
  shell.Answer(done, JsonObject().Text("done", done));
  for (const AccessRule& rule : change->allow) PrintCovered(shell, rule, *view, clients);
  for (const AccessRule& rule : change->remove) PrintCovered(shell, rule, *view, clients);
  for (const AccessRule& rule : change->remove) SayWhatStays(rule, view->table, *change);
  if (holds.ok()) co_return kDone;
  shell.out().Flush();
  co_return Fail(holds, "set tls.mode to \"required\" on all nodes");
}

Task<int> ShowAudit(Shell& shell) {
  StatusOr<client::Cluster*> cluster = co_await shell.OpenNodes();
  if (!cluster.ok()) co_return Fail(cluster.status());
  StatusOr<metastore::Directory> directory = co_await (*cluster)->metastore().ReadDirectory();
  if (!directory.ok()) co_return Fail(directory.status());
  Status sees = CheckOperates(shell, directory->access, "the audit trail");
  if (!sees.ok()) co_return Fail(sees);
  std::vector<Row> rows = {{"WHEN", "WHO", "NODE", "WHAT", "WHY"}};
  for (const metastore::Act& act : directory->access.acts) {
    JsonObject json;
    json.Text("when", IsoTime(act.when)).Text("who", act.who).Number("node", act.node.value());
    json.Text("what", act.what).Text("why", act.why);
    if (shell.json()) shell.out().Line(json.Finish());
    rows.push_back({IsoTime(act.when), Printable(act.who), std::to_string(act.node.value()),
                    Printable(act.what), Printable(act.why)});
  }
  if (!shell.json()) shell.out().Write(Table(rows, {"NODE"}));
  co_return kDone;
}

}  // namespace vlog::cli

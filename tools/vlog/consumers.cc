// vlog consumers lists, moves and deletes consumers, and vlog leases shows who holds leases.
#include "consumers.h"

#include "absl/strings/str_cat.h"
#include "base/user_text.h"
#include "chain_text.h"
#include "config/values.h"
#include "consume/lease_holder.h"
#include "exit_code.h"
#include "table.h"

namespace vlog::cli {
namespace {

Task<int> ShowConsumers(Shell& shell, virtuallog::LogStore* store) {
  std::string log = shell.arguments().log_named ? shell.arguments().log : "";
  StatusOr<std::vector<consume::ConsumerInfo>> consumers =
      co_await consume::ListConsumers(*store, log);
  if (!consumers.ok()) co_return Fail(consumers.status());
  if (consumers->empty() && !log.empty()) {
    StatusOr<virtuallog::SharedLog*> source = co_await store->OpenLog(log, /*create=*/false);
    if (!source.ok()) co_return Fail(source.status());
  }
  if (shell.json()) {
    shell.out().Line(JsonObject().Raw("consumers", ConsumersJson(*consumers)).Finish());
  } else if (consumers->empty()) {
    Say("there are no consumers, or you may not read their logs; 'vlog consume' creates one");
  } else {
    shell.out().Write(ConsumersTable(*consumers));
  }
  co_return kDone;
}

}  // namespace

std::string ConsumersTable(const std::vector<consume::ConsumerInfo>& consumers) {
  std::vector<Row> rows = {{"CONSUMER", "LOG", "CURSOR", "LAG", "HOLDER", "TRIES", "LAST ERROR"}};
  for (const consume::ConsumerInfo& each : consumers) {
    std::string holder = each.holder.empty() ? "-" : Printable(each.holder);
    if (each.holder_silent) holder += " (silent)";
    bool known = each.problem.ok();
    std::string error = known ? each.last_error : Message(each.problem);
    rows.push_back({each.name.name, each.name.source,
                    known ? absl::StrCat(each.cursor.value()) : "?",
                    known ? absl::StrCat(each.lag) : "?", holder, absl::StrCat(each.tries),
                    error.empty() ? "-" : Printable(error)});
  }
  return Table(rows, {"CURSOR", "LAG", "TRIES"});
}

Task<int> Consumers(Shell& shell, ConsumersArguments arguments) {
  bool lists = arguments.action == "list";
  Shell::Access access = lists ? Shell::Access::kRead : Shell::Access::kWrite;
  StatusOr<virtuallog::LogStore*> store = co_await shell.OpenStore(access);
  if (!store.ok()) co_return Fail(store.status());
  if (lists) co_return co_await ShowConsumers(shell, *store);
  virtuallog::ConsumerName name{shell.arguments().log, arguments.name};
  StatusOr<Lsn> cursor = Lsn();
  Status done;
  if (arguments.to) {
    cursor = co_await consume::Seek(**store, name, *arguments.to);
    done = cursor.status();
  } else {
    done = co_await consume::DeleteConsumer(**store, name);
  }
  if (absl::IsNotFound(done))
    co_return Fail(done, "check --log; 'vlog consumers' lists all consumers");
  if (!done.ok()) co_return Fail(done);
  if (arguments.to) {
    shell.Answer(absl::StrCat(cursor->value()), JsonObject().Number("cursor", cursor->value()));
  } else {
    shell.Answer(name.name, JsonObject().Text("deleted", name.name));
  }
  co_return kDone;
}

Task<int> Leases(Shell& shell, std::string name) {
  constexpr std::string_view kSuffix = virtuallog::kLeaseSuffix;
  StatusOr<virtuallog::LogStore*> store = co_await shell.OpenStore(Shell::Access::kRead);
  if (!store.ok()) co_return Fail(store.status());
  const virtuallog::NameFilter wanted = [&](const std::string& log) {
    return log.ends_with(kSuffix) && (name.empty() || log == name + std::string(kSuffix));
  };
  StatusOr<std::vector<std::string>> logs = co_await (*store)->LogsNamed(wanted);
  if (!logs.ok()) co_return Fail(logs.status());
  std::vector<Row> rows = {{"LEASE", "HOLDER", "LENGTH", "RENEWED"}};
  JsonArray json;
  int code = kDone;
  for (const std::string& log : *logs) {
    const std::string lease = log.substr(0, log.size() - kSuffix.size());
    const auto found = co_await consume::FindLeaseHolder(**store, lease);
    if (absl::IsFailedPrecondition(found.status())) continue;  // only its name is a lease's
    if (!found.ok()) {
      code = Fail(found.status());
      continue;
    }
    const std::optional<consume::LeaseHolder>& holder = *found;
    json.Raw(JsonObject().Text("name", lease).Raw("holder", LeaseHolderJson(holder)).Finish());
    rows.push_back({lease, "-", "-", "-"});
    if (!holder) continue;
    rows.back() = {lease, Printable(holder->process) + (holder->silent ? " (silent)" : ""),
                   server::DurationText(holder->length), IsoTime(holder->renewed)};
  }
  if (rows.size() == 1 && code != kDone) co_return code;
  if (rows.size() == 1 && !name.empty()) {
    co_return Fail(absl::NotFoundError("there is no lease '" + Printable(name) +
                                       "', or you may not read its log"),
                   "'vlog leases' lists all leases");
  }
  if (shell.json()) {
    shell.out().Line(JsonObject().Raw("leases", json.Finish()).Finish());
  } else if (rows.size() == 1) {
    Say("there are no leases, or you may not read their logs");
  } else {
    shell.out().Write(Table(rows, {}));
  }
  co_return code;
}

}  // namespace vlog::cli

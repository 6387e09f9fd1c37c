// How a Cluster opens, creates, lists and deletes logs.
#include "client/asked_acts.h"
#include "client/cluster.h"
#include "client/following_metastore.h"
#include "client/placement_plan.h"
#include "metastore/engine/engine_metastore.h"
#include "registry/lookup.h"
#include "registry/registry.h"
#include "virtuallog/log_names.h"
#include "virtuallog/log_table.h"
#include "virtuallog/store_calls.h"

namespace vlog::client {

// The default type if the nodes name none.
constexpr char kFirstKind[] = "sequencer";

Task<StatusOr<virtuallog::SharedLog*>> Cluster::OpenLog(std::string name) {
  VLOG_CO_CANCELLABLE(DetachRead(*this, OpenLog(std::move(name))));
  co_return co_await logs_->Pin(HoldLog(std::move(name), nullptr));
}

Task<StatusOr<virtuallog::SharedLog*>> Cluster::Create(std::string name, NewLog made, bool only_new,
                                                       SharedGate gate) {
  VLOG_CO_CANCELLABLE(DetachChange(*this, [&](SharedGate own) {
    return Create(std::move(name), std::move(made), only_new, std::move(own));
  }));
  StatusOr<virtuallog::SharedLog*> existing = co_await OpenLog(name);
  if (existing.ok() && only_new)
    co_return WithCauses(absl::AlreadyExistsError("there is a log '" + name + "' already"),
                         kCauseLogExists);
  if (!absl::IsNotFound(existing.status())) co_return existing;
  virtuallog::OpenOptions options = OptionsOf(std::move(made));
  options.create_condition.gate = std::move(gate);
  co_return co_await logs_->Pin(Open(std::move(name), std::move(options)));
}

Task<StatusOr<virtuallog::SharedLog*>> Cluster::OpenOrCreateLog(std::string name, NewLog made) {
  return Create(std::move(name), std::move(made), /*only_new=*/false, nullptr);
}

Task<StatusOr<virtuallog::SharedLog*>> Cluster::OpenOrCreateLog(std::string name) {
  return OpenOrCreateLog(std::move(name), NewLog());
}

Task<StatusOr<virtuallog::SharedLog*>> Cluster::AttemptToCreate(std::string name,
                                                                Condition* attempts) {
  virtuallog::OpenOptions options = OptionsOf(NewLog());
  options.attempts = attempts;
  return logs_->Pin(Open(std::move(name), std::move(options)));
}

Task<StatusOr<virtuallog::HeldLog>> Cluster::HoldLog(std::string name, Condition* create) {
  VLOG_CO_CANCELLABLE(DetachHold(*this, std::move(name), create));
  auto options = create != nullptr ? OptionsOf(NewLog()) : virtuallog::OpenOptions();
  options.attempts = create;
  co_return co_await Open(std::move(name), std::move(options));
}

Task<StatusOr<virtuallog::SharedLog*>> Cluster::CreateLog(std::string name, NewLog made) {
  return Create(std::move(name), std::move(made), /*only_new=*/true, nullptr);
}

Task<StatusOr<virtuallog::SharedLog*>> Cluster::CreateLog(std::string name) {
  return CreateLog(std::move(name), NewLog());
}

Task<StatusOr<std::string>> Cluster::ProposeParams(std::string log, std::string kind,
                                                   loglets::ProposeRequest request) {
  VLOG_CO_CANCELLABLE(
      DetachRead(*this, ProposeParams(std::move(log), std::move(kind), std::move(request))));
  if (AsksFor(kind)) {
    co_return co_await acts_->ProposeParams(std::move(log), std::move(kind), std::move(request));
  }
  StatusOr<loglets::LogletKind*> found = factory_.Find(kind);
  VLOG_CO_RETURN_IF_ERROR(found);
  co_return co_await (*found)->ProposeParams(std::move(request));
}

std::string Cluster::UsualKind() const {
  if (engine_ != nullptr && !metastore_->asks()) return engine_->location().kind;
  const std::string& told = members().new_logs.kind;
  return told.empty() ? kFirstKind : told;
}

// Without names the kind chooses among the nodes in service, anew at each attempt: so a node that
// is drained meanwhile gets no new log.
virtuallog::OpenOptions Cluster::OptionsOf(NewLog made) const {
  virtuallog::OpenOptions options;
  options.create_with_kind = made.kind.empty() ? UsualKind() : std::move(made.kind);
  NewPlacement named;
  named.wish = made.placement;
  named.pool = registry::TraitsOf(options.create_with_kind).pool;
  options.create_policy = made.policy.value_or(PolicyOf(WithUsual(named, members().new_logs)));
  options.create_placement = std::move(made.placement);
  return options;
}

Task<StatusOr<virtuallog::HeldLog>> Cluster::Open(std::string name,
                                                  virtuallog::OpenOptions options) {
  VLOG_CO_RETURN_IF_ERROR(lost_);
  if (virtuallog::HeldLog open = logs_->Find(name)) co_return open;
  options.acts = acts_.get();
  StatusOr<std::unique_ptr<virtuallog::SharedLog>> log =
      co_await virtuallog::SharedLog::Open(*env_, *metastore_, factory_, name, std::move(options));
  VLOG_CO_RETURN_IF_ERROR(log);
  if (!lost_.ok()) (*log)->Abandon(lost_);
  co_return co_await logs_->Add(*std::move(log));
}

Task<StatusOr<std::unique_ptr<virtuallog::SharedLog>>> Cluster::OpenOwnedLog(std::string name,
                                                                             bool create) {
  virtuallog::OpenOptions options = create ? OptionsOf(NewLog()) : virtuallog::OpenOptions();
  options.acts = acts_.get();
  return virtuallog::SharedLog::Open(*env_, *metastore_, factory_, std::move(name),
                                     std::move(options));
}

Task<StatusOr<std::vector<std::string>>> Cluster::Logs() { return LogsNamed(nullptr); }

Task<StatusOr<std::vector<std::string>>> Cluster::LogsNamed(virtuallog::NameFilter wanted) {
  VLOG_CO_CANCELLABLE(DetachRead(*this, LogsNamed(std::move(wanted))));
  co_return co_await virtuallog::ListLogs(*env_, *metastore_, std::move(wanted));
}

Task<Status> Cluster::DeleteLog(std::string name, virtuallog::DeleteOrder order) {
  VLOG_CO_CANCELLABLE(DetachDeletion(*this, std::move(name), std::move(order)));
  // This tells where the chain is, and which log is meant. Nodes with certificates let no client
  // seal their segments.
  const StatusOr<metastore::Versioned> value = co_await metastore_->Read(name);
  if (env::IsTransient(value.status())) co_return absl::UnavailableError(Message(value.status()));
  if (value.ok() ? value->value.empty() : absl::IsNotFound(value.status()))
    co_return absl::NotFoundError("there is no log '" + name + "'");
  if (value.ok() && !order.born) {
    const StatusOr<virtuallog::Chain> chain = virtuallog::Chain::Decode(value->value);
    if (chain.ok()) order.born = chain->born();
  }
  if (order.is_wanted && !order.is_wanted()) co_return absl::CancelledError("nothing was deleted");
  bool asks =
      metastore_->asks() || (engine_ != nullptr && on_engine_->root().cluster != ClusterId());
  Task<Status> deletion =
      asks ? acts_->Delete(name, std::move(order))
           : virtuallog::SharedLog::Delete(*env_, *metastore_, factory_, name, std::move(order));
  Status deleted = co_await std::move(deletion);
  co_await logs_->NoteDeletion(std::move(name));
  co_return deleted;
}

Task<Status> Cluster::DeleteLog(std::string name) {
  return DeleteLog(std::move(name), virtuallog::DeleteOrder());
}

}  // namespace vlog::client

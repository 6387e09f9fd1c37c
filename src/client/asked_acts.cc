#include "client/asked_acts.h"

#include <utility>

namespace vlog::client {
namespace {

using server::ActReply;
using What = server::ActRequest::What;

// A copy has no deadline. The node ends it when it stalls, and a silent node loses its connection.
constexpr Duration kLongWork = std::chrono::years(10);

// The node's clock began elsewhere: the steps took as long as it says, up to now.
void Put(const virtuallog::ReconfigureTimes& told, Instant now,
         virtuallog::ReconfigureTimes* times) {
  Duration longer = (now - times->began) - (told.written - told.began);
  Instant began = times->began + std::max(longer / 2, Duration(0));
  auto at = [&](Instant step) { return began + (step - told.began); };
  times->planned = at(told.planned);
  times->prepared = at(told.prepared);
  times->sealed = at(told.sealed);
  times->written = at(told.written);
}

}  // namespace

std::unique_ptr<virtuallog::Acts> AskedActs::For(SegmentIndex born) {
  auto bound = std::make_unique<AskedActs>(env_, caller_, covered_);
  bound->born_ = born;
  return bound;
}

ActCall AskedActs::CallOf(rpc::Method method, std::string log, What what) const {
  ActCall call;
  call.method = method;
  call.request.log = std::move(log);
  call.request.what = what;
  call.request.born = born_;
  return call;
}

Task<Status> AskedActs::Help(std::string log, SegmentIndex sealed_segment) {
  ActCall call = CallOf(server::kHelpMethod, std::move(log), What::kDo);
  call.request.segment = sealed_segment;
  StatusOr<ActReply> reply = co_await caller_.Run(std::move(call));
  co_return reply.status();
}

Task<Status> AskedActs::Reconfigure(std::string log, virtuallog::ReconfigureRequest request) {
  ActCall call = CallOf(server::kReconfigureMethod, std::move(log), What::kDo);
  if (request.claim != 0) {
    call.method = server::kHelpMethod;
    call.request.what = What::kClaim;
    call.request.claim = request.claim;
  }
  call.request.kind = std::move(request.kind);
  call.request.reason = std::move(request.reason);
  call.request.placement = std::move(request.placement);
  call.request.segment = request.replaces;
  call.request.repair = request.repair;
  call.request.allow_fewer_copies = request.allow_fewer_copies;
  call.request.policy = std::move(request.policy);
  call.request.condition.gate = std::move(request.gate);
  call.patience = call.node_patience = std::chrono::seconds(30);
  StatusOr<ActReply> reply = co_await caller_.Run(std::move(call));
  VLOG_CO_RETURN_IF_ERROR(reply);
  if (request.times != nullptr) Put(reply->times, env_.scheduler().Now(), request.times);
  co_return absl::OkStatus();
}

Task<Status> AskedActs::Create(std::string log, std::string kind, loglets::Placement placement,
                               loglets::Policy policy) {
  return CreateIf(std::move(log), std::move(kind), std::move(placement), std::move(policy),
                  Condition());
}

Task<Status> AskedActs::CreateIf(std::string log, std::string kind, loglets::Placement placement,
                                 loglets::Policy policy, Condition condition) {
  ActCall call = CallOf(server::kReconfigureMethod, std::move(log), What::kCreate);
  call.request.condition = condition;
  call.request.kind = std::move(kind);
  call.request.placement = std::move(placement);
  call.request.policy = std::move(policy);
  StatusOr<ActReply> reply = co_await caller_.Run(std::move(call));
  co_return reply.status();
}

Task<StatusOr<Lsn>> AskedActs::Trim(std::string log, Lsn to) {
  return AskToTrim(std::move(log), to, /*force=*/false);
}

Task<StatusOr<Lsn>> AskedActs::ForceTrim(std::string log, Lsn to) {
  return AskToTrim(std::move(log), to, /*force=*/true);
}

Task<StatusOr<Lsn>> AskedActs::TrimToCursors(std::string log, Lsn to) {
  return AskToTrim(std::move(log), to, /*force=*/false, /*only_cursors=*/true);
}

Task<StatusOr<Lsn>> AskedActs::AskToTrim(std::string log, Lsn to, bool force, bool only_cursors) {
  ActCall call = CallOf(server::kTrimMethod, std::move(log), What::kDo);
  call.request.force = force;
  call.request.only_cursors = only_cursors;
  call.request.lsn = to;
  StatusOr<ActReply> reply = co_await caller_.Run(std::move(call));
  VLOG_CO_RETURN_IF_ERROR(reply);
  co_return reply->repeated ? virtuallog::AfterLostTrim(to, reply->lsn) : reply->lsn;
}

Task<StatusOr<std::optional<Lsn>>> AskedActs::TrimLimit(std::string log) {
  ActCall call = CallOf(server::kTrimMethod, std::move(log), What::kLook);
  call.request.only_plan = true;
  StatusOr<ActReply> reply = co_await caller_.Run(std::move(call));
  VLOG_CO_RETURN_IF_ERROR(reply);
  co_return reply->done ? std::optional(reply->lsn) : std::nullopt;
}

Task<StatusOr<Lsn>> AskedActs::TrimPoint(std::string log) {
  ActCall call = CallOf(server::kTrimMethod, std::move(log), What::kLook);
  StatusOr<ActReply> reply = co_await caller_.Run(std::move(call));
  VLOG_CO_RETURN_IF_ERROR(reply);
  co_return reply->lsn;
}

Task<StatusOr<virtuallog::RehomeReport>> AskedActs::Rehome(std::string log,
                                                           virtuallog::RehomeOrder order) {
  ActCall call = CallOf(server::kReconfigureMethod, std::move(log), What::kRehome);
  call.request.segment = order.segment;
  call.request.reason = std::move(order.reason);
  call.request.fewest_replicas = order.fewest_replicas;
  call.request.grow = order.grow;
  call.request.small = order.small;
  call.request.keep_silent = !order.replace_silent;
  call.request.only_plan = order.only_plan;
  if (!order.only_plan) call.request.condition = order.condition;
  call.patience = call.node_patience = kLongWork;
  StatusOr<ActReply> reply = co_await caller_.Run(std::move(call));
  VLOG_CO_RETURN_IF_ERROR(reply);
  virtuallog::RehomeReport report;
  report.changed = reply->done;
  report.least_copies = reply->least_copies;
  report.bytes = reply->bytes_copied;
  report.what = std::move(reply->text);
  co_return std::move(report);
}

Task<Status> AskedActs::Delete(std::string log, virtuallog::DeleteOrder order) {
  ActCall call = CallOf(server::kReconfigureMethod, std::move(log), What::kDelete);
  call.request.reason = std::move(order.reason);
  call.request.unsealed = order.unsealed;
  call.request.force = order.force;
  call.request.born = order.born;
  call.request.condition.gate = std::move(order.gate);
  StatusOr<ActReply> reply = co_await caller_.Run(std::move(call));
  co_return reply.status();
}

Task<StatusOr<std::string>> AskedActs::ProposeParams(std::string log, std::string kind,
                                                     loglets::ProposeRequest request) {
  ActCall call = CallOf(server::kReconfigureMethod, std::move(log), What::kPropose);
  call.request.kind = std::move(kind);
  call.request.placement = std::move(request.wish);
  call.request.policy = std::move(request.policy);
  call.request.current = std::move(request.current);
  call.request.previous_kind = std::move(request.previous_kind);
  call.request.previous_params = std::move(request.previous_params);
  StatusOr<ActReply> reply = co_await caller_.Run(std::move(call));
  VLOG_CO_RETURN_IF_ERROR(reply);
  co_return std::move(reply->text);
}

}  // namespace vlog::client

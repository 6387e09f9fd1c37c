// The admin requests that create, swap, move and delete a log's segments.
#include "server/act_server.h"

namespace vlog::server {

Task<StatusOr<ActReply>> ActServer::Swap(std::string who, ActRequest act) {
  auto log = co_await logs_->Open(act.log, act.born);
  VLOG_CO_RETURN_IF_ERROR(log);
  ActReply reply;
  virtuallog::ReconfigureRequest request;
  request.kind = std::move(act.kind);
  request.reason = std::move(act.reason);
  request.placement = std::move(act.placement);
  request.replaces = act.segment;
  request.repair = act.repair;
  request.allow_fewer_copies = act.allow_fewer_copies;
  request.policy = std::move(act.policy);
  request.who = std::move(who);
  request.times = &reply.times;
  // Each rival of a swap writes to the metastore and helps the winner, so a backlog of swaps would
  // slow every one of them down. They take turns, but a repair does not wait.
  std::shared_ptr<async::WorkQueue>& shared = swap_turns_[act.log];
  if (shared == nullptr) shared = std::make_shared<async::WorkQueue>(env_.scheduler(), 1);
  const std::shared_ptr<async::WorkQueue> turns = shared;
  async::WorkQueue::Ticket turn = 0;
  if (!act.repair) turn = co_await turns->Enter(act.log, 0);
  Status done = co_await (*log)->Reconfigure(std::move(request));
  turns->Leave(turn);
  if (turns.use_count() == 2) swap_turns_.erase(act.log);
  VLOG_CO_RETURN_IF_ERROR(done);
  co_return std::move(reply);
}

Task<StatusOr<ActReply>> ActServer::Create(std::string who, ActRequest act) {
  virtuallog::OpenOptions options;
  options.create_with_kind = std::move(act.kind);
  options.create_placement = std::move(act.placement);
  if (act.policy) options.create_policy = *std::move(act.policy);
  options.who = std::move(who);
  options.create_condition = act.condition;
  StatusOr<std::unique_ptr<virtuallog::SharedLog>> made =
      co_await virtuallog::SharedLog::Open(env_, *store_, *factory_, act.log, std::move(options));
  VLOG_CO_RETURN_IF_ERROR(made);
  co_await (*made)->Close();
  co_return ActReply();
}

Task<StatusOr<ActReply>> ActServer::Delete(std::string who, ActRequest act) {
  virtuallog::DeleteOrder order;
  order.reason = std::move(act.reason);
  order.unsealed = act.unsealed;
  order.force = act.force;
  order.born = act.born;
  order.who = std::move(who);
  Status deleted =
      co_await virtuallog::SharedLog::Delete(env_, *store_, *factory_, act.log, std::move(order));
  VLOG_CO_RETURN_IF_ERROR(deleted);
  co_return ActReply();
}

Task<StatusOr<ActReply>> ActServer::Rehome(std::string who, ActRequest act) {
  if (!act.segment)
    co_return absl::InvalidArgumentError("the re-replication request names no segment");
  auto log = co_await logs_->Open(act.log, act.born);
  VLOG_CO_RETURN_IF_ERROR(log);
  virtuallog::RehomeOrder order{*act.segment, std::move(act.reason), std::move(who)};
  order.fewest_replicas = act.fewest_replicas;
  order.grow = act.grow;
  order.small = act.small;
  order.replace_silent = !act.keep_silent;
  order.only_plan = act.only_plan;
  order.condition = act.condition;
  order.give_up = [this] { return stopping_; };
  StatusOr<virtuallog::RehomeReport> report = co_await (*log)->Rehome(std::move(order));
  VLOG_CO_RETURN_IF_ERROR(report);
  ActReply reply;
  reply.done = report->changed;
  reply.least_copies = report->least_copies;
  reply.bytes_copied = report->bytes;
  reply.text = std::move(report->what);
  co_return std::move(reply);
}

Task<StatusOr<ActReply>> ActServer::Propose(ActRequest act) {
  StatusOr<loglets::LogletKind*> kind = factory_->Find(act.kind);
  VLOG_CO_RETURN_IF_ERROR(kind);
  loglets::ProposeRequest propose;
  propose.wish = std::move(act.placement);
  propose.spread = loglets::SpreadOf(act.log, store_->known_logs());
  if (act.policy) propose.policy = *std::move(act.policy);
  propose.current = std::move(act.current);
  propose.previous_kind = std::move(act.previous_kind);
  propose.previous_params = std::move(act.previous_params);
  StatusOr<std::string> params = co_await (*kind)->ProposeParams(std::move(propose));
  VLOG_CO_RETURN_IF_ERROR(params);
  ActReply reply;
  reply.text = *std::move(params);
  co_return std::move(reply);
}

}  // namespace vlog::server

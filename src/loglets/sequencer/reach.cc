#include "loglets/sequencer/reach.h"

#include <memory>
#include <string>
#include <utility>

#include "async/event.h"
#include "loglets/sequencer/wire.h"

namespace vlog::loglets::sequencer {
namespace {

struct Tally {
  Tally(async::Scheduler& scheduler, ReachQuestion question)
      : question(std::move(question)), heard(scheduler) {}
  const ReachQuestion question;
  async::Event heard;
  size_t reached = 0;
  size_t waiting = 0;
  std::string refusals;
};

void Ask(rpc::Peers& peers, const Params& params, const std::shared_ptr<Tally>& tally) {
  for (size_t server = 0; server < params.replica_count(); ++server) {
    ++tally->waiting;
    NodeId node = params.replicas[server].node;
    auto answered = [tally, server, node](StatusOr<rpc::Reply> reply) {
      --tally->waiting;
      Status fine = reply.status();
      if (reply.ok()) fine = tally->question.judge(server, *reply);
      if (fine.ok()) {
        ++tally->reached;
      } else {
        absl::StrAppend(&tally->refusals, "; node ", node.value(), ": ", Message(fine));
      }
      tally->heard.NotifyAll();
    };
    peers.Share(node, tally->question.ask(server), std::move(answered));
  }
}

}  // namespace

Task<Status> AwaitQuorum(env::Env& env, rpc::Peers& peers, Params params, ReachQuestion question,
                         Instant deadline) {
  auto tally = std::make_shared<Tally>(env.scheduler(), std::move(question));
  Ask(peers, params, tally);
  size_t wanted = params.write_quorum;
  while (tally->reached < wanted && tally->waiting > 0) {
    Status waited = co_await tally->heard.Wait(deadline);
    if (absl::IsDeadlineExceeded(waited)) break;
    VLOG_CO_RETURN_IF_ERROR(waited);
  }
  if (tally->reached >= wanted) co_return absl::OkStatus();
  co_return absl::UnavailableError(absl::StrCat("the sequencer reaches ", tally->reached,
                                                " of the ", wanted, " log servers that it needs",
                                                tally->refusals));
}

Task<Status> AwaitWelcome(env::Env& env, rpc::Peers& peers, LogletId id, Params params,
                          Duration patience) {
  Instant deadline = env.scheduler().Now() + peers.round_trip().ElectionMax(patience);
  ReachQuestion question;
  question.ask = [id, replicas = params.replicas, deadline](size_t server) {
    DiskId disk = replicas[server].disk;
    rpc::Call call(kWelcomeMethod, Encode(id, disk).header, rpc::Payload(), deadline);
    call.disk = disk;
    return call;
  };
  question.judge = [](size_t, const rpc::Reply& reply) -> Status {
    StatusOr<ServerAnswer> answer = DecodeServerAnswer(reply.header, reply.payload);
    VLOG_RETURN_IF_ERROR(answer);
    if (answer->word.code == ServerCode::kOk && !answer->word.sealed) return absl::OkStatus();
    return absl::UnavailableError("the log server's replica is sealed or missing");
  };
  co_return co_await AwaitQuorum(env, peers, std::move(params), std::move(question), deadline);
}

Task<Status> AwaitReach(env::Env& env, rpc::Peers& peers, Params params, Instant deadline) {
  ReachQuestion question;
  question.ask = [deadline](size_t) {
    return rpc::Call(kNodeMethod, std::string(), rpc::Payload(), deadline);
  };
  question.judge = [replicas = params.replicas](size_t server, const rpc::Reply& reply) -> Status {
    StatusOr<on_nodes::NodeAnswer> answer = on_nodes::DecodeNodeAnswer(reply.header);
    VLOG_RETURN_IF_ERROR(answer);
    if (answer->disk == replicas[server].disk) return absl::OkStatus();
    return absl::UnavailableError("its disk was replaced");
  };
  Status reached = co_await AwaitQuorum(env, peers, params, question, deadline);
  if (!absl::IsUnavailable(reached) || env.scheduler().Now() >= deadline) co_return reached;
  // A server that has just restarted may answer the caller before this node reconnects to it.
  question.ask = [first = question.ask](size_t server) {
    rpc::Call call = first(server);
    call.skips_backoff = true;
    return call;
  };
  co_return co_await AwaitQuorum(env, peers, std::move(params), std::move(question), deadline);
}

}  // namespace vlog::loglets::sequencer

#include "own_nodes.h"

namespace vlog::cli {
namespace {

constexpr Duration kPatience = std::chrono::seconds(60);  // for a return
constexpr Duration kAnswer = std::chrono::milliseconds(200);
constexpr Duration kLookEvery = std::chrono::milliseconds(10);

}  // namespace

Task<StatusOr<Duration>> OwnNodes::AwaitServing(NodeId node) {
  async::Scheduler& scheduler = cluster_->env().scheduler();
  Instant begin = scheduler.Now();
  const pid_t pid = processes_->pid(node);
  while (true) {
    Instant deadline = scheduler.Now() + kAnswer;
    StatusOr<server::NodeStatus> status = co_await cluster_->nodes().StatusOf(node, deadline);
    bool serves = status.ok() && status->state == server::NodeState::kServing;
    if (serves) co_return scheduler.Now() - begin;
    if (pid == 0 || processes_->pid(node) != pid)
      co_return absl::AbortedError("the node was killed again");
    bool late = scheduler.Now() > begin + kPatience;
    if (late || !processes_->Running(node)) co_return processes_->NotServing(node);
    Status slept = co_await scheduler.Sleep(kLookEvery);
    VLOG_CO_RETURN_IF_ERROR(slept);
  }
}

}  // namespace vlog::cli

#include "store/local_replays.h"

#include <utility>

namespace vlog::store {

void LocalReplays::Begin(const flow::Assignment& task) {
  if (task.run == nullptr) return;
  const Lock lock(mutex_);
  executions_.insert_or_assign(task.ticket,
                               Execution{task.run, flow::Replay(task.ticket), Clock::now()});
}

void LocalReplays::Forget(uint64_t ticket) {
  const Lock lock(mutex_);
  executions_.erase(ticket);
}

std::optional<flow::Answer> LocalReplays::Answer(uint64_t ticket, const flow::Call& call,
                                                 std::vector<flow::Call>* replayed) {
  constexpr std::chrono::seconds kAskEvery(1);
  const Lock lock(mutex_);
  const auto found = executions_.find(ticket);
  if (found == executions_.end()) return std::nullopt;
  Execution& execution = found->second;
  flow::Replay::Decision decision =
      execution.replay.Decide(call, execution.run.get(), /*stopping=*/false);
  auto* const answer = std::get_if<flow::Answer>(&decision);
  const bool journaled = answer != nullptr && answer->what <= flow::Answer::What::kFailed;
  const Clock::time_point now = Clock::now();
  if (journaled && now - execution.asked_at < kAskEvery) {
    execution.replayed.push_back(call);
    return std::move(*answer);
  }
  *replayed = std::exchange(execution.replayed, {});
  execution.asked_at = now;
  if (!journaled) executions_.erase(found);
  return std::nullopt;
}

}  // namespace vlog::store

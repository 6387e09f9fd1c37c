#include "loglets/on_nodes/answer_times.h"

#include <algorithm>
#include <memory>

#include "async/event.h"

namespace vlog::loglets::on_nodes {

void AnswerTimes::Note(size_t replica, Instant asked_at) {
  replicas_[replica].asked_at = std::max(replicas_[replica].asked_at, asked_at);
}

bool AnswerTimes::Overlap(size_t quorum, Instant since) const {
  const auto is_stale = [since](const Heard& each) { return each.asked_at < since; };
  return static_cast<size_t>(std::ranges::count_if(replicas_, is_stale)) < quorum;
}

Task<void> AnswerTimes::Refresh(Instant since, std::function<bool()> enough, Ask ask) const {
  if (enough()) co_return;
  const auto ended = std::make_shared<async::Event>(scheduler_);
  const auto in_flight = std::make_shared<size_t>(0);
  for (size_t i = 0; i < replicas_.size(); ++i) {
    if (replicas_[i].asked_at >= since || peers_.SeemsSilent(replicas_[i].node)) continue;
    ++*in_flight;
    ask(i, [ended, in_flight] {
      --*in_flight;
      ended->NotifyAll();
    });
  }
  for (Status waited; waited.ok() && *in_flight > 0 && !enough();) waited = co_await ended->Wait();
}

}  // namespace vlog::loglets::on_nodes

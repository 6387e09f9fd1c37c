#include "env/worker.h"

#include <deque>
#include <optional>

#include "base/check.h"
#include "env/env.h"

namespace vlog::env {
namespace {

// Its call begins when all is there.
class LoopFeed final : public Feed {
 public:
  void Put(std::string piece) override { pieces_.push_back(std::move(piece)); }
  void End(Status why) override { end_ = std::move(why); }
  bool full() const override { return false; }
  StatusOr<std::string> Take() override {
    if (pieces_.empty()) {
      VLOG_CHECK(end_.has_value(), "a call without a thread cannot wait");
      return end_->ok() ? StatusOr<std::string>(std::string()) : *end_;
    }
    std::string piece = std::move(pieces_.front());
    pieces_.pop_front();
    return piece;
  }

 private:
  std::deque<std::string> pieces_;
  std::optional<Status> end_;
};

class LoopWorker final : public Worker {
 public:
  LoopWorker(async::Scheduler& scheduler, absl::AnyInvocable<Duration()> delay,
             absl::AnyInvocable<Duration(async::Work&)> run)
      : Worker(scheduler), delay_(std::move(delay)), run_(std::move(run)) {}

  void Start(async::Work call, async::Work ended) override {
    waiting_.push_back({std::move(call), std::move(ended)});
    if (waiting_.size() == 1) Later(&LoopWorker::RunNext);
  }
  std::shared_ptr<Feed> NewFeed() override { return std::make_shared<LoopFeed>(); }

 private:
  struct Job {
    async::Work call;
    async::Work ended;
  };

  void Later(void (LoopWorker::*step)()) {
    auto work = [this, alive = std::weak_ptr<bool>(alive_), step] {
      if (!alive.expired()) (this->*step)();
    };
    scheduler_.StartTimer(std::max(scheduler_.Now(), busy_until_) + delay_(), std::move(work));
  }

  void RunNext() {
    const Duration took = run_(waiting_.front().call);
    busy_until_ = scheduler_.Now() + took;
    ended_.push_back(std::move(waiting_.front()));
    waiting_.pop_front();
    Later(&LoopWorker::TellNext);
    if (!waiting_.empty()) Later(&LoopWorker::RunNext);
  }

  // Each ended call has a timer, and any of them tells the first: they keep their order.
  void TellNext() {
    Job job = std::move(ended_.front());
    ended_.pop_front();
    job.ended();
  }

  absl::AnyInvocable<Duration()> delay_;
  absl::AnyInvocable<Duration(async::Work&)> run_;
  Instant busy_until_;
  std::deque<Job> waiting_;
  std::deque<Job> ended_;  // and not told
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace

std::unique_ptr<Worker> NewLoopWorker(async::Scheduler& scheduler,
                                      absl::AnyInvocable<Duration()> delay) {
  return NewLoopWorker(scheduler, std::move(delay), [](async::Work& call) {
    call();
    return Duration(0);
  });
}

std::unique_ptr<Worker> NewLoopWorker(async::Scheduler& scheduler,
                                      absl::AnyInvocable<Duration()> delay,
                                      absl::AnyInvocable<Duration(async::Work&)> run) {
  return std::make_unique<LoopWorker>(scheduler, std::move(delay), std::move(run));
}

std::unique_ptr<Worker> Env::NewWorker() {
  return NewLoopWorker(scheduler(), [] { return Duration(0); });
}

}  // namespace vlog::env

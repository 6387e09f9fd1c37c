#include "env/real/real_env.h"

#include <time.h>
#include <unistd.h>

#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <random>
#include <thread>

#include "absl/container/btree_map.h"
#include "absl/container/flat_hash_map.h"
#include "absl/container/inlined_vector.h"
#include "env/real/entry_watchdog.h"
#include "env/real/logging.h"
#include "env/real/quiet_thread.h"
#include "env/real/real_disk.h"
#include "env/real/real_network.h"
#include "env/real/real_worker.h"
#include "env/real/run_queue.h"
#include "env/start_threads.h"

namespace vlog::env {
namespace {

using SteadyClock = std::chrono::steady_clock;

// The run queue of a LoopThread. Its schedulers share it, so the work that follows from another
// thread's call runs in the same handler.
struct LoopQueue final : boost::asio::execution_context::service {
  using key_type = LoopQueue;
  explicit LoopQueue(boost::asio::execution_context& context) : service(context) {}
  void shutdown() override { queue = nullptr; }

  std::shared_ptr<RunQueue> queue;
};

std::shared_ptr<RunQueue> QueueOf(const boost::asio::any_io_executor& executor) {
  auto& context = boost::asio::query(executor, boost::asio::execution::context);
  if (!boost::asio::has_service<LoopQueue>(context)) return std::make_shared<RunQueue>(executor);
  return boost::asio::use_service<LoopQueue>(context).queue;
}

// One timer of the operating system for all timers of the node: a map ordered by their time.
class RealScheduler final : public async::Scheduler {
 public:
  explicit RealScheduler(const boost::asio::any_io_executor& executor)
      : Scheduler(executor), queue_(QueueOf(executor)), timer_(executor) {}
  ~RealScheduler() override { *alive_ = false; }

  Instant Now() const override { return Instant(SteadyClock::now().time_since_epoch()); }

  void Post(async::Work work) override { queue_->Post(std::move(work)); }
  const std::shared_ptr<RunQueue>& queue() const { return queue_; }

  async::TimerId StartTimer(Instant when, async::Work work) override {
    async::TimerId id = next_timer_++;
    if (stopping()) return id;
    when_[id] = when;
    timers_[{when, id}] = std::move(work);
    Arm();
    return id;
  }

  void CancelTimer(async::TimerId timer) override {
    auto it = when_.find(timer);
    if (it == when_.end()) return;
    // Destroying the work may start or cancel other timers.
    const auto cancelled = timers_.extract({it->second, timer});
    when_.erase(it);
    if (timers_.empty()) {
      timer_.cancel();
      armed_ = Instant::Max();
    }
  }

 private:
  // Whoever waits for the loop to run dry does not wait for them.
  void DropTimers() override {
    auto dropped = std::exchange(timers_, {});
    when_.clear();
    timer_.cancel();
    armed_ = Instant::Max();
  }

  void Arm() {
    if (timers_.empty() || timers_.begin()->first.first >= armed_) return;
    armed_ = timers_.begin()->first.first;
    timer_.expires_at(SteadyClock::time_point(armed_.since_start()));
    timer_.async_wait([this, alive = alive_](const boost::system::error_code& error) {
      if (!*alive || error) return;
      queue_->OnEvent([this] {
        armed_ = Instant::Max();
        RunDue();
        Arm();
      });
    });
  }

  // Those that are due now. What they start waits for the next turn of the loop, even if it is due
  // at once, or sockets and disks would have to wait for it.
  void RunDue() {
    Instant now = Now();
    absl::InlinedVector<std::pair<Instant, async::TimerId>, 4> due;
    for (auto it = timers_.begin(); it != timers_.end() && it->first.first <= now; ++it) {
      due.push_back(it->first);
    }
    for (const auto& key : due) {
      auto node = timers_.extract(key);
      if (node.empty()) continue;  // cancelled by one before it
      when_.erase(key.second);
      node.mapped()();
    }
  }

  const std::shared_ptr<RunQueue> queue_;
  boost::asio::steady_timer timer_;
  absl::btree_map<std::pair<Instant, async::TimerId>, async::Work> timers_;
  absl::flat_hash_map<async::TimerId, Instant> when_;
  async::TimerId next_timer_ = 1;
  Instant armed_ = Instant::Max();
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

class RealEnv final : public Env {
 public:
  RealEnv(boost::asio::any_io_executor executor, std::string root,
          std::shared_ptr<Security> security)
      : scheduler_(executor),
        disk_(scheduler_, scheduler_.queue(), std::move(root)),
        network_(scheduler_, LookUpName, std::move(security), scheduler_.queue()) {
    std::random_device device;
    std::seed_seq seed{device(), device(), device(), device(), device(), device()};
    random_.seed(seed);
  }

  async::Scheduler& scheduler() override { return scheduler_; }
  Disk& disk() override { return disk_; }
  Network& network() override { return network_; }
  Instant NowWithSleep() override {
    timespec now{};
    ::clock_gettime(CLOCK_BOOTTIME, &now);
    return Instant(std::chrono::seconds(now.tv_sec) + std::chrono::nanoseconds(now.tv_nsec));
  }
  WallTime WallNow() override {
    auto now = std::chrono::system_clock::now().time_since_epoch();
    return WallTime{std::chrono::duration_cast<std::chrono::milliseconds>(now).count()};
  }
  uint64_t RandomId() override {
    uint64_t id = random_();
    return id == 0 ? 1 : id;
  }
  std::unique_ptr<Worker> NewWorker() override { return std::make_unique<RealWorker>(scheduler_); }
  void Warn(const std::string& line) override { LogLine(Severity::kWarning, line); }
  void Log(Severity severity, const std::string& line) override { LogLine(severity, line); }
  std::unique_ptr<StepWatch> WatchEntries(const std::string& log) override {
    return NewEntryWatchdog(log);
  }
  std::string ProcessName() override {
    char host[256] = "host";
    ::gethostname(host, sizeof host - 1);
    return std::string(host) + ":" + std::to_string(::getpid());
  }

 private:
  RealScheduler scheduler_;
  RealDisk disk_;
  RealNetwork network_;
  std::mt19937_64 random_;
};

}  // namespace

std::unique_ptr<Env> NewRealEnv(boost::asio::any_io_executor executor, std::string root,
                                std::shared_ptr<Security> security) {
  return std::make_unique<RealEnv>(std::move(executor), std::move(root), std::move(security));
}

StatusOr<std::unique_ptr<Env>> StartRealEnv(boost::asio::any_io_executor executor, std::string root,
                                            std::shared_ptr<Security> security) {
  std::unique_ptr<Env> env;
  const Status started = StartThreads(
      [&] { env = NewRealEnv(std::move(executor), std::move(root), std::move(security)); });
  VLOG_RETURN_IF_ERROR(started);
  return env;
}

uint64_t ThisThread() { return ::pthread_self(); }

struct LoopThread::Loop {
  boost::asio::io_context context{1};
  boost::asio::executor_work_guard<boost::asio::io_context::executor_type> guard =
      boost::asio::make_work_guard(context);
  // What many threads post while the loop is busy runs as one handler.
  std::shared_ptr<RunQueue> posted = boost::asio::make_service<LoopQueue>(context).queue =
      std::make_shared<RunQueue>(context.get_executor());
  std::thread thread = StartQuietThread("vlog-loop", [this] { context.run(); });
};

LoopThread::LoopThread() : loop_(std::make_unique<Loop>()) {}

LoopThread::~LoopThread() { Join(); }

void LoopThread::Join() {
  loop_->guard.reset();
  if (loop_->thread.joinable()) loop_->thread.join();
}

boost::asio::any_io_executor LoopThread::executor() { return loop_->context.get_executor(); }

void LoopThread::Post(async::Work work) { loop_->posted->Post(std::move(work)); }

}  // namespace vlog::env

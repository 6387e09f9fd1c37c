// How the simulated world runs code that it does not know; see SimWorld::HostUserCode().
#include <boost/asio/io_context.hpp>  // lint: allow(determinism-asio): it detects I/O objects
#include <mutex>                      // lint: allow(determinism-thread): it detects threads
#include <thread>                     // lint: allow(determinism-thread): it detects threads

#include "env/sim/sim_world.h"

namespace vlog::env {

namespace {

auto CallingThread() {
  return std::this_thread::get_id();  // lint: allow(determinism-thread): it detects threads
}

}  // namespace

void KeepForever(async::Work owner) {
  // They stay reachable, so a leak checker does not report them.
  static auto* const mutex = new std::mutex;  // lint: allow(determinism-thread): it detects threads
  static auto* const kept = new std::vector<async::Work>;
  const std::lock_guard lock(*mutex);
  kept->push_back(std::move(owner));
}

class SimWorld::UserExecutor {
 public:
  using Blocking = boost::asio::execution::blocking_t;
  // Another thread may use it after the world has ended.
  struct Home {
    SimWorld* world;
    LifeId life;
    decltype(CallingThread()) thread;
    std::shared_ptr<std::atomic<LifeId>> foreign_post;
  };

  UserExecutor(const Home* home, bool queues) : home_(home), queues_(queues) {}
  friend bool operator==(const UserExecutor&, const UserExecutor&) = default;

  [[nodiscard]] SimWorld& query(boost::asio::execution::context_t /*property*/) const noexcept {
    return *home_->world;
  }
  [[nodiscard]] Blocking query(Blocking /*property*/) const noexcept {
    return queues_ ? Blocking(Blocking::never) : Blocking(Blocking::possibly);
  }
  [[nodiscard]] UserExecutor require(Blocking::never_t /*property*/) const noexcept {
    return {home_, true};
  }
  [[nodiscard]] UserExecutor require(Blocking::possibly_t /*property*/) const noexcept {
    return {home_, false};
  }

  template <typename F>
  void execute(F&& function) const {
    async::Work work = [own = std::forward<F>(function)]() mutable { std::move(own)(); };
    if (CallingThread() != home_->thread) {
      *home_->foreign_post = home_->life;
      KeepForever(std::move(work));
    } else if (!queues_ && home_->world->running_user_ == home_->life) {
      work();
    } else {
      home_->world->Post(home_->life, std::move(work));
    }
  }

 private:
  const Home* home_;
  bool queues_;
};

boost::asio::any_io_executor SimWorld::HostUserCode(LifeId life) {
  user_lives_.insert(life);
  auto home = std::make_unique<UserExecutor::Home>(
      UserExecutor::Home{this, life, CallingThread(), foreign_post_});
  const UserExecutor executor(home.get(), /*queues=*/false);
  KeepForever([home = std::move(home)] {});
  return executor;
}

void SimWorld::RunUserCode(LifeId life, async::Work& work) {
  running_user_ = life;
  work();
  running_user_ = 0;
  // Each timer, socket, resolver and signal set creates this service in its executor's context.
  if (real_io_ == 0 && boost::asio::has_service<boost::asio::detail::io_context_impl>(*this))
    real_io_ = life;
}

}  // namespace vlog::env

#include "env/sim/sim_world.h"

#include <algorithm>
#include <boost/asio/io_context.hpp>  // lint: allow(determinism-asio): it detects I/O objects
#include <mutex>                      // lint: allow(determinism-thread): it detects threads
#include <thread>                     // lint: allow(determinism-thread): it detects threads
#include <utility>

namespace vlog::env {
namespace {

// Steps after which a wait for something is given up: only a livelock takes so many.
constexpr uint64_t kLivelock = 5'000'000;

// Each bit of the result depends on each bit of `x` (the finalizer of SplitMix64).
uint64_t Mix(uint64_t x) {
  x += 0x9e3779b97f4a7c15;
  x = (x ^ (x >> 30)) * 0xbf58476d1ce4e5b9;
  x = (x ^ (x >> 27)) * 0x94d049bb133111eb;
  return x ^ (x >> 31);
}

uint64_t KeyOf(uint64_t seed, std::string_view name) {
  uint64_t key = Mix(seed);
  for (char c : name) key = Mix(key ^ static_cast<unsigned char>(c));
  return key;
}

}  // namespace

RandomStream::RandomStream(SimWorld& world, std::string_view name)
    : world_(world), key_(KeyOf(world.seed_, name)) {}

uint64_t RandomStream::Next() {
  if (world_.draws_ == Draws::kInOneRow) return world_.row_();
  if (moment_ != world_.now()) {
    moment_ = world_.now();
    drawn_ = 0;
  }
  auto time = static_cast<uint64_t>(moment_.since_start().count());
  return Mix(Mix(key_ ^ time) + drawn_++);
}

bool RandomStream::Chance(double probability) {
  return static_cast<double>(Next() >> 11) * 0x1.0p-53 < probability;
}

SimWorld::SimWorld(uint64_t seed, Draws draws)
    : seed_(seed),
      draws_(draws),
      row_(seed),
      schedule_(&Stream("schedule")),
      rest_(&Stream("the rest")) {}

RandomStream& SimWorld::Stream(const std::string& name) {
  return streams_.try_emplace(name, *this, name).first->second;
}

SimWorld::~SimWorld() {
  for (LifeId life : std::set<LifeId>(alive_)) EndLife(life);
  shutdown();
  destroy();
}

LifeId SimWorld::BeginLife() {
  alive_.insert(next_life_);
  return next_life_++;
}

void SimWorld::EndLife(LifeId life) {
  alive_.erase(life);
  busy_.erase(life);
  // Destroying work can destroy coroutines, whose unwinding comes back through Post() and is
  // discarded there; so the containers are emptied before anything in them is destroyed.
  std::vector<Ready> dropped;
  std::vector<Ready> kept;
  for (Ready& ready : ready_) (ready.life == life ? dropped : kept).push_back(std::move(ready));
  ready_ = std::move(kept);
  Paused paused;
  if (auto node = paused_.extract(life)) paused = std::move(node.mapped());
  std::vector<Timer> dropped_timers;
  for (auto it = timers_.begin(); it != timers_.end();) {
    if (it->second.life == life) {
      timer_when_.erase(it->first.second);
      dropped_timers.push_back(std::move(it->second));
      it = timers_.erase(it);
    } else {
      ++it;
    }
  }
  if (user_lives_.contains(life))
    KeepForever([a = std::move(dropped), b = std::move(paused), c = std::move(dropped_timers)] {});
}

void SimWorld::Discard(LifeId life, async::Work work) {
  if (user_lives_.contains(life)) KeepForever(std::move(work));
}

void SimWorld::Post(LifeId life, async::Work work) {
  if (!alive_.contains(life)) return Discard(life, std::move(work));
  ready_.push_back({life, std::move(work), ++posts_});
}

async::TimerId SimWorld::StartTimer(LifeId life, Instant when, async::Work work) {
  async::TimerId id = next_timer_++;
  if (!alive_.contains(life)) {
    Discard(life, std::move(work));
    return id;
  }
  when = std::max(when, now_);
  timers_[{when, id}] = {life, std::move(work)};
  timer_when_[id] = when;
  return id;
}

void SimWorld::CancelTimer(async::TimerId timer) {
  auto it = timer_when_.find(timer);
  if (it == timer_when_.end()) return;
  auto node = timers_.extract({it->second, timer});
  timer_when_.erase(it);
}

void SimWorld::MoveTimers(LifeId life, const std::function<Instant(Instant)>& move) {
  const Instant held = paused_.contains(life) ? paused_.at(life).until : now_;
  for (auto& [timer, when] : timer_when_) {
    if (when == held || timers_.at({when, timer}).life != life) continue;
    auto node = timers_.extract({when, timer});
    node.key().first = when = std::max(move(when), now_);
    timers_.insert(std::move(node));
  }
}

bool SimWorld::Step() {
  if (!paused_.empty()) ResumePaused();
  while (ready_.empty()) {
    if (!NextMoment()) return false;
  }
  size_t chosen = schedule_->Below(ready_.size());
  for (size_t i = user_lives_.contains(ready_[chosen].life) ? 0 : ready_.size(); i < ready_.size();
       ++i) {
    if (ready_[i].life == ready_[chosen].life && ready_[i].order < ready_[chosen].order) chosen = i;
  }
  std::swap(ready_[chosen], ready_.back());
  const uint64_t order = ready_.back().order;
  LifeId life = ready_.back().life;
  async::Work work = std::move(ready_.back().work);
  ready_.pop_back();
  if (auto paused = paused_.find(life); paused != paused_.end()) {
    paused->second.held.push_back({life, std::move(work), order});
    return true;
  }
  steps_.Count();
  Trace("step", static_cast<uint64_t>(now_.since_start().count()) ^ (life << 48) ^ chosen);
  if (step_hook_) {
    step_hook_(life);
    if (!alive_.contains(life)) return true;
  }
  if (user_lives_.contains(life)) {
    RunUserCode(life, work);
  } else {
    work();
  }
  return true;
}

bool SimWorld::NextMoment() {
  auto wakes = std::min_element(paused_.begin(), paused_.end(), [](const auto& a, const auto& b) {
    return a.second.until < b.second.until;
  });
  bool wake = wakes != paused_.end() &&
              (timers_.empty() || wakes->second.until <= timers_.begin()->first.first);
  if (wake) {
    now_ = std::max(now_, wakes->second.until);
    ResumePaused();
    return true;
  }
  if (timers_.empty()) return false;
  auto node = timers_.extract(timers_.begin());
  now_ = node.key().first;
  const auto paused = paused_.find(node.mapped().life);
  const auto busy = busy_.find(node.mapped().life);
  if (paused != paused_.end() ||
      (busy != busy_.end() && busy->second > now_ && !std::exchange(node.mapped().late, true))) {
    // It waits as a timer, so that it can still be cancelled.
    node.key().first = paused != paused_.end() ? paused->second.until : busy->second;
    timer_when_[node.key().second] = node.key().first;
    timers_.insert(std::move(node));
    return true;
  }
  timer_when_.erase(node.key().second);
  ready_.push_back({node.mapped().life, std::move(node.mapped().work), ++posts_});
  return true;
}

void SimWorld::ResumePaused() {
  for (auto it = paused_.begin(); it != paused_.end();) {
    if (it->second.until > now_) {
      ++it;
      continue;
    }
    for (Ready& held : it->second.held) ready_.push_back(std::move(held));
    it = paused_.erase(it);
  }
}

void SimWorld::Resume(LifeId life) {
  auto paused = paused_.find(life);
  if (paused == paused_.end() || paused->second.until <= now_) return;
  Instant until = std::exchange(paused->second.until, now_);
  // Its timers that came due wait for the end of the pause.
  for (auto it = timers_.lower_bound({until, 0});
       it != timers_.end() && it->first.first == until;) {
    auto next = std::next(it);
    if (it->second.life == life) {
      auto node = timers_.extract(it);
      node.key().first = now_;
      timer_when_[node.key().second] = now_;
      timers_.insert(std::move(node));
    }
    it = next;
  }
}

bool SimWorld::RunUntil(absl::AnyInvocable<bool()> done, Instant limit) {
  uint64_t most = steps() + kLivelock;
  while (!done()) {
    if (now_ > limit || steps() > most || !Step()) return done();
  }
  return true;
}

void SimWorld::Trace(std::string_view what, uint64_t value) {
  for (char c : what) trace_hash_ = (trace_hash_ ^ static_cast<unsigned char>(c)) * 0x100000001b3;
  for (int i = 0; i < 8; ++i) {
    trace_hash_ = (trace_hash_ ^ ((value >> (8 * i)) & 0xff)) * 0x100000001b3;
  }
}

// ---- the code of users ----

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

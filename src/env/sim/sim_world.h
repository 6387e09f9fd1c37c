// The simulated world: one thread, one seed, virtual time. Ready work of all nodes lies in one pool
// and each step runs one piece of it, chosen at random; time moves only when nothing is ready. The
// same seed gives the same run and the same trace hash.
#ifndef VLOG_ENV_SIM_SIM_WORLD_H_
#define VLOG_ENV_SIM_SIM_WORLD_H_

#include <atomic>
#include <boost/asio/execution.hpp>
#include <boost/asio/execution_context.hpp>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <random>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "async/scheduler.h"
#include "async/step_counter.h"
#include "base/time.h"

namespace vlog::env {

// One life of a simulated process, from its start to its crash or stop.
using LifeId = uint64_t;

// Where chance comes from.
enum class Draws {
  // One row of numbers: one draw more changes all that follow. Seeds that tests name mean this.
  kInOneRow,
  // Each stream has numbers of its own, and they depend on the time alone. What happens at one
  // place or moment changes no draw at another, so a run with an event less stays much the same.
  kNamedStreams,
};

class Inspector;
class SimWorld;

// Keeps what `owner` has captured until the program ends, and never calls it. Any thread.
void KeepForever(async::Work owner);

// The draws of one part of the world: the schedule, a link, a disk, a client. Lives as long as the
// world.
class RandomStream {
 public:
  RandomStream(SimWorld& world, std::string_view name);
  uint64_t Next();
  uint64_t Below(uint64_t bound) { return Next() % bound; }
  bool Chance(double probability);

 private:
  SimWorld& world_;
  const uint64_t key_;
  Instant moment_;
  uint64_t drawn_ = 0;  // at that moment
};

class SimWorld final : public boost::asio::execution_context {
 public:
  explicit SimWorld(uint64_t seed, Draws draws = Draws::kInOneRow);
  ~SimWorld();

  // A minimal Asio executor whose work belongs to one life and is discarded when that life is over.
  class Executor {
   public:
    Executor(SimWorld* world, LifeId life) : world_(world), life_(life) {}
    friend bool operator==(const Executor&, const Executor&) = default;
    SimWorld& query(boost::asio::execution::context_t) const noexcept { return *world_; }
    static constexpr boost::asio::execution::blocking_t query(
        boost::asio::execution::blocking_t) noexcept {
      return boost::asio::execution::blocking.never;
    }
    Executor require(boost::asio::execution::blocking_t::never_t) const noexcept { return *this; }
    template <typename F>
    void execute(F&& work) const {
      // AnyInvocable takes move-only work; Asio's own functions are callable once.
      world_->Post(life_, [work = std::forward<F>(work)]() mutable { std::move(work)(); });
    }

   private:
    SimWorld* world_;
    LifeId life_;
  };

  LifeId BeginLife();
  // Discards all work and timers of the life, and what it posts from now on.
  void EndLife(LifeId life);
  [[nodiscard]] bool IsAlive(LifeId life) const { return alive_.contains(life); }
  // An executor for a user's code, which keeps its order and dispatches inline, as an io_context
  // does. The work of such a life is never destroyed, so its end runs no destructor of a coroutine.
  boost::asio::any_io_executor HostUserCode(LifeId life);
  // A life with a user's code that has created an I/O object of Asio, and one to which another
  // thread has posted; 0: none.
  [[nodiscard]] LifeId life_with_real_io() const { return real_io_; }
  [[nodiscard]] LifeId life_with_thread() const { return *foreign_post_; }

  // Nothing of this life runs before `until`: a process that is stopped, or a machine that hangs.
  // Its timers that come due meanwhile fire then.
  void Pause(LifeId life, Instant until) { paused_[life].until = until; }
  [[nodiscard]] bool IsPaused(LifeId life) const { return paused_.contains(life); }
  // Ends a pause that would last longer.
  void Resume(LifeId life);
  // The life's CPU has work until then, which a timer that comes due has to wait for.
  void SetBusy(LifeId life, Instant until) { busy_[life] = until; }

  void Post(LifeId life, async::Work work);
  async::TimerId StartTimer(LifeId life, Instant when, async::Work work);
  void CancelTimer(async::TimerId timer);
  // Gives new times to the timers of a life that are not due yet.
  void MoveTimers(LifeId life, const std::function<Instant(Instant)>& move);
  Instant now() const { return now_; }

  // Runs one piece of ready work, or moves time to the next timer. False: nothing left to do.
  bool Step();
  // Steps until `done()`, until virtual time `limit`, or until so many steps that only a livelock
  // takes them; true if `done()` came true. Checks `done`
  // after each step.
  bool RunUntil(absl::AnyInvocable<bool()> done, Instant limit);

  // Called before each piece of work with its life; may end lives. For crashes at chosen points.
  void SetStepHook(absl::AnyInvocable<void(LifeId)> hook) { step_hook_ = std::move(hook); }

  // The stream of this name, made when it is first asked for.
  RandomStream& Stream(const std::string& name);
  // Draws of whoever has no stream.
  uint64_t Random() { return rest_->Next(); }
  uint64_t RandomBelow(uint64_t bound) { return rest_->Below(bound); }
  bool Chance(double probability) { return rest_->Chance(probability); }

  // Told of each fault that fires, by the name under which it is counted.
  void SetFaultHook(absl::AnyInvocable<void(const std::string&)> hook) {
    fault_hook_ = std::move(hook);
  }
  void TellFault(const std::string& fault) {
    if (fault_hook_) fault_hook_(fault);
  }

  // Folds something that happened into the trace hash.
  void Trace(std::string_view what, uint64_t value);
  uint64_t trace_hash() const { return trace_hash_; }
  uint64_t steps() const { return steps_.steps(); }

  // For all processes of this world. May be null.
  void SetInspector(Inspector* inspector) { inspector_ = inspector; }
  Inspector* inspector() const { return inspector_; }

 private:
  friend class RandomStream;
  class UserExecutor;
  struct Ready {
    LifeId life;
    async::Work work;
    uint64_t order = 0;  // in which it became ready
  };
  struct Timer {
    LifeId life;
    async::Work work;
    bool late = false;  // it has waited for the CPU
  };
  struct Paused {
    Instant until;
    std::vector<Ready> held;
  };
  void ResumePaused();
  bool NextMoment();
  void Discard(LifeId life, async::Work work);
  void RunUserCode(LifeId life, async::Work& work);

  const uint64_t seed_;
  const Draws draws_;
  std::mt19937_64 row_;
  std::map<std::string, RandomStream> streams_;
  RandomStream* schedule_;
  RandomStream* rest_;
  Instant now_;
  std::vector<Ready> ready_;
  std::map<std::pair<Instant, async::TimerId>, Timer> timers_;
  std::map<async::TimerId, Instant> timer_when_;
  async::TimerId next_timer_ = 1;
  LifeId next_life_ = 1;
  std::set<LifeId> alive_;
  std::set<LifeId> user_lives_;  // also those that are over
  uint64_t posts_ = 0;
  LifeId running_user_ = 0;
  LifeId real_io_ = 0;
  const std::shared_ptr<std::atomic<LifeId>> foreign_post_ =
      std::make_shared<std::atomic<LifeId>>(0);
  std::map<LifeId, Paused> paused_;
  std::map<LifeId, Instant> busy_;
  absl::AnyInvocable<void(LifeId)> step_hook_;
  absl::AnyInvocable<void(const std::string&)> fault_hook_;
  uint64_t trace_hash_ = 0xcbf29ce484222325;
  async::StepCounter& steps_ = boost::asio::use_service<async::StepCounter>(*this);
  Inspector* inspector_ = nullptr;
};

}  // namespace vlog::env

#endif  // VLOG_ENV_SIM_SIM_WORLD_H_

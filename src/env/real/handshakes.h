// The thread on which handshakes are computed: each step costs half a millisecond, and a thousand
// clients that come back at once must not stop the loop.
#ifndef VLOG_ENV_REAL_HANDSHAKES_H_
#define VLOG_ENV_REAL_HANDSHAKES_H_

#include <boost/asio/any_io_executor.hpp>
#include <chrono>
#include <condition_variable>
#include <deque>
#include <mutex>
#include <optional>
#include <thread>

#include "async/scheduler.h"

namespace vlog::env {

// Steps run one at a time: those of this process' own connections and of nodes first, and of
// either sort what ends a handshake before what begins one, or in a crowd all would end too late.
// At most kMostOpen begun ones wait for their peers, beside those whose peers have been silent for
// kStalled.
//
// Thread rule: all but the steps belongs to one executor.
class Handshakes {
 public:
  static constexpr size_t kMostOpen = 64;
  static constexpr size_t kMostWaiting = 4096;  // about as many as are done before they give up
  static constexpr std::chrono::milliseconds kStalled{250};

  enum class Step {
    kUrgentGoOn,  // of a node, or of a connection that was made here: the peer has answered
    kUrgent,      // the first step of such a one
    kGoOn,        // the peer has answered
    kBegin,       // the peer is new here
  };

  Handshakes() = default;
  // As Close().
  ~Handshakes() { Close(); }

  // Runs `work` on the thread, then `ended` on `executor`, whose loop goes on until then. A step
  // that has waited for `timeout`, which is the same for all, ends without its work.
  void Start(Step step, Duration timeout, async::Work work,
             const boost::asio::any_io_executor& executor, async::Work ended);
  // kMostWaiting steps of this kind wait: who comes now is turned away.
  bool Full(Step step);
  // Waits for the step that runs, and drops the others. Idempotent.
  void Close();

 private:
  using Clock = std::chrono::steady_clock;
  struct Job {
    async::Work work;
    async::Work ended;
    boost::asio::any_io_executor executor;
    Clock::time_point expires;
  };
  static constexpr size_t kSteps = 4;

  void Run();
  static void End(Job job);
  // The step whose turn it is; none: there is nothing to do now.
  std::optional<size_t> Next(Clock::time_point now);
  void Note(size_t step, Clock::time_point now);

  std::mutex mutex_;
  std::condition_variable wake_;
  std::deque<Job> jobs_[kSteps];
  std::deque<Clock::time_point> open_;  // when the handshakes were begun whose peers are awaited
  bool closed_ = false;
  std::thread thread_;
};

}  // namespace vlog::env

#endif  // VLOG_ENV_REAL_HANDSHAKES_H_

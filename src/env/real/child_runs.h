// Jobs in processes of their own, several at a time: one that aborts, or never ends, is an answer
// like any other. For programs that run simulations; not for servers.
#ifndef VLOG_ENV_REAL_CHILD_RUNS_H_
#define VLOG_ENV_REAL_CHILD_RUNS_H_

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/time.h"

namespace vlog::env {

// Thread rule: the only thread of its process. The children end with it.
class ChildRuns {
 public:
  struct Ended {
    uint64_t id = 0;
    bool whole = false;  // the job came to its end
    bool late = false;   // it was killed after the limit
    bool stuck = false;  // it was killed because its moment did not change; see Beat()
    std::string result;  // of the job, if it is whole
    std::string output;  // the end of its standard output and standard error
    std::string how;     // unless it is whole, as in "was killed by signal 11"
    std::string doing;   // by its last Beat()
    std::string notes;
  };

  // With `echo`, the children's output also goes to standard error.
  ChildRuns(Duration limit, Duration stuck_limit, bool echo = false)
      : limit_(limit), stuck_limit_(stuck_limit), echo_(echo) {}
  ~ChildRuns() { KillAll(); }
  ChildRuns(const ChildRuns&) = delete;
  ChildRuns& operator=(const ChildRuns&) = delete;

  void Start(uint64_t id, const std::function<std::string()>& job);
  // Executes this program again, with its arguments and further environment variables. That has to
  // call InputOfNewProcess() and Answer().
  void StartAnew(uint64_t id, const std::string& input, const char* directory,
                 const std::map<std::string, std::string>& environment);
  size_t running() const { return running_.size(); }
  // The next one that ends. REQUIRES: running() > 0.
  Ended Await();
  void KillAll();

  // For jobs. The parent learns of both even after a crash; outside a job they do nothing.
  // A job is stuck if it runs or sleeps for the limit at one `moment`, unless `doing` is empty.
  static void Beat(uint64_t moment, std::string_view doing);
  static void Note(std::string_view bytes);
  // None unless StartAnew() has started this process.
  static std::optional<std::string> InputOfNewProcess();
  [[noreturn]] static void Answer(std::string result);

 private:
  struct Child;
  // Takes what has come. True: it has ended.
  bool Read(Child& child, bool errors) const;
  void Watch(Child& child) const;
  Ended End(uint64_t id);

  const Duration limit_;
  const Duration stuck_limit_;
  const bool echo_;
  std::map<uint64_t, std::shared_ptr<Child>> running_;
};

// How many processors this process may use.
int Processors();
// How many threads it has.
size_t Threads();
// For progress on a terminal. The simulated world has a clock of its own.
Instant ProgramTime();

}  // namespace vlog::env

#endif  // VLOG_ENV_REAL_CHILD_RUNS_H_

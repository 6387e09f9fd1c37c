// One 'vlog append': sends records, thousands at a time, and says what became of them.
#ifndef VLOG_TOOLS_VLOG_APPEND_RUN_H_
#define VLOG_TOOLS_VLOG_APPEND_RUN_H_

#include <memory>
#include <string>

#include "async/event.h"
#include "async/task_group.h"
#include "input.h"
#include "shell.h"

namespace vlog::cli {

// It ends when each record that was sent has its answer. On a cluster, an interrupt also ends it,
// and the process with it, when no answer has come for kPatience: what is open has an unknown
// outcome.
class AppendRun {
 public:
  AppendRun(Shell& shell, virtuallog::SharedLog& log, bool acks, std::optional<Lsn> at);

  Task<void> AppendOne(std::string record);
  Task<Status> AppendLines(LineReader& lines);
  // Nothing more is sent.
  void Interrupt();
  bool submitted_any() const { return submitted_ > 0; }
  // Prints what was done and returns the exit code.
  int Report();

 private:
  static constexpr Duration kPatience = std::chrono::seconds(2);
  // So long without an answer, and it says that it waits.
  static constexpr Duration kQuiet = std::chrono::seconds(3);

  uint64_t outstanding() const { return submitted_ - acked_ - failed_; }
  bool stopping() const { return interrupted_ || failed_ > 0 || shell_.out().closed(); }
  bool HasRoom() const;
  void Submit(std::string_view record);
  void OnDone(StatusOr<Lsn> result, size_t bytes);
  void WakeSoon();
  void ShowProgress(Instant now);
  Task<void> Watch();
  void Look(Instant now);
  Task<void> End();
  // Of what is acknowledged.
  void PrintRange();
  std::string Done() const;
  int ReportOpen();
  int ReportFailure();

  Shell& shell_;
  Input* input_ = nullptr;  // while lines are read; a failed append ends the wait for more
  std::unique_ptr<virtuallog::Appender> appender_;
  const bool acks_;
  const Instant started_;
  async::Event room_;
  async::Event ended_;
  async::TaskGroup watch_;
  Progress progress_;
  bool wake_posted_ = false;
  bool interrupted_ = false;
  bool over_ = false;
  bool told_quiet_ = false;
  Instant last_news_;  // an answer, an interrupt, or the first record after all had theirs
  uint64_t submitted_ = 0;
  uint64_t acked_ = 0;
  uint64_t bytes_ = 0;  // of what is acknowledged
  uint64_t failed_ = 0;
  uint64_t unknown_ = 0;  // of the failed ones
  Status failure_;        // the first
  Lsn first_;
  Lsn last_;
};

}  // namespace vlog::cli

#endif  // VLOG_TOOLS_VLOG_APPEND_RUN_H_

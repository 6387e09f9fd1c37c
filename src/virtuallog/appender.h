// A handle that appends to a log: ordered, durable, exactly once across any number of swaps.
#ifndef VLOG_VIRTUALLOG_APPENDER_H_
#define VLOG_VIRTUALLOG_APPENDER_H_

#include <memory>
#include <string_view>

#include "async/task_group.h"
#include "base/send_window.h"
#include "virtuallog/appender_core.h"
#include "virtuallog/reconfigurer.h"
#include "virtuallog/record_run.h"

namespace vlog::virtuallog {

// What an append ends in:
//   OK(lsn)              durable at `lsn`, for ever
//   kFailedPrecondition  the log has ended for good; not appended
//   kNotFound            the log was deleted; not appended
//   kResourceExhausted   disk full, or more bytes waiting than max_waiting_bytes; not appended
//   kInvalidArgument     larger than max_record_bytes; not appended
//   kInternal, kCancelled, kUnavailable  not appended
//   kUnknown             it cannot be told any more: the process stops, the disk failed, or the
//                        range that would tell was trimmed or lost. Or it may still be appended:
//                        full disks, which the message names, keep it waiting
//
// A conditional appender (SharedLog::NewAppenderAt) expects each record right after its last. Its
// appends can also end in:
//   kAborted             a conflict (conflict.h), or an earlier append failed; not appended
//   kUnimplemented       the loglet type or a node cannot append conditionally; not appended
// Once it has reported any failure, it takes no more records.
//
// Records of one handle get rising LSNs in the order of the calls (FIFO). Records that arrive while
// the window of batches is full share the next batch; nothing waits for company otherwise, unless
// AppenderOptions::gather says so.
//
// Thread rule: the Env's executor. `done` runs later, never inside Append(). Await Close() before
// destroying it; the SharedLog outlives it.
class Appender {
 public:
  Appender(LogContext& context, Reconfigurer& reconfigurer, AppenderOptions options);
  ~Appender() { *alive_ = false; }

  // Copies `payload` before it returns.
  void Append(std::string_view payload, RecordDone done);
  // The same as a task; `payload` is copied when the task is awaited.
  Task<StatusOr<Lsn>> Append(std::string payload);
  // The same, but waits no longer than until `deadline`: kUnknown then. The record keeps its place
  // in the order and may still be appended.
  Task<StatusOr<Lsn>> Append(std::string payload, Instant deadline);
  // Appends all records at consecutive positions, or none; `done` gets the first LSN. With 4 bytes
  // for each they hold 1 MiB, or as much as the largest record. The deadline is as above.
  void AppendAll(std::span<const std::string_view> payloads, RecordDone done,
                 Instant deadline = Instant::Max());
  Task<StatusOr<Lsn>> AppendAll(std::vector<std::string> payloads,
                                Instant deadline = Instant::Max());
  // The same, with `prefix` in front of each payload, which saves the caller a copy.
  void AppendPrefixed(std::string_view prefix, std::span<const std::string_view> payloads,
                      RecordDone done);

  // Shows each batch that is acknowledged from now on, before the first of its records is told:
  // whoever needs what he appended has it in memory. In any place between what others append; `see`
  // runs as a `done` does.
  void SeeAcknowledged(absl::AnyInvocable<void(RecordRun)> see);
  // Waits until every append so far has ended. kCancelled: the wait has ended before them.
  Task<Status> Flush();
  // Flush(), and no append is taken any more (kCancelled). What may still be appended is left to
  // the log. At `deadline`, it gives up the appends that are still open.
  Task<void> Close(Instant deadline = Instant::Max());
  // Nobody waits any longer: what is under way ends with kUnknown, what was not sent is not
  // appended. Close() ends soon then, whatever became of the cluster.
  void GiveUp(const Status& why);

  WriterId writer() const { return core_.writer(); }
  // Where the next record stands in this handle's own count.
  SeqNo next_seq() const { return core_.next_seq(); }
  size_t waiting_bytes() const { return core_.waiting_bytes(); }

 private:
  friend class SharedLog;
  friend class ConditionalWriter;

  struct Answer {
    SeqNo first;
    uint32_t count;
    StatusOr<Offset> result;
  };
  // Batches that were sent to the intended successor of `segment_` (tests/spec/early.pml).
  struct Early {
    Segment successor;
    std::vector<Answer> answers;  // which count only once the chain holds it
  };

  RecordDone WithDeadline(Instant deadline, RecordDone done);
  // Awaits `append`. A cancellation has the effect of a deadline.
  Task<StatusOr<Lsn>> UnlessCancelled(Task<StatusOr<Lsn>> append);
  void PumpSoon();
  void Pump();
  void PumpAt(Instant when);
  void Send();
  void Take(Answer answer);
  void ShowAcknowledged(const Segment& segment, SeqNo first, Offset offset, bool after_seal);
  // After idleness: has the committed tail told anew, then sends.
  Task<void> Freshen();
  void Deliver();
  // While nothing is answered: whether full disks are the reason, who waits has to hear of it.
  void WatchSoon();
  Task<void> AskWhy();
  std::string NoRoom(const loglets::FullDisks& full) const;
  // Moves on to the segment that follows the one that ended; in appender_move.cc.
  Task<void> Move();
  bool MustMove();
  Task<Status> MoveOnce();
  void SendEarly();
  // Whether the chain holds the successor. REQUIRES: it has passed `segment_`.
  bool SettleEarly();
  Task<Status> EnterLastSegment();
  Task<Status> Resolve();

  LogContext& context_;
  Reconfigurer& reconfigurer_;
  SendWindow window_;
  Duration latency_{0};  // of the last batch
  AppenderCore core_;
  std::optional<Early> early_;
  uint64_t taken_back_ = 0;                  // answers from before the last time are void
  Segment segment_;                          // that the core sends to
  std::shared_ptr<loglets::Loglet> loglet_;  // null: not entered yet
  bool pump_posted_ = false;
  bool pump_timed_ = false;
  bool delivering_ = false;
  bool moving_ = false;
  bool freshening_ = false;
  Instant last_sent_;
  uint64_t answers_ = 0;
  bool delivered_ = false;  // any result, since the watch was started
  std::optional<async::TimerId> watch_;
  absl::AnyInvocable<void(RecordRun)> see_acknowledged_;
  const std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
  bool closing_ = false;
  async::Event settled_;
  async::TaskGroup tasks_;
};

}  // namespace vlog::virtuallog

#endif  // VLOG_VIRTUALLOG_APPENDER_H_

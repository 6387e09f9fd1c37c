// A handle that reads a log in order, live, across any number of swaps.
#ifndef VLOG_VIRTUALLOG_READER_H_
#define VLOG_VIRTUALLOG_READER_H_

#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "virtuallog/reconfigurer.h"
#include "virtuallog/record_run.h"

namespace vlog::virtuallog {

// Positions that cannot be read: [begin, end).
struct Gap {
  enum class Why { kTrimmed, kDataLoss };
  Lsn begin;
  Lsn end;
  Why why = Why::kTrimmed;
};

// Either records, one or more runs that follow each other, or one gap.
struct ReadItem {
  std::vector<RecordRun> runs;
  std::optional<Gap> gap;
};

// The kUnavailable of a read that the next call takes up.
Status StillInTransfer();

// Never skips, never repeats, never shows what lies beyond a segment's end in the chain, what is
// not committed, or what lies below a trim point it has seen. It waits at records that a seal has
// left with too few copies (hidden_records.h), and sees the trims before its start (trim_check.h).
//
// Thread rule: the Env's executor; one Next() or AwaitMore() at a time. The SharedLog outlives it.
class Reader {
 public:
  // With `loglets_only`, for the archiver: records that are trimmed but not evicted are shown, and
  // evicted ones are a gap.
  Reader(LogContext& context, Reconfigurer& reconfigurer, Lsn from, bool loglets_only = false);
  Reader(const Reader&) = delete;
  Reader& operator=(const Reader&) = delete;
  ~Reader();

  // What follows, beginning at position(); waits for it. kDeadlineExceeded: nothing by then.
  // kFailedPrecondition: the log has ended and all of it was read. kNotFound: it was deleted.
  // kUnavailable: try again. kDataLoss: an object of the archive is missing or corrupt.
  // kPermissionDenied: the client may not read this log. kCancelled: the log is closed, or
  // the call was cancelled and has consumed nothing.
  // A read gets at least two seconds. If it outlasts those and the deadline, the result is
  // kUnavailable, and the next call takes up the same read.
  Task<StatusOr<ReadItem>> Next(Instant deadline = Instant::Max());
  // The same, but the deadline bounds only the wait for new records, not their transfer.
  Task<StatusOr<ReadItem>> Fetch(Instant deadline);
  // Waits until something lies at position() or above, records or a gap, and reads nothing. Ends as
  // Next().
  Task<Status> AwaitMore(Instant deadline = Instant::Max());
  // Ends the AwaitMore() that is under way with kDeadlineExceeded: at once if the loglet pushes its
  // records or can end its waits, and otherwise within 200 ms.
  void StopWaiting();
  Lsn position() const;
  // Goes on at `to`: whoever asks for it has what lies below. REQUIRES: to >= position(); neither
  // Next() nor AwaitMore() is under way, which would take what they find for what follows here.
  void SkipTo(Lsn to);
  // About this many bytes of payload are read at once.
  void set_read_bytes(size_t bytes);
  // The caller will stop at about this position, so little is read ahead beyond it.
  void set_expected_end(Lsn end);
  // It goes on for an earlier reader of the caller, so its first read does not check for trims.
  void set_continues();
  // Internal; see SharedLog::NewUncheckedReader().
  void set_unchecked();

 private:
  class Impl;
  struct Pending;
  // Without `transfer_deadline` it only looks.
  Task<StatusOr<ReadItem>> Call(Instant deadline, std::optional<Instant> transfer_deadline);
  // Ends `pending_`. None: it has found nothing that this call can return.
  std::optional<StatusOr<ReadItem>> TakeUp(bool looks);

  std::shared_ptr<Impl> impl_;
  std::shared_ptr<Pending> pending_;  // the read of a call that can be, or was, cancelled
  bool in_call_ = false;
  bool stopped_ = false;  // by StopWaiting(), since the last call began
};

}  // namespace vlog::virtuallog

#endif  // VLOG_VIRTUALLOG_READER_H_

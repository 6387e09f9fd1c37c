// A handle that reads a log in order, live, across any number of swaps.
#ifndef VLOG_VIRTUALLOG_READER_H_
#define VLOG_VIRTUALLOG_READER_H_

#include <optional>
#include <string>
#include <vector>

#include "virtuallog/reconfigurer.h"
#include "virtuallog/record_run.h"

namespace vlog::virtuallog {

class ReadAhead;
class TrimCheck;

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

// Never skips, never repeats, never shows what lies beyond a segment's end in the chain, what is
// not committed, or what lies below a trim point it has seen. It waits at records that a seal has
// left with too few copies (hidden_records.h), and sees the trims before its start (trim_check.h).
//
// Thread rule: the Env's executor; one Next() or AwaitMore() at a time. The SharedLog outlives it.
class Reader {
 public:
  // With `loglets_only`, for the archiver: records that are trimmed but not evicted are shown, and
  // evicted ones are a gap.
  Reader(LogContext& context, Reconfigurer& reconfigurer, Lsn from, bool loglets_only = false)
      : context_(context),
        reconfigurer_(reconfigurer),
        next_(from),
        loglets_only_(loglets_only),
        shows_hidden_(loglets_only),
        checks_trims_(!loglets_only) {}

  // What follows, beginning at position(); waits for it. kDeadlineExceeded: nothing by then.
  // kFailedPrecondition: the log has ended and all of it was read. kNotFound: it was deleted.
  // kUnavailable: try again. kDataLoss: an object of the archive is missing or corrupt.
  // kPermissionDenied: the client may not read this log. kCancelled: the log is closed.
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
  Lsn position() const { return next_; }
  // Goes on at `to`: whoever asks for it has what lies below. REQUIRES: to >= position(); neither
  // Next() nor AwaitMore() is under way, which would take what they find for what follows here.
  void SkipTo(Lsn to);
  // About this many bytes of payload are read at once.
  void set_read_bytes(size_t bytes) { read_bytes_ = bytes; }
  // The caller will stop at about this position, so little is read ahead beyond it.
  void set_expected_end(Lsn end) { expected_end_ = end; }
  // It goes on for an earlier reader of the caller, so its first read does not check for trims.
  void set_continues() { checks_trims_ = false; }
  // Internal; see SharedLog::NewUncheckedReader().
  void set_unchecked() {
    checks_trims_ = false;
    shows_hidden_ = true;
  }

 private:
  // Only looking it returns an empty item instead of what it would read.
  enum class What { kRead, kLook };
  struct Transfer;
  Task<StatusOr<ReadItem>> Read(Instant deadline, Instant transfer_deadline);
  Task<StatusOr<loglets::ReadResult>> ReadLoglet(std::shared_ptr<loglets::Loglet> loglet,
                                                 Offset from, Offset to);
  Task<StatusOr<std::optional<ReadItem>>> TryNext(Instant deadline, What what);
  // At a hidden record: its gap if it is lost, and otherwise nothing after a wait for the chain.
  // Without `loglet` it only waits.
  Task<StatusOr<std::optional<ReadItem>>> AwaitRepair(std::shared_ptr<loglets::Loglet> loglet,
                                                      Segment segment, Instant deadline, What what);
  // The error of a wait that has timed out.
  Status TimedOut(const char* otherwise) const;
  // `behind`: the next record is known to be committed.
  Task<Status> AwaitPush(Instant deadline, bool behind);
  // Waits for the tail without a subscription.
  Task<Status> Poll(std::shared_ptr<loglets::Loglet> loglet, Segment segment, Instant deadline);
  ReadItem TakeBatches(std::vector<loglets::StoredBatch> batches, const Segment& segment,
                       Offset limit);
  // These two return no item if the chain has moved on, so that the caller decides again.
  Task<StatusOr<std::optional<ReadItem>>> ReadSegment(std::shared_ptr<loglets::Loglet> loglet,
                                                      Segment segment, Offset limit,
                                                      bool only_gap = false);
  Task<StatusOr<std::optional<ReadItem>>> ReadArchive();
  // Below it, the chain says that the loglets are not to be read.
  Lsn LogletsFrom(const Chain& chain) const;
  // Nothing came for a while: asks the log servers what the tail is, for no news of it may reach
  // anybody any more when its sequencer is gone.
  Task<Status> LookAgain(std::shared_ptr<loglets::Loglet> loglet, Segment segment);
  ReadItem TakeGap(Lsn end, Gap::Why why);

  LogContext& context_;
  Reconfigurer& reconfigurer_;
  Lsn next_;
  bool loglets_only_;
  bool shows_hidden_;
  bool checks_trims_;  // before it returns its first record
  Instant started_at_ = context_.env().scheduler().Now();
  std::shared_ptr<TrimCheck> trim_check_;
  Duration repair_pause_{0};  // between two looks at the replicas, while the next record is hidden
  Instant repair_look_at_;
  Version repair_version_;                  // of the chain at the last of them
  env::Retry retry_ = context_.NewRetry();  // of the archive
  size_t read_bytes_ = 1 << 20;
  // While nothing comes: since when, or since the tail was checked; and until the next check.
  std::optional<Instant> quiet_since_;
  Duration patience_{0};
  Instant transfer_deadline_;
  std::shared_ptr<Transfer> transfer_;  // that has outlasted its call
  bool reading_ = false;                // Next() or AwaitMore() is under way
  Lsn expected_end_{UINT64_MAX};
  std::shared_ptr<ReadAhead> ahead_;     // null until it meets a loglet that pushes
  std::optional<Instant> behind_since_;  // while a committed record is being pushed
  bool check_failed_ = false;            // its own last tail check
  bool stops_waiting_ = false;
  std::weak_ptr<loglets::Loglet> polled_;  // in the last wait without a subscription
};

}  // namespace vlog::virtuallog

#endif  // VLOG_VIRTUALLOG_READER_H_

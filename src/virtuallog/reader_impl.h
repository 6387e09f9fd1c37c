// What stands behind a Reader. A read that its caller has cancelled goes on here.
#ifndef VLOG_VIRTUALLOG_READER_IMPL_H_
#define VLOG_VIRTUALLOG_READER_IMPL_H_

#include <memory>
#include <optional>

#include "virtuallog/reader.h"

namespace vlog::virtuallog {

class ReadAhead;
class TrimCheck;

inline constexpr Duration kLeastTransferTime = std::chrono::seconds(2);
class Reader::Impl {
 public:
  Impl(LogContext& context, Reconfigurer& reconfigurer, Lsn from, bool loglets_only)
      : context_(context),
        reconfigurer_(reconfigurer),
        next_(from),
        loglets_only_(loglets_only),
        shows_hidden_(loglets_only),
        checks_trims_(!loglets_only) {}

  Task<StatusOr<ReadItem>> Read(Instant deadline, Instant transfer_deadline);
  // Reader::AwaitMore(). Its item is empty.
  Task<StatusOr<ReadItem>> Look(Instant deadline);
  void StopWaiting();

 private:
  friend class Reader;

  // Only looking it returns an empty item instead of what it would read.
  enum class What { kRead, kLook };
  // This process knows that the record at `lsn`, which was read last, has been trimmed or deleted.
  [[nodiscard]] bool KnowsRemoval(Lsn lsn) const;
  // The error of a wait that has timed out.
  [[nodiscard]] Status TimedOut(const char* otherwise) const;
  struct Transfer;
  Task<StatusOr<loglets::ReadResult>> ReadLoglet(std::shared_ptr<loglets::Loglet> loglet,
                                                 Offset from, Offset to);
  Task<StatusOr<std::optional<ReadItem>>> TryNext(Instant deadline, What what);
  // At a hidden record: its gap if it is lost, and otherwise nothing after a wait for the chain.
  // Without `loglet` it only waits.
  Task<StatusOr<std::optional<ReadItem>>> AwaitRepair(std::shared_ptr<loglets::Loglet> loglet,
                                                      Segment segment, Instant deadline, What what);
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
  Lsn expected_end_{UINT64_MAX};
  std::shared_ptr<ReadAhead> ahead_;     // null until it meets a loglet that pushes
  std::optional<Instant> behind_since_;  // while a committed record is being pushed
  bool check_failed_ = false;            // its own last tail check
  bool stops_waiting_ = false;
  std::weak_ptr<loglets::Loglet> read_from_;  // in the last attempt
  std::weak_ptr<loglets::Loglet> polled_;     // in the last wait without a subscription
};

}  // namespace vlog::virtuallog

#endif  // VLOG_VIRTUALLOG_READER_IMPL_H_

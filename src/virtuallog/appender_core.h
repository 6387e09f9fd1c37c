// What an append handle decides: what goes into which batch, what is sent when, and what becomes of
// it when the segment ends. Pure; the shell (appender.h) sends, reads and awaits.
//
//   submitted -> forming batch -> closed batches -> in flight (at most `window`) -> completed
//                                     ^                  |
//                                     +-- not stored ----+   (the segment ended: again, in order,
//                                                             before anything newer)
#ifndef VLOG_VIRTUALLOG_APPENDER_CORE_H_
#define VLOG_VIRTUALLOG_APPENDER_CORE_H_

#include <deque>
#include <optional>
#include <span>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "base/batch.h"
#include "base/ids.h"
#include "base/status.h"
#include "base/time.h"

namespace vlog::virtuallog {

struct AppenderOptions {
  // Batches in flight; an Appender keeps it within [1, loglets::kMaxAppendWindow], beyond which a
  // loglet could not tell what became of them. Over a long distance, a window of 4 or more grows to
  // that bound.
  size_t window = 4;
  size_t max_batch_bytes = 512 * 1024;  // a larger record is a batch of its own
  size_t max_record_bytes = kDefaultMaxRecordBytes;
  size_t max_waiting_bytes = 64 << 20;  // submitted and not yet completed
  // Above zero, the window follows the load: a batch with fewer records than are in flight waits
  // for an answer, but no longer than this after the batch before it. Many callers then share few
  // large batches, and a lone caller never waits.
  Duration gather{0};
};

using RecordDone = absl::AnyInvocable<void(StatusOr<Lsn>)>;

// A batch whose fate in the ended segment is not known. It lies at `from` or above, if anywhere.
struct Unresolved {
  SeqNo first;
  uint32_t count;
  Offset from;
};

class AppenderCore {
 public:
  AppenderCore(WriterId writer, AppenderOptions options) : writer_(writer), options_(options) {}

  WriterId writer() const { return writer_; }
  SeqNo next_seq() const { return next_seq_; }
  size_t waiting_bytes() const { return waiting_bytes_; }
  // Every record that was taken has been completed, and nothing is left to be done.
  bool idle() const {
    return !forming_ && closed_.empty() && in_flight_.empty() && unknown_.empty();
  }
  // Every record that was taken has been completed. What GiveUp() left may still be in flight.
  bool all_told() const;

  // kInvalidArgument or kResourceExhausted: not taken, and `done` is untouched.
  Status Submit(std::string_view payload, RecordDone& done) { return Submit({&payload, 1}, done); }
  // The same for records that stay in one batch; `done` gets the first one's LSN.
  Status Submit(std::span<const std::string_view> payloads, RecordDone& done) {
    return Submit({}, payloads, done);
  }
  // The same, with `prefix` in front of each payload.
  Status Submit(std::string_view prefix, std::span<const std::string_view> payloads,
                RecordDone& done);

  // --- Conditional appends ---

  // From now on each record expects the position after the one before, and the next one `lsn`.
  // After a failure nothing more is sent. REQUIRES: idle(), and no outcome is unknown.
  void Expect(Lsn lsn);
  bool conditional() const { return next_lsn_.has_value(); }
  // The next batch has no predecessor in flight, and its position is not known to be in the
  // segment and at most the tail. It is not sent before OnTail().
  bool must_check_tail(Offset known_tail) const;
  void OnTail(Lsn tail);

  // --- In a segment ---

  // The segment that follows sends begin in; its records have LSN base + offset. REQUIRES: nothing
  // is in flight.
  void Enter(Lsn base);
  size_t in_flight() const { return in_flight_.size(); }
  // For a segment that was entered before the chain held it. REQUIRES: no result was passed on.
  void SetBase(Lsn base) { base_ = base; }
  // The chain does not hold that segment. What is in flight is sent to the next one, unless `doubt`
  // says why it may be in the log.
  void TakeBack(const Status& doubt);
  // No batch waits for its answer or its resolution.
  bool nothing_sent() const { return in_flight_.empty() && unknown_.empty(); }
  // The next batch would be smaller than what is in flight, and may still grow.
  bool next_is_small() const;
  Duration gather() const { return options_.gather; }
  // The next batch to send now, if any. `known_tail`: a committed tail of the segment.
  std::optional<Batch> NextSend(Offset known_tail);
  // What the loglet answered to the batch that begins at `first`.
  void OnResult(SeqNo first, StatusOr<Offset> result, Offset known_tail = Offset());
  // The segment takes no more, and nothing is in flight: the shell resolves and moves on.
  bool must_move() const { return ended_ && in_flight_.empty(); }

  // --- Between segments; REQUIRES: must_move() ---

  // Oldest first.
  std::vector<Unresolved> unresolved() const;
  void ResolveFound(SeqNo first, Offset offset);
  void ResolveAbsent(SeqNo first);
  void ResolveUnknown(SeqNo first, const Status& why);

  // Everything that waits ends with `why`: certainly not appended, or kUnknown where that is open.
  void FailAll(const Status& why);

  // Nobody waits any longer, though the loglet still may: what is in flight keeps its place and may
  // be appended (kUnknown), what was not sent certainly is not.
  void GiveUp(const Status& why);

  // --- Completions, in order ---
  using Completion = std::pair<RecordDone, StatusOr<Lsn>>;
  std::vector<Completion> TakeCompletions() { return std::exchange(completions_, {}); }

  // Batches that were acknowledged, with the places of their first records; they come before the
  // completions of their records. Only if somebody wants them.
  using Acknowledged = std::pair<Lsn, Batch>;
  void WantAcknowledged() { wants_acknowledged_ = true; }
  std::vector<Acknowledged> TakeAcknowledged() { return std::exchange(acknowledged_, {}); }

 private:
  struct Call {
    RecordDone done;
    uint32_t records;
  };
  struct Entry {
    Batch batch;
    std::vector<Call> done;
    std::optional<Lsn> expected;
    Offset sent_at;  // a committed tail when it was first sent in this segment
  };
  using Entries = std::deque<Entry>;

  Status Admit(size_t prefix, std::span<const std::string_view> payloads, size_t bytes) const;
  void CloseForming();
  // Of the oldest record that was not sent. REQUIRES: conditional().
  Lsn next_expected() const;
  void FailUnsent(const Status& why);
  // Ends what waits behind a conditional append that failed.
  void StopIfFailed();
  Entries::iterator Find(Entries& entries, SeqNo first);
  void Complete(Entry entry, StatusOr<Offset> result);
  void Tell(Entry* entry, const StatusOr<Offset>& result);

  const WriterId writer_;
  const AppenderOptions options_;
  SeqNo next_seq_;
  size_t waiting_bytes_ = 0;

  std::optional<BatchBuilder> forming_;
  std::vector<Call> forming_done_;
  size_t last_batch_bytes_ = 0;
  size_t last_batch_calls_ = 0;
  Entries closed_;     // oldest first; never sent in this segment
  Entries in_flight_;  // oldest first
  Entries unknown_;    // sent in the ended segment, fate unknown; oldest first
  Lsn base_;
  bool entered_ = false;
  bool ended_ = false;
  // A batch was refused for good: what is in flight behind it will be too. Set until that is back.
  std::optional<Status> refused_;
  std::optional<SeqNo> last_taken_;  // by this segment's loglet
  // Of conditional appends.
  std::optional<Lsn> next_lsn_;  // of the next record that is submitted
  Lsn reached_;                  // the log's tail is at least this
  Status refusing_;              // not OK: no record is taken any more
  Status failed_;                // not OK: nor is one sent
  SeqNo failed_at_;              // of the batch that failed

  std::vector<Completion> completions_;
  bool wants_acknowledged_ = false;
  std::vector<Acknowledged> acknowledged_;
};

}  // namespace vlog::virtuallog

#endif  // VLOG_VIRTUALLOG_APPENDER_CORE_H_

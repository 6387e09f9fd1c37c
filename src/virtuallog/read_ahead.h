// The subscriptions and the buffer of one reader: a lane for its segment, and for the following
// ones as far as its window reaches.
//
// It only supplies batches. The Reader decides by the chain what may be shown, and reads by itself
// whenever there is no subscription.
#ifndef VLOG_VIRTUALLOG_READ_AHEAD_H_
#define VLOG_VIRTUALLOG_READ_AHEAD_H_

#include <deque>
#include <memory>

#include "loglets/subscription.h"
#include "virtuallog/log_context.h"
#include "virtuallog/read_window_core.h"

namespace vlog::virtuallog {

// Thread rule: the context's. After Stop() it may outlive the context.
class ReadAhead : public std::enable_shared_from_this<ReadAhead> {
 public:
  explicit ReadAhead(LogContext& context);

  // The reader stands at `at` of this segment, and knows of the records below `limit`. Discards
  // what it must not get, subscribes and gives credit. It expects to stop at `until`.
  void Follow(const Segment& segment, const std::shared_ptr<loglets::Loglet>& loglet, Offset at,
              Offset limit, Lsn until);

  // Null unless it follows this segment.
  [[nodiscard]] std::shared_ptr<loglets::Loglet> LogletOf(const Segment& segment) const {
    return Follows(segment) ? lanes_.front()->loglet : nullptr;
  }

  // --- After Follow() ---
  [[nodiscard]] bool has_batches() const {
    return !lanes_.empty() && !lanes_.front()->batches.empty();
  }
  [[nodiscard]] bool subscribed() const { return !lanes_.empty() && lanes_.front()->live(); }
  // At least one batch, which covers `at`. REQUIRES: has_batches().
  std::vector<loglets::StoredBatch> Take(size_t max_bytes);
  // See Subscription. REQUIRES: subscribed().
  Instant Urge(Instant since) { return lanes_.front()->subscription->Urge(since); }
  // Notified by each delivery, by a new chain and by Stop().
  async::Event& changed() { return changed_; }
  // The reader has got these batches by itself, or none by a tail check, so the loglet works.
  void Polled(const std::vector<loglets::StoredBatch>& batches, Lsn base);

  // --- For ReadAheads ---
  void Stop();
  [[nodiscard]] bool engaged() const { return !lanes_.empty(); }
  [[nodiscard]] Lsn position() const { return position_; }
  // Whether a reader at this position could go on from here.
  [[nodiscard]] bool Reaches(Lsn position) const;
  // Called every few seconds. Gives up what is not used. False: the reader has not come since.
  bool Review();

  bool waiting = false;  // the reader waits for changed()

 private:
  // A slow link and a long route both delay pushes. To tell them apart, a lane lets its credit run
  // out, and then times a single batch.
  struct Probe {
    double rate = 0;  // before it
    std::optional<Instant> asked;
  };
  struct Lane {
    Lane(const Segment& segment, std::shared_ptr<size_t> in_use)
        : index(segment.index),
          id(segment.made.id),
          base(segment.base),
          in_use(std::move(in_use)) {}
    Lane(const Lane&) = delete;
    Lane& operator=(const Lane&) = delete;
    ~Lane() { *in_use -= held; }

    [[nodiscard]] bool live() const { return subscription != nullptr && !ended; }
    void Hold(size_t bytes) { *in_use += bytes - std::exchange(held, bytes); }
    loglets::StoredBatch Pop();

    const SegmentIndex index;
    const ProposalId id;
    const Lsn base;
    const std::shared_ptr<size_t> in_use;
    std::shared_ptr<loglets::Loglet> loglet;  // null while it is being opened
    std::shared_ptr<loglets::Subscription> subscription;
    loglets::Demand demand;
    std::deque<loglets::StoredBatch> batches;
    size_t buffered = 0;
    size_t held = 0;  // that, and the credit that is left
    size_t needs = 0;
    size_t withheld = 0;  // credit that follows when less is in transit
    std::optional<Probe> probe;
    Offset trim;
    bool ended = false;
  };

  [[nodiscard]] bool Follows(const Segment& segment) const {
    return engaged() && lanes_.front()->index == segment.index &&
           lanes_.front()->id == segment.made.id;
  }
  // False: the lane is of no further use.
  bool Advance(Lane& lane, Offset at);
  // Raises what the lane holds to about `bytes`, as far as the process and the link have room.
  void Grant(Lane& lane, size_t bytes) const;
  void Receive(const std::shared_ptr<Lane>& lane, loglets::Delivery delivery);
  // Of the window, for the records in [from, to).
  [[nodiscard]] size_t BytesFor(Lsn from, Lsn to) const;
  void Subscribe(const std::shared_ptr<Lane>& lane);
  void LookAhead(Lsn until);
  static Task<void> Open(std::shared_ptr<ReadAhead> self, std::weak_ptr<Lane> lane,
                         Segment segment);
  size_t Count(const std::vector<loglets::StoredBatch>& batches, Lsn base);
  void Arrived(size_t bytes);
  [[nodiscard]] Instant Now() const { return context_.env().scheduler().Now(); }

  LogContext& context_;
  const std::shared_ptr<size_t> in_use_;
  ReadWindow window_;
  std::deque<std::shared_ptr<Lane>> lanes_;
  async::Event changed_;
  Lsn position_;
  bool behind_ = false;      // committed records wait beyond the buffer
  size_t record_bytes_ = 0;  // of late; 0: it has read nothing
  size_t wasted_ = 0;        // rises with batches that the reader skips
  std::optional<std::pair<SegmentIndex, bool>> failed_in_;  // and whether it had ended
  bool polled_ = false;                                     // since then
  env::Retry retry_;
  Instant retry_at_;
  bool came_ = true;         // since the last review
  size_t taken_ = 0;         // the same
  size_t taken_before_ = 0;  // between the last two reviews
};

}  // namespace vlog::virtuallog

#endif  // VLOG_VIRTUALLOG_READ_AHEAD_H_

// Measures a run, simulated or real. An operation counts in the period in which it was due, whether
// or not it is answered. Pure: time comes in as an argument.
#ifndef VLOG_SIM_MEASURE_METER_H_
#define VLOG_SIM_MEASURE_METER_H_

#include <array>
#include <functional>
#include <list>
#include <optional>
#include <string>
#include <vector>

#include "sim/measure/ack_samples.h"
#include "sim/measure/ack_series.h"
#include "sim/measure/recent_stalls.h"
#include "sim/measure/series.h"
#include "virtuallog/chain.h"

namespace vlog::measure {

// A segment of the chain, from when a client first knew of it.
struct MeteredSegment {
  SegmentIndex index;
  Lsn base;
  std::string kind;
  Instant from;
  std::optional<Instant> first_ack = {};
  Instant idle_until = {};  // the writers had nothing to write just before that
};

// Call Start(), End(), Close() and Finish() in this order. Between End() and Close(), the
// operations that were due earlier still get their latency. Later answers only close the last stall
// and count in acked(), acks() and samples().
class Meter {
 public:
  // The longest time from End() to Close().
  static constexpr Duration kGrace = std::chrono::seconds(10);

  // While it exists, Close() calls `count`, which notes its owner's open operations as abandoned.
  class AtEnd {
   public:
    // `waits` says whether there are any. `meter` may be null.
    AtEnd(Meter* meter, std::function<void(Instant)> count, std::function<bool()> waits);
    AtEnd(const AtEnd&) = delete;
    AtEnd& operator=(const AtEnd&) = delete;
    ~AtEnd();

   private:
    Meter* const meter_;
    friend class Meter;
    const std::function<void(Instant)> count_;
    const std::function<bool()> waits_;
    std::list<const AtEnd*>::iterator place_;
  };

  void Start(Instant now, Instant planned_end = Instant::Max(), Duration warmup = Duration(0),
             Operation writes = Operation::kAppend);
  void End(Instant now);
  // Whether an operation that was due before the end is still open.
  bool Waits() const;
  void Close(Instant now);
  // Nobody has waited for an answer since `now`.
  void Finish(Instant now);

  void Note(Operation operation, const Sample& sample);
  // From now on, a write stall begins no earlier than when its oldest unacknowledged write was due.
  // One that has failed or was abandoned counts until the next acknowledgement. REQUIRES: the
  // writers call NoteSent() for each write, and NoteEnded() before its Note().
  void ExcludeIdleTime() { waiting_since_ = Instant::Max(); }
  void NoteSent(Instant due, uint32_t writer) {
    ++in_flight_;
    if (served_writer_ == writer) served_writer_.reset();
    if (waiting_since_) waiting_since_ = std::min(*waiting_since_, due);
  }
  void NoteEnded(uint64_t count = 1) { in_flight_ -= count; }
  // The last Note() has acknowledged all that this writer waited for.
  void NoteServed(uint32_t writer) { served_writer_ = writer; }
  // A writer of an open loop has died, so nobody waits for its writes any more.
  void NoteWriterGone(Instant now);
  // `first_due` returns when the first write was due that a writer cannot send yet.
  void WatchOpening(std::function<Instant()> first_due) { opening_ = std::move(first_due); }
  void NoteBacklog(Operation operation, Duration age) { SeriesOf(operation).NoteBacklog(age); }
  // Segments that are known already are ignored.
  void NoteSegment(SegmentIndex index, Lsn base, const std::string& kind, Instant now);
  void NoteChain(const virtuallog::Chain& chain, Instant now);
  void BeginPhase(const std::string& name, Instant now);
  // Events are numbered from 0.
  size_t BeginEvent(trace::PauseFinder::Until until, Instant now);
  void EndEvent(size_t event, Instant now) { SeriesOf(writes_).pauses().End(event, now); }
  // Before the first event: samples() and recent_stalls() stay empty.
  void KeepNoSamples() { keeps_samples_ = false; }

  // REQUIRES: Close() was called.
  Figures Summarize() const;
  bool running() const { return state_ == State::kRunning; }
  bool in_grace() const { return state_ == State::kGrace; }
  const RunTimes& times() const { return times_; }
  Instant started() const { return times_.start; }
  const Series& series(Operation operation) const {
    return series_.at(static_cast<size_t>(operation));
  }
  const std::vector<MeteredSegment>& segments() const { return segments_; }

  // The rest is about the writes.
  Operation writes() const { return writes_; }
  uint64_t acked() const { return acked_; }
  Instant last_ack() const { return last_ack_; }
  Lsn acked_end() const { return acked_end_; }
  Latencies latency() const { return series(writes_).all().latency; }
  const trace::PauseFinder& pauses() const { return series(writes_).pauses(); }
  const AckSeries& acks() const { return acks_; }
  const AckSamples& samples() const { return samples_; }
  const RecentStalls& recent_stalls() const { return recent_stalls_; }
  // A sample of those that were acknowledged since the last call.
  Latencies TakeRecent();

 private:
  enum class State { kNew, kRunning, kGrace, kClosed };

  Series& SeriesOf(Operation operation) { return series_.at(static_cast<size_t>(operation)); }
  void NoteAck(const Sample& sample, Instant since);
  // When the stall began that ends `now`, or `now` if it was over before.
  Instant StartOfStall(Instant now);

  State state_ = State::kNew;
  Operation writes_ = Operation::kAppend;
  RunTimes times_;
  std::array<Series, scenario::kOperations.size()> series_;
  std::list<const AtEnd*> at_end_;
  std::vector<MeteredSegment> segments_;
  uint64_t acked_ = 0;
  Instant last_ack_;
  uint64_t in_flight_ = 0;
  std::optional<Instant> waiting_since_;  // none: idle time counts; Max(): nobody waits
  std::function<Instant()> opening_;
  bool failed_ = false;  // a write, since the last acknowledgement
  Instant last_ack_due_;
  std::optional<uint32_t> served_writer_;  // it got that acknowledgement, and has no write open
  Lsn acked_end_;
  AckSeries acks_;
  Latencies recent_;
  bool keeps_samples_ = true;
  AckSamples samples_;
  RecentStalls recent_stalls_;
  std::vector<size_t> unsettled_;  // events of which samples_ does not know that they are over
};

// Times one operation from when it was `due`, or else from its construction. Without End(), it
// counts as abandoned.
class TimedCall {
 public:
  TimedCall(Meter* meter, Operation operation, std::function<Instant()> now,
            std::optional<Instant> due = {});
  TimedCall(const TimedCall&) = delete;
  TimedCall& operator=(const TimedCall&) = delete;
  ~TimedCall() { Note(Sample::Outcome::kAbandoned, now_()); }

  void End(bool succeeded) {
    // No client goes on waiting for a swap or trim that has failed.
    const auto failure =
        operation_ < Operation::kSwap ? Sample::Outcome::kFailed : Sample::Outcome::kAbandoned;
    Note(succeeded ? Sample::Outcome::kAnswered : failure, now_());
  }

 private:
  void Note(Sample::Outcome outcome, Instant now);

  Meter* meter_;  // null once it has counted
  const Operation operation_;
  const std::function<Instant()> now_;
  const Instant due_;
  const Meter::AtEnd at_end_;
};

}  // namespace vlog::measure

#endif  // VLOG_SIM_MEASURE_METER_H_

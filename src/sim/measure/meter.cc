#include "sim/measure/meter.h"

#include <algorithm>
#include <utility>

namespace vlog::measure {

Meter::AtEnd::AtEnd(Meter* meter, std::function<void(Instant)> count, std::function<bool()> waits)
    : meter_(meter), count_(std::move(count)), waits_(std::move(waits)) {
  if (meter_ != nullptr) place_ = meter_->at_end_.insert(meter_->at_end_.end(), this);
}

Meter::AtEnd::~AtEnd() {
  if (meter_ != nullptr) meter_->at_end_.erase(place_);
}

void Meter::Start(Instant now, Instant planned_end, Duration warmup, Operation writes) {
  state_ = State::kRunning;
  writes_ = writes;
  times_.start = last_ack_ = now;
  times_.warm = now + warmup;
  times_.end = planned_end;
  acks_.Start(now);
  recent_stalls_.Start(now);
  for (Series& series : series_) series.pauses().Start(now);
}

void Meter::End(Instant now) {
  if (state_ == State::kNew) Start(now);
  if (!running()) return;
  times_.end = now;
  state_ = State::kGrace;
}

bool Meter::Waits() const {
  return in_grace() &&
         std::ranges::any_of(at_end_, [](const AtEnd* each) { return each->waits_(); });
}

void Meter::Close(Instant now) {
  End(now);
  if (!in_grace()) return;
  for (const AtEnd* each : at_end_) each->count_(now);
  state_ = State::kClosed;
}

void Meter::Finish(Instant now) {
  for (Series& series : series_)
    series.FinishStalls(now, &series == &SeriesOf(writes_) ? StartOfStall(now) : Instant(), times_);
}

Instant Meter::StartOfStall(Instant now) {
  Instant since = waiting_since_.value_or(Instant());
  if (since > last_ack_ && opening_ && state_ != State::kClosed)
    since = std::min(since, opening_());
  // The log has served one writer past the stuck writes of another. If that one's load has ended
  // with the run, the silence afterwards says nothing about the log.
  if (now <= times_.end || !served_writer_ || !waiting_since_ || since >= last_ack_due_)
    return since;
  SeriesOf(writes_).EndStall(times_.end, since, times_);
  return now;
}

void Meter::NoteWriterGone(Instant now) {
  if (!running() || !waiting_since_ || in_flight_ > 0 || failed_) return;
  SeriesOf(writes_).EndStall(now, *std::exchange(waiting_since_, Instant::Max()), times_);
}

void Meter::Note(Operation operation, const Sample& sample) {
  if (state_ == State::kNew || sample.count == 0) return;
  Series& series = SeriesOf(operation);
  const bool counts = running() || (in_grace() && sample.due <= times_.end);
  if (counts && sample.due >= times_.start) series.Add(sample, times_, in_grace());
  const bool writes = operation == writes_;
  if (writes && waiting_since_) waiting_since_ = std::min(*waiting_since_, sample.due);
  failed_ = failed_ || (writes && sample.outcome == Sample::Outcome::kFailed);
  if (sample.outcome != Sample::Outcome::kAnswered) return;
  const Instant since = writes ? StartOfStall(sample.ended) : Instant();
  series.NoteAnswer(sample.sent, sample.ended, since, times_);
  if (writes) NoteAck(sample, since);
}

void Meter::NoteAck(const Sample& sample, Instant since) {
  const Instant idle_until = since > last_ack_ ? since : Instant();
  const Instant now = last_ack_ = sample.ended;
  last_ack_due_ = sample.due;
  served_writer_.reset();
  failed_ = false;
  if (waiting_since_) waiting_since_ = in_flight_ > 0 ? now : Instant::Max();
  ++acked_;
  acked_end_ = std::max(acked_end_, sample.lsn + 1);
  acks_.Add(now);
  if (recent_.count() == 0 || acked_ % 7 == 0) recent_.Record(now - sample.due);
  if (!keeps_samples_) return;
  recent_stalls_.NoteAck(sample.lsn, sample.sent, now, since);
  samples_.Note(now - sample.due, now);
  auto holder =
      std::find_if(segments_.rbegin(), segments_.rend(),
                   [&sample](const MeteredSegment& each) { return each.base <= sample.lsn; });
  if (holder != segments_.rend() && !holder->first_ack) {
    holder->first_ack = now;
    holder->idle_until = idle_until;
  }
  std::erase_if(unsettled_, [this, now](size_t event) {
    if (pauses().settled(event)) samples_.Settle(event, now);
    return pauses().settled(event);
  });
}

void Meter::NoteSegment(SegmentIndex index, Lsn base, const std::string& kind, Instant now) {
  if (!segments_.empty() && index <= segments_.back().index) return;
  if (kind != virtuallog::kMarkerKind)
    times_.kinds.Begin(kind, segments_.empty() ? Instant() : now);
  segments_.push_back({index, base, kind, now});
}

void Meter::NoteChain(const virtuallog::Chain& chain, Instant now) {
  for (const virtuallog::Segment& segment : chain.segments())
    NoteSegment(segment.index, segment.base, segment.made.kind, now);
}

void Meter::BeginPhase(const std::string& name, Instant now) {
  times_.phases.Begin(name, now);
  for (Series& series : series_) series.pauses().BeginPhase(name, now);
}

size_t Meter::BeginEvent(trace::PauseFinder::Until until, Instant now) {
  const size_t event = SeriesOf(writes_).pauses().Begin(until, now);
  if (!keeps_samples_) return event;
  samples_.Begin(now);
  return unsettled_.emplace_back(event);
}

Latencies Meter::TakeRecent() { return std::exchange(recent_, Latencies()); }

Figures Meter::Summarize() const {
  constexpr size_t kMostMarks = 100;
  Figures figures;
  figures.operations = {series(writes_).Summarize(writes_, times_)};
  for (size_t i = 0; i < series_.size(); ++i) {
    const auto operation = static_cast<Operation>(i);
    if (operation != writes_ && !series_[i].timeline().empty())
      figures.operations.push_back(series_[i].Summarize(operation, times_));
  }
  for (const Periods* periods : {&times_.kinds, &times_.phases}) {
    for (const auto& [from, name] : periods->all()) {
      if (name == 0 || from >= times_.end || periods->all().size() > kMostMarks) continue;
      figures.marks.push_back(
          {std::max(from, times_.start) - times_.start, periods->names()[name]});
    }
  }
  std::ranges::stable_sort(figures.marks, {}, &Mark::at);
  return figures;
}

TimedCall::TimedCall(Meter* meter, Operation operation, std::function<Instant()> now,
                     std::optional<Instant> due)
    : meter_(meter),
      operation_(operation),
      now_(std::move(now)),
      due_(due.value_or(now_())),
      at_end_(
          meter, [this](Instant end) { Note(Sample::Outcome::kAbandoned, end); },
          [this] { return meter_ != nullptr && due_ <= meter_->times().end; }) {}

void TimedCall::Note(Sample::Outcome outcome, Instant now) {
  if (meter_ != nullptr) std::exchange(meter_, nullptr)->Note(operation_, {due_, now, outcome});
}

}  // namespace vlog::measure

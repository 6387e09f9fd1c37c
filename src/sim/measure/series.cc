#include "sim/measure/series.h"

#include <algorithm>

namespace vlog::measure {
namespace {

constexpr int kTimelineBits = 5;

Tally& TallyAt(std::vector<Tally>& tallies, size_t index) {
  if (tallies.size() <= index) tallies.resize(index + 1);
  return tallies[index];
}

Slice SliceOf(std::string name, Duration period, const Tally& tally) {
  Slice slice{std::move(name), period,     tally.latency.count(), tally.unanswered, {},
              tally.answered,  tally.bytes};
  for (size_t i = 0; i < slice.latency.size(); ++i) {
    slice.latency[i] = tally.latency.Quantile(scenario::kPercentiles[i].share);
    slice.worst[i] = tally.latency.WorstQuantile(scenario::kPercentiles[i].share);
  }
  return slice;
}

std::vector<Slice> SlicesOf(const std::vector<Tally>& tallies, const Periods& periods, Instant from,
                            Instant to) {
  const std::vector<Duration> lengths = periods.Lengths(from, to);
  std::vector<Slice> slices;
  for (size_t name = 1; name < tallies.size(); ++name) {
    if (tallies[name].latency.count() + tallies[name].answered > 0)
      slices.push_back(SliceOf(periods.names()[name], lengths[name], tallies[name]));
  }
  return slices;
}

}  // namespace

void Periods::Begin(const std::string& name, Instant now) {
  const auto index = static_cast<size_t>(std::ranges::find(names_, name) - names_.begin());
  if (index == names_.size()) names_.push_back(name);
  all_.push_back({std::max(now, all_.back().from), index});
}

const Periods::Period& Periods::At(Instant time) const {
  if (time >= all_.back().from) return all_.back();
  return *std::prev(std::ranges::upper_bound(all_, time, {}, &Period::from));
}

std::vector<Duration> Periods::Lengths(Instant from, Instant to) const {
  std::vector<Duration> lengths(names_.size(), Duration(0));
  for (size_t i = 1; i < all_.size(); ++i) {
    const Instant end = i + 1 < all_.size() ? std::min(all_[i + 1].from, to) : to;
    lengths[all_[i].name] += std::max(end - std::max(all_[i].from, from), Duration(0));
  }
  return lengths;
}

void Tally::Add(const Tally& other) {
  latency.Add(other.latency);
  unanswered += other.unanswered;
  answered += other.answered;
  bytes += other.bytes;
}

Tally Series::all() const {
  Tally sum;
  for (const Tally& kind : kinds_) sum.Add(kind);
  return sum;
}

void Series::Add(const Sample& sample, const RunTimes& times, bool late) {
  const bool answered = sample.outcome == Sample::Outcome::kAnswered;
  const bool lasts = sample.outcome == Sample::Outcome::kFailed && times.end != Instant::Max();
  const Duration latency = (lasts ? std::max(times.end, sample.ended) : sample.ended) - sample.due;
  auto for_tallies = [&](Instant at, auto count) {
    count(TickAt(at - times.start));
    if (const size_t phase = times.phases.At(at).name; phase > 0) count(TallyAt(phases_, phase));
    if (at >= times.warm) count(TallyAt(kinds_, times.kinds.At(at).name));
  };
  for_tallies(sample.due, [&](Tally& tally) {
    tally.latency.Record(latency, sample.count, answered ? 0 : sample.count);
    tally.unanswered += answered ? 0 : sample.count;
  });
  if (!answered || late) return;
  for_tallies(sample.ended, [&](Tally& tally) {
    tally.answered += sample.count;
    tally.bytes += sample.bytes;
  });
}

Tally& Series::FindTick(Duration since_start) {
  while (since_start >= tick_ * int64_t{kMostTicks}) {
    std::vector<Tally> merged((timeline_.size() + 1) / 2, {Latencies(kTimelineBits)});
    for (size_t i = 0; i < timeline_.size(); ++i) merged[i / 2].Add(timeline_[i]);
    timeline_ = std::move(merged);
    tick_ *= 2;
  }
  const auto index = static_cast<size_t>(since_start / tick_);
  if (timeline_.size() <= index) timeline_.resize(index + 1, {Latencies(kTimelineBits)});
  return timeline_[index];
}

Instant Series::NoteStall(Instant now, Instant since, const RunTimes& times) {
  const Instant from = since >= times.end ? now : std::max(pauses_.last_ack(), since);
  stall_ = std::max(stall_, now - std::max(from, times.warm));
  return from;
}

void Series::NoteAnswer(Instant sent, Instant now, Instant since, const RunTimes& times) {
  if (pauses_.last_ack() < times.end) pauses_.NoteAck(sent, now, NoteStall(now, since, times));
}

void Series::EndStall(Instant now, Instant since, const RunTimes& times) {
  if (pauses_.last_ack() < times.end) pauses_.Finish(now, NoteStall(now, since, times));
}

void Series::FinishStalls(Instant now, Instant since, const RunTimes& times) {
  if (!timeline_.empty()) TickAt(times.end - times.start);
  EndStall(now, since, times);
}

// A long distance makes operations old without a growing backlog, and a brief delay at the end
// makes the backlog grow without old operations.
bool Series::IsSaturated(const RunTimes& times) const {
  const Duration length = times.end - times.start;
  if (backlog_age_ <= std::chrono::milliseconds(300) + length / 100) return false;
  uint64_t due = 0;
  uint64_t answered = 0;
  const Duration middle = length - (times.end - times.warm) / 2;
  for (auto i = static_cast<size_t>(middle / tick_); i < timeline_.size(); ++i) {
    due += timeline_[i].latency.count();
    answered += timeline_[i].answered;
  }
  return due > answered + answered / 100 + 2;
}

OperationFigures Series::Summarize(Operation operation, const RunTimes& times) const {
  OperationFigures figures;
  figures.operation = operation;
  const Tally whole = all();
  figures.all = SliceOf("", times.end - times.warm, whole);
  for (const auto& [bucket, count] : whole.latency.Rows(kFineBucketsPerOctave))
    figures.histogram.push_back({bucket, count});
  figures.stall = stall_;
  figures.saturated = IsSaturated(times);
  figures.phases = SlicesOf(phases_, times.phases, times.start, times.end);
  if (operation < Operation::kSwap)
    figures.kinds = SlicesOf(kinds_, times.kinds, times.warm, times.end);
  // A short last tick would show a rate that is mostly chance.
  Duration left = times.end - times.start;
  for (size_t i = 0; i < timeline_.size() && left >= tick_ / 2; ++i, left -= tick_)
    figures.timeline.push_back(SliceOf("", std::min(left, tick_), timeline_[i]));
  return figures;
}

}  // namespace vlog::measure

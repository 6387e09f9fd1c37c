#include "vlog/bench/run.h"

#include <algorithm>

#include "vlog/bench/segment_facts.h"

namespace vlog::cli::bench {
namespace {

constexpr Duration kLookEvery = std::chrono::milliseconds(250);  // at the chain

std::unique_ptr<trace::HistoryRecorder> NewHistory(async::Scheduler& scheduler) {
  return std::make_unique<trace::HistoryRecorder>([&scheduler] { return scheduler.Now(); },
                                                  checker::Options());
}

}  // namespace

BenchRun::BenchRun(virtuallog::SharedLog& log, Means means, Result* result)
    : log_(log),
      scheduler_(log.env().scheduler()),
      result_(result),
      measure_(&result->measure),
      history_(result->setup.planned ? NewHistory(scheduler_) : nullptr),
      load_(scheduler_, OutletsOf(log, result->setup.writers, history_.get()), log.env().RandomId(),
            result),
      director_(log, means, measure_),
      live_(scheduler_, result, [this] { return LastPause(); }),
      ended_(scheduler_),
      reading_(scheduler_),
      looking_(scheduler_),
      acting_(scheduler_) {
  for (uint32_t i = 0; i < std::max<uint32_t>(result->setup.readers, 1); ++i) {
    followers_.push_back(std::make_unique<Follower>(log, load_.run(), result->setup.writers));
  }
  followers_.front()->RecordIn(history_.get());
}

void BenchRun::Stop() {
  load_.Stop();
  director_.Stop();
}

Task<void> BenchRun::Run(std::vector<Action> actions) {
  Instant start = scheduler_.Now();
  Instant end = start + result_->setup.time;
  measure_->Start(start);
  NoteChain();
  looking_.Spawn(WatchChain());
  looking_.Spawn(live_.Run());
  if (result_->setup.tails > 0) looking_.Spawn(CheckTails(end));
  for (uint32_t i = 0; i < result_->setup.readers; ++i) reading_.Spawn(Read(followers_[i].get()));
  acting_.Spawn(director_.Run(std::move(actions), start));
  co_await load_.Run(start, end);
  director_.Stop();
  // Without a majority nothing that is under way would ever end.
  co_await director_.Heal();
  co_await acting_.Join();
  co_await load_.Finish();
  over_ = true;
  live_.End();
  ended_.NotifyAll();
  co_await ReadBack();
  co_await looking_.Join();
  Conclude();
}

Task<void> BenchRun::Read(Follower* follower) {
  Status read = co_await follower->Run();
  if (!read.ok() && result_->read_back.ok()) result_->read_back = read;
}

Task<void> BenchRun::ReadBack() {
  StatusOr<Lsn> tail = co_await log_.CheckTail();
  Lsn end = load_.acked_end();
  if (tail.ok()) end = std::max(end, *tail);
  for (const auto& follower : followers_) follower->EndAt(end);
  if (result_->setup.readers == 0) reading_.Spawn(Read(followers_.front().get()));
  co_await reading_.Join();
  std::vector<Written> written = load_.TakeWritten();
  for (const auto& follower : followers_) {
    Findings findings = follower->Judge(written);
    // Of several readers the one that saw something wrong.
    if (result_->findings.clean()) result_->findings = findings;
  }
}

Task<void> BenchRun::WatchChain() {
  while (!over_) {
    Version known = log_.chain_version();
    NoteChain();
    Status changed = co_await log_.AwaitChainChange(known, scheduler_.Now() + kLookEvery);
    if (absl::IsCancelled(changed)) break;
  }
  NoteChain();
}

void BenchRun::NoteChain() {
  std::shared_ptr<const virtuallog::Chain> chain = log_.known_chain();
  for (const virtuallog::Segment& segment : chain->segments()) {
    measure_->NoteSegment(segment.index, segment.base, segment.made.kind, scheduler_.Now());
  }
}

// Each is due at its time; one that takes longer delays the next, whose latency counts from when it
// was due.
Task<void> BenchRun::CheckTails(Instant end) {
  OpenLoop loop(measure_->started(), end, result_->setup.tails);
  Duration grace = Grace(result_->setup.time);
  while (!over_ && !loop.over()) {
    Instant now = scheduler_.Now();
    if (now > end + grace) break;
    std::optional<Instant> due = loop.Take(now);
    if (!due) {
      Status waited = co_await ended_.Wait(loop.next_due());
      if (absl::IsCancelled(waited)) break;
      continue;
    }
    Lsn acked = load_.acked_end();
    StatusOr<Lsn> tail = co_await log_.CheckTail();
    if (!tail.ok()) continue;
    result_->tails.Record(static_cast<uint64_t>((scheduler_.Now() - *due).count()));
    if (*tail < acked) ++result_->low_tails;
  }
  result_->tails_behind = !loop.over() && scheduler_.Now() > loop.next_due() + grace;
}

std::optional<double> BenchRun::LastPause() const {
  std::optional<double> last;
  for (const DoneEvent& event : director_.done()) {
    bool counts = event.swap() && event.status.ok();
    if (!counts) continue;
    std::optional<Pause> pause = PauseOf(*result_, event);
    if (pause) last = Millis(pause->length);
  }
  return last;
}

void BenchRun::Conclude() {
  if (history_ != nullptr && result_->read_back.ok()) {
    const checker::Report& judged = history_->Finish();
    if (!judged.ok) result_->violation = judged.violation + ": " + judged.explanation;
  }
  result_->events = director_.done();
  std::stable_sort(result_->events.begin(), result_->events.end(),
                   [](const DoneEvent& a, const DoneEvent& b) { return a.at < b.at; });
  std::shared_ptr<const virtuallog::Chain> chain = log_.known_chain();
  for (const virtuallog::Segment& segment : chain->segments()) {
    SegmentFacts facts = FactsOf(segment);
    result_->segments.push_back({segment.index, segment.base, chain->EndOf(segment.index),
                                 segment.made.kind, segment.made.reason, facts.leader});
  }
}

}  // namespace vlog::cli::bench

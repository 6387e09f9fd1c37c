// What the meter measures, on made-up acknowledgements: pauses, ticks, latencies.
#include "sim/measure/meter.h"

#include <catch2/catch.hpp>
#include <numeric>

#include "sim/measure/schedule.h"

namespace vlog::measure::bench_measure_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using trace::PauseFinder;

Instant At(double millis) {
  return Instant(seconds(1000) + std::chrono::duration_cast<Duration>(
                                     std::chrono::duration<double, std::milli>(millis)));
}

// --- The open loop ------------------------------------------------------------------------------

TEST_CASE("Schedule: operations are evenly spaced, also across changes of the load") {
  Schedule schedule;
  CHECK(schedule.DueAt(0) == Instant::Max());
  for (int at = 0; at < 100; at += 3) schedule.Set(At(at), 100, 0);
  schedule.Set(At(105), 1000, 0);
  CHECK(schedule.CountDue(At(110)) == 16);
  schedule.Set(At(110), 0, 4);
  for (int i = 0; i <= 10; ++i) CHECK(schedule.DueAt(i) == At(10 * i));
  CHECK(schedule.DueAt(15) == At(109.5));
  CHECK(schedule.DueAt(16) == Instant::Max());
  CHECK(schedule.HasRoom(0, 3, 1));
  CHECK_FALSE(schedule.HasRoom(1, 3, 1));
  CHECK_FALSE(schedule.HasRoom(4, 8, 0));
}

TEST_CASE("Latencies: a quantile is never too low, and at most 0.4% too high") {
  Latencies latencies;
  for (int64_t i = 1; i <= 1024; ++i) latencies.Record(Duration(i * i * i * i));
  for (int64_t i = 1; i <= 1024; ++i) {
    const int64_t found = latencies.Quantile(static_cast<double>(i) / 1024).count();
    REQUIRE(found >= i * i * i * i);
    REQUIRE(found <= i * i * i * i * 1004 / 1000);
  }
}

// --- Pauses -------------------------------------------------------------------------------------

// An acknowledgement each millisecond in [begin, end), of records that were sent one before.
void Acks(PauseFinder* pauses, int begin, int end) {
  for (int i = begin; i < end; ++i) pauses->NoteAck(At(i - 1), At(i));
}

TEST_CASE("Pause: the longest gap that overlaps a swap counts, up to the first one after it") {
  PauseFinder pauses;
  pauses.Start(At(0));
  Acks(&pauses, 1, 10);
  pauses.NoteAck(At(30), At(31));  // a gap before the swap is not the swap's
  Acks(&pauses, 32, 40);
  size_t swap = pauses.Begin(PauseFinder::Until::kNextAck, At(40));
  Acks(&pauses, 40, 45);
  Acks(&pauses, 57, 60);
  pauses.End(swap, At(60));
  CHECK_FALSE(pauses.settled(swap));
  pauses.NoteAck(At(59), At(62));
  CHECK(pauses.settled(swap));
  pauses.NoteAck(At(62), At(200));  // nor is one after it
  CHECK(Millis(pauses.pause(swap).length) == Approx(13));
  CHECK(pauses.pause(swap).from == At(44));
}

TEST_CASE("Pause: a fault is charged until a record is answered that was sent after it") {
  PauseFinder pauses;
  pauses.Start(At(0));
  Acks(&pauses, 1, 10);
  size_t kill = pauses.Begin(PauseFinder::Until::kAnswer, At(10));
  pauses.End(kill, At(11));
  // The answer was on its way already: the log does not go on by that.
  pauses.NoteAck(At(9), At(12));
  CHECK_FALSE(pauses.settled(kill));
  pauses.NoteAck(At(20), At(62));
  CHECK(pauses.settled(kill));
  CHECK(pauses.settled_at(kill) == At(62));
  // The machine's next hiccup.
  pauses.NoteAck(At(63), At(350));
  CHECK(Millis(pauses.pause(kill).length) == Approx(50));
}

TEST_CASE("Pause: events that overlap share one, and a run may end in one") {
  PauseFinder pauses;
  pauses.Start(At(0));
  Acks(&pauses, 1, 10);
  size_t swap = pauses.Begin(PauseFinder::Until::kNextAck, At(10));
  size_t kill = pauses.Begin(PauseFinder::Until::kAnswer, At(11));
  pauses.End(kill, At(12));
  pauses.Finish(At(109));
  CHECK(Millis(pauses.pause(swap).length) == Approx(100));
  CHECK(Millis(pauses.pause(kill).length) == Approx(100));
  CHECK_FALSE(pauses.settled(kill));
}

// One writer's appends, as the load generator reports them.
struct Writes {
  Writes() {
    meter.Start(At(0), At(1000));
    meter.ExcludeIdleTime();
  }
  void End(double due, double ended, Sample::Outcome outcome = Sample::Outcome::kAnswered) {
    meter.NoteEnded();
    meter.Note(Operation::kAppend, {At(due), At(ended), outcome});
  }
  void Append(double due, double ended) {
    meter.NoteSent(At(due), 0);
    End(due, ended);
  }
  double Stall() {
    meter.Close(At(1000));
    meter.Finish(At(1000));
    CHECK(meter.Summarize().writes().stall == meter.pauses().Longest()->length);
    return Millis(meter.Summarize().writes().stall);
  }
  Meter meter;
};

TEST_CASE("Pause: a write stall begins when the oldest unacknowledged append was due") {
  Writes writes;
  writes.Append(100, 102);
  SECTION("idle time is none, also at the start and the end") {
    writes.Append(500, 503);
    CHECK(writes.Stall() == Approx(3));
  }
  SECTION("the first append to be answered need not be the oldest") {
    writes.meter.NoteSent(At(200), 1);
    writes.Append(290, 300);
    writes.End(200, 340);
    CHECK(writes.Stall() == Approx(100));
  }
  SECTION("an append that stays open keeps the others' idle time a stall") {
    writes.meter.NoteSent(At(200), 1);
    writes.Append(201, 202);
    writes.Append(400, 402);
    writes.End(200, 403);
    CHECK(writes.Stall() == Approx(200));
  }
  SECTION("a failed append waits until the next acknowledgement") {
    writes.meter.NoteSent(At(200), 1);
    writes.End(200, 201, Sample::Outcome::kFailed);
    writes.Append(300, 301);
    writes.Append(800, 801);
    CHECK(writes.Stall() == Approx(101));
  }
  SECTION("a writer that is still opening waits") {
    writes.meter.WatchOpening([] { return At(150); });
    writes.Append(900, 950);
    CHECK(writes.Stall() == Approx(800));
  }
  SECTION("a killed writer waits no more") {
    writes.meter.NoteSent(At(200), 1);
    writes.End(200, 210, Sample::Outcome::kAbandoned);
    writes.meter.NoteWriterGone(At(210));
    writes.Append(800, 801);
    CHECK(writes.Stall() == Approx(10));
  }
  SECTION("one stuck writer does not make the time after the others' load a stall") {
    writes.meter.NoteSent(At(950), 1);
    writes.Append(970, 971);
    writes.meter.NoteServed(0);
    writes.End(950, 5000);
    CHECK(writes.Stall() == Approx(29));
  }
  SECTION("the run ends while an append waits") {
    writes.meter.NoteSent(At(700), 1);
    CHECK(writes.Stall() == Approx(300));
  }
}

// --- Series -------------------------------------------------------------------------------------

TEST_CASE("Ack series: ticks of 10 ms, and never more than 6000 of them") {
  AckSeries acks;
  acks.Start(At(0));
  for (int i = 0; i < 100; ++i) acks.Add(At(i));
  CHECK(acks.ticks() == std::vector<uint64_t>(10, 10));
  CHECK(acks.PerSecond(milliseconds(50), At(100)) == Approx(1000));
  for (int second = 1; second < 300; ++second) acks.Add(At(second * 1000));
  CHECK(acks.tick() == milliseconds(80));
  CHECK(acks.ticks().size() <= AckSeries::kMost);
  CHECK(std::accumulate(acks.ticks().begin(), acks.ticks().end(), uint64_t{0}) == 399);
}

TEST_CASE("Latency series: pieces of 100 ms, and never more than 300 of them") {
  Meter meter;
  meter.Start(At(0));
  const Series& series = meter.series(Operation::kAppend);
  meter.Note(Operation::kAppend, {At(50), At(51)});
  meter.Note(Operation::kAppend, {At(150), At(151)});
  REQUIRE(series.timeline().size() == 2);
  // 2^(80 / 8) microseconds are 1024.
  CHECK(series.timeline()[0].latency.Rows() == LatencyRows{{80, 1}});
  for (int at = 1000; at < 100'000; at += 1000)
    meter.Note(Operation::kAppend, {At(at), At(at + 8)});
  uint64_t count = 0;
  for (const Tally& tick : series.timeline()) count += tick.latency.count() + tick.answered;
  CHECK(count == 202);
  CHECK(series.timeline().size() <= Series::kMostTicks);
  CHECK(series.tick() == milliseconds(400));
}

TEST_CASE("Ack samples: from 150 ms before an event to 450 ms after its pause") {
  AckSamples samples;
  for (int i = 0; i < 1000; ++i) {
    samples.Note(milliseconds(2), At(i));
    samples.Note(milliseconds(5), At(i + 0.2));
    samples.Note(milliseconds(3), At(i + 0.4));
  }
  samples.Begin(At(1000));
  for (int i = 1000; i < 3000; ++i) {
    if (i == 1010) samples.Settle(0, At(1010));
    samples.Note(milliseconds(1), At(i));
  }
  std::vector<AckSample> shown = samples.Of(0);
  REQUIRE_FALSE(shown.empty());
  CHECK(shown.front().at >= At(850));
  CHECK(shown.front().at <= At(852));
  CHECK(shown.back().at >= At(1458));
  CHECK(shown.back().at <= At(1460));
  CHECK(shown.front().latency == milliseconds(5));  // the slowest of that millisecond
  CHECK(shown[1].latency == milliseconds(2));       // and the quickest
}

TEST_CASE("Meter: an operation counts for the loglet type that was open when it was due") {
  Meter meter;
  meter.Start(At(0), At(100));
  meter.NoteSegment(SegmentIndex(0), Lsn(0), "raft", At(0));
  meter.Note(Operation::kAppend, {.due = At(0), .ended = At(3), .sent = At(1), .lsn = Lsn(0)});
  meter.NoteSegment(SegmentIndex(1), Lsn(1), "paxos", At(40));
  meter.NoteSegment(SegmentIndex(1), Lsn(1), "paxos", At(41));
  meter.Note(Operation::kAppend, {.due = At(2), .ended = At(42), .lsn = Lsn(1)});
  meter.Note(Operation::kAppend, {.due = At(41), .ended = At(43), .lsn = Lsn(2)});
  meter.Note(Operation::kRead, {At(50), At(51), Sample::Outcome::kFailed});
  meter.Close(At(100));
  const Figures figures = meter.Summarize();
  std::map<std::string, double> longest;
  for (const Slice& kind : figures.writes().kinds) longest[kind.name] = Millis(kind.latency.back());
  CHECK(longest == std::map<std::string, double>{{"raft", 40}, {"paxos", 2}});
  CHECK(figures.writes().kinds[0].rate() == Approx(25));
  CHECK(meter.segments().at(1).first_ack == At(42));
  // A quick failure is no quick answer.
  CHECK(figures.Find(Operation::kRead)->all.latency[0] == milliseconds(50));
}

}  // namespace
}  // namespace vlog::measure::bench_measure_test

// What the bench measures, on made-up acknowledgements: pauses, lateness, ticks, latencies.
#include "vlog/bench/measure.h"

#include <catch2/catch.hpp>
#include <numeric>

#include "vlog/bench/open_loop.h"

namespace vlog::cli::bench::bench_measure_test {
namespace {

using std::chrono::microseconds;
using std::chrono::milliseconds;
using std::chrono::seconds;

Instant At(double millis) {
  return Instant(seconds(1000) + std::chrono::duration_cast<Duration>(
                                     std::chrono::duration<double, std::milli>(millis)));
}

double Millis(Duration time) { return std::chrono::duration<double, std::milli>(time).count(); }

// --- The open loop ------------------------------------------------------------------------------

TEST_CASE("Open loop: record n is due at start + n / rate") {
  OpenLoop loop(At(0), At(10), 1000);
  CHECK_FALSE(loop.Take(At(-1)));
  for (int i = 0; i < 10; ++i) {
    CHECK(loop.next_due() == At(i));
    CHECK_FALSE(loop.Take(At(i - 0.001)));
    CHECK(loop.Take(At(i)) == At(i));
  }
  CHECK(loop.over());
  CHECK_FALSE(loop.Take(At(1000)));
  CHECK(loop.taken() == 10);
}

TEST_CASE("Open loop: a generator that stalls sends all that was due, and says how late") {
  OpenLoop loop(At(0), At(1000), 1000);
  for (int i = 0; i < 100; ++i) REQUIRE(loop.Take(At(i)));
  CHECK(loop.lateness().Quantile(1) <= 1);
  // It wakes up 300 ms later: each record keeps the time at which it was due.
  for (int i = 100; i <= 400; ++i) REQUIRE(loop.Take(At(400)) == At(i));
  CHECK_FALSE(loop.Take(At(400)));
  for (int i = 401; i < 1000; ++i) REQUIRE(loop.Take(At(i)));
  CHECK(loop.lateness().count() == 1000);
  CHECK(loop.lateness().Quantile(0.99) / 1e6 > 280);
  CHECK(loop.lateness().Quantile(0.5) <= 1);
}

TEST_CASE("Open loop: what the log has no room for is not the generator's fault") {
  OpenLoop loop(At(0), At(1000), 1000);
  REQUIRE(loop.Take(At(0)));
  loop.HeldBack(At(200));
  for (int i = 1; i <= 200; ++i) REQUIRE(loop.Take(At(250)) == At(i));
  CHECK(loop.lateness().count() == 1);
  for (int i = 201; i <= 250; ++i) REQUIRE(loop.Take(At(250)));
  CHECK(loop.lateness().count() == 51);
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
  LatencySeries series;
  series.Start(At(0));
  series.Add(microseconds(1000), At(50));
  series.Add(microseconds(1000), At(150));
  REQUIRE(series.Rows().size() == 2);
  // 2^(80 / 8) microseconds are 1024.
  CHECK(series.Rows()[0] == LatencyRows{{80, 1}});
  for (int second = 1; second < 100; ++second) series.Add(milliseconds(8), At(second * 1000));
  uint64_t count = 0;
  for (const LatencyRows& rows : series.Rows()) {
    for (const auto& [bucket, records] : rows) count += records;
  }
  CHECK(count == 101);
  CHECK(series.Rows().size() <= LatencySeries::kMost + 1);
  CHECK(series.piece() == milliseconds(400));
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

TEST_CASE("Measure: a record counts for the kind of the segment that holds it") {
  Measure measure;
  measure.Start(At(0));
  measure.NoteSegment(SegmentIndex(0), Lsn(0), "raft", At(0));
  measure.NoteAck(Ack{At(0), At(1), Lsn(0)}, At(3));
  measure.NoteSegment(SegmentIndex(1), Lsn(2), "paxos", At(4));
  measure.NoteSegment(SegmentIndex(1), Lsn(2), "paxos", At(9));
  measure.NoteAck(Ack{At(2), At(2), Lsn(1)}, At(5));
  measure.NoteAck(Ack{At(1), At(5), Lsn(2)}, At(6));
  CHECK(measure.latency_by_kind().at("raft").count() == 2);
  CHECK(measure.latency_by_kind().at("paxos").count() == 1);
  REQUIRE(measure.segments().size() == 2);
  CHECK(measure.segments()[1].first_ack == At(6));
  // From when it was due, not from when it was sent.
  CHECK(measure.latency().Quantile(1) / 1e6 == Approx(5).epsilon(0.07));
  CHECK(Millis(measure.pauses().Longest()->length) == Approx(3));
}

}  // namespace
}  // namespace vlog::cli::bench::bench_measure_test

// The load generator and the meter, in simulations whose figures can be calculated by hand.
#include <catch2/catch.hpp>

#include "async/task_group.h"
#include "env/sim/sim_env.h"
#include "sim/measure/load.h"
#include "sim/runner/experiment.h"
#include "sim/scenario/parse.h"

namespace vlog::testing::calibration_test {
namespace {

using measure::Millis;
using measure::Operation;
using measure::Slice;
using std::chrono::milliseconds;
using std::chrono::seconds;

enum Percentile { kP50, kP90, kP99, kP999, kMax };

RunReport Simulate(const std::string& text) {
  StatusOr<scenario::Scenario> parsed = scenario::ParseScenario(text, "a.vlog");
  REQUIRE(parsed.status() == absl::OkStatus());
  CHECK((scenario::ParseScenario(scenario::Print(*parsed), "a.vlog").value() == *parsed));
  return RunExperiment(*parsed, 1, RunOptions());
}

// Disks take no time.
measure::Figures FiguresOf(const std::string& text) {
  RunReport report = Simulate("disks 0ms\n" + text);
  INFO(text << report.rule << ": " << report.why);
  REQUIRE(report.ok());
  return DecodeRunReport(Encode(report)).value().figures;
}

Slice AllOf(const measure::Figures& figures, Operation operation) {
  REQUIRE(figures.Find(operation) != nullptr);
  return figures.Find(operation)->all;
}

Approx Near(double value) { return Approx(value).epsilon(0.01); }

TEST_CASE("Calibration: with a fixed delay, an append takes four messages and a read two") {
  const std::string target = GENERATE("log", "loglet");
  const measure::Figures figures =
      FiguresOf("target " + target +
                "\ndelay 20ms\nwrite 10 writers, 100/s\nmix 75 % reads\nwarmup 1s\n5s end");
  const Slice appends = figures.writes().all;
  CHECK(appends.due == 100);
  CHECK(appends.rate() == Near(25));
  CHECK(Millis(appends.latency[kP50]) == Approx(80));
  CHECK(Millis(appends.latency[kMax]) == Approx(80));
  CHECK(AllOf(figures, Operation::kRead).due == 300);
  CHECK(AllOf(figures, Operation::kRead).latency[kP50] == milliseconds(40));
  CHECK(figures.rate_reached());
}

TEST_CASE("Calibration: a closed loop follows Little's law, however many writers it has") {
  const int outstanding = GENERATE(1, 12);
  const Slice appends =
      FiguresOf(absl::StrCat("delay 5ms\nwarmup 1s\n5s end\nwrite 8 writers, 100..2000 B, ",
                             outstanding, " outstanding"))
          .writes()
          .all;
  CHECK(appends.rate() == Near(outstanding / 0.02));
  CHECK(appends.bytes / appends.answered == Approx(1050).epsilon(0.1));
}

TEST_CASE("Calibration: fifty writers take turns, and no checker adds requests") {
  const std::string text = "write 50 writers, 250/s\ndelay 0.1ms\nwarmup 1s\n2s end\n";
  CHECK(Millis(FiguresOf(text).writes().stall) == Near(0.4));
  CHECK(Millis(FiguresOf(text + "read 1 reader").Find(scenario::Operation::kDelivery)->stall) ==
        Near(4));
  CHECK(FiguresOf(text + "600ms load 0.001/s").traffic.requests < 500);
}

TEST_CASE("Calibration: the operations of an outage wait for the rest of it") {
  const std::string target = GENERATE("log", "machine");
  const bool ends = GENERATE(false, true);
  CAPTURE(target, ends);
  // Two of four seconds are lost, so the slower half is spread evenly over two seconds.
  const measure::Figures figures = FiguresOf(
      "target " + target +
      "\nnodes 1\ndelay 0.1ms\nwrite 1 writer, 1000/s\nmix 50 % reads\nread 2 readers\n4s end\n" +
      (ends ? "1s pause client 1 for 2s\n1s phase out\n3s phase back"
            : "2s pause 1\n2s phase out"));
  REQUIRE(figures.operations.size() == 3);
  const double grace = ends ? 0 : Millis(measure::Meter::kGrace);
  for (const measure::OperationFigures& each : figures.operations) {
    CAPTURE(NameOf(each.operation));
    const double rate = each.operation == Operation::kDelivery ? 1000 : 500;
    CHECK(each.all.due == Near(4 * rate));
    CHECK(each.all.rate() == Near(ends ? rate : rate / 2));
    CHECK(Millis(each.stall) == Near(2000 + grace));
    CHECK(each.phases.at(0).answered <= 2);
    CHECK((each.all.worst[kP90] == Duration::max()) == !ends);
    // Tail checks fail at their own timeout, before the wait for answers ends.
    if (!ends && target == "log" && each.operation == Operation::kRead) {
      CHECK(Millis(each.all.latency[kP90]) >= 1600);
      CHECK(Millis(each.all.latency[kMax]) >= 2000);
      continue;
    }
    CHECK(Millis(each.all.latency[kP90]) == Near(1600 + grace));
    CHECK(Millis(each.all.latency[kMax]) == Near(2000 + grace));
    CHECK(Millis(each.phases.at(0).latency[kP50]) == Near(1000 + grace));
    CHECK(Millis(each.timeline.at(ends ? 15 : 25).latency[kMax]) == Near(1500 + grace));
  }
  CHECK(figures.rate_reached() == ends);
}

TEST_CASE("Calibration: a link carries its capacity, and a queue above it grows as calculated") {
  // The link takes 10 ms for a record, and thus 100 a second.
  const std::string text =
      "nodes 1\ndelay 0.01ms\nlinks 5 MB/s\nbatches 1 B\nwarmup 1s\n5s end\nwrite 1 writer, 50000 "
      "B, ";
  const Slice full = FiguresOf(text + "8 outstanding").writes().all;
  CHECK(full.PerSecond(full.bytes) == Near(5e6));
  CHECK(Millis(full.latency[kP50]) == Near(80));

  const measure::Figures below = FiguresOf(text + "80/s");
  CHECK(below.writes().all.rate() == Near(80));
  CHECK(Millis(below.writes().all.latency[kMax]) == Approx(10).epsilon(0.02));
  CHECK(below.rate_reached());

  // A record that is due at t is answered at 2 t, also after the end.
  const measure::Figures above = FiguresOf(text + "200/s");
  CHECK(above.writes().all.rate() == Near(100));
  CHECK(above.writes().all.unanswered == 0);
  CHECK(Millis(above.writes().all.latency[kP50]) == Near(3000));
  CHECK(Millis(above.writes().all.latency[kMax]) == Near(5000));
  CHECK_FALSE(above.rate_reached());
}

TEST_CASE("Calibration: a link carries its capacity at any distance") {
  const int delay = GENERATE(1, 40, 150);
  CAPTURE(delay);
  const Slice full =
      FiguresOf(absl::StrCat("nodes 1\nlinks 10 MB/s\nbatches 512 KiB\nwarmup 2s\n12s end\ndelay ",
                             delay, "ms\nwrite 1 writer, 400000 B, 12 outstanding"))
          .writes()
          .all;
  CHECK(full.PerSecond(full.bytes) == Approx(10e6).epsilon(0.02));
}

TEST_CASE("Calibration: Poisson arrivals queue as in an M/D/1 system") {
  // A record takes 10 ms. By Erlang's formula, at half the capacity a tenth wait over 15.2 ms.
  const Slice appends = FiguresOf(
                            "nodes 1\ndelay 0.01ms\nlinks 2 MB/s\nbatches 1 B\narrivals poisson\n"
                            "write 1 writer, 20000 B, 50/s\n100s end")
                            .writes()
                            .all;
  CHECK(appends.rate() == Approx(50).epsilon(0.05));
  CHECK(Millis(appends.latency[kP90]) == Approx(25.2).epsilon(0.1));
}

TEST_CASE("Calibration: an unanswered operation exceeds every limit") {
  const std::string text = "nodes 1\nwrite 1 writer, 100/s\n950ms pause 1\n1s end\n";
  CHECK(Simulate(text + "expect p90 < 10ms").rule.empty());
  CHECK(Simulate(text + "expect p99 < 50s").rule == "expected p99 < 50s");
}

TEST_CASE("Calibration: a long distance is no saturation, and clients pay that of their zone") {
  const std::string text =
      "log sequencer, on 1, 1/1\nzones a 1 2, b 3\ndelay 1ms, 400ms between zones\n"
      "write 2 writers, 10/s\nread 1 reader\nwarmup 10s\n30s end\n";
  const measure::Figures far_writers = FiguresOf(text + "clients in b\nreaders in a");
  CHECK(Millis(far_writers.writes().all.latency[kP99]) == Near(800));
  CHECK(Millis(AllOf(far_writers, Operation::kDelivery).latency[kP99]) == Near(402));
  CHECK(far_writers.rate_reached());
  const measure::Figures far_reader = FiguresOf(text + "readers in b");
  CHECK(Millis(far_reader.writes().all.latency[kP99]) == Near(2));
  CHECK(AllOf(far_reader, Operation::kDelivery).latency[kP50] > milliseconds(400));
}

TEST_CASE("Calibration: an expectation is about its own operation, phase and loglet type") {
  const std::string text =
      "delay 5ms\nlog sequencer, on 1, 1/1\nwrite 4 writers, 100/s\nmix 50 % reads\nread 1 reader\n"
      "warmup 500ms\n1s swap to raft, on 1 2 3, 2/3\n2s phase late\n2s trim\n3s end\n";
  CHECK(
      Simulate(text +
               "expect p50 < 12ms on sequencer\nexpect read rate >= 45/s in late\n"
               "expect delivery pause < 100ms in late\nexpect swap max < 1s\nexpect trim max < 1s")
          .rule.empty());
  for (const std::string missed : {"append p50 < 12ms on raft", "read rate >= 55/s in late",
                                   "delivery p50 < 20ms in late", "swap max < 1s in late"})
    CHECK(Simulate(absl::StrCat(text, "expect ", missed)).rule == "expected " + missed);
}

TEST_CASE("Calibration: the unanswered operations of a workload count too") {
  CHECK(Simulate("run mixed\n500ms pause 1\n500ms pause 2\n500ms pause 3\n3s end\nexpect max < 2s")
            .rule == "expected max < 2s");
}

TEST_CASE("Calibration: the end of a run does not cut a workload's stall short") {
  const std::string head =
      std::string("nodes 1\nrun mixed\n1s end\n") + GENERATE("", "warmup 100ms\n");
  CHECK(Simulate(head + "900ms pause 1\nexpect pause < 2s").rule == "expected pause < 2s");
  const Duration stall = Simulate(head + "900ms pause 1 for 1500ms").longest_pause;
  CHECK(stall >= milliseconds(1490));
  CHECK(stall < seconds(3));
  CHECK(Simulate(head).longest_pause < milliseconds(500));
}

TEST_CASE("Calibration: neither a failover nor a restarted writer hides an outage") {
  const std::string writer = GENERATE("", "1s kill client 1 for 1ms\n");
  const std::string lasts = GENERATE(" for 2s\n", "\n");
  const std::string text =
      writer + "1s kill 1" + lasts + "1s kill 2" + lasts + "4s end\nwrite 1 writer, ";
  const Slice open = FiguresOf(text + "300/s").writes().kinds.at(0);
  CHECK(open.due == Near(1200));
  CHECK(open.latency[kP99] > milliseconds(1900));
  CHECK(FiguresOf(text + "1 outstanding").writes().all.latency[kMax] > milliseconds(1900));
}

TEST_CASE("Calibration: a reader that falls behind is marked, and the checker spoils no figure") {
  CHECK_FALSE(FiguresOf("read 1 reader\n1s cut client 3 | 1 2 3\n3s end").rate_reached());
  FiguresOf(
      "read 1 reader\nevery 100ms trim\n1s pause client 3 for 400ms\n3s end\nexpect delivery max < "
      "1s");
  CHECK(FiguresOf("write 1/s\n1100ms recreate\n9s end").writes().all.unanswered <= 2);
  FiguresOf(
      "write 2 writers, 1 outstanding\ndelay 20ms\nread 2 readers\nlogs 2\n1s status\n2s end");
}

// It answers nothing, and is full after 400 records.
struct DeafOutlet final : measure::Outlet {
  void Append(std::string_view /*record*/, virtuallog::RecordDone /*done*/) override { ++records; }
  size_t waiting_bytes() const override { return records < 400 ? 0 : 1 << 30; }
  void GiveUp(const Status& /*why*/) override {}
  Task<void> Close() override { co_return; }
  int records = 0;
};

TEST_CASE("Calibration: a late generator says so, and what it had no room to send still counts") {
  env::SimWorld world(1);
  env::SimDiskImage image(world);
  env::SimEnv env(world, image, "client");
  measure::Meter meter;
  measure::Schedule schedule;
  measure::Outlets outlets;
  outlets.push_back(std::make_unique<DeafOutlet>());
  measure::Load load(env.scheduler(), std::move(outlets), &schedule, {.meter = &meter});
  const Instant end = world.now() + seconds(1000);
  meter.Start(world.now(), end);
  schedule.Set(world.now() + milliseconds(1), 1000, 0);
  world.Pause(env.life(), world.now() + milliseconds(101));
  async::SpawnRoot(env.scheduler().executor(), load.Run(end));
  world.RunUntil([] { return false; }, end);
  meter.Close(end);
  CHECK(load.sent() == 400);
  CHECK(load.lateness().Quantile(1) == milliseconds(100));
  CHECK(load.lateness().Quantile(0.5) == milliseconds(0));
  CHECK(meter.latency().count() == 999'999);
  CHECK(MillisAt(meter.latency(), 0.5) == Near(500'000));
  env.Crash();
}

TEST_CASE("Calibration: the wait for room is not the generator's fault") {
  env::SimWorld world(1);
  env::SimDiskImage image(world);
  env::SimEnv env(world, image, "client");
  measure::Schedule schedule;
  measure::Outlets outlets;
  auto* outlet = new DeafOutlet;
  outlets.emplace_back(outlet);
  measure::Load load(env.scheduler(), std::move(outlets), &schedule, {});
  const Instant end = world.now() + seconds(2);
  schedule.Set(world.now(), 1000, 0);
  world.StartTimer(env.life(), world.now() + seconds(1), [&] {
    outlet->records = 0;
    load.Wake();
  });
  async::SpawnRoot(env.scheduler().executor(), load.Run(end));
  world.RunUntil([] { return false; }, end);
  CHECK(load.sent() == 800);
  CHECK(load.lateness().Quantile(1) == milliseconds(0));
  env.Crash();
}

}  // namespace

}  // namespace vlog::testing::calibration_test

// What the bench is asked, plans, judges and says.
#include <boost/json.hpp>
#include <catch2/catch.hpp>
#include <set>

#include "sim/scenario/parse.h"
#include "vlog/bench/arguments.h"
#include "vlog/bench/live_text.h"
#include "vlog/bench/plan.h"
#include "vlog/bench/result_json.h"
#include "vlog/bench/result_text.h"
#include "vlog/bench/verdict.h"

namespace vlog::cli::bench::bench_result_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

Instant At(int millis) { return Instant(milliseconds(5'000'000 + millis)); }

// --- Arguments ----------------------------------------------------------------------------------

TEST_CASE("Bench arguments: rates and times as people write them") {
  CHECK(ParseRate("5000").value() == 5000);
  CHECK(ParseRate("50k").value() == 50'000);
  CHECK(ParseRate("1.5M/s").value() == 1.5e6);
  CHECK(ParseRate("10/s").value() == 10);
  for (const char* bad : {"", "k", "-5", "0", "fast", "5 k", "1e3", "nan", "5kk", "/s", "1..2"}) {
    CAPTURE(bad);
    CHECK(absl::IsInvalidArgument(ParseRate(bad).status()));
  }
  CHECK(ParseTime("60s").value() == seconds(60));
  CHECK(ParseTime("1.5s").value() == milliseconds(1500));
  CHECK(absl::IsInvalidArgument(ParseTime("60").status()));
}

TEST_CASE("Bench arguments: what cannot be is refused") {
  Arguments good;
  good.setup.rate = kUsualRate;
  CHECK(Check(good).ok());
  Arguments bad = good;
  bad.setup.record_bytes = RecordHead::kBytes - 1;
  CHECK(absl::IsInvalidArgument(Check(bad)));
  bad = good;
  bad.setup.readers = 2001;
  CHECK(absl::IsInvalidArgument(Check(bad)));
  bad = good;
  bad.expect = {scenario::ParseExpectation("violation I4").value()};
  CHECK(absl::IsInvalidArgument(Check(bad)));
  bad = good;
  bad.setup.rate = 0;  // and nothing under way
  CHECK(absl::IsInvalidArgument(Check(bad)));
  bad = good;
  bad.report = "-";
  CHECK(absl::IsInvalidArgument(Check(bad)));
  bad.json = "run";
  bad.report = "./run";
  CHECK(absl::IsInvalidArgument(Check(bad)));
  bad.report = "run.html";
  CHECK(Check(bad).ok());
}

TEST_CASE("Bench arguments: a command is shown so that a shell takes it back") {
  CHECK(TypedText({"bench", "--at", "1s swap to raft", "it's"}) ==
        R"(vlog bench --at '1s swap to raft' 'it'\''s')");
}

// --- The plan -----------------------------------------------------------------------------------

Stage OwnNodes(Duration time) { return Stage{time, true, 3, {"sequencer", "paxos", "raft"}}; }

StatusOr<std::vector<Action>> Planned(const std::vector<std::string>& texts, const Stage& stage) {
  std::vector<scenario::TimedEvent> events;
  for (const std::string& text : texts) {
    events.push_back(scenario::ParseTimedEvent(text).value());
  }
  return PlanActions(events, stage);
}

TEST_CASE("Bench plan: one way leads over each ordered pair of kinds, once") {
  for (size_t count = 0; count <= 5; ++count) {
    std::vector<std::string> kinds;
    for (size_t i = 0; i < count; ++i) kinds.push_back(std::string(1, static_cast<char>('a' + i)));
    std::vector<std::string> way = AllPairs(kinds);
    std::set<std::string> pairs;
    std::string from = "a";
    for (const std::string& to : way) {
      CHECK(from != to);
      pairs.insert(from + to);
      from = to;
    }
    CHECK(from == "a");
    CHECK(way.size() == (count < 2 ? 0 : count * (count - 1)));
    CHECK(pairs.size() == way.size());
  }
}

TEST_CASE("Bench plan: the usual run swaps between all kinds and then kills the leader") {
  std::vector<Action> actions = UsualActions(OwnNodes(seconds(30)));
  REQUIRE(actions.size() == 13);
  for (size_t i = 0; i + 1 < actions.size(); ++i) {
    CHECK(std::holds_alternative<scenario::Swap>(actions[i].event));
    CHECK(actions[i].at < actions[i + 1].at);
  }
  CHECK(std::holds_alternative<scenario::Kill>(actions.back().event));
  CHECK(actions.back().at < seconds(28));
  Stage others = OwnNodes(seconds(1));
  others.own_nodes = false;
  CHECK(UsualActions(others).size() == 6);
}

TEST_CASE("Bench plan: events come in the order of their times") {
  auto planned = Planned({"3s kill leader for 1s", "1s swap to raft", "every 2s swap to paxos"},
                         OwnNodes(seconds(5)));
  REQUIRE(planned.ok());
  REQUIRE(planned->size() == 4);
  CHECK((*planned)[0].at == seconds(1));
  CHECK((*planned)[1].at == seconds(2));
  CHECK((*planned)[2].at == seconds(3));
  CHECK((*planned)[3].at == seconds(4));
}

TEST_CASE("Bench plan: a swap to several kinds takes them in turn") {
  auto planned = Planned({"every 1s swap to sequencer raft"}, OwnNodes(seconds(4)));
  REQUIRE(planned.ok());
  std::vector<std::string> kinds;
  for (const Action& action : *planned) {
    const auto& swap = std::get<scenario::Swap>(action.event);
    REQUIRE(swap.kinds.size() == 1);
    kinds.push_back(swap.kinds.front());
  }
  CHECK(kinds == std::vector<std::string>{"sequencer", "raft", "sequencer"});
}

TEST_CASE("Bench plan: what cannot happen is refused before anything begins") {
  Stage own = OwnNodes(seconds(10));
  for (const char* bad :
       {"1s swap to zab", "1s kill 4", "1s swap to raft, led by 9", "1s cut 1 | 4",
        "1s disk 2 full", "1s kill client 1", "20s swap to raft", "every 10s heal"}) {
    CAPTURE(bad);
    CHECK(absl::IsInvalidArgument(Planned({"1s swap to raft", bad}, own).status()));
  }
  Stage others = own;
  others.own_nodes = false;
  CHECK(Planned({"1s swap to raft"}, others).ok());
  for (const char* bad : {"1s kill leader", "1s pause 1 for 1s", "1s heal"}) {
    CAPTURE(bad);
    CHECK(absl::IsInvalidArgument(Planned({bad}, others).status()));
  }
}

// --- The result ---------------------------------------------------------------------------------

// Two seconds at 1,000/s with one swap that costs 40 ms.
Result RunningResult() {
  Result result;
  result.setup.title = "a \"run\"";
  result.setup.rate = 1000;
  result.setup.time = seconds(2);
  Meter& meter = result.meter;
  meter.Start(At(0));
  meter.NoteSegment(SegmentIndex(0), Lsn(0), "sequencer", At(0));
  for (int i = 0; i < 2000; ++i) {
    if (i == 1000) {
      DoneEvent swap;
      swap.kind = "swap";
      swap.at = At(1000);
      swap.from = "sequencer";
      swap.to = "raft";
      swap.segment = SegmentIndex(1);
      swap.measured = meter.BeginEvent(PauseFinder::Until::kNextAck, At(1000));
      swap.call = milliseconds(20);
      swap.times.Began(At(1000));
      swap.times.Planned(At(1003));
      swap.times.Prepared(At(1007));
      swap.times.Sealed(At(1012));
      swap.times.Written(At(1018));
      meter.NoteSegment(SegmentIndex(1), Lsn(1000), "raft", At(1018));
      meter.EndEvent(*swap.measured, At(1020));
      result.events.push_back(swap);
    }
    Instant ack = std::max(At(i + 1), i >= 1000 ? At(1040) : At(0));
    Lsn lsn(static_cast<uint64_t>(i));
    meter.Note(Operation::kAppend, {.due = At(i), .ended = ack, .lsn = lsn});
    result.late.Record(Duration(100'000));
  }
  result.ran = result.took = At(2000) - At(0);
  result.findings.read = 2000;
  result.segments = {{SegmentIndex(0), Lsn(0), Lsn(1000), "sequencer", "created", NodeId(1)},
                     {SegmentIndex(1), Lsn(1000), std::nullopt, "raft", "bench", NodeId(2)}};
  return result;
}

void EndAt(int millis, Result* result) {
  result->meter.Close(At(millis));
  result->meter.Finish(At(millis));
  result->figures = result->meter.Summarize();
}

Result GoodResult() {
  Result result = RunningResult();
  EndAt(2000, &result);
  return result;
}

// A thousand more operations have been waiting for a second at the end.
void EndWithBacklog(Operation operation, Result* result) {
  result->meter.Note(operation, {At(1000), At(2000), measure::Sample::Outcome::kAbandoned, 1000});
  result->meter.NoteBacklog(operation, seconds(1));
  EndAt(2000, result);
}

TEST_CASE("Bench result: the sentence, the pause and its parts") {
  std::string text = ResultText(GoodResult());
  CAPTURE(text);
  CHECK(
      text.starts_with("1 live swap: write stall 40.0 ms (sequencer to raft).\n"
                       "2,000 records acknowledged, 2,000 read back: none lost"));
  CHECK(text.find("LATENCY") != std::string::npos);
  CHECK(FirstAppend(GoodResult(), GoodResult().events[0]) == milliseconds(22));
}

TEST_CASE("Bench result: a segment that is learned of later gets the stall at its base") {
  measure::RecentStalls stalls;
  stalls.Start(At(0));
  auto ack = [&stalls](uint64_t lsn, int sent, int now) {
    stalls.NoteAck(Lsn(lsn), At(sent), At(now));
  };
  ack(0, 0, 500);  // a longer stall with another cause
  ack(1, 501, 502);
  ack(2, 503, 504);
  ack(3, 505, 545);  // the old segment's last record is acknowledged only after the swap
  CHECK(!stalls.Across(Lsn(4)));
  ack(4, 506, 547);
  ack(5, 548, 900);
  CHECK(stalls.Across(Lsn(4))->length == milliseconds(41));
  CHECK(stalls.Across(Lsn(4))->from == At(504));
  CHECK(stalls.Across(Lsn(5))->length == milliseconds(353));
  for (int i = 0; i < static_cast<int>(measure::RecentStalls::kMostSteps); ++i)
    ack(6 + i, 900 + i, 901 + i);
  CHECK(!stalls.Across(Lsn(4)));
}

TEST_CASE("Bench result: a log that could not be read is not one that lost records") {
  Result result = GoodResult();
  result.findings.read = 1200;
  result.read_back = absl::DeadlineExceededError("nothing came for 30 s");
  std::string text = ResultText(result);
  CAPTURE(text);
  CHECK(text.find("1,200 read back.\nThe log could not be read to its end") != std::string::npos);
  CHECK(text.find("LOST") == std::string::npos);
  CHECK(ExitCodeOf(result, {}) == kNotDone);
  auto verdict = [&result] { return boost::json::parse(ResultJson(result)).at("verdict"); };
  CHECK_FALSE(verdict().as_object().contains("lost"));
  result.findings.twice = 1;
  CHECK(ResultText(result).find("read back: 1 DOUBLED") != std::string::npos);
  result.findings.lost = 3;  // holes in what was read
  CHECK(ResultText(result).find("3 LOST") != std::string::npos);
  CHECK(verdict().at("lost") == 3);
  CHECK(ExitCodeOf(result, {}) == kDamage);
}

TEST_CASE("Bench result: a generator that was late is told first") {
  Result result = GoodResult();
  for (int i = 0; i < 100; ++i) result.late.Record(Duration(12'000'000));
  CHECK(ResultText(result).starts_with("The load generator itself was 12"));
}

TEST_CASE("Bench result: a rate that was not reached is told without percentiles") {
  Result result = RunningResult();
  EndWithBacklog(Operation::kAppend, &result);
  std::string text = ResultText(result);
  CAPTURE(text);
  CHECK(text.starts_with("Asked 1,500/s, got 1,000/s."));
  CHECK(text.find("LATENCY") == std::string::npos);
  boost::json::object json = boost::json::parse(ResultJson(result)).as_object();
  CHECK_FALSE(json.at("rate_reached").as_bool());
  CHECK_FALSE(json.contains("latency"));
  CHECK_FALSE(json.contains("kinds"));
}

TEST_CASE("Bench result: more tail checks than can be done are told without percentiles") {
  Result result = RunningResult();
  result.setup.tails = 1400;
  for (int i = 0; i < 1800; ++i) result.meter.Note(Operation::kRead, {At(i), At(i + 1)});
  Result reached = result;
  EndAt(2000, &reached);
  CHECK(ResultText(reached).find("\nread ") != std::string::npos);
  CHECK(boost::json::parse(ResultJson(reached)).as_object().contains("tail_check_ms"));
  EndWithBacklog(Operation::kRead, &result);
  std::string text = ResultText(result);
  CAPTURE(text);
  CHECK(text.starts_with("Asked 1,400/s of read, got 900/s"));
  CHECK(text.find("\nread ") == std::string::npos);
  CHECK_FALSE(boost::json::parse(ResultJson(result)).as_object().contains("tail_check_ms"));
}

TEST_CASE("Bench result: its file has what the page reads") {
  boost::json::object json = boost::json::parse(ResultJson(GoodResult())).as_object();
  CHECK(json.at("format") == "vlog-bench/1");
  CHECK(json.at("title") == "a \"run\"");
  CHECK(json.at("acked").as_array().size() == 201);
  CHECK(json.at("verdict").at("lost") == 0);
  const boost::json::object& swap = json.at("events").as_array().at(0).as_object();
  CHECK(swap.at("at_ms") == 1000);
  CHECK(swap.at("gap_ms") == 40);
  CHECK(swap.at("seal_at_ms") == 1007);
  CHECK(swap.at("parts_ms").at("prepare") == 4);
  CHECK(swap.at("parts_ms").at("first_append") == 22);
  CHECK(swap.at("acks").as_array().size() > 400);
  const boost::json::array& segments = json.at("segments").as_array();
  REQUIRE(segments.size() == 2);
  CHECK(segments[0].at("to_ms") == 1018);
  CHECK(segments[1].at("end").is_null());
  CHECK(segments[1].at("to_ms") == 2000);
}

TEST_CASE("Bench result: its file says of each event that it failed") {
  Result result = GoodResult();
  DoneEvent kill;
  kill.kind = "kill";
  kill.at = At(1500);
  kill.status = absl::FailedPreconditionError("it is away already");
  result.events.push_back(kill);
  result.events[0].status = absl::UnavailableError("no quorum");
  boost::json::object json = boost::json::parse(ResultJson(result)).as_object();
  CHECK(json.at("events").at(0).at("error") == "no quorum");
  CHECK(json.at("events").at(1).at("error") == "it is away already");
}

TEST_CASE("Bench result: expectations and exit codes") {
  auto judged = [](const Result& result, const std::string& text) {
    return Judge(scenario::ParseExpectation(text).value(), result);
  };
  Result result = GoodResult();
  CHECK(judged(result, "pause < 50ms").met);
  CHECK(judged(result, "pause < 50ms").text ==
        "expected pause < 50ms: the longest was 40.0 ms, at 1s");
  CHECK_FALSE(judged(result, "pause < 40ms").met);
  CHECK(judged(result, "appends within 40ms of each event").met);
  CHECK(judged(result, "raft is open").met);
  CHECK_FALSE(judged(result, "paxos is open").met);
  CHECK(ExitCodeOf(result, {}) == kDone);
  CHECK(ExitCodeOf(result, {{"", false}}) == kNotDone);
  result.events[0].status = absl::UnavailableError("no quorum");
  CHECK(ExitCodeOf(result, {}) == kNotDone);
  result.unknown = 1;
  CHECK(ExitCodeOf(result, {}) == kUnknownOutcome);
  result.findings.twice = 1;
  CHECK(ExitCodeOf(result, {}) == kDamage);
}

TEST_CASE("Bench result: expectations cover stalls that belong to no event") {
  Result result = RunningResult();
  auto judged = [&result](const std::string& text) {
    return Judge(scenario::ParseExpectation(text).value(), result);
  };
  result.meter.BeginPhase("calm", At(2000));
  result.meter.Note(Operation::kAppend, {.due = At(2000), .ended = At(2001), .lsn = Lsn(2000)});
  result.meter.BeginPhase("stuck", At(2001));
  result.meter.BeginPhase("still", At(3000));
  // The only append in flight is older than this fault, and the run ends with it.
  DoneEvent cut{.kind = "cut", .at = At(3000)};
  cut.measured = result.meter.BeginEvent(PauseFinder::Until::kAnswer, cut.at);
  result.meter.Note(Operation::kAppend, {.due = At(2001), .ended = At(5201), .lsn = Lsn(2001)});
  EndAt(5201, &result);
  CHECK(judged("pause < 400ms").text ==
        "expected pause < 400ms: the longest was 3200.0 ms, at 2.001s");
  CHECK_FALSE(judged("pause < 400ms").met);
  CHECK(judged("pause < 2ms in calm").met);
  CHECK_FALSE(judged("pause < 3s in stuck").met);
  CHECK_FALSE(judged("pause < 3s in still").met);
  CHECK_FALSE(judged("pause < 1h in other").met);
  result.events.push_back(cut);
  CHECK_FALSE(judged("appends within 2s of each event").met);
}

TEST_CASE("Bench result: an event after the last record is charged until the end of the run") {
  Result result = RunningResult();
  DoneEvent kill;
  kill.kind = "kill";
  kill.at = At(2001);
  kill.measured = result.meter.BeginEvent(PauseFinder::Until::kAnswer, kill.at);
  result.meter.EndEvent(*kill.measured, kill.at);
  result.events.push_back(kill);
  auto wanted = scenario::ParseExpectation("appends within 40ms of each event").value();
  Result brief = result;
  EndAt(2040, &brief);
  CHECK(Judge(wanted, brief).met);
  EndAt(2042, &result);
  CHECK_FALSE(Judge(wanted, result).met);
}

TEST_CASE("Bench result: with a low rate it says which pauses cannot be seen") {
  Result result = GoodResult();
  CHECK(ResultText(result).find("cannot be seen") == std::string::npos);
  result.setup.rate = 10;
  CHECK(ResultText(result).find("Records are due every 100 ms, so a shorter") != std::string::npos);
}

// --- The live view ------------------------------------------------------------------------------

TEST_CASE("Bench screen: no line is wider than the terminal") {
  LiveView view;
  view.time = seconds(30);
  view.elapsed = milliseconds(12'300);
  view.last_pause = 15;
  for (int i = 0; i < 100; ++i) {
    view.chain.push_back(i % 2 == 0 ? "raft" : "sequencer");
    view.rates.push_back(i);
  }
  for (size_t columns : {5, 20, 79, 200}) {
    for (const std::string& line : LiveScreen(view, columns, false)) {
      auto starts_letter = [](char c) { return (static_cast<unsigned char>(c) & 0xC0) != 0x80; };
      CHECK(std::count_if(line.begin(), line.end(), starts_letter) <= static_cast<long>(columns));
    }
  }
  CHECK(LiveLine(view).starts_with(" 12 s  sequencer  0 records/s"));
}

}  // namespace
}  // namespace vlog::cli::bench::bench_result_test

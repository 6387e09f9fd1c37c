// Scenario files: settings, choices, what does not fit together, and texts as people save them.
#include <catch2/catch.hpp>
#include <chrono>
#include <random>
#include <string>
#include <vector>

#include "sim/scenario/parse.h"

namespace vlog::scenario::scenario_file_test {
namespace {

using std::chrono::microseconds;
using std::chrono::milliseconds;
using std::chrono::seconds;

Scenario Parsed(const std::string& text) {
  StatusOr<Scenario> scenario = ParseScenario(text, "a.vlog");
  INFO(text << "\n" << Message(scenario.status()));
  REQUIRE(scenario.ok());
  return *scenario;
}

std::string Error(const std::string& text, const std::vector<std::string>& set = {}) {
  StatusOr<std::vector<Scenario>> scenarios = ParseScenarios(text, "a.vlog", set);
  if (scenarios.ok()) return "read as " + std::to_string(scenarios->size()) + " scenarios";
  CHECK(absl::IsInvalidArgument(scenarios.status()));
  return Message(scenarios.status());
}

constexpr char kSwapper[] =
    "# Whoever swaps dies as soon as one server is sealed.\n"
    "nodes   5\n"
    "log     sequencer, led by 1\n"
    "write   2 writers, 60 B, 300/s\n"
    "\n"
    "1s                     swap to raft, led by 2\n"
    "when seal reaches 3    kill operator   # nobody knows the tail yet\n"
    "3s                     end\n"
    "expect  raft is open\n"
    "expect  pause < 1s\n";

constexpr char kPartition[] =
    "each  kind  sequencer paxos raft\n"
    "log   $kind, led by 1\n"
    "1s    cut 1 | 2 3 for 2s\n"
    "4s    end\n"
    "expect appends within 1s of each event\n";

TEST_CASE("Scenario file: all lines are read as what they say") {
  Scenario scenario = Parsed(kSwapper);
  CHECK(scenario.nodes == 5);
  CHECK((scenario.log == Log{"sequencer", {{}, NodeId(1)}}));
  CHECK((scenario.write == Writers{2, {60, 60}, Writers::Rate{{300'000}}}));
  CHECK(scenario.end == seconds(3));
  REQUIRE(scenario.events.size() == 2);
  CHECK(Print(scenario.events[0]) == "1s swap to raft, led by 2");
  CHECK(Print(scenario.events[1]) == "when seal reaches 3 kill operator");
  CHECK((scenario.expect == std::vector<Expectation>{IsOpen{"raft"}, PauseBelow{seconds(1), {}}}));

  Scenario own = Parsed(
      "log single, on 1\nwrite 20 outstanding, 1..2000 B, 1 writer\nread 1 reader\n"
      "delay 0.5..2ms\nsometimes kill 1 for 10..300ms, 2/s\nevery 700ms swap to sequencer single\n"
      "10s end\nexpect swaps >= 10\nexpect kill >= 10\n");
  CHECK((own.log == Log{"single", {{NodeId(1)}, NodeId()}}));
  CHECK((own.write == Writers{1, {1, 2000}, Writers::Outstanding{20}}));
  CHECK(own.readers == 1);
  CHECK((own.delay == Span{microseconds(500), milliseconds(2)}));
  CHECK((Parsed("log x\n1s end\nwrite 1 KiB\n").write.bytes == Range<uint64_t>{1024, 1024}));
}

TEST_CASE("Scenario file: what it does not say has a default") {
  Scenario scenario = Parsed("log raft\n1s end");
  Scenario usual;
  usual.log.kind = "raft";
  usual.end = seconds(1);
  CHECK((scenario == usual));
  CHECK(usual.nodes == 3);
  CHECK(Print(usual) ==
        "nodes   3\nlog     raft\nwrite   2 writers, 100 B, 300/s\nread    0 readers\n"
        "delay   100us..1ms\n\n1s end\n");
}

TEST_CASE("Scenario file: each value of a choice makes a scenario") {
  StatusOr<std::vector<Scenario>> all = ParseScenarios(kPartition, "a.vlog");
  REQUIRE(all.ok());
  std::vector<std::string> kinds;
  for (const Scenario& scenario : *all) {
    kinds.push_back(scenario.log.kind);
    CHECK((scenario.choices == std::vector<Choice>{{"kind", scenario.log.kind}}));
  }
  CHECK((kinds == std::vector<std::string>{"sequencer", "paxos", "raft"}));

  StatusOr<std::vector<Scenario>> one = ParseScenarios(kPartition, "a.vlog", {"kind=raft"});
  REQUIRE(one.ok());
  REQUIRE(one->size() == 1);
  CHECK((one->front() == all->back()));

  // A value may be anything that stands in a line, and several choices are combined.
  all = ParseScenarios("2s end\n1s kill $n for $time\neach n 1 2\neach time 10..30ms 1s\nlog x\n",
                       "a.vlog");
  REQUIRE(all.ok());
  std::vector<std::string> kills;
  for (const Scenario& scenario : *all) kills.push_back(Print(scenario.events[0]));
  CHECK((kills == std::vector<std::string>{"1s kill 1 for 10..30ms", "1s kill 1 for 1s",
                                           "1s kill 2 for 10..30ms", "1s kill 2 for 1s"}));
}

TEST_CASE("Scenario file: a choice that cannot be made is told") {
  CHECK(Error(kPartition, {"kind=rfat"}) ==
        "a.vlog: kind has no value \"rfat\"; did you mean raft?");
  CHECK(Error(kPartition, {"kind=x"}) ==
        "a.vlog: kind has no value \"x\"; there are: sequencer, paxos, raft");
  CHECK(Error(kPartition, {"knd=raft"}) ==
        "a.vlog: there is no line \"each knd\"; did you mean kind?");
  CHECK(Error(kPartition, {"raft"}) == "a.vlog: \"raft\" must be NAME=VALUE, such as kind=raft");
  CHECK(Error("log $kind\n1s end") == "a.vlog:1: there is no line \"each kind\"");
  CHECK(Error("log x\n1s end\neach n 1 2") == "a.vlog:3: no line uses the variable \"$n\"");
  CHECK(Error("log x$nn\n1s end\neach n 1 2\neach nn 1") ==
        "a.vlog:3: no line uses the variable \"$n\"");
  CHECK(Error("each n 1 2\neach n 3") ==
        "a.vlog:2: found \"n\" after \"each\"; allowed: a name other than the one in line 1");
  CHECK(Error("each n 1, 2") ==
        "a.vlog:1: found \"1,\" after \"each n\"; allowed: values separated by spaces");
  CHECK(Error("each n 1 1") ==
        "a.vlog:1: found \"1\" after \"each n 1\"; allowed: each value once");
  CHECK(Error("each n") == "a.vlog:1: found nothing after \"each n\"; allowed: a value");
  CHECK(
      Error("log x\n1s end\neach n 1 x\n0s kill $n") ==
      "a.vlog:4: found \"x\" after \"0s kill\"; allowed: leader, follower, zone, client, any, all, "
      "operator, the "
      "number of a "
      "node, from 1; the line expands to \"0s kill x\"");
  CHECK(Message(ParseScenario(kPartition, "a.vlog").status()) ==
        "a.vlog: the file defines 3 scenarios: choose one, such as kind=sequencer");
  std::string many = "log x\n1s end\n0s kill $a$b$c\n";
  for (const char* name : {"a", "b", "c"}) {
    many += std::string("each ") + name;
    for (int i = 0; i < 11; ++i) many += " " + std::to_string(i);
    many += "\n";
  }
  CHECK(Error(many) == "a.vlog:6: the 'each' lines produce more than 1000 scenarios in one file");
  std::string wide = "each a " + std::string(50'000, 'x') + "\n0s ";
  for (int i = 0; i < 25'000; ++i) wide += "$a";
  CHECK_THAT(Error(wide), Catch::StartsWith("a.vlog:2: ") && Catch::Contains("1 MiB"));
}

TEST_CASE("Scenario file: an error names its line and what is allowed") {
  struct Row {
    const char* text;
    const char* error;
  };
  const std::vector<Row> rows = {
      {"", ": a line such as \"10s end\" is missing"},
      {"log raft", ": a line such as \"10s end\" is missing"},
      {"log raft\n\nnods 3",
       ":3: found \"nods\"; did you mean nodes? Allowed: nodes, log, write, read, delay, zones, "
       "links, disks, batches, warmup, logs, cpu, certificates, archive, rehome, draw, mix, "
       "target, connections, clients, readers, lasting, arrivals, resting, mode, vary, limits, "
       "run, "
       "expect, each, every, when, sometimes, a time such as 1.5s"},
      {"nodes 0", ":1: found \"0\" after \"nodes\"; allowed: 1 to 100 nodes"},
      {"nodes three", ":1: found \"three\" after \"nodes\"; allowed: 1 to 100 nodes"},
      {"nodes 3 4", ":1: found \"4\" after \"nodes 3\"; allowed: the end of the line"},
      {"nodes 3\nnodes 3", ":2: \"nodes\" is already set in line 1"},
      {"log raft\n1s end\n2s end", ":3: \"end\" is already set in line 2"},
      {"log raft\n0s end", ":2: the run would end before it begins"},
      {"1s phase a\n2s phase a", ":2: \"phase a\" is already set in line 1"},
      {"write 2 writers, 3 writers",
       ":1: found \"writers\" after \"writers, 3\"; allowed: \"..\", B, KiB, MiB, \"/\", "
       "outstanding"},
      {"write 2..3 writers",
       ":1: found \"2..3 writers\" after \"write\"; allowed: 0 to 1000 writers"},
      {"write 2 MiB",
       ":1: found \"2 MiB\" after \"write\"; allowed: 0 B to 1 MiB, the smaller size first"},
      {"write 200..100 B",
       ":1: found \"200..100 B\" after \"write\"; allowed: 0 B to 1 MiB, the smaller size first"},
      {"write 0/s", ":1: found \"0/s\" after \"write\"; allowed: 0.001/s to 10000000/s"},
      {"log raft, led by 4\n1s end", ":1: there is no node 4; nodes: 1 to 3"},
      {"log raft\n1s end\n0s cut 1 | 2 7", ":3: there is no node 7; nodes: 1 to 3"},
      {"log raft\n1s end\nwhen seal reaches 4 heal", ":3: there is no node 4; nodes: 1 to 3"},
      {"0s kill client 3\nlog raft\n1s end",
       ":1: there is no client 3; there are 2 writers and 0 readers"},
      {"log raft\n4s end\n4s heal", ":3: at 4s the run is over: it ends at 4s"},
      {"log raft\n4s end\nevery 5s heal", ":3: at 5s the run is over: it ends at 4s"},
      {"log raft\n4s end\nexpect rfat is open",
       ":3: there is no segment of type \"rfat\"; did you mean raft?"},
      {"log raft\n4s end\n1s phase calm\nexpect pause < 1s in clam",
       ":4: there is no phase \"clam\"; did you mean calm?"},
      {"log raft\n4s end\nexpect kills >= 1", ":3: no line has the event \"kill\""},
  };
  for (const Row& row : rows) {
    INFO(row.text);
    CHECK(Error(row.text) == std::string("a.vlog") + row.error);
  }
  CHECK(Message(ParseScenario("nodes 0", "\x1b[2J.vlog").status()).starts_with("?[2J.vlog:1: "));
}

std::string Replaced(std::string text, const std::string& old, const std::string& with) {
  for (size_t at = text.find(old); at != std::string::npos; at = text.find(old, at + with.size())) {
    text.replace(at, old.size(), with);
  }
  return text;
}

TEST_CASE("Scenario file: however a text was saved it says the same") {
  const std::string text = kSwapper;
  const Scenario scenario = Parsed(text);
  CHECK((Parsed("\xEF\xBB\xBF" + text) == scenario));
  CHECK((Parsed(Replaced(text, "\n", "\r\n")) == scenario));
  CHECK((Parsed(Replaced(text, "\n", "\r")) == scenario));
  CHECK((Parsed(Replaced(text, "\n", " \t\n\n")) == scenario));
  CHECK((Parsed(Replaced(text, " ", "\t")) == scenario));
  CHECK((Parsed(text.substr(0, text.size() - 1)) == scenario));
  CHECK(
      Error(Replaced("log raft\n\n1s end\nx", "\n", "\r\n")).starts_with("a.vlog:4: found \"x\""));
  CHECK(Error("\xFF\xFEl\0o\0g\0") ==
        "a.vlog: the file is UTF-16 or binary; save it as UTF-8 text");

  // The order of lines does not matter, but for events and expectations among themselves.
  Scenario turned = Parsed(
      "expect raft is open\nexpect pause < 1s\n3s end\n1s swap to raft, led by 2\n"
      "when seal reaches 3 kill operator\nwrite 300/s, 60 B, 2 writers\nlog sequencer, led by 1\n"
      "nodes 5\n");
  CHECK((turned == scenario));
}

// ---- Round trips over scenarios that nobody would write -----------------------------------------

class Generator {
 public:
  explicit Generator(uint32_t seed) : random_(seed) {}

  Scenario Next() {
    Scenario scenario;
    if (Below(2) == 0) scenario.choices = {{"kind", Name()}, {"n", std::to_string(Below(9))}};
    scenario.nodes = kNodes;
    scenario.log = {Name(), SomePlace()};
    scenario.write = {static_cast<uint32_t>(1 + Below(1000)), {Below(100), 100 + Below(1000)}, {}};
    if (Below(2) == 0) {
      scenario.write.load = Writers::Outstanding{static_cast<uint32_t>(1 + Below(1000))};
    } else {
      scenario.write.load = Writers::Rate{{1 + Below(10'000'000)}};
    }
    scenario.readers = static_cast<uint32_t>(Below(3));
    scenario.delay = SomeSpan();
    scenario.end = kEnd;
    scenario.events.push_back({At{Time()}, Phase{"calm"}});
    for (uint64_t i = Below(12); i > 0; --i) scenario.events.push_back({SomeTime(), SomeEvent()});
    scenario.expect = {IsOpen{scenario.log.kind}, PauseBelow{Time(), {Below(2) == 0 ? "" : "calm"}},
                       AppendsWithin{Time()}, CountAtLeast{"swap", 1 + Below(99)},
                       Violates{static_cast<uint32_t>(1 + Below(13))}};
    return scenario;
  }

 private:
  static constexpr uint32_t kNodes = 5;
  static constexpr Duration kEnd = std::chrono::hours(50'000);

  uint64_t Below(uint64_t end) { return random_() % end; }
  // Of any order of magnitude, with more or fewer digits.
  Duration Time() {
    auto unit = static_cast<int64_t>(1);
    for (uint64_t i = Below(14); i > 0; --i) unit *= 10;
    return Duration(static_cast<int64_t>(1 + Below(1000)) * unit);
  }
  Span SomeSpan() {
    Duration least = Time();
    return Below(2) == 0 ? Span{least, least} : Span{least, least + Time()};
  }
  std::optional<Span> Lasts() { return Below(2) == 0 ? std::nullopt : std::optional(SomeSpan()); }
  std::string Name() {
    const std::vector<std::string> names = {"raft", "Raft-2", "x", "end", "pause", "s", "my_kind"};
    return names[Below(names.size())];
  }
  NodeId Node() { return NodeId(1 + Below(kNodes)); }
  Place SomePlace() {
    Place place;
    if (Below(2) == 0) place.led_by = Node();
    if (Below(2) == 0) place.on = {NodeId(3), NodeId(1)};
    return place;
  }
  When SomeTime() {
    switch (Below(4)) {
      case 0:
        return At{Time()};
      case 1:
        return Every{milliseconds(1) + Time()};
      case 2:
        return WhenReaches{Name(), Node()};
      default:
        return Sometimes{{1 + Below(1'000'000)}};
    }
  }
  Event SomeEvent() {
    auto node = static_cast<uint32_t>(Node().value());
    switch (Below(8)) {
      case 0:
        return Swap{{Name(), Name()}, SomePlace()};
      case 1:
        return Kill{{Process::Role::kClient, 1}, Lasts()};
      case 2:
        return Pause{{Process::Role::kNode, node}, Lasts()};
      case 3:
        return Cut{{NodeId(4), NodeId(1)}, {NodeId(2)}, Below(2) == 0, Lasts()};
      case 4:
        return Lose{{1 + Below(100'000)}, Lasts()};
      case 5:
        return Disk{Node(), Below(2) == 0 ? Disk::State::kSlow : Disk::State::kFull, Lasts()};
      case 6:
        return Clock{Node(), Below(2) == 0 ? Time() : -Time()};
      default:
        return Heal{};
    }
  }

  std::mt19937 random_;
};

TEST_CASE("Scenario file: what is printed is read back as the same") {
  for (uint32_t seed = 0; seed < 3000; ++seed) {
    Scenario scenario = Generator(seed).Next();
    std::string text = Print(scenario);
    StatusOr<Scenario> read = ParseScenario(text, "a.vlog");
    INFO("seed " << seed << "\n" << text << Message(read.status()));
    REQUIRE(read.ok());
    REQUIRE((*read == scenario));
    REQUIRE(Print(*read) == text);
  }
}

TEST_CASE("Scenario file: a text that was damaged is read or refused") {
  std::mt19937 random(1);
  const std::string good = std::string(kSwapper) + "each n 1 2\n0s kill $n\n";
  size_t refused = 0;
  for (int i = 0; i < 3000; ++i) {
    std::string text = good;
    for (size_t n = 1 + random() % 3; n > 0; --n) {
      size_t at = random() % text.size();
      if (random() % 2 == 0) text[at] = static_cast<char>(random());
      if (random() % 2 == 0) text.erase(at, random() % 9);
    }
    StatusOr<std::vector<Scenario>> read = ParseScenarios(text, "a.vlog");
    if (read.ok()) continue;
    ++refused;
    INFO(text << "\n" << Message(read.status()));
    REQUIRE(Message(read.status()).starts_with("a.vlog:"));
  }
  CHECK(refused > 1000);
}

TEST_CASE("Scenario: durations and sizes have the syntax of flags and settings") {
  CHECK(Print(Parsed("write 1 writer, 1.5K, 1/s\ndisks 0.02GB/s\n1h30min heal\n1.5d end\n")) ==
        Print(Parsed("write 1 writer, 1536 B, 1/s\ndisks 20 MB/s\n90min heal\n36h end\n")));
}

}  // namespace
}  // namespace vlog::scenario::scenario_file_test

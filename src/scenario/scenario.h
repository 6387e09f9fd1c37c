// A run as a scenario file describes it: a log, its load, what happens, and what is expected.
// Plain values; parse.h reads and writes them.
#ifndef VLOG_SCENARIO_SCENARIO_H_
#define VLOG_SCENARIO_SCENARIO_H_

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "base/time.h"
#include "scenario/event.h"

namespace vlog::scenario {

// `log raft, led by 1`: the first segment.
struct Log {
  std::string kind = "sequencer";
  Place place;
  friend bool operator==(const Log&, const Log&) = default;
};

// `write 2 writers, 60 B, 300/s`, or `20 outstanding`.
struct Writers {
  uint32_t writers = 2;             // 0: nobody writes
  Range<uint64_t> bytes{100, 100};  // of a record
  // Of all writers together: records that are due each second, whatever became of those before,
  // or records that wait for their acknowledgement at any time.
  struct Rate {
    Decimal a_second;
    friend bool operator==(const Rate&, const Rate&) = default;
  };
  struct Outstanding {
    uint32_t records = 0;
    friend bool operator==(const Outstanding&, const Outstanding&) = default;
  };
  std::variant<Rate, Outstanding> load = Rate{{300'000}};
  friend bool operator==(const Writers&, const Writers&) = default;
};

// ---- What is expected, besides what holds for every run -----------------------------------------

struct PauseBelow {  // `expect pause < 1s in PHASE`: between two acknowledgements of all writers
  Duration limit{0};
  std::string phase;  // "": in the whole run
  friend bool operator==(const PauseBelow&, const PauseBelow&) = default;
};

struct AppendsWithin {  // `expect appends within 1s of each event`: an acknowledgement, after each
  Duration limit{0};
  friend bool operator==(const AppendsWithin&, const AppendsWithin&) = default;
};

struct CountAtLeast {  // `expect swaps >= 10`, `expect kill >= 10`
  std::string event;   // its first word: "swap", "kill"...
  uint64_t least = 0;
  friend bool operator==(const CountAtLeast&, const CountAtLeast&) = default;
};

struct IsOpen {  // `expect raft is open`: at the end, the last segment
  std::string kind;
  friend bool operator==(const IsOpen&, const IsOpen&) = default;
};

struct Violates {          // `expect violation I4`: the run is to break this invariant
  uint32_t invariant = 0;  // from 1
  friend bool operator==(const Violates&, const Violates&) = default;
};

using Expectation = std::variant<PauseBelow, AppendsWithin, CountAtLeast, IsOpen, Violates>;

// ---- All of it ----------------------------------------------------------------------------------

// What one `$name` stands for: `each kind sequencer paxos raft` gives one scenario for each value.
struct Choice {
  std::string name;
  std::string value;
  friend bool operator==(const Choice&, const Choice&) = default;
};

// The lines of a scenario's events and expectations in its file, from 1; for messages. Scenarios
// that say the same are equal, wherever it stands.
struct FileLines {
  std::vector<size_t> events;
  std::vector<size_t> expect;
  friend bool operator==(const FileLines&, const FileLines&) { return true; }
};

struct Scenario {
  std::vector<Choice> choices;  // that made this scenario out of its file
  uint32_t nodes = 3;           // they are numbered from 1
  Log log;
  Writers write;
  uint32_t readers = 0;
  Span delay{std::chrono::microseconds(100), std::chrono::milliseconds(1)};  // of each message
  std::vector<TimedEvent> events;  // in the order of the file, without `end`
  Duration end{0};
  std::vector<Expectation> expect;
  FileLines lines;
  friend bool operator==(const Scenario&, const Scenario&) = default;
};

}  // namespace vlog::scenario

#endif  // VLOG_SCENARIO_SCENARIO_H_

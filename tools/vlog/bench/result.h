// What a run of the bench came to, as plain values: for the text, the file and the exit code.
#ifndef VLOG_TOOLS_VLOG_BENCH_RESULT_H_
#define VLOG_TOOLS_VLOG_BENCH_RESULT_H_

#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "base/status.h"
#include "env/real/machine.h"
#include "sim/measure/judge.h"
#include "sim/scenario/event.h"
#include "virtuallog/reconfigure_times.h"
#include "vlog/bench/verifier.h"

namespace vlog::cli::bench {

using measure::Judgement;
using measure::kLateMillis;
using measure::Latencies;
using measure::Meter;
using measure::Millis;
using measure::MillisAt;
using scenario::Operation;
using trace::Pause;
using trace::PauseFinder;

// What was asked for.
struct Setup {
  std::string title;
  std::string command;  // as it was typed
  std::string version;  // of the program
  uint32_t nodes = 0;
  uint32_t copies_before_ack = 0;
  uint32_t writers = 8;
  uint32_t readers = 1;
  double rate = 0;           // records a second, an open loop; 0: a closed one
  uint64_t outstanding = 0;  // records under way at any time, of a closed loop
  double tails = 0;          // tail checks a second
  uint64_t record_bytes = 100;
  Duration time = std::chrono::seconds(30);
  uint64_t records = UINT64_MAX;  // a closed loop ends after this many
  bool timed = true;  // false: acknowledgements are only counted, for loads of millions a second
  bool live = true;   // shows progress on standard error
  bool in_memory = false;  // the nodes' folder lies where a sync costs nothing
  bool keeps_appends = false;
  // A scenario file says what is to come of it: a swap that is refused among its faults is no
  // failure of the run.
  bool planned = false;
  bool checks_history = false;               // which costs time and memory for each record
  uint64_t least_record_bytes = UINT64_MAX;  // if it is below record_bytes, sizes are random
  uint64_t batch_bytes = 0;                  // 0: the library's default
  Duration warmup{0};
  scenario::Decimal read_percent = {};
  scenario::Target target = scenario::Target::kLog;
  bool own_connections = false;
  bool strict = false;  // a line of the plan that is left out or does not happen fails the run
  bool poisson = false;
  uint32_t replicas = 0;      // of the first segment
  std::string scenario = {};  // the text of the plan's variant
  uint64_t seed = 1;          // of the schedule of events
  bool own_nodes = true;

  const char* ModeName() const { return checks_history ? "checking" : "measuring"; }
};

// An append as it went, for a drawing.
struct SentAppend {
  Instant sent;
  std::optional<Instant> ended = {};
  std::optional<Lsn> at = {};  // if it was acknowledged
};

// Something that was done to the log or its nodes, or that happened to them.
struct DoneEvent {
  std::string kind;   // its first word, or "wipe", "return", "resume", "undrain" or "heal"
  std::string phase;  // that was under way; "": none was begun
  Instant at;
  Status status;  // not OK: it did not happen, or not to its end
  NodeId node;    // that it was done to; 0: none
  // What was asked for; none: it came of something else, as a return does. Of "heal": the
  // fault that ended.
  std::optional<scenario::Event> asked = {};
  // Its number in the measure; none: it is no reason for a pause.
  std::optional<size_t> measured = {};

  // Of a swap, and the first three also of an observed segment.
  std::string from = {};
  std::string to = {};
  SegmentIndex segment = {};  // the new one
  Duration call{0};
  virtuallog::ReconfigureTimes times = {};

  enum class Fate { kBegan, kUnstarted, kSkipped };
  struct Planned {
    size_t occurrence = 0;  // from 1; one that names a zone has an entry for each node
    size_t line = 0;
    Instant due;
    Fate fate = Fate::kBegan;
  } planned = {};
  bool listed = true;  // false: the results only count it
  // Of what was observed rather than done, such as a failover or a crash; "" for all else.
  std::string observed = {};
  // Of an observed segment.
  std::optional<Pause> stall = {};
  bool failover = false;
  trace::RunEvent::Source source = trace::RunEvent::Source::kPlan;
  std::string leader = {};  // as RunEvent's

  Instant due() const { return planned.occurrence > 0 ? planned.due : at; }
  bool swap() const { return kind == "swap"; }
  bool new_segment() const { return kind == "segment"; }
  bool has_stall() const { return measured || new_segment(); }
};

struct ChainSegment {
  SegmentIndex index;
  Lsn base;
  std::optional<Lsn> end;
  std::string kind;
  std::string why;
  NodeId leader;       // the first one that was observed; 0: none
  bool owned = false;  // a client leads it
};

using env::Machine;

// What servers of somebody else made of the same load.
struct PeerResult {
  std::string name;
  std::string version;
  std::string terms;  // its settings, and what it has done when it acknowledges
  Status status;      // not OK: there are no figures
  double per_second = 0;
  double cpu_micros = 0;  // per record, of the client and the servers
  bool rate_reached = true;
  Latencies latency;
  measure::Figures figures = {};
  std::optional<double> server_cores = {};  // as Result's
};

struct Result {
  Setup setup;
  Machine machine;
  std::string started;  // when the load began, in ISO 8601
  Meter meter;
  measure::Figures figures;  // once the load has finished
  Duration ran{0};           // from the start until nothing more was sent
  Duration took{0};          // and until the last acknowledgement
  uint64_t failed = 0;
  uint64_t unknown = 0;  // of the failed ones
  Status failure;        // the first
  Findings findings;
  Status read_back;        // not OK: the log could not be read to its end
  Latencies late;          // how late the generator was
  uint64_t low_tails = 0;  // reads that lay below what was acknowledged before
  std::string violation;   // that the checker found in the history of a plan
  std::vector<DoneEvent> events;
  std::vector<std::string> never_succeeded;  // lines of the plan
  std::vector<ChainSegment> segments;
  std::vector<Judgement> expectations;
  std::vector<std::string> left_out;     // settings and events of the plan that it cannot run
  std::vector<std::string> not_checked;  // the same for expectations
  std::vector<PeerResult> beside;
  std::vector<SentAppend> appends;  // if the setup keeps them; by their beginning
  // CPU time of the servers per second after the warm-up; none if that is not known.
  std::optional<double> server_cores;
};

inline double GotPerSecond(const Result& result) { return result.figures.writes().all.rate(); }
// Takes the events that are listed, and counts all. REQUIRES: the result has its segments.
void TakeEvents(std::vector<DoneEvent> events, Result* result);
// The entry of the list that all outputs share. A fault that was not applied has the type kOther.
trace::RunEvent RunEventOf(const DoneEvent& event, Instant start);
// Whether a run got what it asked for. Where it did not, latencies grow with the length of the run
// and say nothing. Always true of a closed loop.
bool RateReached(const Result& result);
// Whether `findings.lost` says something: of a log that could not be read to its end, only if it is
// not 0.
bool LostIsKnown(const Result& result);
// What an event cost the writers; none: nobody had anything to write any more. REQUIRES:
// has_stall().
std::optional<Pause> PauseOf(const Result& result, const DoneEvent& event);
// From the written chain to the first acknowledgement in the new segment; none: there was none.
std::optional<Duration> FirstAppend(const Result& result, const DoneEvent& swap);
// The swaps that were done under load, by the plan or by others, with the longest stall first.
// With `failovers`, it returns those instead.
std::vector<const DoneEvent*> SwapsByPause(const Result& result, bool failovers = false);

}  // namespace vlog::cli::bench

#endif  // VLOG_TOOLS_VLOG_BENCH_RESULT_H_

// The write-stall meter of benchmarks and simulations. A pause is the time between two consecutive
// acknowledgements, of all writers together, from when somebody waited. It keeps the longest of the
// run, of each phase and of each event, so its memory does not grow with the number of records.
// Pure.
//
//   acknowledgements  | | | |                     | | | |
//   event                     [ swap ]                        from its begin to its end,
//   pause                   [--------------------]            and on to the next acknowledgement
#ifndef VLOG_SIM_TRACE_PAUSE_FINDER_H_
#define VLOG_SIM_TRACE_PAUSE_FINDER_H_

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "base/time.h"

namespace vlog::trace {

struct Pause {
  Instant from;        // the previous acknowledgement or the start of the run, unless nobody waited
  Duration length{0};  // until the next acknowledgement
};

// Events may overlap; one acknowledgement that is late counts for all of them.
class PauseFinder {
 public:
  // Until when an event is charged for what the writers wait.
  enum class Until {
    // The first acknowledgement after its end: of a swap, which ends when its call returns.
    kNextAck,
    // The first acknowledgement of a record that was sent after its end: of a fault. What was under
    // way may be answered although the log stands still; once it has gone on, each further pause
    // has
    // another cause.
    kAnswer,
  };

  void Start(Instant now) { last_ack_ = now; }
  // Returns its number, from 0.
  size_t Begin(Until until, Instant now);
  void End(size_t event, Instant now);
  // A phase lasts until the next one begins.
  void BeginPhase(std::string name, Instant now) { phases_.push_back({std::move(name), now, {}}); }
  // `sent`: when the record was handed over. `since`: nobody has waited before then.
  void NoteAck(Instant sent, Instant now, Instant since = Instant());
  // Counts the time from the last acknowledgement until `now` as a pause. Call it at the end of a
  // run whose writers were still waiting.
  void Finish(Instant now, Instant since = Instant());

  const Pause& pause(size_t event) const { return events_[event].pause; }
  // When it was charged last; none: it still is.
  bool settled(size_t event) const { return events_[event].state == State::kSettled; }
  Instant settled_at(size_t event) const { return events_[event].settled_at; }
  // When a swap was settled, or the first acknowledgement of a record that was sent after a fault
  // began.
  std::optional<Instant> resumed_at(size_t event) const {
    if (events_[event].until == Until::kAnswer) return events_[event].answered_at;
    return settled(event) ? std::optional(settled_at(event)) : std::nullopt;
  }
  // The longest pause that overlaps a phase of this name, or of the whole run for "". None if the
  // phase never began.
  std::optional<Pause> Longest(const std::string& phase = "") const;
  // The four longest pauses of the run, longest first.
  const std::vector<Pause>& longest() const { return longest_; }
  Instant last_ack() const { return last_ack_; }

 private:
  enum class State { kRuns, kEnded, kSettled };
  struct Event {
    Until until;
    State state = State::kRuns;
    Instant begin;
    Instant end;
    std::optional<Instant> answered_at;
    Instant settled_at;
    Pause pause;
  };
  struct Phase {
    std::string name;
    Instant begin;
    Pause pause;
  };

  static bool Settles(const Event& event, Instant sent);

  Instant last_ack_;
  std::vector<Pause> longest_;
  std::vector<Phase> phases_;
  std::vector<Event> events_;
  std::vector<size_t> open_;  // that are not settled
};

}  // namespace vlog::trace

#endif  // VLOG_SIM_TRACE_PAUSE_FINDER_H_

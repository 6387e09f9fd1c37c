// The seeded schedule of a scenario's events, which the simulator and 'vlog bench' share. Pure.
//
// What is drawn for a line depends only on the seed, its trigger, its event's first word, and how
// many such lines precede it. The variants of a file therefore get the same faults even if a
// variable stands in the rest of the line, and removing a line leaves most others as they were.
#ifndef VLOG_SIM_SCENARIO_AGENDA_H_
#define VLOG_SIM_SCENARIO_AGENDA_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "sim/scenario/event.h"

namespace vlog::scenario {

struct DueEvent {
  Duration at{0};           // since the start
  size_t line = 0;          // the index of its TimedEvent
  uint64_t occurrence = 0;  // of that line, from 0
  friend bool operator==(const DueEvent&, const DueEvent&) = default;
};

struct DrawnEvent {
  Event event;  // without ranges, and with one loglet type for a swap
  // A role such as `any` stands for the candidate at this index, modulo their number.
  uint64_t pick = 0;
};

class Agenda {
 public:
  // `kinds`: those of `swap to any`. `nodes`: how many there are at the start.
  Agenda(std::vector<TimedEvent> lines, uint64_t seed, std::vector<std::string> kinds,
         uint32_t nodes);

  // By time, and then in the order of the lines. Events that wait for a message are left out.
  [[nodiscard]] std::vector<DueEvent> Until(Duration end) const;
  [[nodiscard]] DrawnEvent Draw(size_t line, uint64_t occurrence) const;
  // The one node whose disk `disk any` harms in this run.
  [[nodiscard]] NodeId weak_disk() const { return weak_disk_; }

 private:
  std::vector<TimedEvent> lines_;
  std::vector<std::string> kinds_;
  std::vector<uint64_t> keys_;  // by line
  NodeId weak_disk_;
};

}  // namespace vlog::scenario

#endif  // VLOG_SIM_SCENARIO_AGENDA_H_

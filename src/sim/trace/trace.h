// A run as a drawing needs it, of simulated processes or real ones: the format vlog-trace/1, which
// 'vlog report' draws.
#ifndef VLOG_SIM_TRACE_TRACE_H_
#define VLOG_SIM_TRACE_TRACE_H_

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "base/ids.h"
#include "sim/trace/frames.h"
#include "sim/trace/messages.h"
#include "sim/trace/run_event.h"
#include "virtuallog/reconfigure_times.h"

namespace vlog::trace {

struct Lane {
  std::string host;  // as frames name it
  std::string id;
  std::string label;
  bool node = false;  // else a client
};

struct Append {
  std::string host;
  Instant sent;
  std::optional<Instant> ended;
  std::optional<Lsn> at;  // if it was acknowledged
  bool violates = false;  // it is one of those that show what was broken
};

struct Segment {
  SegmentIndex index;
  Lsn base;
  std::string kind;
  std::string why;
  Instant from;  // somebody knew of it
};

struct Change {
  SegmentIndex segment;  // the new one
  virtuallog::ReconfigureTimes times;
  std::optional<Instant> first;  // acknowledgement afterwards
};

struct Away {
  std::string host;
  Instant from;
  Instant to;
  bool down = false;  // else it lives, and others do not reach it
  std::string words;
};

struct Gap {  // without an acknowledgement
  Instant from;
  Instant to;
};

struct Run {
  std::string title;
  std::string origin;  // the version, the machine, the replicas and the scenario
  Instant start;
  Instant end;
  std::vector<Lane> lanes;
  SeenFrames frames;
  MoreMessages messages;  // of kinds of somebody else
  std::vector<Append> appends;
  std::map<SegmentIndex, Segment> segments;
  std::vector<RunEvent> events;
  std::vector<Change> changes;  // swaps that were done
  std::vector<Away> away;
  std::vector<Gap> gaps;  // the longest ones
  uint64_t acked = 0;
  std::string rule;  // that was broken; "": none
  std::string why;
};

std::string Print(const Run& run);

}  // namespace vlog::trace

#endif  // VLOG_SIM_TRACE_TRACE_H_

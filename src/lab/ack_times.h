// When appends were acknowledged, of all writers together, and how long nothing was. Pure.
#ifndef VLOG_LAB_ACK_TIMES_H_
#define VLOG_LAB_ACK_TIMES_H_

#include <optional>
#include <vector>

#include "base/time.h"

namespace vlog::testing {

// All times are since the start of the run.
class AckTimes {
 public:
  struct Gap {  // between two acknowledgements, or the start and the first, or the last and the end
    Duration from{0};
    Duration to{0};
    Duration length() const { return to - from; }
  };

  // REQUIRES: `acked` never falls.
  void Note(Duration sent, Duration acked) { acks_.push_back({sent, acked}); }
  size_t count() const { return acks_.size(); }

  // Those that overlap [from, to), the longest first. `end`: of the run.
  std::vector<Gap> Gaps(Duration from, Duration to, Duration end) const;
  // The first acknowledgement of a record that was sent after `time`.
  std::optional<Duration> After(Duration time) const;

 private:
  struct Ack {
    Duration sent;
    Duration acked;
  };
  std::vector<Ack> acks_;
};

}  // namespace vlog::testing

#endif  // VLOG_LAB_ACK_TIMES_H_

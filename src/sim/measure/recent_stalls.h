// The recent write stalls by log position. With it, a change of segment that a client learns of
// only afterwards still gets its stall. Pure.
#ifndef VLOG_SIM_MEASURE_RECENT_STALLS_H_
#define VLOG_SIM_MEASURE_RECENT_STALLS_H_

#include <deque>
#include <optional>

#include "base/ids.h"
#include "sim/trace/pause_finder.h"

namespace vlog::measure {

class RecentStalls {
 public:
  // It remembers this many milliseconds that had acknowledgements.
  static constexpr size_t kMostSteps = 60'000;

  void Start(Instant now) { last_ack_ = now; }
  // As PauseFinder::NoteAck().
  void NoteAck(Lsn lsn, Instant sent, Instant now, Instant since = Instant());

  // The longest stall from when the last record below `base` was sent until the first record from
  // `base` on was acknowledged. That covers a stall which ends with the old segment's last answers.
  // None if no such record was acknowledged yet, or if that is forgotten.
  [[nodiscard]] std::optional<trace::Pause> Across(Lsn base) const;

 private:
  struct Step {
    Instant first_ack;
    Instant last_ack;
    Lsn end;       // of all records that were acknowledged until then
    Instant sent;  // of the highest one
    trace::Pause longest;
  };

  std::deque<Step> steps_;
  bool forgot_ = false;
  Instant last_ack_;
};

}  // namespace vlog::measure

#endif  // VLOG_SIM_MEASURE_RECENT_STALLS_H_

// The history of a simulated log.
#ifndef VLOG_SIM_WORLD_HISTORY_RECORDER_H_
#define VLOG_SIM_WORLD_HISTORY_RECORDER_H_

#include "env/sim/sim_world.h"
#include "sim/trace/history_recorder.h"

namespace vlog::testing {

class HistoryRecorder : public trace::HistoryRecorder {
 public:
  HistoryRecorder(env::SimWorld& world, checker::Options options)
      : trace::HistoryRecorder([&world] { return world.now(); }, options) {}
};

}  // namespace vlog::testing

#endif  // VLOG_SIM_WORLD_HISTORY_RECORDER_H_

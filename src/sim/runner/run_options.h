// What a run needs besides its scenario and its seed.
#ifndef VLOG_SIM_RUNNER_RUN_OPTIONS_H_
#define VLOG_SIM_RUNNER_RUN_OPTIONS_H_

#include <functional>
#include <string>

#include "sim/runner/lab_kinds.h"

namespace vlog::testing {

struct RunOptions {
  LabKinds kinds;
  bool history = false;  // keep it
  bool trace = false;
  std::string title;    // of the trace
  bool traffic = true;  // counts requests, resent bytes and queued bytes
  // Optional. It gets what the first segment of the log needs.
  std::function<void(const loglets::Needs&)> started = {};
};

}  // namespace vlog::testing

#endif  // VLOG_SIM_RUNNER_RUN_OPTIONS_H_

// What a run needs besides its scenario and its seed.
#ifndef VLOG_LAB_RUN_OPTIONS_H_
#define VLOG_LAB_RUN_OPTIONS_H_

#include <string>

#include "lab/lab_kinds.h"

namespace vlog::testing {

struct RunOptions {
  LabKinds kinds;
  bool history = false;  // keep it
  bool trace = false;
  std::string title;  // of the trace
};

}  // namespace vlog::testing

#endif  // VLOG_LAB_RUN_OPTIONS_H_

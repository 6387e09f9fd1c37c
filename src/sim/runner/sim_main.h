// The laboratory with kinds of loglets of one's own: a program of a few lines that plays scenario
// files as vlog-sim does.
//
//   int main(int argc, char** argv) {
//     return vlog::testing::SimMain(argc, argv, {MyHostableKinds, MyRegisterKinds});
//   }
#ifndef VLOG_SIM_RUNNER_SIM_MAIN_H_
#define VLOG_SIM_RUNNER_SIM_MAIN_H_

#include "sim/runner/lab_kinds.h"

namespace vlog::testing {

// `program FILE... [--seeds A..B] [--set NAME=VALUE]`; --help tells the rest. Returns the exit
// code.
int SimMain(int argc, char** argv, LabKinds kinds = {});

}  // namespace vlog::testing

#endif  // VLOG_SIM_RUNNER_SIM_MAIN_H_

// The command line of programs that play scenario files.
#ifndef VLOG_SIM_RUNNER_ARGUMENTS_H_
#define VLOG_SIM_RUNNER_ARGUMENTS_H_

#include "sim/runner/lab_kinds.h"

namespace CLI {
class App;
}

namespace vlog::testing {

// SimMain() for a program that has its own name, version and layout of the help.
int RunSimProgram(CLI::App& app, int argc, char** argv, LabKinds kinds);

}  // namespace vlog::testing

#endif  // VLOG_SIM_RUNNER_ARGUMENTS_H_

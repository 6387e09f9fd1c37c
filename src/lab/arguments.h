// The command line of programs that play scenario files.
#ifndef VLOG_LAB_ARGUMENTS_H_
#define VLOG_LAB_ARGUMENTS_H_

#include "lab/play.h"

namespace CLI {
class App;
}

namespace vlog::testing {

// What AddArguments() fills; some of it still has to be read.
struct LabArguments {
  PlayOptions play;
  std::string seeds;  // "20" or "7..30"; "": as many as is usual
  double shrink_minutes = 10;
};

// `arguments` outlives the app's parsing.
void AddArguments(CLI::App& app, LabArguments* arguments);
// kInvalidArgument: they make no sense.
StatusOr<PlayOptions> ReadArguments(const LabArguments& arguments);

}  // namespace vlog::testing

#endif  // VLOG_LAB_ARGUMENTS_H_

// A text as lines, whoever saved it: with line ends of any system, a byte order mark, comments.
#ifndef VLOG_SIM_SCENARIO_LINES_H_
#define VLOG_SIM_SCENARIO_LINES_H_

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"

namespace vlog::scenario {

struct Line {
  size_t number = 0;  // from 1
  std::string text;   // without its comment
};

// Those that are not blank. kInvalidArgument: this is no UTF-8 text.
StatusOr<std::vector<Line>> SplitLines(std::string_view text);

}  // namespace vlog::scenario

#endif  // VLOG_SIM_SCENARIO_LINES_H_

// The text of scenarios: docs/experiment/scenarios.md is its reference. Pure: who calls has read
// the file.
//
// What Print() gives, the parser reads back as the same value, if a text could say it at all.
// Errors are kInvalidArgument; they say what was found, where, and what is allowed there. Nothing
// is ignored.
#ifndef VLOG_SIM_SCENARIO_PARSE_H_
#define VLOG_SIM_SCENARIO_PARSE_H_

#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "sim/scenario/check.h"
#include "sim/scenario/event.h"
#include "sim/scenario/scenario.h"

namespace vlog::scenario {

// The largest scenario file that programs read.
inline constexpr size_t kMostFileMib = 1;

// One event, as on a command line: `10s swap to raft, led by 2`. Whether such nodes and kinds exist
// is for the caller to find out.
StatusOr<TimedEvent> ParseTimedEvent(std::string_view text, const Service& service = {});
// `pause < 50ms`, as behind `expect`.
StatusOr<Expectation> ParseExpectation(std::string_view text);

// All scenarios of a file: one for each combination of the values of its `each` lines, the last
// line's values changing fastest. `set` picks one value of some: {"kind=raft"}. `file` names it in
// errors: "race.vlog:7: ...". `known`: names that are not there are errors too.
StatusOr<std::vector<Scenario>> ParseScenarios(std::string_view text, std::string_view file,
                                               const std::vector<std::string>& set = {},
                                               const Vocabulary& known = {});
// The same, of a file that has only one.
StatusOr<Scenario> ParseScenario(std::string_view text, std::string_view file);

// In one line, without its end.
std::string Print(const Event& event);
std::string Print(const TimedEvent& event);
std::string Print(const Expectation& expectation);
// A whole file.
enum class Settings {
  kAll,
  kUnusual,  // those that are not what they would be without a line
};
std::string Print(const Scenario& scenario, Settings shown = Settings::kAll);

}  // namespace vlog::scenario

#endif  // VLOG_SIM_SCENARIO_PARSE_H_

// Puts one scenario together, line by line, in any order.
#ifndef VLOG_SIM_SCENARIO_SCENARIO_READER_H_
#define VLOG_SIM_SCENARIO_SCENARIO_READER_H_

#include <cstddef>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/status.h"
#include "sim/scenario/check.h"
#include "sim/scenario/line_reader.h"
#include "sim/scenario/lines.h"
#include "sim/scenario/scenario.h"

namespace vlog::scenario {

class ScenarioReader {
 public:
  ScenarioReader(std::vector<Choice> choices, Service service) {
    scenario_.choices = std::move(choices);
    scenario_.service = std::move(service);
    if (!scenario_.service.empty()) scenario_.write.writers = 0;
  }

  // Errors are about this line.
  Status Read(const Line& line);
  // After the last line. `wrong`: the line that the error is about; 0: none.
  Status Check(const Vocabulary& known, size_t* wrong) const;
  Scenario Take();

 private:
  void ReadSetting(std::string_view setting, LineReader& in);
  void ReadEvent(LineReader& in, size_t line);
  // `what` may stand in one line only.
  void Once(const std::string& what, LineReader& in, size_t line);

  Scenario scenario_;
  std::map<std::string, size_t> once_;  // in which lines it stands
};

}  // namespace vlog::scenario

#endif  // VLOG_SIM_SCENARIO_SCENARIO_READER_H_

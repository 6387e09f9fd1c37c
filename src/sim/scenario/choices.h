// `each kind sequencer paxos raft`: what `$kind` stands for, in one scenario after the other.
#ifndef VLOG_SIM_SCENARIO_CHOICES_H_
#define VLOG_SIM_SCENARIO_CHOICES_H_

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "base/status.h"
#include "sim/scenario/line_reader.h"
#include "sim/scenario/scenario.h"

namespace vlog::scenario {

// The `each` lines of one file.
class Choices {
 public:
  // Reads what stands behind `each`; `line` is for messages. Errors stay in the reader.
  void Read(LineReader& in, size_t line);
  // `kind=raft`: of the values of `kind` only this one. kInvalidArgument: there is none.
  Status Set(std::string_view choice);

  // How many scenarios there are; 1 without any choice.
  size_t count() const;
  // The choices of scenario `index`; those of the last line change fastest.
  std::vector<Choice> At(size_t index) const;
  // `text` with the value in the place of each `$name`. kInvalidArgument: there is no such name, or
  // the result would exceed `room` bytes.
  static StatusOr<std::string> Fill(std::string_view text, const std::vector<Choice>& choices,
                                    size_t room);
  // Whether `$name` stands in `text`.
  static bool Uses(std::string_view text, std::string_view name);

  struct Each {
    size_t line = 0;
    std::string name;
    std::vector<std::string> values;
  };
  const std::vector<Each>& all() const { return all_; }

 private:
  std::vector<Each> all_;
};

}  // namespace vlog::scenario

#endif  // VLOG_SIM_SCENARIO_CHOICES_H_

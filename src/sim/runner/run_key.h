// Names a run: a seed, a scenario and a program. The same three give the same run.
#ifndef VLOG_SIM_RUNNER_RUN_KEY_H_
#define VLOG_SIM_RUNNER_RUN_KEY_H_

#include <cstdint>
#include <string>
#include <string_view>

#include "base/status.h"
#include "sim/scenario/scenario.h"

namespace vlog::testing {

struct RunKey {
  uint64_t seed = 0;
  uint32_t scenario = 0;  // checksums
  uint32_t program = 0;
  friend bool operator==(const RunKey&, const RunKey&) = default;
};

// "7-1f3a22c0-9c01d4aa"
std::string Print(const RunKey& key);
// kInvalidArgument: this is none.
StatusOr<RunKey> ParseRunKey(std::string_view text);

// Comments and blanks do not count.
uint32_t ChecksumOf(const scenario::Scenario& scenario);
// Of the program that runs.
StatusOr<uint32_t> ChecksumOfProgram();

}  // namespace vlog::testing

#endif  // VLOG_SIM_RUNNER_RUN_KEY_H_

#include "sim/runner/run_key.h"

#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_split.h"
#include "base/crc32c.h"
#include "env/real/text_file.h"
#include "sim/scenario/parse.h"

namespace vlog::testing {

std::string Print(const RunKey& key) {
  return absl::StrFormat("%u-%08x-%08x", key.seed, key.scenario, key.program);
}

StatusOr<RunKey> ParseRunKey(std::string_view text) {
  std::string whole(text);
  std::vector<std::string> parts = absl::StrSplit(whole, '-');
  RunKey key;
  bool read = parts.size() == 3 && absl::SimpleAtoi(parts[0], &key.seed) &&
              absl::SimpleHexAtoi(parts[1], &key.scenario) &&
              absl::SimpleHexAtoi(parts[2], &key.program) && Print(key) == whole;
  if (read) return key;
  return absl::InvalidArgumentError("'" + whole +
                                    "' is not a replay key such as 7-1f3a22c0-9c01d4aa");
}

uint32_t ChecksumOf(const scenario::Scenario& scenario) {
  return Crc32c(scenario::Print(scenario));
}

StatusOr<uint32_t> ChecksumOfProgram() {
  StatusOr<std::string> program = env::ReadTextFile("/proc/self/exe");
  VLOG_RETURN_IF_ERROR(program);
  return Crc32c(*program);
}

}  // namespace vlog::testing

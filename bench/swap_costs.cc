#include "swap_costs.h"

#include <sys/stat.h>

#include <filesystem>

#include "absl/strings/str_format.h"
#include "group.h"
#include "report.h"

namespace vlog::bench {

double DiskMebibytes(const std::string& path) {
  double bytes = 0;
  for (const auto& entry : std::filesystem::recursive_directory_iterator(path)) {
    struct stat info {};
    if (::stat(entry.path().c_str(), &info) == 0)
      bytes += static_cast<double>(info.st_blocks) * 512;
  }
  return bytes / kMebi;
}

void PrintCost(const std::string& what, const std::string& unit, uint64_t swaps, double many,
               double few) {
  Row row;
  row.name = absl::StrFormat("%s, %d swaps without a trim", what, swaps);
  row.unit = unit;
  row.ours = many;
  row.reference_name = absl::StrFormat("%d swaps", swaps / kTimes);
  row.reference = few;
  row.ratio = few > 0 ? many / few : 0;
  Print(row);
}

}  // namespace vlog::bench

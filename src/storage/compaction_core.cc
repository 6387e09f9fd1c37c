#include "storage/compaction_core.h"

#include <algorithm>
#include <cstddef>

namespace vlog::storage {
namespace {

// More than the headers that a pack adds, so that a new pack is never sparse.
constexpr uint64_t kPackOverhead = 256;
// A dense file below this share of a run's limit always joins it.
constexpr uint64_t kTinyShare = 32;

uint64_t Waste(const FileUse& file) {
  return file.size >= 2 * file.live + kPackOverhead ? file.size - file.live : 0;
}

}  // namespace

std::vector<uint64_t> ChooseRun(const std::vector<FileUse>& files, uint64_t tolerated,
                                uint64_t most_live) {
  uint64_t waste = 0;
  size_t begin = 0;
  for (size_t i = 0; i < files.size(); ++i) {
    waste += Waste(files[i]);
    if (Waste(files[i]) > Waste(files[begin])) begin = i;
  }
  if (waste <= tolerated) return {};

  uint64_t live = files[begin].live;
  auto joins = [&live, most_live](const FileUse& file) {
    bool small = file.live <= std::max(live, most_live / kTinyShare);
    return (Waste(file) > 0 || small) && live + file.live <= most_live;
  };
  size_t end = begin + 1;
  while (end < files.size() && joins(files[end])) live += files[end++].live;
  while (begin > 0 && joins(files[begin - 1])) live += files[--begin].live;

  std::vector<uint64_t> run;
  for (size_t i = begin; i < end; ++i) run.push_back(files[i].segment);
  return run;
}

}  // namespace vlog::storage

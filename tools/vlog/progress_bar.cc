#include "progress_bar.h"

#include <algorithm>

#include "absl/strings/str_format.h"
#include "exit_code.h"

namespace vlog::cli {
namespace {

constexpr size_t kProgressWidth = 20;
constexpr Duration kBarLineEvery = std::chrono::seconds(10);
constexpr size_t kSpeedSamples = 60;
constexpr Duration kStandstill = std::chrono::seconds(20);

}  // namespace

std::string ProgressBar::TimeLeft(uint64_t bytes) const {
  const auto& [since, before] = samples_.front();
  const auto& [now, done] = samples_.back();
  if (const Duration idle = scheduler_.Now() - now; idle > kStandstill)
    return absl::StrFormat("waiting for %d s", idle / std::chrono::seconds(1));
  if (done <= before) return "time left unknown";
  const double elapsed = std::chrono::duration<double>(now - since).count();
  const auto left = static_cast<uint64_t>(elapsed * static_cast<double>(bytes) /
                                          static_cast<double>(done - before));
  return absl::StrFormat("%d:%02d:%02d left", left / 3600, left / 60 % 60, left % 60);
}

void ProgressBar::Show(uint64_t done, uint64_t total) {
  const Instant now = scheduler_.Now();
  if (samples_.empty()) printed_at_ = now;
  // The first progress may be that of an earlier run, which says nothing about the speed.
  if (!samples_.empty() && samples_.front().second == 0) samples_.clear();
  if (samples_.empty() || done != samples_.back().second) samples_.emplace_back(now, done);
  if (samples_.size() > kSpeedSamples) samples_.pop_front();
  if (total == 0) return;
  done = std::min(done, total);
  std::string bar(kProgressWidth * done / total, '#');
  bar.resize(kProgressWidth, '-');
  const std::string text = absl::StrFormat("[%s] %d%% of %s, %s", bar, 100 * done / total,
                                           Megabytes(total), TimeLeft(total - done));
  line_.Show(text);
  if (line_.visible() || now - printed_at_ < kBarLineEvery) return;
  printed_at_ = now;
  Say(text);
}

}  // namespace vlog::cli

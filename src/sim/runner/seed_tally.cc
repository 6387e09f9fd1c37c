#include "sim/runner/seed_tally.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"

namespace vlog::testing {
namespace {

constexpr uint64_t kMinAcked = 200;  // of a seed, on average
// With `vary`, slow hardware lets fewer operations through, and some seeds have no swaps.
constexpr uint64_t kFewerIfVaried = 4;
constexpr uint64_t kSeedsForFaults = 20;  // fewer need not show every fault
// A time limit ends a run at any count, and 20 arbitrary seeds can miss a fault by chance.
constexpr uint64_t kTimedSeedsForFaults = 200;
// With fewer swaps, chance alone can leave a pair of kinds out.
constexpr uint64_t kSwapsToExpectAPair = 20;

}  // namespace

SeedTally::SeedTally(std::string name, const std::vector<std::string>& kinds, uint64_t swaps_a_pair)
    : name_(std::move(name)), swaps_a_pair_(swaps_a_pair) {
  if (kinds.size() < 2) return;
  for (const std::string& from : kinds) {
    for (const std::string& to : kinds) pairs_[absl::StrCat(from, " to ", to)] = 0;
  }
}

std::string SeedTally::Text(const Counts& counts) {
  std::string text;
  for (const auto& [name, count] : counts) absl::StrAppend(&text, "  ", name, " ", count);
  return text;
}

std::string SeedTally::Add(uint64_t seed, const RunReport& report) {
  ++seeds_;
  failures_ += report.ok() ? 0 : 1;
  acked_ += report.acked;
  swaps_ += report.SwapsUnderLoad();
  repeated_ += seed % kRepeatEvery == 0 ? 1 : 0;
  Counts faults;
  for (const auto& [name, count] : report.faults) faults_[name] += faults[name] = count.fired;
  for (const auto& [kinds, count] : report.swaps_by_kinds) {
    if (pairs_.contains(kinds)) pairs_[kinds] += count;
  }
  return absl::StrFormat(
      "seed %u  %s  %s  hash %016x  acked %u  swaps %u  steps %u%s%s  mode checking\n", seed, name_,
      report.ok() ? "ok" : "FAILED", report.trace_hash, report.acked, report.SwapsUnderLoad(),
      report.steps, Text(faults), pairs_.empty() ? "" : Text(report.swaps_by_kinds));
}

bool SeedTally::HasAllPairs() const {
  const uint64_t least = std::max<uint64_t>(swaps_a_pair_, 1);
  return std::ranges::all_of(pairs_, [least](const auto& pair) { return pair.second >= least; });
}

std::string SeedTally::Summary() const {
  return absl::StrFormat("%-14s %s  seeds %u  acked %u  swaps %u  repeated %u%s  mode checking\n",
                         name_, failures_ == 0 ? "ok" : "FAILED", seeds_, acked_, swaps_, repeated_,
                         Text(faults_)) +
         (pairs_.empty() ? "" : absl::StrFormat("%-14s swaps under load%s\n", name_, Text(pairs_)));
}

std::string SeedTally::Gaps(const SimScenario* built_in, bool timed) const {
  std::string text;
  auto fail = [&](const std::string& why) {
    absl::StrAppendFormat(&text, "%-14s FAILED: %s\n", name_, why);
  };
  const bool many = built_in != nullptr && failures_ == 0 &&
                    seeds_ >= (timed ? kTimedSeedsForFaults : kSeedsForFaults);
  if (many) {
    for (const std::string& fault : built_in->expected_faults) {
      if (!faults_.contains(fault) || faults_.at(fault) == 0)
        fail("the fault '" + fault + "' fired in no seed");
    }
    const bool swaps =
        built_in->text.empty() || built_in->text.find("swap to") != std::string::npos;
    const uint64_t due = seeds_ / (built_in->text.empty() ? 1 : kFewerIfVaried);
    if (acked_ < kMinAcked * due || (swaps && swaps_ < kLeastSwaps * due))
      fail("vacuous: too few appends or swaps under load for the runs to test anything");
  }
  const bool due = swaps_a_pair_ > 0 || (many && swaps_ >= kSwapsToExpectAPair * pairs_.size());
  if (due && !HasAllPairs())
    fail(absl::StrCat("some pairs of loglet types were swapped fewer than ",
                      std::max<uint64_t>(swaps_a_pair_, 1), " times"));
  return text;
}

}  // namespace vlog::testing

// Rows that say how a cost grows with the swaps of a log that is never trimmed.
#ifndef VLOG_BENCH_SWAP_COSTS_H_
#define VLOG_BENCH_SWAP_COSTS_H_

#include <cstdint>
#include <string>

namespace vlog::bench {

inline constexpr uint64_t kTimes = 10;  // as many swaps as those that they are compared with

// Of all below a folder.
double DiskMebibytes(const std::string& path);
void PrintCost(const std::string& what, const std::string& unit, uint64_t swaps, double many,
               double few);

}  // namespace vlog::bench

#endif  // VLOG_BENCH_SWAP_COSTS_H_

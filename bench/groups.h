// The benchmarks of the embedded log, by group.
#ifndef VLOG_BENCH_GROUPS_H_
#define VLOG_BENCH_GROUPS_H_

#include "group.h"

namespace vlog::bench {

Status RunLatency(const Settings& settings);
Status RunMany(const Settings& settings);
Status RunRocks(const Settings& settings);
Status RunBandwidth(const Settings& settings);
Status RunVirtualization(const Settings& settings);
Status RunReading(const Settings& settings);
Status RunStartup(const Settings& settings);
Status RunSwaps(const Settings& settings);
Status RunReplicas(const Settings& settings);
Status RunImages(const Settings& settings);

// What writes most comes last: many a disk is slower for a while after gigabytes.
inline const std::vector<Group>& Groups() {
  constexpr uint64_t kGiB = uint64_t{1} << 30;
  static const std::vector<Group> groups = {
      {"latency", "one append in flight: coroutine and blocking APIs", kGiB, kGiB, RunLatency},
      {"virtualization", "the same loglet with and without the virtual log", 4 * kGiB, 24 * kGiB,
       RunVirtualization},
      {"startup", "startup time and memory with 1,000 and 50 M records", kGiB, 8 * kGiB,
       RunStartup},
      {"replicas", "state machine commands and linearizable reads", kGiB, 8 * kGiB, RunReplicas},
      {"images", "snapshots: command latency, and startup after a long log", 2 * kGiB, 8 * kGiB,
       RunImages},
      {"swaps", "10,000 swaps without a trim: disk, memory, startup", kGiB, kGiB, RunSwaps},
      {"rocksdb", "RocksDB's fsynced write-ahead log, with db_bench", 4 * kGiB, 12 * kGiB,
       RunRocks},
      {"many", "1 to 16,384 appends of 100 B in flight", 4 * kGiB, 24 * kGiB, RunMany},
      {"reading", "sequential reading from the page cache", 2 * kGiB, 4 * kGiB, RunReading},
      {"bandwidth", "4 KiB records over 8 GiB: new and recycled journal files", 3 * kGiB, 20 * kGiB,
       RunBandwidth},
  };
  return groups;
}

// What the groups startup, images and swaps run as processes of their own.
//
// Opens the log in `directory`, prints seconds and resident KiB at the first CheckTail(), and ends
// without closing anything.
int ProbeStartup(const std::string& directory);
// Appends until the log has `records`, prints a line, and waits to be killed; with `close` it
// appends one more and closes the log instead.
int FillLog(const std::string& directory, uint64_t records, bool close);
// Appends a record and swaps, again and again, and prints the MiB that this added to the process
// and the milliseconds of a swap.
int FillWithSwaps(const std::string& directory, uint64_t swaps);
// Gives a state machine so many commands, makes an image, and gives it some more.
int FillReplica(const std::string& directory, uint64_t commands);
// Starts a replica there, and prints the same as ProbeStartup().
int ProbeReplica(const std::string& directory);

}  // namespace vlog::bench

#endif  // VLOG_BENCH_GROUPS_H_

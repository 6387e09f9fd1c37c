#include "storage/group_limit.h"

#include <catch2/catch.hpp>

namespace vlog::storage {
namespace {

// The mean size of 64 groups of an endless backlog, in MiB.
double MeanGroup(GroupLimit& limit, int latency_ms, uint64_t megabytes_a_second) {
  double sum = 0;
  for (int i = 0; i < 64; ++i) {
    const uint64_t size = limit.bytes();
    REQUIRE(size <= 8 << 20);
    limit.Wrote(size, true,
                std::chrono::milliseconds(latency_ms) +
                    std::chrono::microseconds(size / megabytes_a_second));
    sum += static_cast<double>(size);
  }
  return sum / 64 / (1 << 20);
}

TEST_CASE("Group limit: a low bandwidth lowers it, and the latency of an fsync does not") {
  GroupLimit limit(8 << 20);
  CHECK(MeanGroup(limit, 0, 1000) > 7);
  CHECK(MeanGroup(limit, 100, 1000) > 7);
  CHECK(MeanGroup(limit, 1, 5) < 1.2);
  CHECK(MeanGroup(limit, 4, 500) > 7);
}

TEST_CASE("Group limit: one slow fsync does not hide a low bandwidth") {
  GroupLimit limit(8 << 20);
  limit.Wrote(limit.bytes(), true, std::chrono::milliseconds(300));
  for (int i = 0; i < 30; ++i) {
    limit.Wrote(limit.bytes(), true, std::chrono::microseconds(limit.bytes() / 20));
    CHECK(limit.bytes() < (i < 5 ? 5 << 20 : 3 << 20));
  }
}

TEST_CASE("Group limit: it falls at once when the disk slows down") {
  GroupLimit limit(8 << 20);
  for (int i = 0; i < 5; ++i) limit.Wrote(limit.bytes(), true, std::chrono::milliseconds(5));
  limit.Wrote(limit.bytes(), true, std::chrono::milliseconds(60));  // behind a checkpoint
  REQUIRE(limit.bytes() == 8 << 20);
  limit.Wrote(4 << 20, false, std::chrono::seconds(1));
  CHECK(limit.bytes() < 2 << 20);
}

}  // namespace
}  // namespace vlog::storage

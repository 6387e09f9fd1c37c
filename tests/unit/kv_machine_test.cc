// The data as a state machine: the same on every replica, after images and restarts.
#include <catch2/catch.hpp>

#include "kv/run.h"
#include "kv/server/machine.h"
#include "sim/workloads/check_machine.h"

namespace vlog::kv::kv_machine_test {
namespace {

// Commands over a few keys, so that they meet; many are refused for a wrong type.
constexpr const char* kLines[] = {"SET k 1 PX 20",
                                  "INCR k",
                                  "APPEND k x",
                                  "RPUSH l a b c",
                                  "LPOP l",
                                  "LMOVE l k LEFT RIGHT",
                                  "SADD s %",
                                  "SPOP s",
                                  "SREM s %",
                                  "HSET h % 1",
                                  "HDEL h %",
                                  "HINCRBY h % 3",
                                  "ZADD z % a% % b%",
                                  "ZPOPMIN z",
                                  "ZREM z a%",
                                  "XADD x * f %",
                                  "XGROUP CREATE x g 0 MKSTREAM",
                                  "XREADGROUP GROUP g c% COUNT 2 STREAMS x >",
                                  "XTRIM x MAXLEN 20",
                                  "DEL k",
                                  "RENAME k l",
                                  "EXPIRE s 1",
                                  "PEXPIRE z 15",
                                  "COPY s t REPLACE",
                                  "SUNIONSTORE k s t",
                                  "XACK x g 1-1",
                                  "SRANDMEMBER s 3",
                                  "FLUSHDB",
                                  "KEYS *",
                                  "HGETALL h"};

std::string Record(uint64_t random) {
  std::string line = kLines[random % std::size(kLines)];
  // Rarely: else there is nothing.
  if (line == "FLUSHDB" && random % 7 != 0) line = "SADD s %";
  for (size_t at; (at = line.find('%')) != std::string::npos;) {
    line.replace(at, 1, std::to_string((random >> 20) % 40));
    random = random * 6364136223846793005 + 1;
  }
  Work work{0, {}};
  SplitLine(line, &work.words);
  return WriteRecord(work);
}

}  // namespace

TEST_CASE("Kv machine: results and bytes are the same, with images and restarts or without") {
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    testing::CheckMachineOptions options;
    options.seed = seed;
    options.commands = 2000;
    auto make = [] { return std::make_unique<Machine>(); };
    Status checked = testing::CheckMachine(make, Record, options);
    INFO(checked.ToString());
    CHECK(checked.ok());
  }
}

}  // namespace vlog::kv::kv_machine_test

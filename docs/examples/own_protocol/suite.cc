#include <vlog/contract/loglet_suite.h>

#include <catch2/catch.hpp>

#include "chain.h"

TEST_CASE("chain keeps the loglet contract") {
  REQUIRE(RegisterChain().ok());
  for (uint64_t seed = 1; seed <= 5; ++seed) vlog::testing::RunLogletSuite("chain", seed);
}

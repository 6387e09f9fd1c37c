// What all electing kinds share, under the least core there can be, against the contract suite.
#include <catch2/catch.hpp>

#include "contract/kind_contract.h"
#include "scenario/electing_solo.h"
#include "scenario/electing_world.h"

namespace vlog::testing::electing_contract_test {
namespace {

TEST_CASE("Loglet contract: one replica in the simulated world") {
  RunSimulatedContract(TestedReplicaKind(SoloKind()), 1, 10);
}

TEST_CASE("Loglet contract: one replica in the real world") {
  RunRealContract(TestedReplicaKind(SoloKind()), 1);
}

}  // namespace
}  // namespace vlog::testing::electing_contract_test

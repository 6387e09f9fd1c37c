// The contract suite of loglets, run by the sequencer kind on three nodes.
#include <catch2/catch.hpp>

#include "contract/kind_contract.h"
#include "scenario/cluster_world.h"

namespace vlog::testing::sequencer_contract_test {
namespace {

TEST_CASE("Loglet contract: sequencer in the simulated world") {
  RunSimulatedContract(TestedSequencerKind(), 3, 10);
}

TEST_CASE("Loglet contract: sequencer in the real world") {
  RunRealContract(TestedSequencerKind(), 3);
}

}  // namespace
}  // namespace vlog::testing::sequencer_contract_test

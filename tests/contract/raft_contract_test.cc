// The contract suite of loglets, run by the Raft kind on three nodes.
#include <catch2/catch.hpp>

#include "contract/kind_contract.h"
#include "loglets/raft/raft_replica.h"
#include "scenario/electing_world.h"

namespace vlog::testing::raft_contract_test {
namespace {

TEST_CASE("Loglet contract: raft in the simulated world") {
  RunSimulatedContract(TestedReplicaKind(loglets::raft::RaftReplicaKind()), 3, 10);
}

TEST_CASE("Loglet contract: raft in the real world") {
  RunRealContract(TestedReplicaKind(loglets::raft::RaftReplicaKind()), 3);
}

}  // namespace
}  // namespace vlog::testing::raft_contract_test

// The contract of a metastore (metastore/metastore.h), for every kind in every world.
#include <catch2/catch.hpp>
#include <memory>
#include <string>

#include "contract/metastore_suite.h"
#include "memory/memory_metastore.h"
#include "metastore/file/file_metastore.h"
#include "metastore/paxos/paxos_metastore.h"
#include "scenario/acceptor_node.h"
#include "sim/world/contract_world.h"

namespace vlog::testing::metastore_contract_test {
namespace {

using metastore::FileMetastore;
using metastore::MemoryMetastore;
using metastore::Metastore;
using metastore::Versioned;

std::unique_ptr<Metastore> StartMemory(ContractWorld& world) {
  return std::make_unique<MemoryMetastore>(world.env().scheduler());
}

std::unique_ptr<Metastore> StartFile(ContractWorld& world) {
  auto made = world.Run(world.env().disk().MakeDirectory("chains"));
  REQUIRE((made.has_value() && made->ok()));
  return std::make_unique<FileMetastore>(world.env(), "chains", FileMetastore::Access::kReadWrite);
}

// Three nodes and a client in one process, with the network's loop between them.
class PaxosOnLoopback final : public Metastore {
 public:
  explicit PaxosOnLoopback(ContractWorld& world) {
    metastore::ClusterRecord record;
    record.cluster = ClusterId(5);
    for (uint64_t i = 1; i <= 3; ++i) record.acceptors.push_back({NodeId(i), DiskId(i + 10)});
    rpc::Identity client;
    client.cluster = record.cluster;
    client.instance = world.env().RandomId();
    peers_ = std::make_unique<rpc::Peers>(world.env(), client, nullptr, rpc::PeersOptions());
    metastore::PaxosMetastoreOptions options;
    for (const Replica& replica : record.acceptors) {
      record.self = replica;
      std::string directory = "node" + std::to_string(replica.node.value());
      env::Address at{"127.0.0.1", 0};
      auto opened =
          world.Run(AcceptorNode::Open(world.env(), directory, record, Incarnation(++boots_), at));
      REQUIRE(opened.has_value());
      if (!opened->ok()) FAIL(opened->status().ToString());
      nodes_.push_back(**std::move(opened));
      peers_->SetAddress(replica.node, nodes_.back()->server->address());
      options.seeds.push_back(replica.node);
    }
    store_ = std::make_unique<metastore::PaxosMetastore>(world.env(), *peers_, options);
  }

  Task<StatusOr<Versioned>> Read(std::string log) override { return store_->Read(log); }
  Task<StatusOr<Version>> Write(std::string log, std::string value, Version expected) override {
    return store_->Write(log, value, expected);
  }
  Task<StatusOr<Version>> AwaitChange(std::string log, Version known, Instant deadline) override {
    return store_->AwaitChange(log, known, deadline);
  }
  Task<StatusOr<Versioned>> AwaitNewer(std::string log, Version known, Instant deadline) override {
    return store_->AwaitNewer(log, known, deadline);
  }
  void EndWaits(const std::string& log) override { store_->EndWaits(log); }
  Task<StatusOr<std::vector<std::string>>> List() override { return store_->List(); }

 private:
  std::vector<std::unique_ptr<AcceptorNode>> nodes_;
  std::unique_ptr<rpc::Peers> peers_;
  std::unique_ptr<metastore::PaxosMetastore> store_;
  static inline uint64_t boots_ = 0;  // boot numbers only grow
};

std::unique_ptr<Metastore> StartPaxos(ContractWorld& world) {
  return std::make_unique<PaxosOnLoopback>(world);
}

TEST_CASE("Metastore contract: memory in the simulated world") {
  RunSuite("memory", StartMemory, [] { return NewSimContractWorld(1); });
}

TEST_CASE("Metastore contract: memory in the real world") {
  RunSuite("memory", StartMemory, NewRealContractWorld);
}

TEST_CASE("Metastore contract: file in the simulated world") {
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    CAPTURE(seed);
    RunSuite("file", StartFile, [seed] { return NewSimContractWorld(seed); });
  }
}

TEST_CASE("Metastore contract: file in the real world") {
  RunSuite("file", StartFile, NewRealContractWorld);
}

TEST_CASE("Metastore contract: paxos in the simulated world") {
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    CAPTURE(seed);
    RunSuite("paxos", StartPaxos, [seed] { return NewSimContractWorld(seed); });
  }
}

TEST_CASE("Metastore contract: paxos in the real world") {
  RunSuite("paxos", StartPaxos, NewRealContractWorld);
}

TEST_CASE("File metastore: names that would leave the folder are refused") {
  for (const char* bad : {"", "..", ".hidden", "a/b", "a b", "\xc3\xa4"}) {
    CAPTURE(bad);
    CHECK(absl::IsInvalidArgument(metastore::CheckLogName(bad)));
  }
  CHECK(metastore::CheckLogName("orders-2.eu_west").ok());
}

TEST_CASE("File metastore: a reader beside the writer sees what is durable") {
  std::unique_ptr<ContractWorld> world = NewSimContractWorld(3);
  std::unique_ptr<Metastore> writer = StartFile(*world);
  FileMetastore reader(world->env(), "chains", FileMetastore::Access::kRead);
  CHECK(absl::IsNotFound((*world->Run(reader.Read("a"))).status()));
  for (uint64_t version = 0; version < 5; ++version) {
    std::string value = "v" + std::to_string(version);
    REQUIRE((*world->Run(writer->Write("a", value, Version(version)))).ok());
    CHECK((*world->Run(reader.Read("a")))->value == value);
  }
  CHECK(absl::IsUnavailable((*world->Run(reader.Write("a", "x", Version(5)))).status()));
  world->Kill([&] { writer.reset(); });
}

}  // namespace
}  // namespace vlog::testing::metastore_contract_test

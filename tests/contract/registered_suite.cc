// The contract suite for a registered type, on whole nodes.
#include <catch2/catch.hpp>
#include "contract/loglet_suite.h"
#include "registry/registry.h"
#include "sim/world/node_world.h"

namespace vlog::testing {
namespace {

class NodesAndClient final : public ContractWorld {
 public:
  explicit NodesAndClient(uint64_t seed) : nodes_(seed) { Begin(); }
  NodesAndClient(const NodesAndClient&) = delete;
  NodesAndClient& operator=(const NodesAndClient&) = delete;
  ~NodesAndClient() override {
    for (const std::string& error : nodes_.TakeProtocolErrors()) FAIL_CHECK(error);
  }

  [[nodiscard]] std::string name() const override { return "simulated"; }
  env::Env& env() override { return client_->env; }
  rpc::Peers& peers() { return client_->nodes.peers(); }
  bool RunUntil(std::function<bool()> done) override { return nodes_.RunUntil(std::move(done)); }
  void Kill(std::function<void()> before_env_goes) override {
    client_->env.Crash();
    before_env_goes();
    client_.reset();
    for (const uint64_t node : {1, 2, 3}) nodes_.Crash(node);
    Begin();
  }

 private:
  void Begin() {
    for (const std::string& stall : nodes_.TakeStalls()) WARN(stall);
    nodes_.StartAll();
    REQUIRE(nodes_.AwaitJoined());
    client_ = nodes_.NewClient("client");
    REQUIRE(nodes_.Connect(*client_).ok());
  }

  NodeWorld nodes_;
  std::unique_ptr<NodeWorldClient> client_;
};

struct RegisteredProcess final : LogletProcess {
  loglets::LogletKind& kind() override { return *made; }
  std::unique_ptr<loglets::LogletKind> made;
};

}  // namespace

void RunLogletSuite(const std::string& kind, uint64_t seed) {
  const registry::LogletType* type = registry::Find(kind);
  if (type == nullptr) FAIL("the loglet type '" << kind << "' is not registered");
  CAPTURE(seed);
  auto start = [type](ContractWorld& world) {
    rpc::Peers& peers = dynamic_cast<NodesAndClient&>(world).peers();
    auto process = std::make_unique<RegisteredProcess>();
    process->made = type->client({world.env(), peers, peers.Nodes(), nullptr});
    return process;
  };
  RunLogletSuite(kind, start, [seed] { return std::make_unique<NodesAndClient>(seed); });
}

}  // namespace vlog::testing

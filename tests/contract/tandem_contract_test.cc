// The composite loglet of the tests against the contract suite: races on it say something only if
// it is a loglet like others.
#include <catch2/catch.hpp>

#include "contract/loglet_suite.h"
#include "loglets/local/local_core.h"
#include "loglets/local/local_host.h"
#include "scenario/tandem_kind.h"

namespace vlog::testing::tandem_contract_test {
namespace {

struct TandemProcess final : LogletProcess {
  TandemProcess(ContractWorld& world, uint64_t limit) {
    auto opened = world.Run(storage::Journal::Open(
        world.env(), "journal", storage::JournalOptions(), loglets::NewLocalStreamState));
    REQUIRE(opened.has_value());
    REQUIRE(opened->ok());
    journal_ = **std::move(opened);
    factory_.Register(loglets::NewLocalKind(world.env(), *journal_));
    TandemOptions options;
    options.kinds = {loglets::kLocalKind, loglets::kLocalKind};
    options.limit = limit;
    factory_.Register(NewTandemKind(world.env(), factory_, options));
  }
  loglets::LogletKind& kind() override { return **factory_.Find(kTandemKind); }
  Restart restart() const override {
    return Restart::kEndsAppends;
  }  // a writer keeps to one handle
  std::unique_ptr<storage::Journal> journal_;
  loglets::LogletFactory factory_;
};

TEST_CASE("Loglet contract: tandem in the simulated world") {
  for (uint64_t limit : {1, 2, 3, 1000}) {
    for (uint64_t seed = 1; seed <= 3; ++seed) {
      CAPTURE(limit, seed);
      auto start = [limit](ContractWorld& world) -> std::unique_ptr<LogletProcess> {
        return std::make_unique<TandemProcess>(world, limit);
      };
      RunLogletSuite(kTandemKind, start, [seed] { return NewSimContractWorld(seed); });
    }
  }
}

}  // namespace
}  // namespace vlog::testing::tandem_contract_test

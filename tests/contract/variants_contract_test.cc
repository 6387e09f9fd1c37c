// The contract suite of loglets, run by the ledger, isr and striped types.
#include <catch2/catch.hpp>
#include <map>

#include "contract/kind_contract.h"
#include "scenario/variant_world.h"

namespace vlog::testing::variants_contract_test {
namespace {

// Claims every ledger. The suite proposes anew for each handle, which would be another claim.
class ClaimingKind final : public loglets::LogletKind {
 public:
  explicit ClaimingKind(std::unique_ptr<LogletKind> ledger) : ledger_(std::move(ledger)) {}

  [[nodiscard]] std::string name() const override { return ledger_->name(); }
  Task<StatusOr<std::string>> ProposeParams(loglets::ProposeRequest request) override {
    request.claim = ledger_->NewClaim();
    return ledger_->ProposeParams(std::move(request));
  }
  [[nodiscard]] loglets::Needs NeedsOf(const std::string& params) const override {
    return ledger_->NeedsOf(params);
  }
  Task<Status> Prepare(LogletId id, std::string params) override {
    return ledger_->Prepare(id, claimed_.emplace(id, params).first->second);
  }
  Task<StatusOr<std::shared_ptr<loglets::Loglet>>> Open(LogletId id, std::string params,
                                                        std::optional<Offset> end) override {
    return ledger_->Open(id, claimed_.emplace(id, params).first->second, end);
  }
  Task<Status> Drop(std::string log, SegmentIndex from, SegmentIndex to) override {
    return ledger_->Drop(std::move(log), from, to);
  }

 private:
  const std::unique_ptr<LogletKind> ledger_;
  std::map<LogletId, std::string> claimed_;
};

TestedKind Named(const std::string& variant) {
  if (variant == "striped, inline") return TestedVariant(kStripedKind, SIZE_MAX);
  if (variant != "ledger, owned") return TestedVariant(variant);
  TestedKind kind = TestedVariant(kLedgerKind);
  kind.client = [ledger = kind.client](env::Env& env, rpc::Peers& peers,
                                       std::vector<NodeId> nodes) {
    return std::make_unique<ClaimingKind>(ledger(env, peers, std::move(nodes)));
  };
  return kind;
}

TEST_CASE("Loglet contract: ledger, isr and striped in the simulated world") {
  std::string variant = GENERATE("ledger", "ledger, owned", "isr", "striped", "striped, inline");
  CAPTURE(variant);
  RunSimulatedContract(Named(variant), 3, 5);
}

TEST_CASE("Loglet contract: ledger, isr and striped in the real world") {
  std::string variant = GENERATE("ledger, owned", "isr", "striped");
  CAPTURE(variant);
  RunRealContract(Named(variant), 3);
}

}  // namespace
}  // namespace vlog::testing::variants_contract_test

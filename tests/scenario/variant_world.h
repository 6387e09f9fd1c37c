// KindWorld with the loglet types that are built on the sequencer's log servers.
#ifndef VLOG_TESTS_SCENARIO_VARIANT_WORLD_H_
#define VLOG_TESTS_SCENARIO_VARIANT_WORLD_H_

#include <catch2/catch.hpp>

#include "base/protocol.h"
#include "loglets/isr/isr_kind.h"
#include "loglets/ledger/ledger_kind.h"
#include "loglets/striped/striped_kind.h"
#include "scenario/cluster_world.h"

namespace vlog::testing {

// A striped loglet stores even the smallest batch on a stripe, unless `inline_bytes` is given.
inline TestedKind TestedVariant(const std::string& name, size_t inline_bytes = 0) {
  TestedKind kind = TestedSequencerKind();
  kind.name = name;
  kind.client = [name, inline_bytes](env::Env& env, rpc::Peers& peers, std::vector<NodeId> nodes) {
    loglets::SequencerKindOptions options;
    options.nodes = std::move(nodes);
    if (name == kLedgerKind) return loglets::NewLedgerKind(env, peers, std::move(options));
    if (name == kIsrKind) return loglets::NewIsrKind(env, peers, std::move(options));
    return loglets::NewStripedKind(env, peers, std::move(options), inline_bytes);
  };
  return kind;
}

// One loglet, which the client "writer" has proposed and opened, and the client "other".
struct VariantWorld : KindWorld {
  VariantWorld(uint64_t nodes, const TestedKind& kind, loglets::ProposeRequest request = {})
      : KindWorld(1, nodes, kind), writer(NewClient("writer")), other(NewClient("other")) {
    request.claim = writer->kind->NewClaim();
    StatusOr<std::string> proposed = Run(*writer, writer->kind->ProposeParams(std::move(request)));
    INFO(proposed.status().ToString());
    REQUIRE(proposed.ok());
    params = *proposed;
    loglet = Open(*writer, params);
  }
  ~VariantWorld() override {
    writer->env.Crash();
    other->env.Crash();
  }

  void Cut(const std::string& host, const std::vector<uint64_t>& nodes) {
    for (uint64_t node : nodes) {
      fabric.Cut(host, Host(node));
      fabric.Cut(Host(node), host);
    }
  }
  StatusOr<loglets::Sealed> OtherSeals() { return Run(*other, Theirs().Seal("")); }
  StatusOr<loglets::Tail> OtherChecksTail() { return Run(*other, Theirs().CheckTail()); }
  loglets::Loglet& Theirs() {
    if (theirs == nullptr) theirs = Open(*other, params);
    return *theirs;
  }

  std::unique_ptr<KindClient> writer;
  std::unique_ptr<KindClient> other;
  std::string params;
  std::shared_ptr<loglets::Loglet> loglet;
  std::shared_ptr<loglets::Loglet> theirs;
};

}  // namespace vlog::testing

#endif  // VLOG_TESTS_SCENARIO_VARIANT_WORLD_H_

// The guards of a log hold however a program has opened it.
#include <catch2/catch.hpp>

#include "client/kinds.h"
#include "client/operations.h"
#include "scenario/command_world.h"
#include "smr/record.h"
#include "smr/replica.h"

namespace vlog::testing::services_test {
namespace {

// Opens the log "a" as the loglet guide's client does.
struct BareClient {
  explicit BareClient(CommandWorld& world) : w(world) {
    (void)w.Must(w.cluster().OpenOrCreateLog("a"));
    rpc::Peers& peers = w.cluster().nodes().peers();
    client::RegisterKinds(*w.person.env, peers, peers.Nodes(), nullptr, &factory);
    log =
        *w.Must(virtuallog::SharedLog::Open(*w.person.env, w.cluster().metastore(), factory, "a"));
  }
  ~BareClient() { w.person.env->Crash(); }

  CommandWorld& w;
  loglets::LogletFactory factory;
  std::unique_ptr<virtuallog::SharedLog> log;
};

struct Length final : smr::SmallMachine {
  [[nodiscard]] std::string name() const override { return "length"; }
  std::string Apply(const smr::Entry& entry) override { return absl::StrCat(entry.command.size()); }
  [[nodiscard]] std::string Save() const override { return ""; }
  Status Restore(std::string_view /*saved*/) override { return absl::OkStatus(); }
};

TEST_CASE("Services: a plain trim keeps the commands of a state machine") {
  CommandWorld w(/*seed=*/1, /*certificates=*/false);
  BareClient bare(w);
  w.Append(2);
  const bool has_callback = GENERATE(true, false);
  if (!has_callback) bare.factory.services().machine_hold = nullptr;
  CHECK(*w.Must(bare.log->Trim(kMaxLsn)) == Lsn(2));

  REQUIRE(w.TryAppend(w.Log(), smr::EncodeRecord(smr::RecordKind::kCommand, {}, "x")).ok());
  const Status trimmed = w.Try(bare.log->Trim(kMaxLsn));
  CHECK(trimmed.code() ==
        (has_callback ? absl::StatusCode::kOk : absl::StatusCode::kInvalidArgument));
  CHECK(*w.Must(w.Log().TrimPoint()) == Lsn(2));
  CHECK(*w.Must(bare.log->ForceTrim(kMaxLsn)) == Lsn(3));
}

TEST_CASE("Services: a swap refuses a drained node without the program's list of nodes") {
  CommandWorld w(/*seed=*/1, /*certificates=*/false);
  (void)w.Must(client::Drain(w.cluster(), NodeId(4), Ignore));
  const BareClient bare(w);
  virtuallog::ReconfigureRequest request;
  request.placement.nodes = {NodeId(1), NodeId(2), NodeId(4)};
  CHECK_THAT(Message(w.Try(bare.log->Reconfigure(request))), Catch::Contains("not in service"));
}

TEST_CASE("Services: a replica goes on after the nodes have raised their record limit") {
  Length machine;
  std::unique_ptr<smr::Replica> replica;
  CommandWorld w(/*seed=*/1, /*certificates=*/false);
  BareClient bare(w);
  size_t limit = 128 << 10;
  bare.factory.services().record_limit = [&limit] { return limit; };
  replica = *w.Must(smr::Replica::Start(*bare.log, machine, {}));
  limit = 1 << 20;
  CHECK(*w.Must(replica->Propose(std::string(2'000'000, 'x'))) == "2000000");
  w.person.env->Crash();
  replica = nullptr;
}

}  // namespace
}  // namespace vlog::testing::services_test

// Ledgers: fencing and recovery on log servers, and claims on whole nodes.
#include <catch2/catch.hpp>

#include "loglets/sequencer/owner_store.h"
#include "scenario/access_world.h"
#include "scenario/variant_world.h"

namespace vlog::testing::ledger_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

struct Owned : VariantWorld {
  Owned() : VariantWorld(3, TestedVariant(kLedgerKind)) { REQUIRE(Append(*loglet, 1, 0).ok()); }
};

TEST_CASE("Ledger: tail checks and seals count a record that no server knows to be committed") {
  Owned world;
  world.Cut("writer", {3});
  REQUIRE(world.Append(*world.loglet, 1, 1).ok());
  world.Cut("writer", {1, 2});
  SECTION("with all servers") { CHECK(world.OtherChecksTail().value().offset == Offset(2)); }
  SECTION("with two that disagree") {
    world.Cut("other", {1});
    CHECK(absl::IsUnavailable(world.OtherChecksTail().status()));
  }
  CHECK(world.OtherSeals().value().tail == Offset(2));
  CHECK(world.ReadAll(*world.other, world.Theirs(), 0, 2).value().size() == 2);
}

TEST_CASE("Ledger: a fenced owner is acknowledged nothing, even by the server that missed it") {
  Owned world;
  uint64_t missed = GENERATE(1, 2, 3);
  world.Cut("other", {missed});
  world.Cut("writer", {1, 2, 3});
  Appended late = StartAppend(*world.loglet, MakeBatch(1, 1, 1));
  CHECK(world.OtherSeals().value().tail == Offset(1));
  world.fabric.HealAll();
  CHECK_FALSE(world.Wait(late).ok());
  world.RunFor(seconds(1));
  CHECK(world.Run(*world.writer, world.loglet->Seal("")).value().tail <= Offset(2));
}

TEST_CASE("Ledger: a fenced batch that recovery keeps is not reported as absent") {
  Owned world;
  world.Cut("writer", {2, 3});
  Appended half = StartAppend(*world.loglet, MakeBatch(1, 1, 1));
  world.RunFor(milliseconds(20));
  world.Cut("other", {3});
  CHECK(world.OtherSeals().value().tail == Offset(2));
  CHECK(absl::IsUnknown(world.Wait(half).status()));
}

TEST_CASE("Ledger: only the process that claimed it orders, and only once") {
  VariantWorld world(3, TestedVariant(kLedgerKind));
  world.Cut("writer", {1, 2, 3});
  CHECK(absl::IsFailedPrecondition(world.Append(world.Theirs(), 2, 0).status()));
  world.fabric.HealAll();
  std::shared_ptr<loglets::Loglet> second = world.Open(*world.writer, world.params);
  CHECK(world.Append(*world.loglet, 1, 0).value() == Offset(0));
  CHECK(world.Append(*second, 3, 0).value() == Offset(1));
  second = world.loglet = nullptr;
  world.RunFor(seconds(5));
  world.loglet = world.Open(*world.writer, world.params);
  CHECK(absl::IsFailedPrecondition(world.Append(*world.loglet, 4, 0).status()));
}

// A process with the log "a" open.
struct Writer {
  explicit Writer(std::unique_ptr<Person> who) : person(std::move(who)) {
    client::NewLog made;
    made.kind = kLedgerKind;
    log = person->Run(person->cluster->OpenOrCreateLog("a", std::move(made))).value();
    appender = log->NewAppender();
  }
  ~Writer() { person->env->Crash(); }

  // Returns the longest latency.
  Duration AppendFor(Duration time) {
    env::SimWorld& world = person->nodes.world;
    Duration longest(0);
    for (Instant until = world.now() + time; world.now() < until;) {
      Instant sent = world.now();
      StatusOr<Lsn> at = person->Run(appender->Append("x"));
      INFO(at.status().ToString());
      REQUIRE(at.ok());
      longest = std::max(longest, world.now() - sent);
      person->nodes.RunFor(milliseconds(20));
    }
    return longest;
  }
  virtuallog::Segment Active() { return person->Run(log->ReadChain()).value()->last(); }
  loglets::sequencer::Params Params() {
    return loglets::sequencer::DecodeParams(Active().made.params).value();
  }

  std::unique_ptr<Person> person;
  virtuallog::SharedLog* log = nullptr;
  std::unique_ptr<virtuallog::Appender> appender;
};

TEST_CASE("Ledger: a lone writer claims it, a second one sees no error, and claims get rarer") {
  AccessWorld world(GENERATE(1, 2, 3));
  Writer app(world.Client("app"));
  Writer other(world.Client("other"));
  app.AppendFor(milliseconds(1));  // the wait counts from the first acknowledgement
  for (Duration wait : {seconds(1), seconds(2), seconds(4)}) {
    app.AppendFor(wait - milliseconds(200));
    CHECK(app.Params().owner.empty());
    app.AppendFor(milliseconds(400));
    CHECK(app.Params().owner == "client/app");
    CHECK(other.AppendFor(milliseconds(1)) < milliseconds(60));
    CHECK(app.Params().owner.empty());
  }
}

TEST_CASE("Ledger: a take-over claims at once, and the nodes end the segment of a dead owner") {
  AccessWorld world(1);
  auto first = std::make_unique<Writer>(world.Client("first"));
  Writer second(world.Client("second"));
  virtuallog::Ownership old = first->person->Run(first->log->TakeOver("1")).value();
  CHECK(second.Params().owner == "client/first");
  world.nodes.RunFor(seconds(30));
  CHECK(second.Params().owner == "client/first");
  virtuallog::Ownership next = second.person->Run(second.log->TakeOver("2")).value();
  world.nodes.RunFor(milliseconds(200));
  CHECK(absl::IsAborted(first->person->Run(old.appender->Append("late")).status()));
  CHECK(first->Params().owner == "client/second");
  world.nodes.fabric.Isolate({"second"});
  world.nodes.RunFor(seconds(2));
  CHECK(first->Params().owner.empty());
}

// Sends the first log server this batch at `at`, as the owner with `params` would.
Status StoreAs(Writer& sender, const loglets::sequencer::Params& params, Offset at, Batch batch) {
  namespace sequencer = loglets::sequencer;
  virtuallog::Segment active = sender.Active();
  sequencer::StoreRequest store{params.replicas[0].disk, params.sequencer, Offset(), {}};
  store.batches.push_back({at, std::move(batch)});
  rpc::Message message = sequencer::Encode(LogletId{"a", active.index, active.made.id}, store);
  Person& person = *sender.person;
  rpc::Call call(sequencer::kOwnerStoreMethod, message.header + sequencer::OwnerProof(params),
                 message.payload, person.nodes.world.now() + seconds(5));
  rpc::ChannelOptions options;
  options.address = NodeWorld::AddressOf(params.replicas[0].node.value());
  rpc::Identity identity = ClientIdentity(*person.env);
  identity.cluster = person.nodes.cluster();
  auto channel = rpc::NewChannel(*person.env, std::move(identity), std::move(options), nullptr);
  return person.Run(channel->Run(std::move(call))).status();
}

TEST_CASE("Ledger: log servers take sound batches from the named owner who has the right") {
  AccessWorld world(1);
  auto ann = world.Operator("ann");
  Writer app(world.Client("app"));
  Writer other(world.Client("other"));
  virtuallog::Ownership owner = app.person->Run(app.log->TakeOver("mine")).value();
  loglets::sequencer::Params params = app.Params();
  app.person->nodes.RunFor(std::chrono::milliseconds(300));  // all replicas have read the chain
  CHECK(StoreAs(app, params, Offset(0), MakeBatch(1, 0, 1)) == absl::OkStatus());

  Batch unsound = MakeBatch(1, 0, 1);
  unsound.header.count = 2;
  CHECK(absl::IsInvalidArgument(StoreAs(app, params, Offset(1), unsound)));
  CHECK(absl::IsInvalidArgument(StoreAs(app, params, Offset(1ULL << 41), MakeBatch(1, 0, 1))));
  CHECK(absl::IsPermissionDenied(StoreAs(other, params, Offset(1), MakeBatch(1, 0, 1))));
  loglets::sequencer::Params forged = params;
  forged.owner = "client/other";
  CHECK_FALSE(StoreAs(other, forged, Offset(1), MakeBatch(1, 0, 1)).ok());

  metastore::AccessChange change;
  change.remove = metastore::FirstRules();
  change.allow = {RuleOf("app", metastore::Bit(rpc::Right::kAppend), "a")};
  REQUIRE(world.Change(*ann, change).ok());
  CHECK(absl::IsPermissionDenied(StoreAs(app, params, Offset(0), MakeBatch(1, 0, 1))));
  app.AppendFor(seconds(10));
  CHECK(app.Params().owner.empty());
}

}  // namespace
}  // namespace vlog::testing::ledger_test

// Striped loglets: pointers and bodies on log servers, and their life on whole nodes.
#include <catch2/catch.hpp>

#include "loglets/striped/layout_core.h"
#include "loglets/striped/pointer_core.h"
#include "scenario/operator_world.h"
#include "scenario/variant_world.h"
#include "sim/world/stored_replicas.h"

namespace vlog::testing::striped_test {
namespace {

namespace striped = loglets::striped;
using std::chrono::milliseconds;
using std::chrono::minutes;
using std::chrono::seconds;
using Payloads = std::vector<std::string>;

loglets::ProposeRequest OneStripe() {
  loglets::ProposeRequest request;
  request.wish.options = "stripes=1";
  return request;
}

// Nodes 1 to 3 hold the stripe, and nodes 4 to 6 the order loglet. A batch of one record is inline.
struct Apart : VariantWorld {
  Apart() : VariantWorld(6, TestedVariant(kStripedKind, 12), OneStripe()) {
    REQUIRE(Append(*loglet, 1, 0, 2).ok());
  }
};

TEST_CASE("Striped: a batch whose body is not committed gets no pointer") {
  Apart world;
  world.Cut("n1", {2, 3});
  CHECK_FALSE(world.Append(*world.loglet, 1, 2, 2).ok());
  CHECK(world.OtherSeals().value().tail == Offset(2));
}

TEST_CASE("Striped: an inline batch waits for the pointer of the batch before it") {
  Apart world;
  Appended large = StartAppend(*world.loglet, MakeBatch(1, 2, 2));
  Appended small = StartAppend(*world.loglet, MakeBatch(1, 4, 1));
  CHECK(world.Wait(large).value_or(kMaxOffset) == Offset(2));
  CHECK(world.Wait(small).value_or(kMaxOffset) == Offset(4));
}

TEST_CASE("Striped: a trim keeps the bodies of remaining and future pointers") {
  Apart world;
  // The body of writer 1 is stored first, and its pointer last.
  world.fabric.AddDelay("writer", "n4", milliseconds(50));
  Appended slow = StartAppend(*world.loglet, MakeBatch(1, 2, 2));
  world.RunFor(milliseconds(10));
  REQUIRE(world.Append(world.Theirs(), 2, 0, 2).value() == Offset(2));
  REQUIRE(world.Run(*world.other, world.Theirs().Trim(Offset(1))).ok());
  REQUIRE(world.Wait(slow).value() == Offset(4));
  world.RunFor(seconds(1));
  world.theirs = world.Open(*world.other, world.params, world.OtherSeals().value().tail);
  REQUIRE(world.Run(*world.other, world.theirs->Trim(Offset(2))).ok());
  CHECK(world.ReadAll(*world.other, *world.theirs, 2, 6).value_or(Payloads()) ==
        Payloads{"w2.0", "w2.1", "w1.2", "w1.3"});
  auto stripe = world.Run(
      *world.other, world.other->kind->Survey(world.id, world.params, {NodeId(1), NodeId(4)}));
  REQUIRE(stripe.size() == 2);
  for (const loglets::Inventory& node : stripe) CHECK(node.trim == Offset(2));
}

TEST_CASE("Striped: a silent stripe is unavailable, and a lost one loses only its batches") {
  Apart world;
  REQUIRE(world.Append(*world.loglet, 1, 2, 1).ok());
  for (uint64_t node : {1, 2, 3}) world.CrashNode(node);
  CHECK(absl::IsUnavailable(world.ReadAll(*world.other, world.Theirs(), 0, 3).status()));
  for (uint64_t node : {1, 2, 3}) world.WipeNode(node);
  REQUIRE(world.AwaitNodes());
  world.RunFor(seconds(5));
  CHECK(world.ReadAll(*world.other, world.Theirs(), 0, 3).status() ==
        absl::DataLossError("lost up to 2"));
  CHECK(world.ReadAll(*world.other, world.Theirs(), 2, 3).value() == Payloads{"w1.2"});
}

TEST_CASE("Striped: a pointer resolves only to the body that it names") {
  Batch batch = MakeBatch(1, 0, 2);
  Batch pointer = striped::MakePointer(batch, 1, Offset(7));
  CHECK(striped::Resolve(pointer, batch).value().body.view() == batch.body.view());
  CHECK_FALSE(striped::Resolve(pointer, MakeBatch(2, 0, 2)).has_value());
  CHECK_FALSE(striped::Resolve(pointer, MakeBatch(1, 0, 3)).has_value());
}

TEST_CASE("Striped: a user's record that looks like a pointer is read back as it was") {
  VariantWorld world(3, TestedVariant(kStripedKind, striped::kInlineBytes));
  Batch lookalike = striped::MakePointer(MakeBatch(1, 0, 1), 1, Offset(0));
  REQUIRE(world.Wait(StartAppend(*world.loglet, lookalike)).ok());
  auto read = world.Run(*world.other, world.Theirs().Read(Offset(0), Offset(1), 1000));
  CHECK(read.value().batches.at(0).batch.body.view() == lookalike.body.view());
}

TEST_CASE("Striped: the number of stripes is checked") {
  CHECK(striped::ParseStripes("stripes=16", 4).value() == 16);
  CHECK(striped::ParseStripes("", 4).value() == 4);
  for (const char* options : {"stripes=0", "stripes=17", "stripes=-1", "stripes=", "acceptors=1"}) {
    CHECK(absl::IsInvalidArgument(striped::ParseStripes(options, 4).status()));
  }
}

struct Loaded : OperatorWorld {
  explicit Loaded(uint64_t count, std::string options = "")
      : OperatorWorld(1, count, Made(std::move(options)), seconds(5)) {
    for (int i = 0; i < 40; ++i) {
      acknowledged.emplace_back(400'000, static_cast<char>('a' + i));
      REQUIRE(user.Run(appender->Append(acknowledged.back())).ok());
    }
  }
  static client::NewLog Made(std::string options) {
    client::NewLog made;
    made.placement.options = std::move(options);
    made.kind = kStripedKind;
    return made;
  }
  client::LogView View() { return user.Run(client::Look(*user.cluster, {})).logs.at(0); }
};

TEST_CASE("Striped: every part is re-replicated after a node has died") {
  Loaded world(5);
  world.nodes.Crash(2);
  world.nodes.RunFor(minutes(2));
  CHECK_THAT(
      StoredReplicas(world.nodes, {1, 3, 4, 5}).FindUnderReplicated(world.View(), Lsn(40), 3),
      Catch::Equals(""));
  world.CheckAll();
}

TEST_CASE("Striped: a stripe with one survivor holds up no writer, and is re-replicated") {
  Loaded world(7, "stripes=1");
  std::vector<NodeId> stripe = client::NodesOf(world.OpenNeeds().parts.at(1).some_of);
  // The writer does not learn the fate of this batch, whose pointer the order loglet has.
  NodeId orders = world.OpenNeeds().all_of.at(0).node;
  world.nodes.fabric.Cut(NodeWorld::Host(orders.value()), "user");
  world.acknowledged.emplace_back(100'000, 'z');
  auto appended = StartTask(*world.user.env, world.appender->Append(world.acknowledged.back()));
  world.nodes.RunFor(milliseconds(50));
  for (NodeId node : stripe) world.nodes.Crash(node.value());
  REQUIRE(world.nodes.RunUntil([&] { return appended->has_value(); }));
  CHECK((*appended)->value_or(kMaxLsn) == Lsn(40));

  world.nodes.fabric.HealAll();
  world.nodes.Start(stripe[0].value());
  world.nodes.RunFor(minutes(2));
  std::set<uint64_t> living;
  for (uint64_t node = 1; node <= 7; ++node) {
    if (world.nodes.IsUp(node)) living.insert(node);
  }
  CHECK_THAT(StoredReplicas(world.nodes, living).FindUnderReplicated(world.View(), Lsn(41), 3),
             Catch::Equals(""));
  world.CheckAll();
}

TEST_CASE("Striped: the nodes free what an early trim has left on the stripes") {
  Loaded world(3);
  uint64_t used = world.nodes.image(1).used();
  REQUIRE(world.user.Run(world.log->Trim(Lsn(39))).ok());
  world.nodes.RunFor(minutes(12));
  CHECK(world.nodes.image(1).used() < used);
}

TEST_CASE("Striped: a refused batch that looks like a pointer ends no segment") {
  Loaded world(3);
  Batch pointer = striped::MakePointer(MakeBatch(1, 0, 1), 1, Offset(0));
  RecordCursor lookalike(pointer.body.view());
  REQUIRE(lookalike.Next());
  world.nodes.SetSetting("limits-record", "1KiB");
  for (uint64_t node : {1, 2, 3}) {
    REQUIRE(world.nodes.Stop(node).ok());
    world.nodes.Start(node);
    REQUIRE(world.nodes.AwaitJoined());
  }
  world.Append();
  size_t segments = world.View().segments.size();
  Payloads records = {std::string(lookalike.payload()), std::string(2000, 'x')};
  CHECK(absl::IsInvalidArgument(world.user.Run(world.appender->AppendAll(records)).status()));
  CHECK(world.View().segments.size() == segments);
}

TEST_CASE("Striped: a trim ends the active segment at most once a minute, and frees its stripes") {
  Loaded world(3);
  REQUIRE(world.user.Run(world.log->Trim(Lsn(1))).ok());
  CHECK(world.View().segments.size() == 1);
  world.nodes.RunFor(minutes(1));
  uint64_t used = world.nodes.image(1).used();
  REQUIRE(world.user.Run(world.log->Trim(Lsn(39))).ok());
  CHECK(world.View().segments.size() == 2);
  world.nodes.RunFor(minutes(1));
  CHECK(world.nodes.image(1).used() < used);
  std::unique_ptr<virtuallog::Reader> reader = world.log->NewReader(Lsn(39));
  CHECK(world.user.Run(reader->Next()).value().runs.size() == 1);
}

}  // namespace
}  // namespace vlog::testing::striped_test

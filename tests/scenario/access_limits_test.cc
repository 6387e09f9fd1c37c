// What all connections of one name may use of a node.
#include <catch2/catch.hpp>

#include "admin/node_wire.h"
#include "consume/lease.h"
#include "scenario/access_world.h"

namespace vlog::testing::access_limits_test {
namespace {

using metastore::AccessChange;
using std::chrono::seconds;

// Virtual time until `records` of 10 KB are stored.
Duration TimeToAppend(Person& person, int records) {
  auto log = person.Run(person.cluster->OpenOrCreateLog("log-of-" + person.env->ProcessName()));
  REQUIRE(log.ok());
  std::unique_ptr<virtuallog::Appender> appender = (*log)->NewAppender();
  Instant began = person.env->scheduler().Now();
  for (int i = 0; i < records; ++i) {
    StatusOr<Lsn> at = person.Run(appender->Append(std::string(10'000, 'x')));
    INFO(at.status().ToString());
    REQUIRE(at.ok());
  }
  Duration took = person.env->scheduler().Now() - began;
  bool closed = person.Run([](virtuallog::Appender& open) -> Task<bool> {
    co_await open.Close();
    co_return true;
  }(*appender));
  CHECK(closed);
  return took;
}

TEST_CASE("Limits: who appends more than his rate is slowed down, without errors, and no other") {
  AccessWorld world(1);
  auto ann = world.Operator("ann");
  AccessChange change;
  change.rates = {{"client/greedy", 100'000, 0}};
  REQUIRE(world.Change(*ann, std::move(change)).ok());
  auto greedy = world.Client("greedy");
  auto modest = world.Client("modest");
  CHECK(TimeToAppend(*greedy, 100) > seconds(8));
  CHECK(TimeToAppend(*modest, 100) < seconds(5));
  // It counts on open connections.
  AccessChange none;
  none.rates = {{"client/greedy", 0, 0}};
  REQUIRE(world.Change(*ann, std::move(none)).ok());
  CHECK(TimeToAppend(*greedy, 100) < seconds(5));
}

TEST_CASE("Limits: a bulk writer and a bulk reader get their rates, on every loglet type") {
  constexpr uint64_t kRate = 100'000;  // a batch takes five times a call's deadline
  constexpr size_t kRecords = 3000;    // of 1,000 bytes
  AccessWorld world(1);
  auto ann = world.Operator("ann");
  AccessChange change;
  change.rates = {{"client/bulk", kRate, kRate}};
  REQUIRE(world.Change(*ann, std::move(change)).ok());
  auto bulk = world.Client("bulk");
  client::NewLog made;
  made.kind = GENERATE("sequencer", "raft", "paxos", "ledger", "isr", "striped");
  virtuallog::SharedLog* log = *bulk->Run(bulk->cluster->OpenOrCreateLog("a", made));
  auto took_about_30_s = [&world, &made](Instant began) {
    // The limit is per node, and stripes use all three.
    CHECK(world.nodes.world.now() - began > seconds(made.kind == "striped" ? 9 : 29));
    CHECK(world.nodes.world.now() - began < seconds(33));
  };

  std::unique_ptr<virtuallog::Appender> appender = log->NewAppender();
  Instant began = world.nodes.world.now();
  size_t acked = 0;
  for (size_t i = 0; i < kRecords; ++i) {
    appender->Append(std::string(1000, 'x'),
                     [&acked](const StatusOr<Lsn>& at) { acked += at.ok(); });
  }
  world.nodes.RunFor(seconds(2));
  CHECK(bulk->Run(log->CheckTail()).ok());
  CHECK(world.nodes.world.now() - began < seconds(3));  // it has not waited behind the records
  REQUIRE(world.nodes.RunUntil([&] { return acked == kRecords; }));
  took_about_30_s(began);
  CHECK((*bulk->Run(log->ReadChain()))->segments().size() == 1);

  std::unique_ptr<virtuallog::Reader> reader = log->NewReader(Lsn(0));
  began = world.nodes.world.now();
  while (reader->position() < Lsn(kRecords)) REQUIRE(bulk->Run(reader->Next()).ok());
  took_about_30_s(began);
}

TEST_CASE("Limits: throttled writers leave the shared budget to others") {
  AccessWorld world(1, 1);
  world.nodes.Crash(1);
  world.nodes.SetSetting("limits-in-flight", "32MiB");
  world.nodes.SetSetting("limits-client-in-flight", "8MiB");
  world.nodes.Start(1);
  REQUIRE(world.nodes.AwaitJoined());
  auto ann = world.Operator("ann");
  std::vector<std::unique_ptr<Person>> writers;
  std::vector<std::unique_ptr<virtuallog::Appender>> appenders;
  auto append = [&](const std::string& name, int* acked) {
    Person& writer = *writers.emplace_back(world.Client(name));
    virtuallog::SharedLog* log = writer.Run(writer.cluster->OpenOrCreateLog(name)).value();
    for (int i = 0; i < 10; ++i) {
      appenders.emplace_back(log->NewAppender())
          ->Append(std::string(1'000'000, 'x'),
                   [acked](const StatusOr<Lsn>& at) { *acked += at.ok(); });
    }
  };
  int throttled = 0;
  for (const std::string name : {"a", "b", "c", "d"}) {
    AccessChange change;
    change.rates = {{"client/" + name, 10'000, 0}};
    REQUIRE(world.Change(*ann, std::move(change)).ok());
    append(name, &throttled);
  }
  int unlimited = 0;
  append("other", &unlimited);
  world.nodes.RunFor(seconds(3));
  CHECK(unlimited == 10);
  CHECK(throttled <= 4);
  for (const auto& each : writers) each->env->Crash();
}

TEST_CASE("Limits: a client keeps its lease while its other appends wait for its rate") {
  AccessWorld world(1, 1);
  // With little memory, the node stops reading the client's connections.
  const bool little_memory = GENERATE(false, true);
  const int megabytes = GENERATE(2, 30);
  const size_t state_bytes = GENERATE(0, 4000);  // as a consumer's outputs add
  CAPTURE(little_memory, megabytes, state_bytes);
  world.nodes.Crash(1);
  if (little_memory) {
    world.nodes.SetSetting("limits-in-flight", "32MiB");
    world.nodes.SetSetting("limits-client-in-flight", "8MiB");
  }
  world.nodes.Start(1);
  REQUIRE(world.nodes.AwaitJoined());
  AccessChange change;
  change.rates = {{"client/bulk", 200'000, 0}};
  REQUIRE(world.Change(*world.Operator("ann"), std::move(change)).ok());
  auto bulk = world.Client("bulk");
  const auto lease = *bulk->Run(consume::Lease::Open(*bulk->cluster, "job", seconds(2)));
  REQUIRE(bulk->Run(lease->Acquire()).ok());
  lease->state().last_error = std::string(state_bytes, 'x');
  std::vector<std::unique_ptr<virtuallog::Appender>> appenders;
  for (int log = 0; log < 10; ++log) {
    appenders.push_back(
        (*bulk->Run(bulk->cluster->OpenOrCreateLog(std::to_string(log))))->NewAppender());
  }
  const Instant began = world.nodes.world.now();
  int waiting = 0;
  for (; waiting < 100 * megabytes; ++waiting) {
    appenders[waiting % 10]->Append(std::string(10'000, 'x'),
                                    [&waiting](const StatusOr<Lsn>& at) { waiting -= at.ok(); });
  }
  world.nodes.world.RunUntil([&] { return waiting == 0 || !lease->held(); }, began + seconds(200));
  CHECK(lease->held());
  CHECK(waiting == 0);
  CHECK(world.nodes.world.now() - began > seconds(4 * megabytes));
  bulk->env->Crash();
}

TEST_CASE("Limits: records that imitate a lease's keep to the rate") {
  AccessWorld world(1, 1);
  AccessChange change;
  change.rates = {{"client/greedy", 10'000, 0}};
  REQUIRE(world.Change(*world.Operator("ann"), std::move(change)).ok());
  auto greedy = world.Client("greedy");
  const auto appender = (*greedy->Run(greedy->cluster->OpenOrCreateLog("a")))->NewAppender();
  const std::string record = virtuallog::EncodeState({}) + std::string(900, 'x');
  const Instant began = world.nodes.world.now();
  for (int i = 0; i < 100; ++i) REQUIRE(greedy->Run(appender->Append(record)).ok());
  CHECK(world.nodes.world.now() - began > seconds(10));
  greedy->env->Crash();
}

TEST_CASE("Limits: one name has so many connections to a node, whatever they call themselves") {
  AccessWorld world(1);
  env::SimDiskImage image(world.nodes.world);
  world.nodes.fabric.SetCertificate("many", CertificateOf(env::PeerKind::kClient, "many"));
  env::SimEnv env(world.nodes.world, image, "many", &world.nodes.fabric);
  std::vector<std::shared_ptr<rpc::Channel>> channels;
  size_t refused = 0;
  for (int i = 0; i < 260; ++i) {
    rpc::Identity identity;
    identity.instance = env.RandomId();
    identity.process = absl::StrCat("process", i);
    rpc::ChannelOptions options;
    options.address = NodeWorld::AddressOf(1);
    channels.push_back(rpc::NewChannel(env, std::move(identity), std::move(options), nullptr));
    rpc::Call call(server::kMembersMethod, "", rpc::Payload(), env.scheduler().Now() + seconds(2));
    auto reply = RunTask(world.nodes.world, env, channels.back()->Run(std::move(call)));
    REQUIRE(reply.has_value());
    refused += reply->ok() ? 0 : 1;
  }
  CHECK(refused == 4);
  auto other = world.Client("other");
  CHECK(other->Run(other->cluster->Logs()).ok());
  channels.clear();
  env.Crash();
}

TEST_CASE("Limits: to come back on other connections pays no debt") {
  AccessWorld world(1);
  auto ann = world.Operator("ann");
  AccessChange change;
  change.rates = {{"client/greedy", 10'000, 0}};
  REQUIRE(world.Change(*ann, std::move(change)).ok());
  Instant began = world.nodes.world.now();
  for (int life = 0; life < 10; ++life) {
    TimeToAppend(*world.Client("greedy"), 1);
    world.nodes.RunFor(std::chrono::milliseconds(100));
  }
  CHECK(world.nodes.world.now() - began > seconds(8));
}

}  // namespace
}  // namespace vlog::testing::access_limits_test

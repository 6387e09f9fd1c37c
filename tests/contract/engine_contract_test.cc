// The drivers against real servers, which tests/integration/engines_test.py starts and disturbs.
// $ENGINE is "etcd" or "zookeeper", and $MEMBERS lists the addresses.
#include <cstdlib>
#include <iostream>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "engine/etcd/etcd_engine.h"
#include "engine/zookeeper/zookeeper_engine.h"
#include "scenario/engine_world.h"

namespace vlog::testing::engine_contract_test {
namespace {

std::string Variable(const char* name) {
  const char* value = std::getenv(name);
  return value == nullptr ? "" : value;
}

std::string NewPrefix(ContractWorld& world) {
  return absl::StrCat("/test/", world.env().RandomId());
}

std::unique_ptr<engine::Engine> Connect(env::Env& env, const std::string& prefix,
                                        Duration timeout = std::chrono::seconds(20),
                                        const std::string& user = "") {
  engine::Location location = {absl::StrSplit(Variable("MEMBERS"), ','), prefix, timeout,
                               Variable("ENGINE")};
  location.user = location.password = user;
  for (const std::string& member : location.members) REQUIRE(member.starts_with("127.0.0.1:"));
  if (Variable("ENGINE") == "etcd") return engine::NewEtcdEngine(env, location);
  return engine::NewZooKeeperEngine(env, location);
}

struct Fixture {
  Fixture() : client(std::make_unique<EngineClient>(*world, Connect(world->env(), prefix))) {}
  ~Fixture() {
    world->Kill([this] {
      loglets.clear();
      rival.reset();
      client.reset();
    });
  }
  // Returns when the script has done it.
  static void Ask(const std::string& what) {
    std::cout << "ask " << what << std::endl;
    std::string answer;
    REQUIRE(std::getline(std::cin, answer));
  }
  Status Commit(engine::Transaction transaction) const {
    return *world->Run(client->engine->Commit(std::move(transaction)));
  }
  StatusOr<std::vector<engine::Entry>> Get(std::vector<std::string> keys) const {
    return *world->Run(client->engine->Get(std::move(keys)));
  }

  std::unique_ptr<ContractWorld> world = NewRealContractWorld();
  std::string prefix = NewPrefix(*world);
  std::unique_ptr<EngineClient> client;
  std::unique_ptr<EngineClient> rival;
  std::vector<std::shared_ptr<loglets::Loglet>> loglets;
};

TEST_CASE("contracts") {
  std::string prefix;
  auto connect = [&](env::Env& env) { return Connect(env, prefix); };
  RunEngineSuites(Variable("ENGINE"), connect, [&] {
    std::unique_ptr<ContractWorld> world = NewRealContractWorld();
    prefix = NewPrefix(*world);
    return world;
  });
}

TEST_CASE_METHOD(Fixture, "transactions") {
  std::string large(900 << 10, 'x');
  REQUIRE(Commit({{{"a/absent", 0}}, {{"a/b/one", 0, large}, {"a/b/two", 0, ""}}}).ok());
  CHECK(absl::IsAborted(Commit({{{"a/b/one", 0}}, {{"a/b/two", 1, "x"}}})));
  CHECK(absl::IsAborted(Commit({{{"a/absent", 1}}, {{"a/b/two", 1, "x"}}})));
  CHECK(absl::IsAborted(Commit({{}, {{"a/b/two", 1, "x"}, {"a/b/one", 2, "x"}}})));
  CHECK(absl::IsInvalidArgument(Commit({{}, {{"a/b/one", 1, large}, {"a/b/two", 1, large}}})));
  auto read = Get({"a/b/one", "a/absent", "a/b/two"});
  REQUIRE(read.ok());
  CHECK((read->at(0).version == 1 && read->at(0).value == large));
  CHECK(read->at(1).version == 0);
  CHECK((read->at(2).version == 1 && read->at(2).value.empty()));
  CHECK(**world->Run(client->engine->List("a/b/")) == std::vector<std::string>{"one", "two"});
  REQUIRE(world->Run(client->engine->Delete({"a/b/one", "a/b/none", "a/b/two"}))->ok());
  CHECK((*world->Run(client->engine->List("a/b/")))->empty());
}

TEST_CASE_METHOD(Fixture, "watches") {
  int hints = 0;
  std::shared_ptr<void> watch = client->engine->Watch("a/key", [&hints] { ++hints; });
  for (uint64_t version = 0; version < 3; ++version) {
    // A watch alone does not keep the loop running.
    auto waiting = StartTask(world->env(), world->env().scheduler().Sleep(std::chrono::minutes(5)));
    REQUIRE(world->RunUntil([&] { return hints > 0; }));
    hints = 0;
    REQUIRE(Commit({{}, {{"a/key", version, ""}}}).ok());
  }
}

TEST_CASE_METHOD(Fixture, "stalled replies") {
  for (uint64_t version = 0; version < 3; ++version) {
    REQUIRE(Commit({{}, {{"stalled", version, ""}}}) == absl::OkStatus());
  }
  auto read = Get({"stalled"});
  REQUIRE((read.ok() && read->size() == 1));
  CHECK(read->front().version == 3);
}

// Many clients, because the library's first attempt to connect races with its caller.
TEST_CASE_METHOD(Fixture, "logins") {
  for (uint64_t version = 0; version < 300; ++version) {
    auto user = Connect(world->env(), prefix, std::chrono::seconds(20), "user");
    CAPTURE(version);
    REQUIRE(*world->Run(user->Commit({{}, {{"private", version, ""}}})) == absl::OkStatus());
  }
  CHECK(absl::IsPermissionDenied(Get({"private"}).status()));
}

TEST_CASE_METHOD(Fixture, "no quorum") {
  rival =
      std::exchange(client, std::make_unique<EngineClient>(
                                *world, Connect(world->env(), prefix, std::chrono::seconds(3))));
  Ask("stop followers");
  CHECK(absl::IsUnavailable(Get({"root"}).status()));
  Status written = Commit({{}, {{"key", 0, ""}}});
  CHECK((absl::IsUnknown(written) || absl::IsUnavailable(written)));
  Ask("continue");
  for (int tries = 0; !Get({"root"}).ok(); ++tries) {
    REQUIRE(tries < 100);
    world->Run(world->env().scheduler().Sleep(std::chrono::milliseconds(300)));
  }
}

// Two clients append one batch at a time each, and send it again until it has an offset.
TEST_CASE_METHOD(Fixture, "leader killed") {
  constexpr uint64_t kBatches = 200;
  rival = std::make_unique<EngineClient>(*world, Connect(world->env(), prefix));
  std::string params = **world->Run(client->kind().ProposeParams({}));
  LogletId id = {"log", SegmentIndex(0), ProposalId(1)};
  for (EngineClient* each : {client.get(), rival.get()}) {
    auto opened = *world->Run(each->kind().Open(id, params, std::nullopt));
    REQUIRE(opened.ok());
    loglets.push_back(*opened);
  }
  std::vector<Offset> acked[2];
  std::function<void(size_t)> next = [&](size_t writer) {
    uint64_t seq = acked[writer].size();
    if (seq == kBatches) return;
    BatchBuilder builder{WriterId(writer + 1), SeqNo(seq)};
    builder.Add("record");
    Batch batch = std::move(builder).Finish();
    batch.header.first_in_loglet = seq == 0;
    if (seq > 0) batch.header.prev = SeqNo(seq - 1);
    loglets[writer]->Append(std::move(batch), [&, writer](const StatusOr<Offset>& offset) {
      if (offset.ok()) acked[writer].push_back(*offset);
      next(writer);
    });
  };
  next(0);
  next(1);
  for (size_t count = 1; count <= 2 * kBatches; ++count) {
    // The retries of an election use up the rounds of one RunUntil().
    auto reached = [&] { return acked[0].size() + acked[1].size() >= count; };
    for (int tries = 0; !world->RunUntil(reached); ++tries) REQUIRE(tries < 20);
    if (count == kBatches / 2) Ask("kill leader");
  }
  auto sealed = *world->Run(loglets[0]->Seal(""));
  REQUIRE((sealed.ok() && sealed->tail == Offset(2 * kBatches)));
  for (Offset at; at < sealed->tail;) {
    auto read = *world->Run(loglets[1]->Read(at, sealed->tail, 1 << 20));
    REQUIRE(read.ok());
    for (const loglets::StoredBatch& each : read->batches) {
      const BatchHeader& header = each.batch.header;
      CHECK(acked[header.writer.value() - 1].at(header.first.value()) == each.first);
      at = each.end();
    }
  }
  REQUIRE(world->Run(client->kind().Drop("log", SegmentIndex(0), SegmentIndex(1)))->ok());
  CHECK((*world->Run(client->engine->List("loglets/log/0-1/slots/")))->empty());
}

}  // namespace
}  // namespace vlog::testing::engine_contract_test

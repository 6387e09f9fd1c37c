// The loglet and the metastore on the simulated engine.
#include <map>
#include <set>

#include "absl/strings/str_cat.h"
#include "scenario/engine_world.h"
#include "sim/world/sim_engine.h"
#include "virtuallog/shared_log.h"

namespace vlog::testing::engine_test {
namespace {

using loglets::Loglet;
using std::chrono::milliseconds;
using Answer = Outcome<StatusOr<Offset>>;

const LogletId kId{"log", SegmentIndex(3), ProposalId(9)};

Batch BatchOf(uint64_t writer, uint64_t seq, size_t padding = 0) {
  BatchBuilder builder{WriterId(writer), SeqNo(seq)};
  builder.Add(absl::StrCat(writer, ".", seq, std::string(padding, ' ')));
  Batch batch = std::move(builder).Finish();
  batch.header.first_in_loglet = seq == 0;
  if (seq > 0) batch.header.prev = SeqNo(seq - 1);
  return batch;
}

struct Scene {
  explicit Scene(uint64_t seed) : world(NewSimContractWorld(seed)) {}
  ~Scene() {
    world->Kill([this] {
      kept.clear();
      clients.clear();
    });
  }

  EngineClient& Connect(Duration delay = milliseconds(1)) {
    clients.push_back(std::make_unique<EngineClient>(*world, NewSimEngine(env(), server, delay)));
    return *clients.back();
  }
  // Until the engine answers.
  template <typename Call>
  auto Retry(Call call) {
    for (;;) {
      auto result = world->Run(call());
      REQUIRE(result.has_value());
      Status status = StatusOf(*result);
      if (!absl::IsUnavailable(status) && !absl::IsUnknown(status)) return *std::move(result);
    }
  }
  static Status StatusOf(const Status& status) { return status; }
  template <typename T>
  static Status StatusOf(const StatusOr<T>& result) {
    return result.status();
  }
  Loglet& Open(EngineClient& client) {
    std::string params = **world->Run(client.kind().ProposeParams({}));
    auto opened = Retry([&] { return client.kind().Open(kId, params, std::nullopt); });
    REQUIRE(opened.ok());
    kept.push_back(*opened);
    return **opened;
  }
  static Answer Start(Loglet& loglet, Batch batch) {
    auto answer = std::make_shared<std::optional<StatusOr<Offset>>>();
    loglet.Append(std::move(batch), [answer](StatusOr<Offset> result) { *answer = result; });
    return answer;
  }
  StatusOr<Offset> Wait(const Answer& answer) {
    REQUIRE(world->RunUntil([&] { return answer->has_value(); }));
    return **answer;
  }
  void Pass(Duration time) { world->Run(env().scheduler().Sleep(time)); }
  size_t CountKeys(const std::string& part) const {
    size_t count = 0;
    for (const auto& [key, entry] : server.keys) count += key.find(part) != std::string::npos;
    return count;
  }
  env::Env& env() { return world->env(); }

  std::unique_ptr<ContractWorld> world;
  SimEngineServer server;
  std::vector<std::unique_ptr<EngineClient>> clients;
  std::vector<std::shared_ptr<void>> kept;
};

TEST_CASE("Loglet and metastore contracts: the simulated engine") {
  for (uint64_t seed = 1; seed <= 10; ++seed) {
    CAPTURE(seed);
    SimEngineServer server;
    auto connect = [&](env::Env& env) { return NewSimEngine(env, server); };
    RunEngineSuites("engine", connect, [&] {
      server = {};
      return NewSimContractWorld(seed);
    });
  }
}

TEST_CASE("Engine loglet: concurrent tail checks share their reads") {
  Scene scene(1);
  Loglet& loglet = scene.Open(scene.Connect());
  auto check = [](Loglet* loglet, async::Scheduler* clock, std::set<Instant>* ends) -> Task<void> {
    const StatusOr<loglets::Tail> tail = co_await loglet->CheckTail();
    if (tail.ok()) ends->insert(clock->Now());
  };
  std::set<Instant> ends;
  async::TaskGroup checks(scene.env().scheduler());
  for (int i = 0; i < 100; ++i) checks.Spawn(check(&loglet, &scene.env().scheduler(), &ends));
  scene.Pass(milliseconds(500));
  // Each read of the engine takes a random time.
  CHECK(ends.size() == 2);
}

// Three handles append under faults while a fourth seals or drops the loglet. Afterwards every late
// transaction is applied, and the answers are compared with what is stored.
TEST_CASE("Engine loglet: every answer holds under faults, seals and drops") {
  uint64_t seed = GENERATE(range(1, 201));
  CAPTURE(seed);
  Scene scene(seed);
  Loglet* handles[] = {&scene.Open(scene.Connect()), &scene.Open(scene.Connect()),
                       &scene.Open(scene.Connect(milliseconds(5)))};
  EngineClient& other = scene.Connect();
  Loglet& sealer = scene.Open(other);
  scene.server.fault_percent = 15;
  std::map<std::pair<uint64_t, uint64_t>, Answer> answers;  // by writer and sequence number
  for (uint64_t seq = 0; seq < 12; ++seq) {
    for (uint64_t writer = 1; writer <= 6; ++writer) {
      size_t padding = scene.env().RandomBelow(150) == 0 ? 700'000 : 0;
      answers[{writer, seq}] = Scene::Start(*handles[writer % 3], BatchOf(writer, seq, padding));
    }
    scene.Pass(milliseconds(scene.env().RandomBelow(15)));
  }
  auto sealed = scene.Retry([&] { return sealer.Seal("next"); });
  REQUIRE(sealed.ok());
  std::map<std::pair<uint64_t, uint64_t>, Offset> stored;
  uint64_t faults = std::exchange(scene.server.fault_percent, 0);
  for (Offset at; at < sealed->tail;) {
    auto read = scene.Retry([&] { return sealer.Read(at, sealed->tail, 1 << 20); });
    REQUIRE(read.ok());
    for (const loglets::StoredBatch& each : read->batches) {
      const BatchHeader& header = each.batch.header;
      REQUIRE(each.first == std::exchange(at, each.end()));
      REQUIRE(stored.emplace(std::pair(header.writer.value(), header.first.value()), each.first)
                  .second);
    }
  }
  scene.server.fault_percent = faults;
  bool drops = seed % 2 == 0;
  auto drop = [&] { return other.kind().Drop("log", SegmentIndex(0), SegmentIndex(4)); };
  if (drops) REQUIRE(scene.Retry(drop).ok());
  for (const auto& [name, answer] : answers) {
    StatusOr<Offset> result = scene.Wait(answer);
    CAPTURE(name.first, name.second, result.status());
    if (result.ok()) REQUIRE((stored.contains(name) && stored[name] == *result));
    if (!result.ok() && !absl::IsUnknown(result.status())) REQUIRE_FALSE(stored.contains(name));
  }
  for (const engine::Transaction& late : scene.server.late) (void)scene.server.Apply(late);
  if (drops) CHECK(scene.CountKeys("log/") == 0);
  if (!drops) CHECK(scene.Retry([&] { return sealer.CheckTail(); })->offset == sealed->tail);
}

TEST_CASE("Engine loglet: a creation that races with a drop does not bring the loglet back") {
  Scene scene(GENERATE(range(1, 41)));
  EngineClient& dropper = scene.Connect();
  Answer answer = Scene::Start(scene.Open(scene.Connect(milliseconds(30))), BatchOf(1, 0));
  scene.Pass(milliseconds(scene.env().RandomBelow(60)));
  REQUIRE(scene.world->Run(dropper.kind().Drop("log", SegmentIndex(3), SegmentIndex(4)))->ok());
  (void)scene.Wait(answer);
  CHECK(scene.CountKeys("log/") == 0);
}

TEST_CASE("Engine loglet: without a quorum nothing that was sent is called not stored") {
  Scene scene(1);
  Loglet& loglet = scene.Open(scene.Connect());
  REQUIRE(scene.Wait(Scene::Start(loglet, BatchOf(1, 0))).ok());
  scene.server.has_quorum = false;
  Answer sent[] = {Scene::Start(loglet, BatchOf(1, 1)), Scene::Start(loglet, BatchOf(1, 2))};
  scene.Pass(milliseconds(100));
  Answer waiting = Scene::Start(loglet, BatchOf(1, 3));
  for (const Answer& each : sent) CHECK(absl::IsUnknown(scene.Wait(each).status()));
  CHECK(absl::IsUnavailable(scene.Wait(waiting).status()));
  scene.server.late.clear();
  scene.server.has_quorum = true;
  // Alone it would be out of order, but the first attempt could still win.
  CHECK(scene.Wait(Scene::Start(loglet, BatchOf(1, 2))).value_or(kMaxOffset) == Offset(2));
}

TEST_CASE("Engine loglet: a distant writer is not starved") {
  Scene scene(GENERATE(range(1, 4)));
  Loglet* handles[] = {&scene.Open(scene.Connect()), &scene.Open(scene.Connect(milliseconds(40)))};
  uint64_t acked[] = {0, 0};
  std::function<void(size_t)> next = [&](size_t i) {
    handles[i]->Append(BatchOf(i + 1, acked[i]), [&, i](const StatusOr<Offset>& result) {
      REQUIRE(result.ok());
      ++acked[i];
      next(i);
    });
  };
  next(0);
  next(1);
  scene.Pass(std::chrono::seconds(10));
  CHECK(acked[0] > 1000);
  CHECK(acked[1] > 10);
}

TEST_CASE("Engine loglet: on ZooKeeper the overhead of a znode counts towards a full segment") {
  Scene scene(1);
  scene.server.location.kind = "zookeeper";
  scene.server.location.max_segment_bytes = 60'000;
  Loglet& loglet = scene.Open(scene.Connect());
  uint64_t stored = 0;
  while (scene.Wait(Scene::Start(loglet, BatchOf(1, stored, 50))).ok()) ++stored;
  CHECK((stored > 90 && stored <= 101));
  REQUIRE(scene.world->Run(loglet.Trim(Offset(10)))->ok());
  CHECK(scene.Wait(Scene::Start(loglet, BatchOf(1, stored, 50))).ok());
}

TEST_CASE("Engine loglet: a full segment refuses appends until a trim deletes slots and parts") {
  Scene scene(1);
  scene.server.location.max_segment_bytes = 2'000'000;
  Loglet& loglet = scene.Open(scene.Connect());
  for (uint64_t seq = 0; seq < 3; ++seq) {
    REQUIRE(scene.Wait(Scene::Start(loglet, BatchOf(1, seq, 600'000))).ok());
  }
  CHECK(
      absl::IsResourceExhausted(scene.Wait(Scene::Start(loglet, BatchOf(1, 3, 600'000))).status()));
  CHECK(scene.CountKeys("/parts/") == 6);
  Loglet& trimmer = scene.Open(scene.Connect());
  REQUIRE(scene.world->Run(trimmer.Trim(Offset(2)))->ok());
  CHECK(scene.CountKeys("/slots/") == 1);
  CHECK(scene.CountKeys("/parts/") == 2);
  CHECK(scene.Wait(Scene::Start(loglet, BatchOf(1, 3, 600'000))).ok());
}

TEST_CASE("Engine: a wrong prefix, a lost key and a restored snapshot are errors") {
  Scene scene(1);
  auto driver = NewSimEngine(scene.env(), scene.server);
  CHECK(absl::IsNotFound(scene.world->Run(engine::ReadRoot(driver.get()))->status()));
  EngineClient& client = scene.Connect();
  CHECK(absl::IsAlreadyExists(
      scene.world->Run(engine::Initialize(driver.get(), &scene.env()))->status()));
  Loglet& loglet = scene.Open(client);
  REQUIRE(scene.Wait(Scene::Start(loglet, BatchOf(1, 0))).ok());
  REQUIRE(scene.world->Run(client.metastore.Write("log", "one", Version(0)))->ok());
  auto snapshot = scene.server.keys;
  REQUIRE(scene.Wait(Scene::Start(loglet, BatchOf(1, 1))).ok());
  REQUIRE(scene.world->Run(client.metastore.Write("log", "two", Version(1)))->ok());
  REQUIRE(scene.server.keys.erase("loglets/log/3-9/slots/0") == 1);
  CHECK(absl::IsDataLoss(scene.world->Run(loglet.Read(Offset(0), Offset(2), 100))->status()));

  SECTION("restored") { scene.server.keys = snapshot; }
  SECTION("initialized again") {
    scene.server.keys.clear();
    scene.Connect();
  }
  uint64_t commits = scene.server.commits;
  CHECK(absl::IsDataLoss(scene.Wait(Scene::Start(loglet, BatchOf(1, 2))).status()));
  CHECK(absl::IsDataLoss(scene.world->Run(client.metastore.Read("log"))->status()));
  CHECK(
      absl::IsDataLoss(scene.world->Run(client.metastore.Write("new", "", Version(0)))->status()));
  CHECK(scene.server.commits == commits);
}

TEST_CASE("Engine loglet: a restore is noticed even after another writer has caught up") {
  Scene scene(1);
  Loglet& loglet = scene.Open(scene.Connect());
  REQUIRE(scene.Wait(Scene::Start(loglet, BatchOf(1, 0))).ok());
  auto snapshot = scene.server.keys;
  REQUIRE(scene.Wait(Scene::Start(loglet, BatchOf(1, 1))).ok());
  scene.server.keys = snapshot;
  Loglet& newcomer = scene.Open(scene.Connect());
  for (uint64_t seq = 0, count = GENERATE(1, 3); seq < count; ++seq) {
    REQUIRE(scene.Wait(Scene::Start(newcomer, BatchOf(2, seq))).ok());
  }
  CHECK(absl::IsDataLoss(scene.Wait(Scene::Start(loglet, BatchOf(1, 2))).status()));
}

TEST_CASE("Engine: URLs") {
  auto url = engine::ParseUrl("etcds://a:2379,[::1]:2380/apps/vlog/");
  REQUIRE(url.ok());
  CHECK(url->members == std::vector<std::string>{"a:2379", "[::1]:2380"});
  CHECK((url->prefix == "/apps/vlog" && url->tls && url->kind == "etcd"));
  CHECK(engine::ParseUrl("zk://a:2181/vlog")->kind == "zookeeper");
  for (const char* bad :
       {"", "a:2379/x", "http://a:2379/x", "etcd://a:2379", "etcd://a:2379/", "etcd://a/x",
        "etcd:///x", "etcd://a:1,/x", "etcd://a:1//x", "zk://a:1/../x", "etcd://a:1,etcd://b:1/x",
        "zks://a:1/x", "etcd://me:secret@a:1/x"}) {
    Status parsed = engine::ParseUrl(bad).status();
    CAPTURE(bad, parsed);
    CHECK(absl::IsInvalidArgument(parsed));
    CHECK(Message(parsed).find("secret") == std::string::npos);
  }
}

TEST_CASE("Engine: a log keeps each record once and in order across swaps, under faults") {
  uint64_t seed = GENERATE(range(1, 41));
  CAPTURE(seed);
  Scene scene(seed);
  std::vector<virtuallog::SharedLog*> logs;
  std::vector<std::shared_ptr<virtuallog::Appender>> appenders;
  virtuallog::OpenOptions options;
  options.create_with_kind = "etcd";
  for (int i = 0; i < 3; ++i) {
    EngineClient& client = scene.Connect();
    auto opened = *scene.world->Run(
        virtuallog::SharedLog::Open(scene.env(), client.metastore, client.factory, "log", options));
    REQUIRE(opened.ok());
    logs.push_back(opened->get());
    appenders.push_back(logs.back()->NewAppender());
    scene.kept.push_back(std::shared_ptr(*std::move(opened)));
  }
  scene.server.fault_percent = 5;
  std::map<std::string, Outcome<StatusOr<Lsn>>> answers;
  std::vector<Outcome<Status>> swaps;
  for (int i = 0; i < 300; ++i) {
    std::string record = absl::StrCat(i % 3, ".", 1000 + i);
    answers[record] = StartTask(scene.env(), appenders[i % 3]->Append(record));
    if (i % 40 == 20) swaps.push_back(StartTask(scene.env(), logs[i % 3]->Reconfigure("etcd", "")));
    scene.Pass(milliseconds(scene.env().RandomBelow(4)));
  }
  for (auto& each : swaps) REQUIRE(scene.world->RunUntil([&] { return each->has_value(); }));
  for (auto& each : answers)
    REQUIRE(scene.world->RunUntil([&] { return each.second->has_value(); }));
  scene.server.fault_percent = 0;
  std::vector<std::string> records;
  auto reader = logs[0]->NewReader(Lsn());
  Lsn tail = *scene.Retry([&] { return logs[0]->CheckTail(); });
  while (reader->position() < tail) {
    auto item = scene.Retry([&] { return reader->Next(); });
    REQUIRE((item.ok() && !item->gap));
    for (const virtuallog::RecordRun& run : item->runs) {
      run.ForEach([&](Lsn, std::string_view record) { records.emplace_back(record); });
    }
  }
  REQUIRE(records.size() == answers.size());
  std::map<char, Lsn> last;
  for (const auto& [record, answer] : answers) {
    INFO((*answer)->status());
    REQUIRE((*answer)->ok());
    CHECK(records.at((**answer)->value()) == record);
    CHECK(std::exchange(last[record[0]], ***answer) <= ***answer);
  }
  CHECK(logs[0]->known_chain()->last().index > SegmentIndex(0));
  for (auto& appender : appenders) scene.kept.insert(scene.kept.begin(), std::move(appender));
}

}  // namespace
}  // namespace vlog::testing::engine_test

// Whole nodes and clients beside the simulated engine: attach, swaps and detach.
#include <catch2/catch.hpp>
#include <map>

#include "client/cluster_view.h"
#include "client/engine_admin.h"
#include "client/operations.h"
#include "consume/lease.h"
#include "metastore/engine/engine_metastore.h"
#include "scenario/operator_world.h"
#include "sim/world/sim_engine.h"

namespace vlog::testing::attach_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using virtuallog::SharedLog;

constexpr char kUrl[] = "etcd://engine:2379/vlog";

// Appends one record after the other, each after a tail check.
struct Writer {
  explicit Writer(SharedLog* to, std::string prefix) : log(to), name(std::move(prefix)) {}
  static Task<bool> Run(Writer* self, Lsn* acked_end) {
    for (int i = 0; !self->stop; ++i) {
      Lsn least = *acked_end;
      StatusOr<Lsn> tail = co_await self->log->CheckTail();
      self->stale_tails += tail.ok() && *tail < least;
      std::string record = absl::StrCat(self->name, i);
      StatusOr<Lsn> lsn = co_await self->appender->Append(record);
      if (lsn.ok()) *acked_end = std::max(*acked_end, *lsn + 1);
      self->answers.emplace_back(record, lsn);
      (void)co_await self->log->env().scheduler().Sleep(milliseconds(5));
    }
    co_return true;
  }
  SharedLog* log;
  std::string name;
  std::unique_ptr<virtuallog::Appender> appender = log->NewAppender();
  std::vector<std::pair<std::string, StatusOr<Lsn>>> answers;
  int stale_tails = 0;
  bool stop = false;
};

Task<bool> Follow(virtuallog::Reader* reader, env::Env* env, std::vector<std::string>* records) {
  for (;;) {
    StatusOr<virtuallog::ReadItem> item = co_await reader->Next();
    if (!item.ok()) (void)co_await env->scheduler().Sleep(milliseconds(10));
    if (!item.ok()) continue;
    if (item->gap) co_return false;
    for (const virtuallog::RecordRun& run : item->runs) {
      run.ForEach([&](Lsn, std::string_view record) { records->emplace_back(record); });
    }
  }
}

struct Stage {
  explicit Stage(uint64_t seed) : nodes(seed) {
    nodes.SetEngineDriver(driver);
    nodes.SetSetting("engine-url", kUrl);
    Initialize();
  }
  void Initialize() {
    Person& first = NewPerson();
    std::unique_ptr<engine::Engine> engine = NewSimEngine(*first.env, server);
    REQUIRE(first.Run(engine::Initialize(engine.get(), first.env.get())).ok());
  }
  ~Stage() {
    for (const auto& each : people) each->env->Crash();
  }

  Person& NewPerson() {
    return *people.emplace_back(std::make_unique<Person>(nodes, absl::StrCat("c", people.size())));
  }
  Person& OnEngine() {
    Person& person = NewPerson();
    client::ClusterOptions options = *client::ClusterOptions::Of(kUrl);
    options.engine.driver = driver;
    uint64_t faults = std::exchange(server.fault_percent, 0);
    auto found = person.Run(client::Cluster::ConnectOn(person.env, options));
    server.fault_percent = faults;
    REQUIRE(found.ok());
    person.cluster = *std::move(found);
    return person;
  }
  static SharedLog* Open(Person& person, const std::string& name = "log") {
    StatusOr<SharedLog*> log = person.Run(person.cluster->OpenOrCreateLog(name));
    INFO(log.status());
    REQUIRE(log.ok());
    return *log;
  }
  StatusOr<Lsn> Append(Person& person, SharedLog* log) {
    appenders.push_back(log->NewAppender());
    return person.Run(appenders.back()->Append("x", person.env->scheduler().Now() + seconds(30)));
  }
  void StartNodes() {
    nodes.StartAll();
    REQUIRE(nodes.AwaitJoined());
  }
  static Task<Status> Attach(Person* person) {
    std::vector<env::Address> seeds(1, NodeWorld::AddressOf(1));
    StatusOr<ClusterId> attached = co_await client::AttachNodes(person->cluster.get(), seeds);
    co_return attached.status();
  }
  // As an operator would after an error.
  void Insist(Person& person, const std::function<Task<Status>()>& call) {
    for (int tries = 0;; ++tries) {
      Status done = person.Run(call());
      if (done.ok()) return;
      INFO(done);
      REQUIRE(tries < 30);
      nodes.RunFor(milliseconds(100));
    }
  }
  // Cuts the power of all nodes, or of one, somewhere in the call.
  void Interrupt(Person& person, Task<Status> call, Duration within) {
    Outcome<Status> outcome = StartTask(*person.env, std::move(call));
    nodes.RunFor(Duration(person.env->RandomBelow(static_cast<uint64_t>(within.count()))));
    uint64_t victim = person.env->RandomBelow(4);
    for (uint64_t node = 1; node <= 3; ++node) {
      if (victim != 0 && victim != node) continue;
      nodes.Crash(node);
      nodes.Start(node);
    }
    REQUIRE(nodes.AwaitJoined());
    REQUIRE(nodes.RunUntil([&] { return outcome->has_value(); }));
  }

  SimEngineServer server;
  engine::Driver driver = [this](env::Env& env, const std::string&, const std::string&) {
    return StatusOr<std::shared_ptr<engine::Engine>>(NewSimEngine(env, server));
  };
  NodeWorld nodes;
  std::vector<std::unique_ptr<Person>> people;
  std::vector<std::unique_ptr<virtuallog::Appender>> appenders;
  std::vector<std::unique_ptr<Writer>> writers;
  std::unique_ptr<virtuallog::Reader> reader;
};

void CheckHistory(const Stage& stage, const std::vector<std::string>& records) {
  std::map<std::string, size_t> stored;
  for (const std::string& record : records) REQUIRE(stored.emplace(record, stored.size()).second);
  for (const auto& writer : stage.writers) {
    CHECK(writer->stale_tails == 0);
    for (const auto& [record, lsn] : writer->answers) {
      CAPTURE(record, lsn.status());
      REQUIRE(lsn.ok());
      REQUIRE(records.at(lsn->value()) == record);
    }
  }
}

TEST_CASE("Attach: clients follow a log from the engine to nodes, through faults and crashes") {
  uint64_t seed = GENERATE(range(1, 41));
  CAPTURE(seed);
  Lsn acked_end;
  std::vector<std::string> records;
  Stage stage(seed);
  Person& admin = stage.OnEngine();
  SharedLog* log = Stage::Open(admin);
  std::vector<Outcome<bool>> writing;
  for (const char* name : {"a", "b"}) {
    Person& person = stage.OnEngine();
    stage.writers.push_back(std::make_unique<Writer>(Stage::Open(person), name));
    writing.push_back(StartTask(*person.env, Writer::Run(stage.writers.back().get(), &acked_end)));
  }
  Person& reading = stage.OnEngine();
  stage.reader = Stage::Open(reading)->NewReader(Lsn());
  (void)StartTask(*reading.env, Follow(stage.reader.get(), reading.env.get(), &records));
  Person& idle = stage.OnEngine();
  SharedLog* idle_log = Stage::Open(idle);
  auto advance = [&] {
    Lsn wanted = acked_end + 5;
    REQUIRE(stage.nodes.RunUntil([&] { return acked_end >= wanted; }));
  };
  stage.server.fault_percent = 2;
  stage.StartNodes();
  stage.Interrupt(admin, Stage::Attach(&admin), milliseconds(30));
  stage.Insist(admin, [&] { return Stage::Attach(&admin); });
  for (const char* kind :
       {"etcd", "sequencer", "etcd", "raft", "etcd", "paxos", "etcd", "sequencer"}) {
    advance();
    if (admin.env->RandomBelow(8) == 0)
      stage.Interrupt(admin, log->Reconfigure(kind, ""), milliseconds(20));
    stage.Insist(admin, [&] { return log->Reconfigure(kind, ""); });
    REQUIRE(stage.nodes.RunUntil(
        [&] { return stage.writers[0]->log->known_chain()->last().made.kind == kind; }));
  }
  advance();
  // A client that has missed the notification finds the nodes only at its next look at the engine.
  REQUIRE(stage.nodes.RunUntil([&] { return !idle.cluster->members().nodes.empty(); }));
  stage.server.fault_percent = 0;
  CHECK(absl::IsFailedPrecondition(admin.Run(client::DetachEngine(admin.cluster.get()))));
  Lsn native = acked_end;
  REQUIRE(stage.nodes.RunUntil([&] { return records.size() >= native.value(); }));
  REQUIRE(admin.Run(log->Trim(native)).ok());
  stage.server.fault_percent = 2;
  (void)StartTask(*idle.env, idle_log->Reconfigure("raft", "races with the detach"));
  stage.Interrupt(admin, client::DetachEngine(admin.cluster.get()), milliseconds(60));
  stage.Insist(admin, [&] { return client::DetachEngine(admin.cluster.get()); });
  stage.server.has_quorum = false;
  for (uint64_t node = 1; node <= 3; ++node) {
    stage.nodes.Crash(node);
    advance();
    stage.nodes.Start(node);
    REQUIRE(stage.nodes.AwaitJoined());
    advance();
  }
  for (const auto& writer : stage.writers) writer->stop = true;
  REQUIRE(stage.nodes.RunUntil([&] {
    return writing[0]->has_value() && writing[1]->has_value() &&
           records.size() >= acked_end.value();
  }));
  CheckHistory(stage, records);
  stage.nodes.RunFor(std::chrono::seconds(6));  // the idle client may have missed its notification
  CHECK(stage.Append(idle, idle_log).value_or(Lsn()) == acked_end);
  CHECK(Stage::Open(idle, "new")->known_chain()->last().made.kind == "sequencer");
  CHECK(admin.Run(log->Trim(acked_end)).value_or(Lsn()) == acked_end);
  CHECK_FALSE(admin.Run(log->Reconfigure("etcd", "")).ok());
}

struct Attached : Stage {
  Attached() : Stage(1) {
    StartNodes();
    REQUIRE(admin.Run(Attach(&admin)).ok());
    REQUIRE(Append(admin, log).ok());
  }
  void StopNodes() {
    for (uint64_t node = 1; node <= 3; ++node) REQUIRE(nodes.Stop(node).ok());
  }
  Person& admin = OnEngine();
  SharedLog* log = Open(admin);
};

TEST_CASE("Attach: a cluster with logs, and a node without the engine, are refused") {
  Stage stage(1);
  bool has_logs = GENERATE(false, true);
  stage.nodes.Start(1);
  stage.nodes.Start(2);
  if (!has_logs) stage.nodes.SetSetting("engine-url", "");
  stage.nodes.Start(3);
  REQUIRE(stage.nodes.AwaitJoined());
  Person& direct = stage.NewPerson();
  direct.Connect(1);
  if (has_logs) Stage::Open(direct, "own");
  Person& admin = stage.OnEngine();
  Status attached = admin.Run(Stage::Attach(&admin));
  CHECK(absl::IsFailedPrecondition(attached));
  CHECK_THAT(Message(attached), Catch::Contains(has_logs ? "logs of its own" : "node 3"));
  CHECK(stage.server.keys.at("root").version == 1);
  CHECK(stage.Append(direct, Stage::Open(direct, "other")).ok());
}

TEST_CASE("Attach: a client of the nodes never creates a second log of the same name") {
  Stage stage(1);
  stage.StartNodes();
  Person& direct = stage.NewPerson();
  direct.Connect(1);
  CHECK(direct.Run(direct.cluster->Logs())->empty());
  Person& admin = stage.OnEngine();
  SharedLog* log = Stage::Open(admin);
  REQUIRE(stage.Append(admin, log).ok());
  REQUIRE(admin.Run(Stage::Attach(&admin)).ok());
  SharedLog* same = Stage::Open(direct);
  CHECK_THAT(Message(stage.Append(direct, same).status()), Catch::Contains("engine's URL"));
  REQUIRE(direct.Run(same->Reconfigure("raft", "")).ok());
  CHECK(stage.Append(direct, same).value_or(Lsn()) == Lsn(1));
  Stage::Open(direct, "second");
  CHECK(*admin.Run(admin.cluster->Logs()) == std::vector<std::string>{"log", "second"});
  CHECK(direct.Run(client::Drain(*direct.cluster, NodeId(3), [](const std::string&) {})).ok());
}

TEST_CASE("Attach: between its two writes the nodes create no log, and it can be finished") {
  Stage stage(1);
  stage.StartNodes();
  Person& admin = stage.OnEngine();
  stage.server.quota_exceeded = true;  // so that only the nodes' write succeeds
  REQUIRE_FALSE(admin.Run(Stage::Attach(&admin)).ok());
  stage.server.quota_exceeded = false;
  REQUIRE(stage.Append(admin, Stage::Open(admin)).ok());
  Person& direct = stage.NewPerson();
  direct.Connect(1);
  CHECK_THAT(Message(direct.Run(direct.cluster->OpenOrCreateLog("log")).status()),
             Catch::Contains("'vlog engine attach' again"));
  REQUIRE(admin.Run(Stage::Attach(&admin)).ok());
  CHECK(Stage::Open(direct)->known_chain()->last().made.kind == "etcd");
}

TEST_CASE_METHOD(Attached, "Attach: logs work after a power loss at each step of a detach") {
  std::string step = GENERATE("root", "moved/log", "moved/other");
  Duration later = GENERATE(milliseconds(0), milliseconds(2), milliseconds(5));
  SharedLog* other = Open(admin, "other");
  for (SharedLog* each : {log, other}) REQUIRE(admin.Run(each->Reconfigure("sequencer", "")).ok());
  REQUIRE(admin.Run(log->Trim(Lsn(1))).ok());
  auto version = [&] { return server.keys.contains(step) ? server.keys[step].version : 0; };
  uint64_t before = version();
  Person& gone = OnEngine();
  (void)StartTask(*gone.env, client::DetachEngine(gone.cluster.get()));
  REQUIRE(nodes.RunUntil([&] { return version() > before; }));
  nodes.RunFor(later);
  gone.env->Crash();
  for (uint64_t node = 1; node <= 3; ++node) nodes.Crash(node);
  StartNodes();
  CHECK(Append(admin, log).value_or(Lsn()) == Lsn(1));
  CHECK(Append(admin, other).ok());
  CHECK(Append(admin, Open(admin, "new")).ok());
  Insist(admin, [&] { return client::DetachEngine(admin.cluster.get()); });
  server.has_quorum = false;
  CHECK(*admin.Run(admin.cluster->Logs()) == std::vector<std::string>{"log", "new", "other"});
  CHECK(admin.Run(log->Reconfigure("raft", "")).ok());
  CHECK(Append(admin, log).value_or(Lsn()) == Lsn(2));
}

TEST_CASE_METHOD(Attached, "Attach: a detach that was held up does not undo a later attach") {
  REQUIRE(admin.Run(log->Reconfigure("sequencer", "")).ok());
  REQUIRE(admin.Run(log->Trim(Lsn(1))).ok());
  const engine::Transaction* closing = nullptr;
  server.holds = [&](const engine::Transaction& each) {
    if (closing == nullptr && !each.puts.empty() && each.puts[0].key == engine::kRootKey)
      closing = &each;
    return closing == &each;
  };
  Person& other = OnEngine();
  const Outcome<Status> detached = StartTask(*other.env, client::DetachEngine(other.cluster.get()));
  REQUIRE(nodes.RunUntil([&] { return closing != nullptr; }));
  REQUIRE(admin.Run(Attach(&admin)).ok());
  server.holds = nullptr;
  REQUIRE(nodes.RunUntil([&] { return detached->has_value(); }));
  CHECK(absl::IsAborted(**detached));
  Open(admin, "new");
  CHECK(server.keys.contains("chains/new"));
}

TEST_CASE_METHOD(Attached, "Attach: a client's first call can be a deletion") {
  REQUIRE(admin.Run(log->Reconfigure("raft", "")).ok());
  Person& direct = NewPerson();
  direct.Connect(1);
  CHECK(direct.Run(direct.cluster->DeleteLog("log")).ok());
  CHECK(admin.Run(admin.cluster->Logs())->empty());
}

TEST_CASE("Attach: running nodes can attach to a prefix that was detached and initialized again") {
  Stage stage(1);
  stage.StartNodes();
  Person& first = stage.OnEngine();
  REQUIRE(first.Run(Stage::Attach(&first)).ok());
  REQUIRE(first.Run(client::DetachEngine(first.cluster.get())).ok());
  stage.server.keys.clear();
  stage.Initialize();
  Person& second = stage.OnEngine();
  REQUIRE(second.Run(Stage::Attach(&second)).ok());
  for (const char* name : {"a", "b", "c", "d", "e", "f"}) {
    Person& direct = stage.NewPerson();
    direct.Connect(1);
    Stage::Open(direct, name);
    CHECK(stage.server.keys.contains(std::string("chains/") + name));
  }
}

TEST_CASE_METHOD(Attached, "Attach: a log on the engine needs no node") {
  StopNodes();
  CHECK_FALSE(admin.Run(log->Reconfigure("sequencer", "")).ok());
  Person& later = OnEngine();
  SharedLog* same = Open(later);
  CHECK(later.Run(same->Reconfigure("etcd", "")).ok());
  CHECK(Append(admin, log).value_or(Lsn()) == Lsn(1));
  CHECK(admin.Run(log->Trim(Lsn(2))).value_or(Lsn()) == Lsn(2));
}

TEST_CASE("Attach: a client that cannot reach the nodes does not undo a swap") {
  Stage stage(GENERATE(range(1, 6)));
  Person& admin = stage.OnEngine();
  SharedLog* log = Stage::Open(admin);
  stage.StartNodes();
  REQUIRE(admin.Run(Stage::Attach(&admin)).ok());
  REQUIRE(stage.Append(admin, log).ok());
  // The nodes stop between the seal and the write of the chain.
  (void)StartTask(*admin.env, log->Reconfigure("sequencer", ""));
  auto is_sealed = [](const auto& key) {
    return key.first.ends_with("/seal") && key.second.version > 1;
  };
  REQUIRE(stage.nodes.RunUntil([&] { return std::ranges::any_of(stage.server.keys, is_sealed); }));
  for (uint64_t node = 1; node <= 3; ++node) stage.nodes.Crash(node);
  Person& writer = stage.OnEngine();
  SharedLog* same = Stage::Open(writer);
  stage.appenders.push_back(same->NewAppender());
  auto appended = StartTask(*writer.env, stage.appenders.back()->Append("x"));
  stage.nodes.RunFor(seconds(5));
  CHECK_FALSE(appended->has_value());
  // Once the plan has expired, the log goes on where it was.
  REQUIRE(stage.nodes.RunUntil([&] { return appended->has_value(); }));
  CHECK((*appended)->value_or(Lsn()) == Lsn(1));
  CHECK(same->known_chain()->last().made.kind == "etcd");
}

TEST_CASE_METHOD(Attached,
                 "Attach: without the engine appends on nodes go on, and failover waits") {
  REQUIRE(admin.Run(log->Reconfigure("sequencer", "")).ok());
  server.has_quorum = false;
  CHECK(Append(admin, log).ok());
  for (uint64_t node = 1; node <= 3; ++node) nodes.Crash(node);
  StartNodes();
  appenders.push_back(log->NewAppender());
  auto appended = StartTask(*admin.env, appenders.back()->Append("x"));
  nodes.RunFor(seconds(20));
  CHECK_FALSE(appended->has_value());
  server.has_quorum = true;
  REQUIRE(nodes.RunUntil([&] { return appended->has_value(); }));
  CHECK((*appended)->value_or(Lsn()) == Lsn(2));
}

TEST_CASE_METHOD(Attached, "Attach: nodes notice a restored engine after their own restart") {
  auto snapshot = server.keys;
  REQUIRE(admin.Run(log->Reconfigure("sequencer", "")).ok());
  nodes.RunFor(seconds(2));
  StopNodes();
  server.keys = snapshot;
  StartNodes();
  Person& direct = NewPerson();
  direct.Connect(1);
  CHECK(absl::IsDataLoss(direct.Run(direct.cluster->OpenOrCreateLog("log")).status()));
}

TEST_CASE_METHOD(Attached,
                 "Attach: a full engine refuses records, and the log can still leave it") {
  server.over_budget = true;
  CHECK(absl::IsResourceExhausted(Append(admin, log).status()));
  server.quota_exceeded = true;
  CHECK(absl::IsResourceExhausted(admin.Run(log->Reconfigure("raft", ""))));
  server.quota_exceeded = false;
  REQUIRE(admin.Run(log->Reconfigure("raft", "")).ok());
  CHECK(Append(admin, log).value_or(Lsn()) == Lsn(1));
}

TEST_CASE_METHOD(Attached, "Attach: no write reaches the engine's copy of a chain that has moved") {
  REQUIRE(admin.Run(log->Reconfigure("raft", "")).ok());
  REQUIRE(admin.Run(log->Trim(Lsn(1))).ok());
  REQUIRE(admin.Run(client::DetachEngine(admin.cluster.get())).ok());
  std::unique_ptr<engine::Engine> engine = NewSimEngine(*admin.env, server);
  metastore::EngineMetastore late(admin.env->scheduler(), *engine,
                                  admin.cluster->on_engine()->id());
  Version last(server.keys.at("chains/log").version);
  CHECK(absl::IsAborted(admin.Run(late.Write("log", "x", last)).status()));
  CHECK(metastore::IsElsewhere(admin.Run(late.Write("new", "x", Version())).status()));
  CHECK(admin.Run(admin.cluster->metastore().Read("log"))->version == last);
}

Task<bool> CloseLease(consume::Lease* lease) {
  co_await lease->Close();
  co_return true;
}

TEST_CASE("Lease: on an engine, the handles of one store share the time") {
  Stage stage(1);
  const auto acquire = [](Person& person) {
    const auto lease =
        person.Run(consume::Lease::Open(*person.cluster, "job", seconds(10))).value();
    Status acquired = person.Run(lease->Acquire(person.env->scheduler().Now()));
    (void)person.Run(CloseLease(lease.get()));
    return acquired;
  };
  Person& dead = stage.OnEngine();
  const auto held = dead.Run(consume::Lease::Open(*dead.cluster, "job", seconds(10))).value();
  REQUIRE(dead.Run(held->Acquire(dead.env->scheduler().Now())).ok());
  dead.env->Crash();
  Person& job = stage.OnEngine();
  CHECK_THAT(Message(acquire(job)), Catch::Contains("keep this store open and try for another"));
  stage.nodes.RunFor(seconds(5));
  CHECK_THAT(Message(acquire(job)), Catch::Contains("holds it"));
  stage.nodes.RunFor(seconds(5));
  CHECK_THAT(Message(acquire(stage.OnEngine())), Catch::Contains("holds it"));
  CHECK(acquire(job).ok());
}

}  // namespace
}  // namespace vlog::testing::attach_test

// Consumers on simulated nodes: the rules that random runs do not reach or cannot judge.
#include "consume/consumer.h"

#include <catch2/catch.hpp>

#include "consume/catalog.h"
#include "scenario/operator_world.h"

namespace vlog::testing::consumer_test {
namespace {

using Catch::Contains;
using consume::ConsumerOptions;
using consume::Delivery;
using std::chrono::milliseconds;
using std::chrono::seconds;
using Records = std::vector<std::string>;

// A process with the consumer "c" of the log "a".
struct Holder : Person {
  Holder(NodeWorld& nodes, const std::string& host, ConsumerOptions options) : Person(nodes, host) {
    Connect(1);
    options.name = "c";
    auto opened = Run(consume::Consumer::Open(*cluster, "a", std::move(options)));
    INFO(opened.status());
    REQUIRE(opened.ok());
    consumer = *std::move(opened);
  }
  ~Holder() { env->Crash(); }

  StatusOr<Delivery> Next(Duration wait = seconds(60)) {
    return Run(consumer->Next(env->scheduler().Now() + wait));
  }
  // "first LSN+count try N".
  std::string Take() {
    StatusOr<Delivery> next = Next();
    if (!next.ok()) return next.status().ToString();
    return absl::StrCat(next->first.value(), "+", next->records.size(), " try ", next->attempt);
  }
  Status Ack(Records outputs = {}) { return Run(consumer->Ack(std::move(outputs))); }
  Status Fail() { return Run(consumer->Fail("it broke")); }
  void Close() { Run(CloseTask()); }
  Task<bool> CloseTask() {
    co_await consumer->Close();
    co_return true;
  }

  std::unique_ptr<consume::Consumer> consumer;
};

struct World : OperatorWorld {
  explicit World(int records) : OperatorWorld(1) {
    for (int i = 0; i < records; ++i) Append();
  }
  std::unique_ptr<Holder> Start(ConsumerOptions options = {}) {
    return std::make_unique<Holder>(nodes, "h" + std::to_string(++hosts), std::move(options));
  }
  Records Read(const std::string& name) {
    nodes.RunFor(seconds(1));
    virtuallog::SharedLog* opened = *user.Run(user.cluster->OpenLog(name));
    Lsn tail = *user.Run(opened->CheckTail());
    Records records;
    for (auto reader = opened->NewReader(Lsn(0)); reader->position() < tail;) {
      virtuallog::ReadItem item = *user.Run(reader->Next());
      for (const virtuallog::RecordRun& run : item.runs) {
        run.ForEach([&](Lsn, std::string_view record) { records.emplace_back(record); });
      }
    }
    return records;
  }
  std::string KeyOf(uint64_t lsn) {
    auto reader = (*user.Run(user.cluster->OpenLog("a")))->NewReader(Lsn(lsn));
    WriterId writer = user.Run(reader->Next())->runs.at(0).first_id.writer;
    return absl::StrCat("a/c/", lsn, "/", absl::Hex(writer.value(), absl::kZeroPad16));
  }
  StatusOr<Lsn> Seek(Lsn to) { return user.Run(consume::Seek(*user.cluster, {"a", "c"}, to)); }
  consume::ConsumerInfo Info() { return user.Run(consume::Describe(*user.cluster, {"a", "c"})); }

  int hosts = 0;
};

TEST_CASE("Consumer: a standby takes over one lease after a crash, and at once after a release") {
  World world(2);
  std::unique_ptr<Holder> first = world.Start();
  std::unique_ptr<Holder> second = world.Start();
  CHECK(first->Take() == "0+1 try 1");
  CHECK(absl::IsDeadlineExceeded(second->Next(seconds(60)).status()));
  REQUIRE(first->Ack().ok());
  Instant crashed = world.nodes.world.now();
  first.reset();
  CHECK(second->Take() == "1+1 try 1");
  CHECK(world.nodes.world.now() - crashed >= seconds(10));
  CHECK(world.nodes.world.now() - crashed < seconds(10) + milliseconds(200));

  std::unique_ptr<Holder> third = world.Start();
  CHECK(absl::IsDeadlineExceeded(third->Next(seconds(1)).status()));
  second->Close();
  StatusOr<Delivery> again = third->Next(milliseconds(200));
  REQUIRE(again.ok());
  CHECK(again->attempt == 1);  // a clean stop is no try
  CHECK(again->Key(0) == world.KeyOf(1));
}

TEST_CASE("Consumer: a failed batch runs singly, and its bad record becomes a dead letter") {
  World world(5);
  std::unique_ptr<Holder> holder = world.Start({.name = "", .batch = 3, .tries = 2});
  for (const char* expected :
       {"0+3 try 1!", "0+1 try 1", "1+1 try 1!", "1+1 try 2!", "2+1 try 1", "3+2 try 1"}) {
    std::string taken = holder->Take();
    bool fails = std::string_view(expected).ends_with('!');
    CHECK(taken + (fails ? "!" : "") == expected);
    REQUIRE((fails ? holder->Fail() : holder->Ack()).ok());
  }
  CHECK(world.Read("a.dead.c") ==
        Records{R"({"lsn":1,"key":")" + world.KeyOf(1) +
                R"(","tries":2,"error":"it broke","size":1,"text":"1"})"});
}

TEST_CASE("Consumer: a record that kills its process is counted") {
  World world(2);
  ConsumerOptions options{.name = "", .batch = 2, .tries = 2};
  for (const char* expected : {"0+2 try 1", "0+1 try 1", "0+1 try 2"}) {
    CHECK(world.Start(options)->Take() == expected);
  }
  std::unique_ptr<Holder> survivor = world.Start(options);
  CHECK(survivor->Take() == "1+1 try 1");
  CHECK_THAT(world.Read("a.dead.c").at(0), Contains("the process ended"));
}

TEST_CASE("Consumer: the largest record fits its dead letter, and large outputs shrink the batch") {
  World world(4);
  REQUIRE(world.user.Run(world.appender->Append(std::string(kDefaultMaxRecordBytes, '\xff'))).ok());
  std::unique_ptr<Holder> holder = world.Start({.name = "", .to = "out", .batch = 4, .tries = 1});
  std::string large(400'000, 'x');
  CHECK(holder->Take() == "0+4 try 1");
  CHECK(absl::IsAborted(holder->Ack(Records(4, large))));
  for (const char* expected : {"0+2 try 1", "2+2 try 1"}) {
    CHECK(holder->Take() == expected);
    CHECK(holder->Ack(Records(2, large)).ok());
  }
  CHECK(holder->Take() == "4+1 try 1");
  CHECK(absl::IsAborted(holder->Ack(Records(3, large))));
  CHECK(absl::IsDeadlineExceeded(holder->Next(seconds(1)).status()));
  CHECK(world.Read("out").size() == 4);
  CHECK_THAT(world.Read("a.dead.c").at(0).substr(0, 200),
             Contains(R"("size":1048576,"cut":true,"b64")"));
}

TEST_CASE("Consumer: trims stop at its cursor, and a forced trim stops it until a seek (K4)") {
  World world(5);
  std::unique_ptr<Holder> holder = world.Start({.name = "", .from = Lsn(2)});
  CHECK(world.user.Run(world.log->Trim(Lsn(4))).value_or(kMaxLsn) == Lsn(2));
  CHECK((*world.user.Run(world.log->FindHold()))->consumer == "c");
  CHECK(world.user.Run(world.log->ForceTrim(Lsn(4))).value_or(kMaxLsn) == Lsn(4));
  CHECK_THAT(holder->Take(), Contains("OUT_OF_RANGE") && Contains("seek the consumer to 4"));
  holder->Close();
  CHECK_THAT(world.Info().last_error, Contains("trimmed"));
  CHECK(absl::IsInvalidArgument(world.Seek(Lsn(3)).status()));
  CHECK(absl::IsInvalidArgument(world.Seek(Lsn(6)).status()));
  CHECK(world.Seek(Lsn(4)).value_or(kMaxLsn) == Lsn(4));
  CHECK(world.Start()->Take() == "4+1 try 1");
}

TEST_CASE("Consumer: a seek fences the holder, which follows it, and a deletion stops it") {
  World world(3);
  std::unique_ptr<Holder> holder = world.Start();
  CHECK(holder->Take() == "0+1 try 1");
  CHECK(world.Seek(Lsn(2)).value_or(kMaxLsn) == Lsn(2));
  world.nodes.RunFor(seconds(1));
  CHECK_FALSE(holder->consumer->holds_lease());
  CHECK(absl::IsAborted(holder->Ack()));
  CHECK(holder->Take() == "2+1 try 1");
  REQUIRE(holder->Ack().ok());
  REQUIRE(world.user.Run(consume::DeleteConsumer(*world.user.cluster, {"a", "c"})).ok());
  CHECK_THAT(holder->Take(), Contains("NOT_FOUND"));
}

TEST_CASE("Consumer: it refuses a source that was deleted and created again (K4)") {
  World world(3);
  std::string old_key = world.KeyOf(1);
  world.Start()->Close();
  REQUIRE(world.user.Run(world.user.cluster->DeleteLog("a")).ok());
  virtuallog::SharedLog* fresh = *world.user.Run(world.user.cluster->OpenOrCreateLog("a"));
  REQUIRE(world.user.Run(fresh->AppendAt(Lsn(0), {"x", "y"})).ok());
  CHECK_THAT(world.Start()->Take(), Contains("deleted and created again"));
  CHECK(world.user.Run(fresh->Trim(Lsn(1))).value_or(kMaxLsn) == Lsn(1));
  CHECK(world.Seek(Lsn(1)).value_or(kMaxLsn) == Lsn(1));
  std::unique_ptr<Holder> holder = world.Start();
  CHECK(holder->Next()->Key(0) != old_key);
}

TEST_CASE("Consumer: another writer of the output stops it, and a seek loses no output") {
  World world(2);
  ConsumerOptions options{.name = "", .to = "out"};
  std::unique_ptr<Holder> holder = world.Start(options);
  CHECK(holder->Take() == "0+1 try 1");
  REQUIRE(holder->Ack({"first"}).ok());
  world.nodes.RunFor(seconds(1));
  virtuallog::SharedLog* out = *world.user.Run(world.user.cluster->OpenLog("out"));
  REQUIRE(world.user.Run(out->AppendAt(Lsn(1), {"stray"})).ok());
  CHECK(holder->Take() == "1+1 try 1");
  REQUIRE(holder->Ack({"second"}).ok());
  CHECK_THAT(holder->Take(), Contains("another program") && Contains("seek this consumer to 2"));
  holder->Close();
  CHECK(world.Seek(Lsn(2)).value_or(kMaxLsn) == Lsn(2));
  CHECK(absl::IsDeadlineExceeded(world.Start(options)->Next(seconds(1)).status()));
  CHECK(world.Read("out") == Records{"first", "stray", "second"});
}

TEST_CASE("Consumer: a stray record in its log is skipped, and an unrelated log holds nothing") {
  World world(3);
  std::unique_ptr<Holder> holder = world.Start({.name = "", .from = Lsn(1)});
  for (const char* name : {"a.consumer.c", "a.consumer.unrelated"}) {
    virtuallog::SharedLog* log = *world.user.Run(world.user.cluster->OpenOrCreateLog(name));
    REQUIRE(world.user.Run(log->AppendAt(*world.user.Run(log->CheckTail()), {"stray"})).ok());
  }
  CHECK(world.user.Run(world.log->Trim(Lsn(3))).value_or(kMaxLsn) == Lsn(1));
  CHECK(holder->Take() == "1+1 try 1");
  CHECK(world.user.Run(consume::ListConsumers(*world.user.cluster, "a"))->size() == 1);
}

TEST_CASE("Consumer: its own log stays short, and the nodes report its lag") {
  World world(0);
  REQUIRE(world.user.Run(world.appender->AppendAll(Records(2500, "x"))).ok());
  std::unique_ptr<Holder> holder = world.Start();
  for (int i = 0; i < 2200; ++i) REQUIRE((holder->Next().ok() && holder->Ack().ok()));
  world.nodes.RunFor(seconds(11));
  CHECK(world.Read("a.consumer.c").size() < 1024);
  std::vector<server::ConsumerStatus> reported = world.nodes.node(2)->status().consumers;
  REQUIRE(reported.size() == 1);
  CHECK(reported[0].lag == 300);
  CHECK(reported[0].held);
}

TEST_CASE("Consumer: a stopped batch passes only the records that were started") {
  World world(5);
  std::unique_ptr<Holder> holder = world.Start({.name = "", .batch = 5});
  consume::HandlerGate& gate = *holder->consumer->gate();
  CHECK(holder->Take() == "0+5 try 1");
  CHECK(gate.StartRecord());
  gate.Stop();
  CHECK_FALSE(gate.StartRecord());
  REQUIRE(holder->Ack().ok());
  CHECK(holder->Next()->records.empty());
  holder->Close();
  CHECK(world.Start()->Take() == "1+1 try 1");
}

TEST_CASE("Consumer: no record starts without the lease") {
  World world(5);
  std::unique_ptr<Holder> holder = world.Start({.name = "", .batch = 5});
  CHECK(holder->Take() == "0+5 try 1");
  world.nodes.RunFor(seconds(60));
  CHECK(holder->consumer->gate()->StartRecord());
  REQUIRE(world.Seek(Lsn(3)).ok());
  world.nodes.RunFor(seconds(1));
  CHECK_FALSE(holder->consumer->gate()->StartRecord());
}

TEST_CASE("Consumer: each record has the handler's timeout, after which a standby takes over") {
  World world(5);
  std::unique_ptr<Holder> holder = world.Start({.name = "", .batch = 5, .timeout = seconds(3)});
  std::unique_ptr<Holder> standby = world.Start();
  CHECK(holder->Take() == "0+5 try 1");
  for (int record = 0; record < 3; ++record) {
    CHECK(holder->consumer->gate()->StartRecord());
    CHECK(absl::IsDeadlineExceeded(standby->Next(seconds(2)).status()));
  }
  StatusOr<Delivery> taken = standby->Next(seconds(2));
  REQUIRE(taken.ok());
  CHECK(taken->first == Lsn(0));
  CHECK(absl::IsInvalidArgument(holder->Next().status()));
  CHECK(absl::IsAborted(holder->Ack()));
}

}  // namespace
}  // namespace vlog::testing::consumer_test

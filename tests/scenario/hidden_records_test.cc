// Records that a seal has kept on one replica: nobody acts on them until the nodes have repaired
// the segment, and nothing that the repair needs waits for them.
#include <catch2/catch.hpp>
#include <deque>

#include "consume/catalog.h"
#include "consume/consumer.h"
#include "scenario/lifecycle.h"
#include "smr/replica.h"
#include "virtuallog/consumer_log.h"

namespace vlog::testing::hidden_records_test {
namespace {

using Catch::Contains;
using std::chrono::milliseconds;
using std::chrono::seconds;
using virtuallog::Gap;
using virtuallog::ReadItem;
using virtuallog::SharedLog;

// Two replicas on the nodes 1 and 2, which both acknowledge. Node 3 is a spare.
client::NewLog Pair(const std::string& kind = "sequencer") {
  client::NewLog made{kind, {}, loglets::Policy{kind, 2, 2}};
  made.placement.nodes = {NodeId(1), NodeId(2)};
  made.placement.write_quorum = 2;
  if (kind != "ledger") made.placement.sequencer = NodeId(1);
  return made;
}

struct World {
  explicit World(const std::string& kind = "sequencer", const std::string& name = "a")
      : nodes(1), user(nodes, "user") {
    nodes.SetSetting("monitor-rehome-rate", "64KiB");
    nodes.fabric.SetCrashNews(env::CrashNews::kReset);
    nodes.StartAll();
    REQUIRE(nodes.AwaitJoined());
    user.Connect(1);
    log = user.Run(user.cluster->CreateLog(name, Pair(kind))).value();
    appender = log->NewAppender();
  }
  World(const World&) = delete;
  World& operator=(const World&) = delete;
  ~World() {
    user.env->Crash();
    for (Person& each : people) each.env->Crash();
  }

  Lsn Append(std::string record) { return user.Run(appender->Append(std::move(record))).value(); }
  // At the nodes' rate, a spare needs minutes for this much.
  void MakeLarge(const std::string& record = std::string(250'000, 'x')) {
    for (int i = 0; i < 100; ++i) Append(record);
  }
  // Node 2 dies just before `write` stores something on node 1. Returns once the segment is sealed.
  void Strand(const std::function<void()>& write) {
    nodes.RunFor(seconds(2));
    log->WatchChain();
    nodes.fabric.Cut("n1", "n2");
    nodes.fabric.Cut("user", "n2");
    write();
    nodes.RunFor(milliseconds(20));
    nodes.Kill(2);
    nodes.fabric.HealAll();
    REQUIRE(nodes.RunUntil([this] { return IsMarked(); }));
  }
  Outcome<StatusOr<Lsn>> Strand(const std::string& record) {
    Outcome<StatusOr<Lsn>> outcome;
    Strand([&] { outcome = StartTask(*user.env, appender->Append(record)); });
    return outcome;
  }
  [[nodiscard]] bool IsMarked() const {
    return std::ranges::any_of(log->known_chain()->segments(),
                               [](const auto& each) { return each.least_copies > 0; });
  }
  // The only copy is lost, and node 2 returns.
  void ReplaceDiskOfNode1() {
    nodes.Kill(1);
    nodes.Format(1);
    nodes.Start(1);
    nodes.Start(2);
    nodes.RunFor(seconds(5));
  }

  // A process that has acknowledged nothing and heard nothing.
  Person& Join() {
    people.emplace_back(nodes, absl::StrCat("other", people.size())).Connect(3);
    return people.back();
  }
  SharedLog& OpenAnew() {
    Person& person = Join();
    return *person.Run(person.cluster->OpenLog(log->name())).value();
  }
  // The first item at `from`, for the last process that has joined.
  StatusOr<ReadItem> Read(SharedLog& from_log, Lsn from, Duration wait = seconds(2)) {
    const std::unique_ptr<virtuallog::Reader> reader = from_log.NewReader(from);
    return people.back().Run(reader->Fetch(now() + wait));
  }
  Instant now() { return nodes.world.now(); }

  NodeWorld nodes;
  Person user;
  std::deque<Person> people;
  SharedLog* log = nullptr;
  std::unique_ptr<virtuallog::Appender> appender;
};

TEST_CASE("Hidden records: a reader waits at them, and the return of a replica ends a long move") {
  World world(GENERATE("sequencer", "ledger", "isr"));
  CAPTURE(world.log->known_chain()->last().made.kind);
  world.MakeLarge();
  const Lsn older = world.Append("older");
  const auto stranded = world.Strand("hidden");
  const Lsn hidden = older + 1;
  CHECK(world.Append("later") == hidden + 1);
  CHECK(absl::IsUnknown(stranded->value().status()));

  SharedLog& log = world.OpenAnew();
  CHECK(world.Read(log, older).value().runs.back().end == hidden);
  CHECK(world.Read(log, hidden + 1).ok());
  const Status waited = world.Read(log, hidden).status();
  CHECK(absl::IsDeadlineExceeded(waited));
  CHECK_THAT(Message(waited), Contains("waits for the repair of segment"));
  Person& other = world.people.back();
  CHECK(other.Run(log.Explain(hidden)).value().fate == virtuallog::Fate::kStored);
  CHECK(other.Run(log.NewUncheckedReader(hidden)->Next()).value().runs.size() == 1);

  const std::unique_ptr<virtuallog::Reader> reader = log.NewReader(hidden);
  const auto next = StartTask(*other.env, reader->Next());
  world.nodes.RunFor(seconds(20));
  REQUIRE_FALSE(next->has_value());
  CHECK(world.nodes.node(3)->status().rehome_bytes > 0);
  const Instant returned = world.now();
  world.nodes.Start(2);
  REQUIRE(world.nodes.RunUntil([&] { return next->has_value(); }));
  CHECK(world.now() - returned < seconds(2));
  CHECK(next->value().value().runs.at(0).begin == hidden);
  const virtuallog::Segment repaired = *log.known_chain()->Find(hidden);
  const auto needs = (*log.factory().KindOf(repaired.made))->NeedsOf(repaired.made.params);
  CHECK_THAT(client::NodesOf(needs.groups()[0].some_of),
             Catch::UnorderedEquals(std::vector{NodeId(1), NodeId(2)}));
}

TEST_CASE("Hidden records: the nodes copy them to a spare at once, with or without their writer") {
  World world(GENERATE("sequencer", "isr", "striped"));
  const bool writer_stays = GENERATE(false, true);
  world.Append("older");
  const auto stranded = world.Strand("hidden");
  const Instant sealed = world.now();
  if (!writer_stays) world.user.env->Crash();
  CHECK(world.Read(world.OpenAnew(), Lsn(1)).value().runs.size() == 1);
  CHECK(world.now() - sealed < seconds(1));
  world.nodes.RunFor(milliseconds(100));
  if (writer_stays) CHECK(stranded->value().value() == Lsn(1));
}

TEST_CASE("Hidden records: their repair does not wait for a frozen replica") {
  World world(GENERATE("sequencer", "isr", "striped"));
  world.Append("older");
  world.nodes.RunFor(seconds(2));
  world.log->WatchChain();
  world.nodes.world.Pause(world.nodes.env(2).life(), world.now() + seconds(60));
  world.appender->Append("hidden", [](auto) {});
  REQUIRE(world.nodes.RunUntil([&] { return world.IsMarked(); }));
  const Instant sealed = world.now();
  REQUIRE(world.nodes.RunUntil([&] { return !world.IsMarked(); }));
  CHECK(world.now() - sealed < milliseconds(400));
}

TEST_CASE("Hidden records: a trim does not wait for them, and does not reveal them") {
  World world;
  world.MakeLarge();
  world.Strand([&] {
    for (int i = 0; i < 60; ++i) world.appender->Append(std::string(250'000, 'x'), [](auto) {});
    world.nodes.RunFor(milliseconds(100));
  });
  world.nodes.image(2).SetCapacity(world.nodes.image(2).used());
  world.nodes.Start(2);
  world.nodes.RunFor(seconds(3));
  SharedLog& log = world.OpenAnew();
  Person& other = world.people.back();
  const Lsn hidden = other.Run(log.FindFirstHidden(kMaxLsn)).value();
  REQUIRE(hidden.value() < log.known_chain()->last().base.value() - 1);
  const Lsn to = GENERATE_COPY(Lsn(1), hidden + 1);
  const Instant began = world.now();
  CHECK(other.Run(log.Trim(to)).value() == std::min(to, hidden));
  CHECK(world.now() - began < seconds(1));
  CHECK(absl::IsDeadlineExceeded(world.Read(world.OpenAnew(), hidden, milliseconds(50)).status()));
  REQUIRE(other.Run(log.Trim(hidden)).ok());
  CHECK(world.Read(world.OpenAnew(), hidden, std::chrono::minutes(10)).ok());
}

TEST_CASE("Hidden records: a lost one is a gap, and the repair passes it",
          "[reaches rehome-passes-loss]") {
  World world;
  world.Append("older");
  world.Strand([&] { world.appender->Append("hidden", [](auto) {}); });
  world.ReplaceDiskOfNode1();
  SharedLog& log = world.OpenAnew();
  CHECK(world.Read(log, Lsn(0)).value().runs.size() == 1);
  const Gap gap = world.Read(log, Lsn(1)).value().gap.value();
  CHECK((gap.why == Gap::Why::kDataLoss && gap.end == Lsn(2)));
  CHECK(world.nodes.RunUntil([&] { return !world.IsMarked(); }));
}

TEST_CASE("Hidden records: an older corrupt record does not block them, and loses no copy") {
  World world(GENERATE("sequencer", "isr", "striped"));
  world.Append("rotten");
  for (int i = 0; i < 20; ++i) world.Append(std::string(1000, 'x'));
  world.nodes.RunFor(seconds(5));
  for (const std::string& name : world.nodes.image(1).names()) {
    const size_t at = world.nodes.image(1).contents(name).find("rotten");
    if (at != std::string::npos) world.nodes.image(1).FlipBit(name, at);
  }
  world.Strand("hidden");
  SharedLog& log = world.OpenAnew();
  CHECK(world.Read(log, Lsn(21), seconds(10)).value().runs.size() == 1);
  CHECK(absl::IsUnavailable(world.Read(log, Lsn(0)).status()));
  world.nodes.Start(2);
  world.nodes.RunFor(seconds(5));
  CHECK_FALSE(world.Read(log, Lsn(0)).value().runs.empty());
}

struct Counter final : smr::SmallMachine {
  std::string Apply(const smr::Entry& /*entry*/) override { return std::to_string(++count); }
  [[nodiscard]] std::string Save() const override { return std::to_string(count); }
  Status Restore(std::string_view saved) override {
    count = std::stoi(std::string(saved));
    return absl::OkStatus();
  }
  int count = 0;
};

TEST_CASE("Hidden records: a command is not applied, and a trim of its log does not wait") {
  World world;
  Counter counter;
  const auto replica = world.user.Run(smr::Replica::Start(*world.log, counter, {})).value();
  for (int i = 0; i < 100; ++i)
    REQUIRE(world.user.Run(replica->Propose(std::string(250'000, 'x'))).ok());
  Outcome<StatusOr<std::string>> proposed;
  world.Strand([&] { proposed = StartTask(*world.user.env, replica->Propose("hidden")); });
  world.nodes.RunFor(seconds(10));
  CHECK(absl::IsUnknown(proposed->value().status()));
  CHECK(counter.count == 100);
  CHECK_THAT(Message(world.user.Run(replica->Sync(world.now() + seconds(1)))),
             Contains("waits for the repair"));
  SharedLog& log = world.OpenAnew();
  CHECK(world.people.back().Run(log.FindStateHold()).value().owner ==
        virtuallog::StateHold::Owner::kStateMachine);
  world.nodes.Start(2);
  CHECK(world.user.Run(replica->Sync(world.now() + seconds(5))).ok());
  CHECK(counter.count == 101);
  world.user.env->Crash();
}

TEST_CASE("Hidden records: a trim stops at the lower of the visible and the hidden cursor") {
  World world("sequencer", "source.consumer.c");
  SharedLog& source = *world.user.Run(world.user.cluster->CreateLog("source", {})).value();
  REQUIRE(world.user.Run(source.AppendAt(Lsn(), std::vector<std::string>(10, "x"))).ok());
  virtuallog::ConsumerState state;
  state.source_born = source.known_chain()->born();
  state.cursor = Lsn(5);
  state.pending.records = {std::string(250'000, 'x')};
  world.MakeLarge(EncodeState(state));
  state.cursor = GENERATE(Lsn(2), Lsn(8));
  world.Strand(EncodeState(state));
  CHECK(world.user.Run(source.Trim(Lsn(10))).value() == std::min(state.cursor, Lsn(5)));
  SharedLog& states = world.OpenAnew();
  CHECK(world.people.back().Run(states.FindStateHold()).value().from == Lsn(99));
  CHECK(absl::IsDeadlineExceeded(world.people.back().Run(ReadLastState(states)).status()));
}

TEST_CASE("Hidden records: a consumer whose output was lost stops until it is sought") {
  World world("sequencer", "out");
  SharedLog& source = *world.user.Run(world.user.cluster->CreateLog("source", {})).value();
  REQUIRE(world.user.Run(source.AppendAt(Lsn(), {"lamp", "chair"})).ok());
  const auto open = [](Person& person) {
    const consume::ConsumerOptions options{.name = "c", .to = "out"};
    return person.Run(consume::Consumer::Open(*person.cluster, "source", options)).value();
  };
  Person& first = world.Join();
  const auto killed = open(first);
  REQUIRE(first.Run(killed->Next(Instant::Max())).ok());
  REQUIRE(first.Run(killed->Ack({"invoice for lamp"})).ok());
  REQUIRE(first.Run(killed->Next(Instant::Max())).ok());
  world.nodes.RunFor(seconds(1));
  world.Strand([&] {
    REQUIRE(first.Run(killed->Ack({"invoice for chair"})).ok());
    world.nodes.RunFor(milliseconds(20));
    first.env->Crash();
  });
  world.ReplaceDiskOfNode1();

  Person& second = world.Join();
  const auto stopped = open(second);
  const Status error = second.Run(stopped->Next(world.now() + seconds(50))).status();
  CHECK(absl::IsDataLoss(error));
  CHECK_THAT(Message(error), Contains("output at LSN 1") && Contains("seek this consumer to 2"));
  REQUIRE(second.Run(consume::Seek(*second.cluster, {"source", "c"}, Lsn(2))).ok());
  const auto sought = open(second);
  CHECK(absl::IsDeadlineExceeded(second.Run(sought->Next(world.now() + seconds(20))).status()));
  std::vector<std::string> written;
  world.Read(world.OpenAnew(), Lsn(2))->runs.at(0).ForEach([&](Lsn, std::string_view record) {
    written.emplace_back(record);
  });
  CHECK(written == std::vector<std::string>{"invoice for chair"});
  second.env->Crash();
}

}  // namespace
}  // namespace vlog::testing::hidden_records_test

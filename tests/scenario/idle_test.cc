// What idle nodes and state machines cost, and what a lone writer and a backlog cost on each type.
#include <pthread.h>

#include <catch2/catch.hpp>
#include <filesystem>

#include "async/timer.h"
#include "embedded/directory.h"
#include "embedded/open_store.h"
#include "env/real/temp_directory.h"
#include "loglets/on_nodes/flow_limits.h"
#include "scenario/operator_world.h"
#include "smr/replica.h"

namespace vlog::testing::idle_test {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

struct Counter final : smr::SmallMachine {
  std::string Apply(const smr::Entry& /*entry*/) override { return std::to_string(++count); }
  [[nodiscard]] std::string Save() const override { return std::to_string(count); }
  Status Restore(std::string_view saved) override {
    count = std::stoi(std::string(saved));
    return absl::OkStatus();
  }
  int count = 0;
};

struct World : OperatorWorld {
  explicit World(const std::string& kind, uint64_t count = 3)
      : OperatorWorld(1, count, {kind, {.sequencer = NodeId(1)}}), count(count) {}

  uint64_t Requests() {
    uint64_t sum = 0;
    for (uint64_t node = 1; node <= count; ++node) sum += nodes.node(node)->status().rpc.requests;
    return sum;
  }
  // The distinct moments in ten seconds at which the process works.
  size_t WakeUps(env::SimEnv& process) {
    std::set<Instant> moments;
    nodes.world.SetStepHook([&](env::LifeId life) {
      if (life == process.life()) moments.insert(nodes.world.now());
    });
    nodes.RunFor(seconds(10));
    nodes.world.SetStepHook([](env::LifeId) {});
    return moments.size();
  }
  // Returns how long eight writers need for 64 MiB.
  Duration WriteBacklog() {
    const Instant began = nodes.world.now();
    int open = 0;
    for (int writer = 0; writer < 8; ++writer) {
      writers.push_back(log->NewAppender());
      for (int i = 0; i < 128; ++i, ++open) {
        writers.back()->Append(std::string(65'000, 'x'),
                               [&open](const StatusOr<Lsn>& at) { open -= at.ok() ? 1 : 0; });
      }
    }
    REQUIRE(nodes.RunUntil([&open] { return open == 0; }));
    return nodes.world.now() - began;
  }

  uint64_t count;
  std::vector<std::unique_ptr<virtuallog::Appender>> writers;
};

TEST_CASE("Timer: a new setting cancels the old one, and a dead owner is not called") {
  struct Owner {
    async::Timer timer;
    int* fired;
  };
  World world("sequencer", 1);
  async::Scheduler& scheduler = world.user.env->scheduler();
  int fired = 0;
  auto owner = std::make_shared<Owner>();
  owner->fired = &fired;
  const auto set = [&](Duration after, int weight) {
    owner->timer.Set(scheduler, scheduler.Now() + after, std::weak_ptr(owner),
                     [weight](Owner& self) { *self.fired += weight; });
  };
  set(seconds(2), 1);
  set(seconds(1), 10);
  world.nodes.RunFor(seconds(3));
  CHECK((fired == 10 && owner->timer.due() == Instant::Max()));
  set(seconds(1), 100);
  owner.reset();
  world.nodes.RunFor(seconds(3));
  CHECK(fired == 10);
}

TEST_CASE("Ticks: late work returns to its node's grid without a long or a short period") {
  constexpr Duration kPeriod = milliseconds(100);
  const NodeId node(GENERATE(0, 1, 7));
  const Instant tick = async::TickAfter(Instant(seconds(5)), node);
  for (int late = 0; late < 100; ++late) {
    Instant now = tick + milliseconds(late);
    for (int step = 0; step < 2; ++step) {
      const Instant next = async::NextPeriod(now, node, kPeriod);
      REQUIRE((next - now >= kPeriod / 2 && next - now <= kPeriod));
      now = next;
    }
    CHECK(now == tick + 2 * kPeriod);
  }
}

TEST_CASE("Idle: a node sleeps between its ticks") {
  World world(GENERATE("sequencer", "raft", "paxos"));
  world.Append();
  world.user.env->Crash();
  world.nodes.RunFor(seconds(30));
  // The simulator delivers the pings of one peer at different moments.
  CHECK(world.WakeUps(world.nodes.env(2)) < 900);
}

struct Machines : World {
  explicit Machines(const std::string& kind) : World(kind) {
    for (Counter& counter : counters) {
      const std::string name = "m" + std::to_string(replicas.size());
      virtuallog::SharedLog* own =
          user.Run(user.cluster->OpenOrCreateLog(name, {kind, {}})).value();
      replicas.push_back(user.Run(smr::Replica::Start(*own, counter, {})).value());
    }
    nodes.RunFor(seconds(40));
  }
  std::array<Counter, 20> counters;
  std::vector<std::unique_ptr<smr::Replica>> replicas;
};

TEST_CASE("Idle: state machines do not poll, and a delay makes them send nothing") {
  Machines world(GENERATE("sequencer", "raft"));
  CHECK(world.WakeUps(*world.user.env) < 500);
  const auto requests = [&world](Duration pause) {
    const uint64_t before = world.Requests();
    for (int i = 0; i < 30; ++i) {
      world.nodes.world.Pause(world.user.env->life(), world.nodes.world.now() + pause);
      world.nodes.RunFor(seconds(1));
    }
    return world.Requests() - before;
  };
  const uint64_t calm = requests(Duration(0));
  CHECK(requests(milliseconds(750)) < calm + calm / 4);
}

TEST_CASE("Idle: a sleeping replica wakes for a read, although its source is cut off") {
  World world(GENERATE("sequencer", "raft", "paxos"));
  Counter own;
  Counter other;
  Person writer(world.nodes, "writer");
  writer.Connect(1);
  virtuallog::SharedLog* log = writer.Run(writer.cluster->OpenLog("a")).value();
  const auto writes = writer.Run(smr::Replica::Start(*log, other, {})).value();
  const auto reads = world.user.Run(smr::Replica::Start(*world.log, own, {})).value();
  for (const std::string source : {"n2", "n3"}) {
    world.nodes.RunFor(seconds(33));
    for (const std::string node : {"n1", "n2", "n3"}) {
      if (node != source) world.nodes.fabric.Cut(source, node);
    }
    REQUIRE(writer.Run(writes->Propose("x", Instant::Max())).ok());
    CHECK(world.user.Run(reads->Sync(world.nodes.world.now() + milliseconds(900))).ok());
    CHECK(own.count == other.count);
    world.nodes.fabric.HealAll();
  }
}

TEST_CASE("Idle: a sleeping replica does not hold up the close of a directory") {
  env::SimWorld world(1);
  env::SimDiskImage image(world);
  const auto env = std::make_shared<env::SimEnv>(world, image, "host");
  const auto run = [&](auto task) { return RunTask(world, *env, std::move(task)).value().value(); };
  const auto directory = run(embedded::Directory::OpenOn(env, {}));
  Counter counter;
  auto replica = run(smr::Replica::Start(*run(directory->OpenLog("a", true)), counter, {}));
  const Instant later = world.now() + seconds(GENERATE(3, 6, 12));
  (void)RunTask(world, *env, env->scheduler().SleepUntil(later));
  replica.reset();
  CHECK(RunTask(world, *env, directory->Close()) == absl::OkStatus());
  CHECK(world.now() - later < milliseconds(250));
  env->Crash();
}

TEST_CASE("Idle: a replica in a directory does not poll") {
  env::SimWorld world(1);
  env::SimDiskImage image(world);
  const auto env = std::make_shared<env::SimEnv>(world, image, "host");
  const auto run = [&](auto task) { return RunTask(world, *env, std::move(task)).value().value(); };
  const auto directory = run(embedded::Directory::OpenOn(env, {}));
  const auto wake_ups = [&] {
    (void)RunTask(world, *env, env->scheduler().Sleep(seconds(30)));
    std::set<Instant> moments;
    world.SetStepHook([&](env::LifeId) { moments.insert(world.now()); });
    (void)RunTask(world, *env, env->scheduler().Sleep(seconds(60)));
    world.SetStepHook(nullptr);
    return moments.size();
  };
  virtuallog::SharedLog* log = run(directory->OpenLog("a", true));
  const size_t without = wake_ups();
  Counter counter;
  const auto replica = run(smr::Replica::Start(*log, counter, {}));
  CHECK(wake_ups() < without + 60);  // a poll at each tick would add 300
  CHECK(run(replica->Propose("a")) == "1");
  env->Crash();
}

TEST_CASE("Notices: they ride on the appends of a busy writer, also on a slow disk") {
  const std::string kind = GENERATE("sequencer", "raft", "paxos");
  const Duration fsync = milliseconds(GENERATE(1, 5));
  CAPTURE(kind, fsync.count());
  World world(kind);
  std::vector<std::unique_ptr<Person>> readers;
  std::array<Counter, 6> counters;
  world.nodes.fabric.SetDelay(milliseconds(1) / 3, milliseconds(1) / 3);
  for (uint64_t node = 1; node <= 3; ++node) world.nodes.image(node).SetLatency(fsync, fsync);
  std::vector<std::unique_ptr<smr::Replica>> replicas;
  for (Counter& counter : counters) {
    Person& person = *readers.emplace_back(
        std::make_unique<Person>(world.nodes, "reader" + std::to_string(readers.size())));
    person.Connect(1);
    virtuallog::SharedLog* log = person.Run(person.cluster->OpenLog("a")).value();
    replicas.push_back(person.Run(smr::Replica::Start(*log, counter, {})).value());
  }
  world.acknowledged.emplace_back("the record of the log's owner");
  for (int i = 0; i < 20; ++i) world.Append();
  const uint64_t before = world.Requests();
  for (int i = 0; i < 200; ++i) world.Append();
  // One request of the writer, and one to each follower.
  CHECK(world.Requests() - before < 200 * 3 + 100);
  world.nodes.RunFor(milliseconds(20));
  for (const auto& replica : replicas) CHECK(replica->status().position == Lsn(221));
}

TEST_CASE("Backlog: all types fill a distant link alike") {
  const auto time_of = [](const std::string& kind) {
    World world(kind);
    for (const char* from : {"n1", "n2", "n3"}) {
      for (const char* to : {"n1", "n2", "n3"})
        world.nodes.fabric.SetDelay(from, to, milliseconds(40), milliseconds(40));
    }
    world.nodes.RunFor(seconds(20));
    return world.WriteBacklog();
  };
  const Duration sequencer = time_of("sequencer");
  CHECK(time_of("raft").count() < (sequencer * 5 / 4).count());
  CHECK(time_of("paxos").count() < (sequencer * 5 / 4).count());
}

// The sequencer is left out, because two group commits share the window to its own log server.
TEST_CASE("Backlog: a whole window gathers for one fsync of a leader's slow disk") {
  World world(GENERATE("raft", "paxos"), 1);
  world.nodes.Kill(1);
  world.nodes.SetSegmentBytes(uint64_t{128} << 20);
  world.nodes.Start(1);
  world.WriteBacklog();  // It fills the small first files.
  world.nodes.image(1).SetLatency(milliseconds(50), milliseconds(50));
  const storage::Journal& journal = world.nodes.node(1)->journal();
  uint64_t written = journal.stats().bytes;
  uint64_t largest_group = 0;
  world.nodes.world.SetStepHook([&](env::LifeId) {
    largest_group = std::max(largest_group, journal.stats().bytes - written);
    written = journal.stats().bytes;
  });
  world.WriteBacklog();
  world.nodes.world.SetStepHook(nullptr);
  CHECK(largest_group >= loglets::on_nodes::kWindowBytes);
}

size_t CountThreads() {
  return static_cast<size_t>(std::distance(std::filesystem::directory_iterator("/proc/self/task"),
                                           std::filesystem::directory_iterator()));
}

// While it lives, no thread can start, because no stack of that size can be mapped.
class NoThreads {
 public:
  NoThreads() {
    REQUIRE(pthread_getattr_default_np(&usual_) == 0);
    pthread_attr_t huge;
    pthread_attr_init(&huge);
    pthread_attr_setstacksize(&huge, size_t{1} << 60);
    REQUIRE(pthread_setattr_default_np(&huge) == 0);
    pthread_attr_destroy(&huge);
  }
  NoThreads(const NoThreads&) = delete;
  NoThreads& operator=(const NoThreads&) = delete;
  ~NoThreads() {
    pthread_setattr_default_np(&usual_);
    pthread_attr_destroy(&usual_);
  }

 private:
  pthread_attr_t usual_{};
};

TEST_CASE("Threads: state machines share one, and an opening without threads is refused") {
  const env::TempDirectory folder;
  const env::TempDirectory second;
  const std::unique_ptr<Store> store = embedded::OpenStore(folder.path()).value();
  std::array<Counter, 20> counters;
  std::vector<std::unique_ptr<smr::BlockingReplica>> replicas;
  const auto open = [&] {
    return store->OpenReplica("m" + std::to_string(replicas.size()), counters.at(replicas.size()));
  };
  {
    const NoThreads refused;
    CHECK(absl::IsResourceExhausted(embedded::OpenStore(second.path()).status()));
    const Status opened = open().status();
    CHECK(absl::IsResourceExhausted(opened));
    CHECK_THAT(Message(opened), Catch::Contains("cannot start a thread"));
  }
  replicas.push_back(open().value());
  const size_t threads = CountThreads();
  while (replicas.size() < counters.size()) replicas.push_back(open().value());
  CHECK(CountThreads() <= threads);
  for (const auto& replica : replicas) CHECK(replica->Propose("x").value_or("") == "1");
}

}  // namespace
}  // namespace vlog::testing::idle_test

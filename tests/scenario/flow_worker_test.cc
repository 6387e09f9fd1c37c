// Workers and passive clients of workflows on simulated nodes.
#include <catch2/catch.hpp>

#include "flow/worker.h"
#include "scenario/operator_world.h"

namespace vlog::testing::flow_worker_test {
namespace {

using std::chrono::seconds;
using Op = flow::Call::Op;
using What = flow::Answer::What;

struct Process : Person {
  Process(NodeWorld& nodes, const std::string& host, bool alone = false,
          size_t most_waiting = 1 << 20, std::optional<Duration> grace = std::nullopt)
      : Person(nodes, host) {
    Connect(1);
    smr::ReplicaOptions options = flow::Client::DefaultOptions();
    options.image_every_bytes = 100'000;
    options.image_grace = grace.value_or(options.image_grace);
    options.alone = alone;
    options.max_waiting_bytes = most_waiting;
    client = *Run(flow::Client::Open(**Run(cluster->OpenLog("a")), options));
  }
  ~Process() { env->Crash(); }

  void Work(uint32_t threads) { worker = *flow::Worker::Start(client, {"w"}, {threads}); }
  void Start(const std::string& id, size_t bytes = 0) {
    flow::StartRun start{id, "w", std::string(bytes, 'x'), 0, seconds(100)};
    REQUIRE(*Run(client->Start(start, Instant::Max())));
  }
  StatusOr<flow::Assignment> Next(Duration wait) {
    return Run(worker->Next({env->scheduler().Now() + wait}));
  }
  What Ask(const flow::Assignment& task, flow::Call call) {
    return Run(worker->Ask(task.ticket, std::move(call))).what;
  }

  std::shared_ptr<flow::Client> client;
  std::shared_ptr<flow::Worker> worker;
};

TEST_CASE("Workflow: a step that hangs moves to a worker that has a free thread") {
  OperatorWorld world(1);
  Process first(world.nodes, "first"), second(world.nodes, "second");
  first.Work(1);
  first.Start("r");
  flow::Assignment task = *first.Next(seconds(1));
  flow::Call step{Op::kStep, "s", "", static_cast<uint32_t>(GENERATE(0, 1)), seconds(2)};
  REQUIRE(first.Ask(task, step) == What::kExecute);
  world.nodes.RunFor(seconds(3));
  CHECK(first.client->machine().Find("r")->status == flow::RunStatus::kReady);
  second.Work(1);
  CHECK(second.Next(seconds(1))->id == "r");
  // The thread returns, and gets other work.
  first.Start("next");
  CHECK(first.Ask(task, {Op::kStepDone}) == What::kUnwind);
  CHECK(first.Ask(task, {Op::kThrow}) == What::kUnwind);
  CHECK(first.Next(seconds(1))->id == "next");
}

TEST_CASE("Workflow: a run that no thread can take is given back") {
  OperatorWorld world(1);
  Process process(world.nodes, "process");
  process.Work(1);
  process.Start("hangs");
  process.Start("next");
  flow::Assignment task = *process.Next(seconds(1));
  REQUIRE(process.Ask(task, {Op::kStep, "s", "", 0, seconds(1000)}) == What::kExecute);
  REQUIRE(process.Run(process.client->Cancel({"hangs", /*force=*/true}, Instant::Max())).ok());
  world.nodes.RunFor(seconds(1));
  flow::RunInfo next = *process.Run(process.client->Describe("next", Instant::Max()));
  CHECK(next.state.status == flow::RunStatus::kReady);
  CHECK_THAT(next.reason, Catch::Contains("all their threads hang"));
}

TEST_CASE("Workflow: a step that has timed out is not begun again under its epoch") {
  OperatorWorld world(1);
  Process process(world.nodes, "process");
  process.Work(1);
  process.Start("r");
  flow::Assignment task = *process.Next(seconds(1));
  REQUIRE(process.Ask(task, {Op::kStep, "s", "", 1, seconds(1)}) == What::kExecute);
  world.nodes.RunFor(seconds(1) + std::chrono::microseconds(1));
  CHECK(process.Ask(task, {Op::kStepDone}) == What::kUnwind);
  CHECK(process.Ask(task, {Op::kThrow}) == What::kUnwind);
  REQUIRE(process.client->machine().Find("r")->epoch == task.ticket);
  CHECK(process.Next(seconds(1))->ticket > task.ticket);
}

TEST_CASE("Workflow: a function that ends during another thread's call frees its slot") {
  OperatorWorld world(1);
  Process process(world.nodes, "process");
  process.Work(1);
  process.Start("r");
  flow::Assignment task = *process.Next(seconds(1));
  StartTask(*process.env, process.worker->Ask(task.ticket, {Op::kWait, "s", "", 0, seconds(999)}));
  world.nodes.RunFor(std::chrono::microseconds(1));  // that call is in flight
  CHECK(process.Ask(task, {Op::kThrow}) == What::kUnwind);
  world.nodes.RunFor(seconds(700));
  process.Start("next");
  CHECK(process.Next(seconds(1))->id == "next");
}

TEST_CASE("Workflow: two replicas in one directory do not displace each other's snapshots") {
  OperatorWorld world(1);
  Process first(world.nodes, "first", /*alone=*/true), second(world.nodes, "second", true);
  first.Work(1);
  second.Work(1);
  first.Start("r", 200'000);
  world.nodes.RunFor(seconds(5));
  CHECK(first.client->replica()->status().image.has_value());
  CHECK(first.client->replica()->status().position < Lsn(50));
}

TEST_CASE("Workflow: the runs of a dead worker move after its lease, and not before") {
  OperatorWorld world(1);
  Process first(world.nodes, "first"), second(world.nodes, "second");
  first.Work(1);
  first.Start("r");
  REQUIRE(first.Next(seconds(1)).ok());
  second.Work(1);
  CHECK(absl::IsDeadlineExceeded(second.Next(seconds(30)).status()));
  first.env->Crash();
  CHECK(absl::IsDeadlineExceeded(second.Next(seconds(6)).status()));
  CHECK(second.Next(seconds(5))->id == "r");
}

TEST_CASE("Workflow: a worker that was closed during an outage is given no runs after it") {
  OperatorWorld world(1);
  Process process(world.nodes, "process", /*alone=*/false, /*most_waiting=*/1000);
  process.worker = *flow::Worker::Start(process.client, {"w"}, {1, std::chrono::hours(1)});
  world.nodes.RunFor(std::chrono::minutes(19));
  for (uint64_t node = 1; node <= 3; ++node) world.nodes.Crash(node);
  // While this command waits, the next heartbeat is refused and repeated, and the Leave times out.
  flow::StartRun start{"large", "other", std::string(2000, 'x'), 0, seconds(100)};
  StartTask(*process.env, process.client->Start(start, Instant::Max()));
  world.nodes.RunFor(std::chrono::minutes(2));
  process.Run([](flow::Worker* worker) -> Task<bool> {
    co_await worker->Close();
    co_return true;
  }(process.worker.get()));
  world.nodes.StartAll();
  REQUIRE(world.nodes.AwaitJoined());
  world.nodes.RunFor(seconds(10));
  process.Start("r");
  CHECK(process.client->machine().Find("r")->status == flow::RunStatus::kReady);
}

TEST_CASE("Workflow: a passive client writes a snapshot only if no worker does") {
  OperatorWorld world(1);
  Process client(world.nodes, "client");
  auto images = [&] {
    world.nodes.RunFor(seconds(5));
    return client.client->replica()->status().stats.images_made;
  };
  for (const char* id : {"1", "2", "3"}) client.Start(id, 110'000);
  CHECK(images() == 0);
  client.Start("4", 110'000);
  CHECK(images() == 1);
  Process worker(world.nodes, "worker");
  worker.Work(1);
  for (const char* id : {"5", "6", "7"}) client.Start(id, 200'000);
  CHECK(images() == 1);
  CHECK(worker.client->replica()->status().stats.images_made == 1);
}

TEST_CASE("Workflow: a passive client saves the runs after a trim that no snapshot covers") {
  OperatorWorld world(1);
  Process client(world.nodes, "client");
  client.Start("r");
  REQUIRE(
      client.Run(client.client->log().ForceTrim(client.client->replica()->status().position)).ok());
  world.nodes.RunFor(seconds(15));
  REQUIRE(client.client->replica()->status().image.has_value());
  Process worker(world.nodes, "worker");
  worker.Work(1);
  CHECK(worker.Next(seconds(1))->id == "r");
}

TEST_CASE("Workflow: an overdue snapshot delays calls, and costs no worker its lease") {
  OperatorWorld world(1);
  bool slow = GENERATE(false, true);
  Process process(world.nodes, "process", /*alone=*/false, /*most_waiting=*/1 << 20,
                  slow ? std::optional<Duration>(seconds(40)) : std::nullopt);
  process.Work(1);
  process.Start("r");
  flow::Assignment task = *process.Next(seconds(1));
  REQUIRE(process.Ask(task, {Op::kStep, "s", "", 1, seconds(500)}) == What::kExecute);
  flow::StartRun repeated{"r", "w", std::string(250'000, 'x'), 0, seconds(100)};
  Duration longest(0);  // in simulated time
  for (int i = 0; i < 300; ++i) {
    Instant began = process.env->scheduler().Now();
    REQUIRE(process.Run(process.client->Start(repeated, Instant::Max())).ok());
    longest = std::max(longest, process.env->scheduler().Now() - began);
  }
  CHECK((slow ? longest > seconds(20) : longest < seconds(3)));
  CHECK(process.client->machine().Find("r")->epoch == task.ticket);
  CHECK(process.client->machine().Find("r")->status == flow::RunStatus::kRunning);
}

TEST_CASE("Workflow: a call that times out behind an overdue snapshot has no effect") {
  OperatorWorld world(1);
  Process process(world.nodes, "process", /*alone=*/false, /*most_waiting=*/1 << 20, seconds(40));
  process.Work(1);
  auto start = [&](const std::string& id) {
    flow::StartRun run{id, "w", std::string(250'000, 'x'), 0, seconds(100)};
    Instant deadline = process.env->scheduler().Now() + seconds(2);
    return process.Run(process.client->Start(run, deadline)).status();
  };
  for (int i = 0; start("r").ok(); ++i) REQUIRE(i < 300);
  CHECK(start("late").code() == absl::StatusCode::kResourceExhausted);
  for (int i = 0; !start("r").ok(); ++i) REQUIRE(i < 60);
  CHECK(process.client->machine().Find("late") == nullptr);
}

}  // namespace
}  // namespace vlog::testing::flow_worker_test

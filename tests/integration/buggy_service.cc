// A service for simulated_services_test.py. The variable BUG chooses what its processes do.
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/dispatch.hpp>
#include <boost/asio/experimental/awaitable_operators.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/steady_timer.hpp>
#include <cstdio>
#include <cstdlib>
#include <random>
#include <thread>

#include "absl/cleanup/cleanup.h"
#include "consume/consumer.h"
#include "consume/lease.h"
#include "sim/runner/service.h"
#include "smr/replica.h"

namespace vlog::testing {
namespace {

using boost::asio::experimental::awaitable_operators::operator||;
using std::chrono::milliseconds;

std::string Bug() { return std::getenv("BUG") == nullptr ? "" : std::getenv("BUG"); }

struct Counter final : smr::SmallMachine {
  explicit Counter(uint32_t number) : number(number) {}
  std::string Apply(const smr::Entry& /*entry*/) override {
    if (Bug() == "apply throws") throw std::runtime_error("too much");
    count += Bug() == "states" ? number : 1;
    return Bug() == "results" ? std::to_string(number) : "";
  }
  [[nodiscard]] std::string Save() const override { return std::to_string(count); }
  Status Restore(std::string_view saved) override {
    count = std::stoull(std::string(saved));
    return absl::OkStatus();
  }
  uint32_t number;
  uint64_t count = 0;
};

// A crash that ran its destructor would fail the run, and perhaps use freed memory.
Task<void> Guarded(SimProcess* process, int* running) {
  ++*running;
  const absl::Cleanup leave = [process, running] {
    --*running;
    if (!process->stop_requested()) process->Fail("a crash has run a destructor");
  };
  (void)co_await process->AwaitStop();
}

Task<Status> Use(SimProcess* process, smr::Replica* replica, consume::Lease* lease,
                 consume::Consumer* consumer) {
  for (;;) {
    const auto first = co_await (replica->Propose("add") || process->Sleep(milliseconds(50)));
    if (first.index() == 0 && std::get<0>(first).ok()) process->Progress();
    co_await (lease->Acquire() || process->Sleep(milliseconds(5)));
    (void)co_await process->Sleep(milliseconds(10));
    const auto delivery = co_await consumer->Next(process->Now());
    if (delivery.ok()) (void)co_await consumer->Ack(std::vector<std::string>());
  }
}

// Its frames own a replica, a lease and a consumer.
Task<Status> Own(SimProcess& process) {
  const auto log = co_await process.cluster()->OpenLog("counter");
  VLOG_CO_RETURN_IF_ERROR(log);
  Counter counter(process.number());
  const auto replica = co_await smr::Replica::Start(**log, counter);
  VLOG_CO_RETURN_IF_ERROR(replica);
  const consume::ConsumerOptions options{.name = "reader"};
  StatusOr<std::unique_ptr<consume::Lease>> lease;
  StatusOr<std::unique_ptr<consume::Consumer>> consumer;
  while (!lease.ok())
    lease = co_await consume::Lease::Open(*process.cluster(), "job", milliseconds(600));
  while (!consumer.ok())
    consumer = co_await consume::Consumer::Open(*process.cluster(), "events", options);
  const auto running = std::make_unique<int>(0);
  process.Spawn(Guarded(&process, running.get()));
  co_await (Use(&process, replica->get(), lease->get(), consumer->get()) || process.AwaitStop());
  co_await process.Join();
  co_await (*consumer)->Close();
  co_await (*lease)->Close();
  (void)co_await (*replica)->Close();
  co_await process.cluster()->Close();
  co_return co_await process.Sleep(milliseconds(1));
}

// Notes its life, and its clocks every 100 ms.
Task<Status> Tick(SimProcess& process) {
  static int lives = 0;
  const int life = ++lives;
  const Instant born = process.Now();
  while (!process.stop_requested()) {
    const auto log = co_await process.cluster()->OpenLog("counter");
    const auto tail = co_await (log.value()->CheckTail() || process.Sleep(milliseconds(50)));
    process.Note(absl::StrCat(life, " ", process.version(), " ",
                              (process.Now() - born) / milliseconds(1), " ",
                              process.WallNow().unix_millis, " ", tail.index() == 0));
    process.Progress();
    (void)co_await process.Sleep(milliseconds(100));
  }
  co_return absl::OkStatus();
}

Task<void> Nap(SimProcess* process) { (void)co_await process->Sleep(std::chrono::hours(1)); }

// With an executor that always queues, Boost 1.81 can use freed memory in this.
Task<void> UseAsio(SimProcess* process) {
  bool ran = false;
  boost::asio::dispatch(process->executor(), [&ran] { ran = true; });
  if (!std::exchange(ran, false)) process->Fail("a dispatch was queued");
  boost::asio::post(process->executor(), [&ran] { ran = true; });
  if (ran) process->Fail("a post ran inline");
  std::string order;
  for (const char letter : std::string("abcdefgh"))
    boost::asio::post(process->executor(), [&order, letter] { order += letter; });
  (void)co_await process->Sleep(milliseconds(1));
  if (order != "abcdefgh") process->Fail("posts ran in the order " + order);
  const auto own = co_await process->Listen("127.0.0.1:80");
  (void)co_await process->Sleep(milliseconds(100));
  for (const std::string& address : process->Addresses("client", 80)) {
    const auto socket = co_await process->Connect(address);
    if (socket.ok() != address.starts_with(process->name()))
      process->Fail("only its own host reaches a loopback address");
  }
  for (int i = 0; i < 100; ++i) {
    co_await (boost::asio::co_spawn(process->executor(), process->Sleep(milliseconds(1)),
                                    boost::asio::use_awaitable) ||
              process->Sleep(milliseconds(1)));
    co_await (
        boost::asio::co_spawn(process->executor(), Nap(process), boost::asio::use_awaitable) ||
        process->Sleep(milliseconds(1)));
  }
}

Task<void> Throw(SimProcess* process) {
  (void)co_await process->Sleep(milliseconds(1));
  throw std::runtime_error("out of paper");
}

Task<Status> Misbehave(SimProcess& process) {
  const std::string bug = Bug();
  (void)co_await process.Sleep(milliseconds(300));
  process.Note("is about to misbehave");
  if (bug == "asio") co_await UseAsio(&process);
  if (bug == "fails") process.Fail("the books do not balance");
  if (bug == "throws") throw std::runtime_error("out of ink");
  if (bug == "error") co_return absl::NotFoundError("no ink");
  if (bug == "aborts") std::abort();
  if (bug == "random") process.Note(std::to_string(std::random_device()()));
  if (bug == "thread")
    std::thread([on = process.executor()] { boost::asio::post(on, [] {}); }).join();
  if (bug == "timer") {
    boost::asio::steady_timer timer(process.executor(), milliseconds(1));
    co_await timer.async_wait(boost::asio::use_awaitable);
  }
  if (bug == "task throws") process.Spawn(Throw(&process));
  if (bug == "slow thread")
    std::thread([] { std::this_thread::sleep_for(std::chrono::hours(1)); }).detach();
  if (bug == "keeps failing") co_return absl::UnavailableError("no luck");
  if (bug == "deaf") co_await Nap(&process);
  co_return absl::OkStatus();
}

Task<Status> Beat(SimProcess& process) {
  while (!process.stop_requested()) {
    if (Bug() != "idle") process.Progress();
    (void)co_await process.Sleep(milliseconds(100));
  }
  co_return absl::OkStatus();
}

Status PrintNotes(const std::vector<NotedEvent>& notes) {
  for (const NotedEvent& note : notes) std::printf("note %s\n", note.ToString().c_str());
  std::fflush(stdout);
  return absl::OkStatus();
}

}  // namespace
}  // namespace vlog::testing

int main(int argc, char** argv) {
  using namespace vlog::testing;
  SimService service{{"counter", "job.lease", "events"},
                     {{"server", kOnEachNode, Own}, {"client", 2, Misbehave}},
                     1};
  if (Bug() == "idle" || Bug() == "deaf" || Bug() == "keeps failing") service.kinds[0].run = Beat;
  if (Bug() == "name") service.kinds[1].name = "leader";
  if (Bug() == "ticks") {
    service.kinds[0].run = service.kinds[1].run = Tick;
    service.check = PrintNotes;
  }
  return SimulateService(argc, argv, service);
}

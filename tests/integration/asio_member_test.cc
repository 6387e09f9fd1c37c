// Members and processes on a real io_context, with Asio's own timers and `||`.
#include <boost/asio/co_spawn.hpp>
#include <boost/asio/experimental/awaitable_operators.hpp>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <boost/asio/steady_timer.hpp>
#include <boost/asio/strand.hpp>
#include <catch2/catch.hpp>
#include <future>

#include "client/process.h"
#include "consume/lease.h"
#include "env/real/real_env.h"
#include "env/real/temp_directory.h"
#include "member/member.h"

namespace vlog::asio_member_test {
namespace {

namespace asio = boost::asio;
using asio::experimental::awaitable_operators::operator||;
using std::chrono::milliseconds;

struct Total final : smr::SmallMachine {
  explicit Total(uint32_t known = 0) : known(known) {}
  [[nodiscard]] uint32_t known_version() const override { return known; }
  std::string Apply(const smr::Entry& /*entry*/) override {
    thread = env::ThisThread();
    return std::to_string(++total);
  }
  [[nodiscard]] std::string Save() const override { return std::to_string(total); }
  Status Restore(std::string_view saved) override {
    total = std::stoi(std::string(saved));
    return absl::OkStatus();
  }
  uint32_t known;
  int total = 0;
  uint64_t thread = 0;
};

struct Loop {
  template <typename T>
  T Run(Task<T> task) {
    std::optional<T> result;
    auto done = [&](const std::exception_ptr& thrown, T value) {
      REQUIRE(thrown == nullptr);
      result = std::move(value);
    };
    asio::co_spawn(executor, std::move(task), done);
    context.restart();
    while (!result) REQUIRE(context.run_one() == 1);
    return *std::move(result);
  }
  static Task<bool> WithResult(Task<void> task) {
    co_await std::move(task);
    co_return true;
  }
  void Run(Task<void> task) { Run(WithResult(std::move(task))); }

  // The status with which `task` ends when a timer cancels it.
  template <typename T>
  Status Cancel(Task<T> task, Duration after = milliseconds(20)) {
    Status status;
    Run(Race(Store(std::move(task), &status), after));
    return status;
  }
  template <typename T>
  static Task<void> Store(Task<T> task, Status* status) {
    const T result = co_await std::move(task);
    *status = internal::ToStatus(result);
  }
  [[nodiscard]] Task<void> Race(Task<void> task, Duration after) const {
    asio::steady_timer timer(executor, after);
    co_await (std::move(task) || timer.async_wait(asio::use_awaitable));
  }

  // The other nodes never start.
  MemberOptions Options(uint64_t nodes) {
    MemberOptions options{.id = 1, .directory = folder.path() + "/1", .init = true};
    std::vector<asio::ip::tcp::acceptor> taken;
    for (uint64_t node = 1; node <= nodes; ++node) {
      taken.emplace_back(context, asio::ip::tcp::endpoint(asio::ip::address_v4::loopback(), 0));
      absl::StrAppend(&options.peers, node == 1 ? "" : ",", node,
                      "=127.0.0.1:", taken.back().local_endpoint().port());
    }
    options.settings = {{"logging.level", "error"}, {"storage.segment_size", "8MiB"}};
    return options;
  }

  env::TempDirectory folder;
  asio::io_context context{1};
  asio::any_io_executor executor = GENERATE(false, true)
                                       ? asio::any_io_executor(asio::make_strand(context))
                                       : asio::any_io_executor(context.get_executor());
};

TEST_CASE_METHOD(Loop, "Member: replicas, consumers and leases run on the application's executor") {
  const std::unique_ptr<Member> member = Run(Member::AwaitStart(Options(1))).value();
  const std::unique_ptr<client::Cluster> cluster = Run(member->Connect(executor)).value();
  Total total;
  virtuallog::SharedLog* log = Run(cluster->OpenOrCreateLog("a")).value();
  const auto replica = Run(smr::Replica::Start(*log, total, {.sessions = true})).value();
  const smr::SessionId session = Run(replica->OpenSession()).value();
  const smr::Proposed first = Run(replica->ProposeOnce(session, 1, "x")).value();
  CHECK(total.thread == env::ThisThread());
  CHECK_THAT(Message(Run(replica->ProposeOnce(session, 1, "y")).status()),
             Catch::Contains("was applied already"));
  auto read = [&total] { return total.total; };
  CHECK(Run(replica->ReadAfter(first.lsn, read))->value == 1);
  CHECK(absl::IsCancelled(Cancel(replica->ReadAfter(Lsn(1000), read))));

  const auto lease = Run(consume::Lease::Open(*cluster, "job", std::chrono::hours(1))).value();
  const auto rival = Run(consume::Lease::Open(*cluster, "job", std::chrono::hours(1))).value();
  REQUIRE(Run(lease->Acquire()).ok());
  CHECK(absl::IsCancelled(Cancel(rival->Acquire())));
  Run(lease->Release());
  CHECK(Run(rival->Acquire()).ok());

  virtuallog::SharedLog* idle = Run(cluster->OpenOrCreateLog("idle")).value();
  CHECK(absl::IsCancelled(Cancel(idle->NewReader(Lsn(0))->Next())));
  const auto consumer = Run(consume::Consumer::Open(*cluster, "idle", {.name = "c"})).value();
  CHECK(absl::IsCancelled(Cancel(consumer->Next(Instant::Max()))));
  CHECK(absl::IsCancelled(Cancel(member->AwaitEnd())));

  Run(consumer->Close());
  Run(lease->Close());
  Run(rival->Close());
  CHECK(Run(replica->Close()).ok());
  Run(cluster->Close());
  CHECK(Run(member->AwaitClose()).ok());
  CHECK(Run(member->AwaitEnd()).ok());
  context.run();  // Nothing keeps the loop busy.
}

TEST_CASE_METHOD(Loop, "Member: a start that waits for its peers can be interrupted") {
  MemberOptions options = Options(3);
  const Duration after = milliseconds(GENERATE(0, 1, 5, 300));
  SECTION("by a cancellation") {
    CHECK(absl::IsCancelled(Cancel(Member::AwaitStart(options), after)));
  }
  SECTION("by a stop token") {
    std::stop_source source;
    options.stop_token = source.get_token();
    auto starting = std::async(std::launch::async, [&] { return Member::Start(options).status(); });
    starting.wait_for(after);
    source.request_stop();
    CHECK(absl::IsCancelled(starting.get()));
  }
}

TEST_CASE_METHOD(Loop, "Member: an early Enable stops the outdated replica, and not its node") {
  const std::unique_ptr<Member> member = Member::Start(Options(1)).value();
  Total outdated(0);
  Total upgraded(1);
  auto old_replica = member->OpenReplica("a", outdated).value();
  const auto new_replica = member->OpenReplica("a", upgraded).value();
  REQUIRE(new_replica->Enable(1).ok());
  CHECK(HasCause(old_replica->Read([] { return 0; }).status(), kCauseProgramOutdated));
  const Status refused = old_replica->Propose("x").status();
  CHECK(HasCause(refused, kCauseProgramOutdated));
  CHECK_THAT(Message(refused), Catch::Contains("version 1"));
  CHECK(absl::IsCancelled(Cancel(member->AwaitEnd(), milliseconds(600))));
  old_replica = nullptr;
  Total restarted(0);
  CHECK(HasCause(member->OpenReplica("a", restarted).status(), kCauseProgramOutdated));
  CHECK(new_replica->Propose("x").ok());
}

TEST_CASE_METHOD(Loop, "Process: its sockets carry lines, and outlive cancellations") {
  const std::unique_ptr<Process> process = Process::New(executor).value();
  auto acceptor = Run(process->Listen("127.0.0.1:0")).value();
  CHECK(absl::IsAlreadyExists(Run(process->Listen(acceptor->address())).status()));
  CHECK(absl::IsCancelled(Cancel(acceptor->Accept())));
  auto near = Run(process->Connect(acceptor->address())).value();
  auto far = Run(acceptor->Accept()).value();
  REQUIRE(Run(near->Write("one")).ok());
  CHECK(absl::IsCancelled(Cancel(far->ReadLine())));
  REQUIRE(Run(near->Write(" line\r\nrest")).ok());
  CHECK(absl::IsResourceExhausted(Run(far->ReadLine(7)).status()));
  CHECK(Run(far->ReadLine(8)).value() == "one line");
  near = nullptr;
  CHECK(Run(far->Read(4)).value() == "rest");
  CHECK(absl::IsUnavailable(Run(far->ReadLine()).status()));
  far = nullptr;
  acceptor = nullptr;
  Run(process->Close());
  context.run();
}

}  // namespace
}  // namespace vlog::asio_member_test

// The CPU time of a command of the manual's inventory service, on its members' loops and through
// blocking calls on four threads.
#include <boost/asio/post.hpp>
#include <boost/asio/thread_pool.hpp>
#include <ctime>
#include <future>

#include "absl/strings/str_split.h"
#include "async/await_always.h"
#include "cluster/groups.h"
#include "env/real/real_env.h"
#include "env/real/temp_directory.h"
#include "inventory.h"  // lint: allow(layer): it measures the manual's example
#include "local_cluster/loopback.h"
#include "member/member.h"
#include "report.h"

namespace vlog::bench {
namespace {

constexpr size_t kServiceMembers = 3;
constexpr int kServiceClients = 128;
constexpr size_t kBlockingThreads = 4;

double CpuMicros(clockid_t clock) {
  timespec time{};
  ::clock_gettime(clock, &time);
  return static_cast<double>(time.tv_sec) * 1e6 + static_cast<double>(time.tv_nsec) / 1e3;
}

// The example's server without its restocking, which is idle here. It runs until its clients leave.
struct BlockingServer {
  [[nodiscard]] StatusOr<std::string> Answer(const std::string& request) const {
    const std::vector<std::string> words = absl::StrSplit(request, absl::MaxSplits(' ', 2));
    if (words.size() < 3) {
      const StatusOr<smr::SessionId> opened = replica->OpenSession();
      return opened.ok() ? StatusOr<std::string>(opened->ToString()) : opened.status();
    }
    const StatusOr<smr::Proposed> done = replica->ProposeOnce(
        smr::SessionId::Parse(words[0]).value(), std::stoull(words[1]), words[2]);
    return done.ok() ? StatusOr<std::string>(done->result) : done.status();
  }

  Task<void> Talk(Process* process, std::unique_ptr<vlog::Socket> socket) {
    for (auto line = co_await socket->ReadLine(); line.ok(); line = co_await socket->ReadLine()) {
      StatusOr<std::string> result;
      auto on_pool = [&](async::Work resume) {
        boost::asio::post(pool, [&, resume = std::move(resume)]() mutable {
          result = Answer(*line);
          boost::asio::post(process->executor(), std::move(resume));
        });
      };
      co_await async::AwaitAlways(on_pool);
      std::string answer = result.ok() ? "ok " + *result + "\n" : "retry \n";
      (void)co_await socket->Write(std::move(answer));
    }
  }

  Task<void> Accept(Process* process, Acceptor* acceptor) {
    while (!process->stop_requested()) {
      auto socket = co_await acceptor->Accept();
      process->Spawn(Talk(process, std::move(socket).value()));
    }
  }

  Inventory inventory{0};
  std::unique_ptr<smr::BlockingReplica> replica;
  boost::asio::thread_pool pool{kBlockingThreads};
};

// One copy of the application, which offers both forms of the service, each on a log of its own.
struct ServiceMember {
  Task<void> Run() {
    process = Process::New(loop.executor()).value();
    const std::unique_ptr<Process> second = Process::New(loop.executor()).value();
    const auto cluster = co_await member->Connect(loop.executor());
    process->set_cluster(cluster.value().get());
    auto acceptor = co_await second->Listen(blocking_address);
    second->Spawn(blocking.Accept(second.get(), acceptor.value().get()));
    ready.set_value();
    served = co_await RunServer(*process, address, 0);
    second->RequestStop();
    (void)co_await second->Connect(blocking_address);  // which ends the wait of Accept()
    co_await second->Close();
    co_await (*cluster)->Close();
    co_await process->Close();
  }

  std::unique_ptr<Member> member;
  std::string address;
  std::string blocking_address;
  BlockingServer blocking;
  std::unique_ptr<Process> process;
  std::promise<void> ready;
  Status served;
  env::LoopThread loop;
};

struct ServiceLoad {
  Task<void> RunClient(Process* process, std::string server) {
    Client client(*process, std::vector<std::string>(1, server));
    while (!process->stop_requested() && failure.ok()) {
      const StatusOr<std::string> result = co_await client.Send("take bolts 0");
      failure.Update(result.status());
      ++commands;
    }
  }

  // All threads but the clients' count.
  Task<void> Run(boost::asio::any_io_executor executor, std::vector<std::string> servers) {
    const std::unique_ptr<Process> process = Process::New(executor).value();
    for (int i = 0; i < kServiceClients; ++i)
      process->Spawn(RunClient(process.get(), servers[i % servers.size()]));
    auto cpu = [] {
      return CpuMicros(CLOCK_PROCESS_CPUTIME_ID) - CpuMicros(CLOCK_THREAD_CPUTIME_ID);
    };
    (void)co_await process->Sleep(std::chrono::seconds(1));
    const double before = cpu();
    commands = 0;
    (void)co_await process->Sleep(std::chrono::seconds(2));
    micros = (cpu() - before) / std::max(commands, 1.0);
    rate = commands / 2;
    co_await process->Close();
  }

  double commands = 0;
  double micros = 0;  // of one command
  double rate = 0;
  Status failure;
};

ServiceLoad MeasureService(std::span<ServiceMember> copies, std::string ServiceMember::*address) {
  std::vector<std::string> servers;
  for (const ServiceMember& copy : copies) servers.push_back(copy.*address);
  ServiceLoad load;
  env::LoopThread loop;
  async::SpawnRoot(loop.executor(), load.Run(loop.executor(), servers));
  loop.Join();
  return load;
}

Status StartServiceMembers(const std::string& directory, std::span<ServiceMember> copies) {
  const auto ports = local_cluster::FreePorts(3 * copies.size());
  VLOG_RETURN_IF_ERROR(ports);
  MemberOptions options{.init = true, .patience = std::chrono::minutes(1)};
  for (size_t i = 0; i < copies.size(); ++i) {
    absl::StrAppend(&options.peers, i == 0 ? "" : ",", i + 1, "=127.0.0.1:", (*ports)[3 * i]);
    copies[i].address = absl::StrCat("127.0.0.1:", (*ports)[3 * i + 1]);
    copies[i].blocking_address = absl::StrCat("127.0.0.1:", (*ports)[3 * i + 2]);
  }
  std::vector<std::future<StatusOr<std::unique_ptr<Member>>>> starts;
  for (options.id = 1; options.id <= copies.size(); ++options.id) {
    options.directory = absl::StrCat(directory, "/", options.id);
    starts.push_back(std::async(std::launch::async, Member::Start, options));
  }
  for (size_t i = 0; i < copies.size(); ++i) {
    auto member = starts[i].get();
    VLOG_RETURN_IF_ERROR(member);
    copies[i].member = *std::move(member);
    BlockingServer& server = copies[i].blocking;
    auto replica = copies[i].member->OpenReplica("blocking", server.inventory, {.sessions = true});
    VLOG_RETURN_IF_ERROR(replica);
    server.replica = *std::move(replica);
  }
  return absl::OkStatus();
}

}  // namespace

Status RunClusterService(const Settings& settings) {
  const auto scratch = env::TempDirectory::Make(settings.directory);
  VLOG_RETURN_IF_ERROR(scratch);
  std::array<ServiceMember, kServiceMembers> copies;
  Status result = StartServiceMembers((*scratch)->path(), copies);
  VLOG_RETURN_IF_ERROR(result);
  for (ServiceMember& copy : copies) {
    const std::future<void> ready = copy.ready.get_future();
    async::SpawnRoot(copy.loop.executor(), copy.Run());
    ready.wait();
  }
  Rounds cpu;
  Rounds rates;
  for (int round = 0; round < (settings.quick ? 1 : 5); ++round) {
    const ServiceLoad on_loop = MeasureService(copies, &ServiceMember::address);
    const ServiceLoad blocking = MeasureService(copies, &ServiceMember::blocking_address);
    result.Update(on_loop.failure);
    result.Update(blocking.failure);
    cpu.Add(on_loop.micros, blocking.micros);
    rates.Add(on_loop.rate, blocking.rate);
  }
  for (ServiceMember& copy : copies) {
    copy.loop.Post([&copy] { copy.process->RequestStop(); });
    copy.loop.Join();
    copy.blocking.replica = nullptr;
    result.Update(copy.served);
  }
  VLOG_RETURN_IF_ERROR(result);
  for (const Rounds* rounds : {&cpu, &rates}) {
    Row row;
    row.name = rounds == &cpu ? "CPU time of a command, 128 clients" : "commands, 128 clients";
    row.unit = rounds == &cpu ? "us" : "/s";
    row.reference_name = "four blocking threads";
    row.Take(*rounds);
    Print(row);
  }
  return absl::OkStatus();
}

}  // namespace vlog::bench

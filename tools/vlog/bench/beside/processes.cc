#include "vlog/bench/beside/processes.h"

#include <unistd.h>

#include <cstdlib>
#include <filesystem>
#include <fstream>

#include "absl/strings/str_split.h"
#include "local_cluster/loopback.h"
#include "local_cluster/process.h"

namespace vlog::cli::bench::beside {
namespace {

namespace fs = std::filesystem;

constexpr Duration kPatience = std::chrono::seconds(60);  // until all are ready
constexpr Duration kAnswer = std::chrono::seconds(1);
constexpr Duration kLookEvery = std::chrono::milliseconds(50);
constexpr size_t kLongestAnswer = 1 << 16;

// The folder of the server with all that it finds there at first.
Status Prepare(const std::string& folder, const Server& server) {
  std::error_code error;
  fs::create_directories(folder, error);
  for (const auto& [name, content] : server.files) {
    fs::path path = fs::path(folder) / name;
    fs::create_directories(path.parent_path(), error);
    std::ofstream file(path);
    file << content;
    file.close();
    if (!file) return absl::UnavailableError("cannot write " + path.string());
  }
  return error ? absl::UnavailableError("cannot create " + folder) : absl::OkStatus();
}

}  // namespace

StatusOr<std::string> FindProgram(const Peer& peer) {
  std::error_code error;
  if (peer.program().empty()) return fs::read_symlink("/proc/self/exe", error).string();
  const char* path = std::getenv("PATH");
  std::vector<std::string> folders = absl::StrSplit(path != nullptr ? path : "/usr/bin:/bin", ':');
  folders.push_back(peer.other_folder());
  for (const std::string& folder : folders) {
    std::string program = folder + "/" + peer.program();
    if (!folder.empty() && ::access(program.c_str(), X_OK) == 0) return program;
  }
  return absl::NotFoundError(peer.name() + " is not installed: " + peer.installed_by());
}

Processes::Processes(env::Env& env, const Peer& peer, std::string folder) : env_(env), peer_(peer) {
  place_.folder = std::move(folder);
}

double Processes::CpuSeconds() const {
  std::vector<pid_t> pids;
  for (const local_cluster::ChildProcess& process : processes_) pids.push_back(process.pid());
  return local_cluster::CpuSecondsOf(pids);
}

Task<Status> Processes::Start() {
  StatusOr<std::string> program = FindProgram(peer_);
  VLOG_CO_RETURN_IF_ERROR(program);
  place_.program = *std::move(program);
  StatusOr<std::vector<uint16_t>> ports = local_cluster::FreePorts(kServers * kPortsEach);
  VLOG_CO_RETURN_IF_ERROR(ports);
  place_.ports = *std::move(ports);
  std::vector<Server> servers = peer_.Servers(place_);
  for (size_t i = 0; i < kServers; ++i) {
    Status launched = Launch(i, servers[i]);
    VLOG_CO_RETURN_IF_ERROR(launched);
  }
  async::Scheduler& scheduler = env_.scheduler();
  Instant end = scheduler.Now() + kPatience;
  while (!stopped_) {
    std::optional<size_t> lacking = co_await FindLacking();
    if (!lacking) co_return absl::OkStatus();
    bool late = scheduler.Now() > end;
    if (late || !processes_[*lacking].Running()) co_return NotReady(*lacking);
    Status slept = co_await scheduler.Sleep(kLookEvery);
    VLOG_CO_RETURN_IF_ERROR(slept);
  }
  co_return absl::CancelledError("interrupted");
}

Status Processes::Launch(size_t number, const Server& server) {
  Status prepared = Prepare(place_.FolderOf(number), server);
  VLOG_RETURN_IF_ERROR(prepared);
  StatusOr<local_cluster::ChildProcess> process =
      local_cluster::ChildProcess::Start({server.words, LogOf(number), ""});
  VLOG_RETURN_IF_ERROR(process);
  processes_.push_back(*std::move(process));
  return absl::OkStatus();
}

Task<std::optional<size_t>> Processes::FindLacking() {
  targets_.clear();
  for (size_t i = 0; i < kServers; ++i) {
    Health health = co_await Ask(i);
    if (!health.ready) co_return i;
    if (!health.leads) continue;
    targets_.push_back(AddressOf(i));
    version_ = health.version;
  }
  if (targets_.empty()) co_return 0;
  co_return std::nullopt;
}

Task<Health> Processes::Ask(size_t number) {
  async::Scheduler& scheduler = env_.scheduler();
  Instant deadline = scheduler.Now() + kAnswer;
  StatusOr<std::shared_ptr<env::Connection>> connected =
      co_await env_.network().Connect(AddressOf(number), deadline);
  Health health;
  if (!connected.ok()) co_return health;
  std::shared_ptr<env::Connection> connection = *std::move(connected);
  async::TimerId timer = scheduler.StartTimer(deadline, [connection] { connection->Close(); });
  BytesList question;
  question.emplace_back(peer_.HealthQuestion());
  connection->Write(std::move(question));
  std::string answer;
  while (!health.ready && answer.size() < kLongestAnswer) {
    StatusOr<Bytes> more = co_await connection->Read(1);
    if (!more.ok()) break;
    answer += more->view();
    connection->Consume(more->size());
    health = peer_.ReadHealth(answer);
  }
  scheduler.CancelTimer(timer);
  connection->Close();
  co_return health;
}

env::Address Processes::AddressOf(size_t number) const {
  return {local_cluster::kLoopback, place_.PortOf(number)};
}

Status Processes::NotReady(size_t number) const {
  std::string end = processes_[number].end();
  if (end.empty()) end = "did not become ready";
  return absl::UnavailableError(absl::StrCat("server ", number + 1, " of ", peer_.name(), " ", end,
                                             "\n", local_cluster::LastLines(LogOf(number))));
}

}  // namespace vlog::cli::bench::beside

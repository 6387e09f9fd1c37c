// A request is a line: "open", "SESSION NUMBER COMMAND", "stock ITEM" or "enable". Its answer is
// "ok RESULT", "retry REASON" or "error REASON".
#include "inventory.h"

#include <boost/asio/experimental/awaitable_operators.hpp>

#include "consume/lease.h"
#include "smr/replica.h"

using namespace std::chrono_literals;
using boost::asio::experimental::awaitable_operators::operator||;
using vlog::Status;
using vlog::StatusOr;
using vlog::Task;

namespace {

// Another attempt, perhaps on another server, may succeed.
bool MayRetry(const Status& error) {
  if (vlog::HasCause(error, vlog::kCauseRequestForgotten)) return false;
  return vlog::env::IsRetryable(error) || vlog::HasCause(error, vlog::kCauseProgramOutdated);
}

struct Server {
  Task<Status> Open() {
    const auto log = co_await process.cluster()->OpenOrCreateLog("inventory");
    if (!log.ok()) co_return log.status();
    auto opened = co_await vlog::consume::Lease::Open(*process.cluster(), "restock", 600ms);
    if (!opened.ok()) co_return opened.status();
    if (lease != nullptr) co_await lease->Close();
    lease = *std::move(opened);
    const vlog::smr::ReplicaOptions options{.sessions = true};
    inventory = std::make_unique<Inventory>(version);
    auto started = co_await vlog::smr::Replica::Start(**log, *inventory, options);
    if (started.ok()) replica = std::move(*started);
    co_return started.status();
  }

  Task<Status> Serve(std::string address) {
    Status opened = co_await Open();
    for (; vlog::env::IsRetryable(opened); opened = co_await Open())
      (void)co_await process.Sleep(100ms);
    // The upgraded copies still need this node for their quorum.
    if (vlog::HasCause(opened, vlog::kCauseProgramOutdated)) co_return co_await process.AwaitStop();
    if (!opened.ok()) co_return opened;
    auto acceptor = co_await process.Listen(address);
    if (!acceptor.ok()) co_return acceptor.status();
    process.Spawn(UntilStop(Restock()));
    for (;;) {
      auto socket = co_await (*acceptor)->Accept();
      if (!socket.ok()) co_return socket.status();
      process.Spawn(UntilStop(Talk(*std::move(socket))));
    }
  }

  Task<void> UntilStop(Task<void> task) { co_await (std::move(task) || process.AwaitStop()); }

  Task<void> Talk(std::unique_ptr<vlog::Socket> socket) {
    for (auto line = co_await socket->ReadLine(); line.ok(); line = co_await socket->ReadLine()) {
      const StatusOr<std::string> result = co_await Answer(*line, process.Now() + 2s);
      std::string answer = result.ok() ? "ok " + *result : vlog::Message(result.status());
      if (!result.ok()) answer.insert(0, MayRetry(result.status()) ? "retry " : "error ");
      if (!(co_await socket->Write(answer + "\n")).ok()) break;
    }
  }

  Task<StatusOr<std::string>> Answer(std::string request, vlog::Instant deadline) {
    std::istringstream in(request);
    std::string first;
    in >> first;
    if (first == "open") {
      const auto session = co_await replica->OpenSession(deadline);
      co_return session.ok() ? StatusOr<std::string>(session->ToString()) : session.status();
    }
    if (first == "enable") {
      const Status enabled = co_await replica->Enable(version);
      co_return enabled.ok() ? StatusOr<std::string>("enabled") : enabled;
    }
    if (std::string item; first == "stock" && in >> item && inventory->stock.contains(item)) {
      auto read = [this, item] { return std::to_string(inventory->stock.at(item)); };
      co_return co_await replica->Read(read, deadline);
    }
    const auto session = vlog::smr::SessionId::Parse(first);
    uint64_t number = 0;
    std::string command;  // A retry must have the same bytes, so they are proposed unchanged.
    if (!session.ok() || !std::getline(in >> number >> std::ws, command) ||
        command.starts_with("restock"))
      co_return absl::InvalidArgumentError("the request is malformed");
    const auto done = co_await replica->ProposeOnce(*session, number, command, deadline);
    co_return done.ok() ? StatusOr<std::string>(done->result) : done.status();
  }

  // It runs on one server at a time. A holder that has paused is fenced by its token.
  Task<void> Restock() {
    while (replica->ended().ok() && (co_await process.Sleep(100ms)).ok()) {
      const Status acquired = co_await lease->Acquire(process.Now() + 10s);
      if (absl::IsNotFound(acquired)) Abort(acquired);  // The lease was deleted by force.
      if (!acquired.ok()) continue;
      for (const char* item : kItems) {
        if (inventory->stock.at(item) >= Inventory::kLow || !lease->held()) continue;
        const std::string command = absl::StrCat("restock ", item, " ", lease->token().value());
        (void)co_await replica->Propose(command, process.Now() + 2s);
      }
    }
    co_await lease->Release();
  }

  void Abort(Status why) {
    failure = std::move(why);
    process.RequestStop();
  }

  static constexpr std::array kItems = {"bolts", "nuts"};
  vlog::Process& process;
  uint32_t version;
  Status failure = absl::OkStatus();
  std::unique_ptr<Inventory> inventory = nullptr;
  std::unique_ptr<vlog::smr::Replica> replica = nullptr;
  std::unique_ptr<vlog::consume::Lease> lease = nullptr;
};

}  // namespace

Task<Status> RunServer(vlog::Process& process, std::string address, uint32_t version) {
  Server server{process, version};
  const auto ended = co_await (server.Serve(address) || process.AwaitStop());
  process.RequestStop();
  co_await process.Join();
  if (server.lease != nullptr) co_await server.lease->Close();
  if (server.replica != nullptr) (void)co_await server.replica->Close(process.Now() + 2s);
  co_return ended.index() == 0 ? std::get<0>(ended) : server.failure;
}

Task<StatusOr<std::string>> Client::Send(std::string command) {
  if (session_.empty()) {
    const StatusOr<std::string> opened = co_await Ask("open");
    if (!opened.ok()) co_return opened;
    session_ = *opened;
  }
  co_return co_await Ask(absl::StrCat(session_, " ", ++number_, " ", command));
}

Task<StatusOr<std::string>> Client::Ask(std::string request) {
  for (const vlog::Instant end = process_.Now() + 60s; process_.Now() < end;) {
    const auto first = co_await (Exchange(request) || process_.Sleep(3s));
    const StatusOr<std::string> line = first.index() == 0 ? std::get<0>(first) : "";
    if (absl::IsInvalidArgument(line.status())) co_return line;  // a malformed address
    const std::string answer = line.value_or("");
    if (answer.starts_with("ok ")) co_return answer.substr(3);
    if (answer.starts_with("error ")) co_return absl::AbortedError(answer.substr(6));
    socket_ = nullptr;
    (void)co_await process_.Sleep(50ms);
  }
  co_return absl::UnknownError("no server has answered, so the request may have been applied");
}

Task<StatusOr<std::string>> Client::Exchange(std::string request) {
  if (socket_ == nullptr) {
    auto socket = co_await process_.Connect(servers_[process_.RandomBelow(servers_.size())]);
    if (!socket.ok()) co_return socket.status();
    socket_ = *std::move(socket);
  }
  const Status written = co_await socket_->Write(request + "\n");
  if (!written.ok()) co_return written;
  co_return co_await socket_->ReadLine();
}

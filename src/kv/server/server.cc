#include "kv/server/server.h"

#include <utility>

#include "kv/server/session.h"

namespace vlog::kv {
namespace {

bool IsLoopback(const std::string& host) {
  bool of_127 = host.starts_with("127.") && host.find_first_not_of("0123456789.") == host.npos;
  return of_127 || host == "::1" || host == "localhost";
}

void Refuse(env::Connection& connection) {
  BytesList said;
  said.push_back(Bytes::CopyOf("-ERR max number of clients reached\r\n"));
  connection.Write(std::move(said));
  connection.Close();
}

// The log of a new server has no seed yet. If several propose one, the first counts.
Task<Status> GiveSeed(std::shared_ptr<Shared> shared, smr::Replica* replica) {
  if (shared->data().seed() != 0) co_return absl::OkStatus();
  std::string record = SeedRecord(shared->env.RandomId());
  StatusOr<std::string> given = co_await replica->Propose(std::move(record));
  co_return given.status();
}

}  // namespace

Task<StatusOr<std::unique_ptr<Server>>> Server::Listen(env::Env& env, ServerOptions options) {
  if (!IsLoopback(options.listen.host) && options.password.empty()) {
    co_return absl::InvalidArgumentError("whoever reaches " + options.listen.ToString() +
                                         " could read and change all data: give a password");
  }
  StatusOr<std::shared_ptr<env::Listener>> listener = co_await env.network().Listen(options.listen);
  VLOG_CO_RETURN_IF_ERROR(listener);
  auto shared = std::make_shared<Shared>(env, std::move(options));
  shared->address = (*listener)->address();
  shared->settings.Fix("port", std::to_string(shared->address.port));
  shared->settings.Fix("bind", shared->address.host);
  shared->settings.Fix("maxclients", std::to_string(shared->options.max_clients));
  std::unique_ptr<Server> server(new Server(shared));
  server->listener_ = *std::move(listener);
  shared->tasks.Spawn(Accept(shared, server->listener_));
  co_return std::move(server);
}

Task<void> Server::Accept(std::shared_ptr<Shared> shared, std::weak_ptr<env::Listener> listener) {
  for (uint64_t next_id = 1;; ++next_id) {
    std::shared_ptr<env::Listener> open = listener.lock();
    if (open == nullptr) co_return;
    Task<StatusOr<std::shared_ptr<env::Connection>>> next = open->Accept();
    open = nullptr;
    StatusOr<std::shared_ptr<env::Connection>> connection = co_await std::move(next);
    if (!connection.ok()) co_return;
    ++shared->counts.connections;
    if (shared->sessions.size() >= shared->options.max_clients) {
      ++shared->counts.refused;
      Refuse(**connection);
      continue;
    }
    auto session = std::make_shared<Session>(shared, *std::move(connection), next_id);
    shared->sessions[next_id] = session;
    shared->tasks.Spawn(Session::Serve(session));
  }
}

Task<Status> Server::Load(virtuallog::SharedLog* log) {
  StatusOr<std::unique_ptr<smr::Replica>> replica =
      co_await smr::Replica::Start(*log, shared_->machine);
  VLOG_CO_RETURN_IF_ERROR(replica);
  // Servers of an older version stop there; of a new log, or one in a folder, there are none.
  bool may = shared_->options.upgrade || shared_->options.alone || shared_->data().seed() == 0;
  if (may && shared_->machine.version() < kNewestRules) {
    Status enabled = co_await (*replica)->Enable(kNewestRules);
    VLOG_CO_RETURN_IF_ERROR(enabled);
  }
  Status seeded = co_await GiveSeed(shared_, replica->get());
  VLOG_CO_RETURN_IF_ERROR(seeded);
  shared_->log->Open(*std::move(replica));
  co_return absl::OkStatus();
}

Status Server::health() const {
  smr::Replica* replica = shared_->log->replica();
  return replica == nullptr ? absl::OkStatus() : replica->status().stopped;
}

Task<void> Server::Stop() {
  listener_ = nullptr;
  auto sessions = shared_->sessions;
  for (const auto& [id, session] : sessions) session->End();
  shared_->log->Close();
  co_await shared_->tasks.Join();
}

}  // namespace vlog::kv

#include "kv/server/server.h"

#include <utility>

#include "kv/server/session.h"

namespace vlog::kv {
namespace {

constexpr size_t kMostWaitingBytes = 256 << 20;
// A snapshot that is due may delay a stop by this much.
constexpr Duration kLastSnapshot = std::chrono::seconds(6);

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

Task<Status> Upgrade(std::shared_ptr<Shared> shared, smr::Replica* replica) {
  // Servers of an older version stop there; of a new log, or one in a folder, there are none.
  bool may = shared->options.upgrade || shared->options.alone || shared->data().seed() == 0;
  Status done;
  if (may) done = co_await replica->Adopt();
  if (may && done.ok() && shared->machine.version() < kNewestRules) {
    done = co_await replica->Enable(kNewestRules);
  }
  if (!done.ok() || !shared->options.rebase_clock) co_return done;
  if (shared->machine.version() < kRulesWithBudgets) {
    co_return absl::FailedPreconditionError(
        "--rebase-clock needs the newest features: upgrade all servers, then add --upgrade");
  }
  co_return co_await replica->RebaseClock();
}

// The log of a new server has no seed yet. If several propose one, the first counts.
Task<Status> GiveSeed(std::shared_ptr<Shared> shared, smr::Replica* replica, std::string log) {
  if (shared->data().seed() != 0) co_return absl::OkStatus();
  shared->env.Warn("log " + log + ": starting a new, empty database");
  std::string record = SeedRecord(shared->env.RandomId());
  StatusOr<std::string> given = co_await replica->Propose(std::move(record));
  co_return given.status();
}

}  // namespace

Task<StatusOr<std::unique_ptr<Server>>> Server::Listen(env::Env& env, ServerOptions options) {
  if (!IsLoopback(options.listen.host) && options.password.empty()) {
    co_return absl::InvalidArgumentError("any client that can reach " + options.listen.ToString() +
                                         " could read and change all data: give a password with "
                                         "--password-file or VLOG_KV_PASSWORD");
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

// After a simulated crash Stop() has not run, and sessions and pending commands still own
// `shared_`.
Server::~Server() {
  shared_->sessions.clear();
  shared_->log->Close();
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
  smr::ReplicaOptions options = shared_->options.replica;
  options.alone = shared_->options.alone;
  options.max_waiting_bytes = kMostWaitingBytes;
  StatusOr<std::unique_ptr<smr::Replica>> replica =
      co_await smr::Replica::Start(*log, shared_->machine, options);
  VLOG_CO_RETURN_IF_ERROR(replica);
  if (shared_->machine.foreign()) {
    co_return absl::FailedPreconditionError(
        "the log '" + log->name() +
        "' belongs to another state machine; choose another with --log");
  }
  Status upgraded = co_await Upgrade(shared_, replica->get());
  VLOG_CO_RETURN_IF_ERROR(upgraded);
  Status seeded = co_await GiveSeed(shared_, replica->get(), log->name());
  VLOG_CO_RETURN_IF_ERROR(seeded);
  shared_->log->Open(log, *std::move(replica));
  co_return absl::OkStatus();
}

Status Server::health() const {
  smr::Replica* replica = shared_->log->replica();
  // While the replica loads a snapshot after a repair, clients hear TRYAGAIN.
  Status stopped = replica == nullptr ? absl::OkStatus() : replica->status().stopped;
  return absl::IsUnavailable(stopped) ? absl::OkStatus() : stopped;
}

Task<void> Server::Stop() {
  listener_ = nullptr;
  auto sessions = shared_->sessions;
  for (const auto& [id, session] : sessions) session->End();
  Instant deadline = shared_->env.scheduler().Now() + kLastSnapshot;
  if (shared_->log->replica() != nullptr) co_await shared_->log->replica()->FinishImage(deadline);
  shared_->log->Close();
  co_await shared_->tasks.Join();
}

}  // namespace vlog::kv

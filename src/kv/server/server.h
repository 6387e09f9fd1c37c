// A server that speaks Redis' protocol, over a replica on a log. As many of them as wished on one
// log: each takes reads and writes.
#ifndef VLOG_KV_SERVER_SERVER_H_
#define VLOG_KV_SERVER_SERVER_H_

#include <memory>

#include "kv/server/shared.h"
#include "virtuallog/shared_log.h"

namespace vlog::kv {

// Thread rule: the Env's executor. Env and log outlive it. Await Stop() before destroying it.
class Server {
 public:
  // OK: it listens. kInvalidArgument: another address than loopback needs a password. Else as
  // env::Network::Listen().
  static Task<StatusOr<std::unique_ptr<Server>>> Listen(env::Env& env, ServerOptions options);
  ~Server();
  // Reads the data; until it returns, clients hear that they are loading.
  Task<Status> Load(virtuallog::SharedLog* log);

  const env::Address& address() const { return shared_->address; }
  // OK: all is well. Else why nothing is applied any more.
  Status health() const;
  // For a report of a crash. It lives as long as this.
  const StepWatch& applying() const { return shared_->machine.applying(); }
  // Closes all connections, and finishes a snapshot that is due.
  Task<void> Stop();

 private:
  explicit Server(std::shared_ptr<Shared> shared) : shared_(std::move(shared)) {}
  static Task<void> Accept(std::shared_ptr<Shared> shared, std::weak_ptr<env::Listener> listener);

  std::shared_ptr<Shared> shared_;
  std::shared_ptr<env::Listener> listener_;
};

}  // namespace vlog::kv

#endif  // VLOG_KV_SERVER_SERVER_H_

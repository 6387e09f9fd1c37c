// Listens, accepts, and feeds the requests of its connections to a dispatcher.
#ifndef VLOG_RPC_SERVER_H_
#define VLOG_RPC_SERVER_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "async/task.h"
#include "env/env.h"
#include "env/network.h"
#include "rpc/dispatcher.h"
#include "rpc/identity.h"
#include "rpc/limits.h"
#include "rpc/peer_health.h"

namespace vlog::rpc {

// Bytes a second that all connections of one name may send, and be sent; 0: no bound.
struct NameRates {
  uint64_t append = 0;
  uint64_t read = 0;
};

class RateBucket;

struct ServerOptions {
  ServerLimits limits;
  KeepAlive keep_alive;
  std::string pages;  // where a browser that comes to the wrong port finds them; "": nowhere
  // About peers that have proven who they are; each may be null.
  // An error is told to the peer and ends its connection. Asked once, and again by Recheck().
  std::function<Status(const env::Certificate& who)> admit = {};
  std::function<NameRates(const env::Certificate& who)> rates = {};
  std::function<void(const env::Certificate& who, const std::string& address)> connected = {};
  std::function<void(const Peer& who, const Status& why)> turned_away = {};
  // Paces the large replies to reads, of all connections together. May be null.
  std::shared_ptr<RateBucket> catch_up = {};
};

// Counts since the start; each is one line of the metrics page.
struct ServerStats {
  uint64_t accepted = 0;
  uint64_t refused_handshakes = 0;   // other cluster, version, node; old copies
  uint64_t refused_connections = 0;  // over max_connections
  uint64_t malformed = 0;            // connections closed for what they sent
  uint64_t silent = 0;               // connections closed for keeping silent
  uint64_t requests = 0;
  uint64_t replies = 0;
  uint64_t errors = 0;  // replies that carried an error
  uint64_t unknown_methods = 0;
  uint64_t paused_reads = 0;     // a limit made the server stop reading
  uint64_t accept_failures = 0;  // no file descriptor left
  size_t connections = 0;        // now
  size_t bytes = 0;              // now, counted against max_total_bytes
  uint64_t expired = 0;          // requests that were skipped, because their callers had given up
  size_t streams = 0;            // now
  uint64_t pushes = 0;           // messages sent on them
  uint64_t pushed_bytes = 0;
};

// A connection that sends anything malformed is told why, counted and closed; the others do not
// notice.
//
// Thread rule: the scheduler's executor. Env, dispatcher and health (may be null) outlive it.
// Destroying a server drops its connections; stop it first for an orderly end.
class Server {
 public:
  virtual ~Server() = default;

  // Errors as Network::Listen.
  virtual Task<Status> Listen(env::Address at) = 0;
  // What it listens on. REQUIRES: Listen() succeeded.
  virtual env::Address address() const = 0;
  // Stops accepting and reading, waits until the requests that have arrived are answered and sent,
  // or until `deadline`, then closes. Idempotent.
  virtual Task<void> Stop(Instant deadline) = 0;
  // Asks ServerOptions::admit about all who are connected: what it says may have changed.
  virtual void Recheck() = 0;
  virtual ServerStats stats() const = 0;
  // Who is connected now, in the order in which they came.
  virtual std::vector<std::shared_ptr<const Peer>> peers() const = 0;
};

std::shared_ptr<Server> NewServer(env::Env& env, Identity identity, Dispatcher& dispatcher,
                                  ServerOptions options, PeerHealth* health);

}  // namespace vlog::rpc

#endif  // VLOG_RPC_SERVER_H_

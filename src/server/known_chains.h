// Whether a loglet that a client names belongs to a log, for a node that has nothing of it.
#ifndef VLOG_SERVER_KNOWN_CHAINS_H_
#define VLOG_SERVER_KNOWN_CHAINS_H_

#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "async/task_group.h"
#include "env/env.h"
#include "loglets/factory.h"
#include "metastore/paxos/cluster_metastore.h"
#include "virtuallog/chain.h"

namespace vlog::server {

// Thread rule: the Env's executor. All arguments outlive it; Join() is awaited before it is
// destroyed (a crash drops all).
class KnownChains {
 public:
  KnownChains(env::Env& env, metastore::ClusterMetastore& metastore,
              const loglets::LogletFactory& factory)
      : env_(env), metastore_(metastore), factory_(factory), reading_(env.scheduler()) {}

  // True: its log's chain holds the loglet, or intends it, with these `params` if there are any.
  // False: it does not, or that is being looked up: whoever asks again a moment later is told.
  bool Holds(const LogletId& id, std::optional<std::string_view> params);
  // Waits for what is being read. REQUIRES: the metastore was closed.
  Task<void> Join() { return reading_.Join(); }

 private:
  struct Known {
    void Learn(const metastore::Versioned& read);

    std::optional<virtuallog::Chain> chain;
    Version version;
    bool reading = false;
    Instant read_at;
    Instant asked_at;
  };
  Task<void> Read(std::string log);

  env::Env& env_;
  metastore::ClusterMetastore& metastore_;
  const loglets::LogletFactory& factory_;
  std::map<std::string, Known> logs_;
  Instant forgot_at_;
  size_t reads_ = 0;
  async::TaskGroup reading_;
};

}  // namespace vlog::server

#endif  // VLOG_SERVER_KNOWN_CHAINS_H_

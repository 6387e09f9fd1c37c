// What the replicas of one kind on a node have in common, and the keys of their journal streams.
#ifndef VLOG_LOGLETS_ELECTING_REPLICA_CONTEXT_H_
#define VLOG_LOGLETS_ELECTING_REPLICA_CONTEXT_H_

#include <functional>
#include <memory>
#include <string>
#include <utility>

#include "async/task_group.h"
#include "async/work_queue.h"
#include "loglets/electing/replica_kind.h"
#include "loglets/host.h"
#include "loglets/on_nodes/patches.h"
#include "loglets/stream_key.h"

namespace vlog::loglets::electing {

// What all replicas of one kind on a node share; outlives them.
struct ReplicaContext {
  ReplicaContext(const HostContext& host, ReplicaKind kind)
      : env(host.env),
        journal(host.journal),
        peers(host.peers),
        kind(std::move(kind)),
        report(host.report),
        elected(host.elected),
        gave_up(host.gave_up),
        max_record_bytes(host.max_record_bytes),
        patches(host.env.scheduler(), host.journal),
        tasks(host.env.scheduler()),
        cache(host.cache),
        elections(std::make_shared<async::WorkQueue>(host.env.scheduler())) {}
  Replica self() const { return {peers.identity().node, peers.identity().disk}; }

  env::Env& env;
  storage::Journal& journal;
  rpc::Peers& peers;
  const ReplicaKind kind;
  const decltype(HostContext::report) report;
  const decltype(HostContext::elected) elected;
  const decltype(HostContext::gave_up) gave_up;
  const size_t max_record_bytes;
  on_nodes::Patches patches;
  async::TaskGroup tasks;  // those that read the journal
  bool closing = false;    // nobody is kept waiting any more
  // Lets go of a replica that became forgettable while nobody asked for it. May be null.
  std::function<void(const LogletId&)> forget;
  const std::shared_ptr<CacheBudget> cache;
  const std::shared_ptr<async::WorkQueue> elections;  // by log
  Crowd crowd;
};

// Of a replica's journal stream. `stream_kind`: see ReplicaKind.
inline std::string ReplicaStreamKey(const std::string& stream_kind, const LogletId& id) {
  return StreamKey(stream_kind + "/", id);
}
inline LogletId ParseReplicaStreamKey(const std::string& stream_kind, const std::string& key) {
  return ParseStreamKey(stream_kind + "/", key);
}

}  // namespace vlog::loglets::electing

#endif  // VLOG_LOGLETS_ELECTING_REPLICA_CONTEXT_H_

// The node's half of a kind: what serves its loglets on a node. A node knows a kind only through
// this, so that it can host kinds that it was not written for.
#ifndef VLOG_LOGLETS_HOST_H_
#define VLOG_LOGLETS_HOST_H_

#include <algorithm>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/batch.h"
#include "base/histogram.h"
#include "base/ids.h"
#include "env/env.h"
#include "loglets/cache_budget.h"
#include "loglets/remains.h"
#include "rpc/dispatcher.h"
#include "rpc/peers.h"
#include "storage/journal.h"

namespace vlog::loglets {

// What a node logs for HostContext::protocol_failed.
inline constexpr char kProtocolFailed[] = "a replication protocol has failed";

// What a node gives to the kinds that it hosts. All of it outlives the host.
struct HostContext {
  env::Env& env;
  storage::Journal& journal;  // one for the whole node
  rpc::Dispatcher& dispatcher;
  rpc::Peers& peers;  // its identity is the node's: replica and incarnation
  // Tells people what no sound program does to a loglet. May be null.
  std::function<void(const LogletId& id, const std::string& what)> report = {};
  // Whether this node takes a loglet of which it has nothing. Null: always.
  std::function<bool(const LogletId& id)> takes_new = {};
  // Whether a chain that this node knows holds the loglet, or intends it. Null: nobody knows.
  std::function<bool(const LogletId& id)> in_chain = {};
  // The same, and these are its parameters there.
  std::function<bool(const LogletId& id, std::string_view params)> as_in_chain = {};
  // limits.record. A kind refuses larger appends with CheckRecordSizes().
  size_t max_record_bytes = kMostRecordBytes;
  std::shared_ptr<CacheBudget> cache = std::make_shared<CacheBudget>();  // one for the whole node
  // A client may be waiting for this log. May be null.
  std::function<void(const std::string& log)> awaited = {};
  // Reports a stall of a loglets::Replicator. May be null.
  std::function<void(const LogletId& id, const std::string& what)> stalled = {};
  std::vector<std::string> added_types = {};     // that this node serves beside the built-in ones
  std::shared_ptr<Histogram> commit_nanos = {};  // may be null
  // The bytes that re-replication may still write here, above the margin for appends. May be null.
  std::function<uint64_t()> copy_room = {};
  // This node has won an election. `from` led before; 0: that is not known. May be null.
  std::function<void(const LogletId& id, NodeId from)> elected = {};
  // This node has given up the leadership, because it has committed nothing. May be null.
  std::function<void(const LogletId& id)> gave_up = {};
  // Reports a definite error of a loglets::Replicator, such as an exception. Null: `stalled` does.
  std::function<void(const LogletId& id, const std::string& what)> protocol_failed = {};

  // Whether so many bytes of re-replicated records may be written. kResourceExhausted.
  Status CheckCopyRoom(size_t bytes) const {
    if (copy_room == nullptr || bytes == 0 || bytes <= copy_room()) return absl::OkStatus();
    return absl::ResourceExhaustedError(
        "the node keeps the rest of its disk for appends; free disk space there, or add a node");
  }

  // Wraps the responder of an append, so that the node's metrics show its latency.
  rpc::Responder TimeCommit(rpc::Responder respond) const {
    if (commit_nanos == nullptr) return respond;
    return rpc::Responder([nanos = commit_nanos, clock = &env.scheduler(),
                           since = env.scheduler().Now(),
                           respond = std::move(respond)](StatusOr<rpc::Message> reply) mutable {
      if (reply.ok()) nanos->Record(static_cast<uint64_t>((clock->Now() - since).count()));
      respond(std::move(reply));
    });
  }

  Status Takes(const LogletId& id) const {
    if (takes_new == nullptr || takes_new(id)) return absl::OkStatus();
    return absl::UnavailableError(
        "this node has too many orphaned loglets and accepts no new log until they are deleted");
  }
  // The same for what `request` asks for. Only nodes make loglets: one that a client names is there
  // already, or stands in its log's chain.
  Status Takes(const rpc::Request& request, const LogletId& id) const {
    if (!OfClient(request) || in_chain == nullptr || in_chain(id)) return Takes(id);
    return absl::UnavailableError("the loglet is not yet in this node's view of the chain");
  }
  // Before a loglet is set to work by the parameters in a request: no client chooses its members.
  Status Believes(const rpc::Request& request, const LogletId& id, std::string_view params) const {
    if (!OfClient(request) || as_in_chain == nullptr || as_in_chain(id, params))
      return absl::OkStatus();
    return absl::UnavailableError("this node has not yet seen these members in the chain");
  }

  // Whether the request comes with a certificate that is not a node's.
  static bool OfClient(const rpc::Request& request) {
    bool proven = request.peer != nullptr && request.peer->certificate != nullptr;
    return proven && request.peer->certificate->kind != env::PeerKind::kNode;
  }
};

// One loglet on one node, for people.
struct HostedLoglet {
  LogletId id;
  std::string
      role;  // any word; "leader" marks an elected leader, "sequencer" one without a replica
  Offset trim;
  Offset tail;        // durable here
  Offset known_tail;  // committed, as far as this node knows
  bool sealed = false;
  size_t bytes_in_memory = 0;  // of batches
  std::string no_vote = {};    // why its voice counts for nothing; "" while it counts
  bool stored = true;          // false for a role that has no replica, such as a sequencer
};

// All loglets of one kind on one node. Thread rule: the executor of its Env.
class KindHost {
 public:
  virtual ~KindHost() = default;
  // What the node's journal has of them is served from now on: registers the kind's methods.
  virtual Task<Status> Start() = 0;
  // Answers what has arrived, then nothing any more. Awaited before the journal closes.
  virtual Task<void> Stop() = 0;
  // As LogletKind::Drop(), on this node.
  virtual Task<Status> Drop(std::string log, SegmentIndex from, SegmentIndex to) = 0;
  // The chain holds this loglet of `kind`, sealed, with these parameters; said again in each life
  // of the node. A copy on this node that does not know all of it finds out from the others.
  virtual void OnSealed(const std::string& kind, const LogletId& id, const std::string& params) {
    (void)kind, (void)id, (void)params;
  }
  // No log is known that has this loglet. Deletes what this node has of it, unless that is a record
  // or a vote, and leaves no tombstone: whoever asks for it finds it new. REQUIRES: started.
  virtual Task<Status> Forget(LogletId id) {
    (void)id;
    co_return absl::OkStatus();
  }
  // Optional. Stops serving this node's replica and awaits `release`. If that is OK, deletes the
  // replica; the node then answers like a replaced disk and admits only a new, sealed copy.
  // Otherwise it serves the replica again. REQUIRES: started.
  virtual Task<Status> Vacate(LogletId id, Task<Status> release) {
    (void)id, (void)release;
    co_return absl::UnimplementedError("this loglet type cannot delete surplus replicas");
  }

  virtual std::vector<HostedLoglet> Loglets() const = 0;
  // Those of one log, or of all if the name is empty.
  virtual std::vector<HostedLoglet> LogletsOf(const std::string& log) const {
    std::vector<HostedLoglet> all = Loglets();
    std::erase_if(all, [&](const HostedLoglet& one) { return !log.empty() && one.id.log != log; });
    return all;
  }
};

// A kind as the node's program registers it.
class HostableKind {
 public:
  virtual ~HostableKind() = default;
  virtual std::string name() const = 0;
  // All loglet types that its host serves.
  virtual std::vector<std::string> names() const { return {name()}; }
  bool Serves(const std::string& kind) const {
    std::vector<std::string> all = names();
    return std::find(all.begin(), all.end(), kind) != all.end();
  }
  // The states of this kind's journal streams; null for a stream kind that is not its own.
  virtual std::unique_ptr<storage::StreamState> NewStreamState(const std::string& kind) const = 0;
  virtual std::unique_ptr<KindHost> Host(HostContext context) = 0;
  // Optional: what the streams of a stopped node hold of a loglet, for 'vlogd --recover'.
  virtual std::vector<Remains> Salvage(const storage::StreamTable& streams,
                                       const LogletId& id) const {
    (void)streams, (void)id;
    return {};
  }
  // Optional: the loglet whose records a stream holds, if the stream is of this type. With
  // Salvage(), it lets the node tell which replica is corrupt and when it is repaired.
  virtual std::optional<LogletId> LogletOf(const storage::Stream& stream) const {
    (void)stream;
    return std::nullopt;
  }
};

}  // namespace vlog::loglets

#endif  // VLOG_LOGLETS_HOST_H_

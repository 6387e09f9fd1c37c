// A node's acceptor: answers votes on the registers of all logs, from one stream of its journal.
#ifndef VLOG_METASTORE_PAXOS_ACCEPTOR_SERVER_H_
#define VLOG_METASTORE_PAXOS_ACCEPTOR_SERVER_H_

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "async/event.h"
#include "base/round_trip.h"
#include "metastore/paxos/acceptor_core.h"
#include "rpc/dispatcher.h"
#include "storage/journal.h"

namespace vlog::metastore {

inline constexpr char kAcceptorStreamKind[] = "metastore-acceptor";

// The state of this kind's stream, for the journal's StateFactory; null for another kind.
std::unique_ptr<storage::StreamState> NewAcceptorStreamState(const std::string& kind);

// The acceptor in a journal's streams; null if there is none.
const AcceptorCore* FindAcceptor(const storage::StreamTable& streams);
// The entry of an acceptor's stream that makes these changes, without its stream.
storage::Entry AcceptorEntry(const std::vector<AcceptorChange>& changes);

struct AcceptorServerOptions {
  // What was accepted and not heard of again for so long is told to those who wait for a change.
  Duration stalled_after = std::chrono::milliseconds(300);
  std::function<RoundTrip()> round_trip = [] { return RoundTrip(); };
  // What the node knows of the versions of others, for NodeInfo. May be null.
  std::function<std::map<Replica, Protocol>()> protocols = {};
  // Requests that no sound program sends, for the node's log. May be null.
  std::function<void(const std::string& log, const Status& why)> report = {};
};

// Everything that an answer rests on is durable before the answer. One that was never formatted,
// or whose journal lost entries, does not vote; the latter goes on to tell what it knows is
// decided.
//
// Thread rule: the Env's executor. Env, journal and dispatcher outlive it; Close() is awaited
// before it is destroyed (a crash drops all of them).
class AcceptorServer {
 public:
  // Registers its methods. REQUIRES: one a dispatcher; the journal knows this stream kind.
  AcceptorServer(env::Env& env, storage::Journal& journal, rpc::Dispatcher& dispatcher,
                 AcceptorServerOptions options = {});
  ~AcceptorServer();

  // What `init` does on each node of a new cluster, and on each that joins later: makes the record
  // durable. Idempotent. kAlreadyExists: the disk belongs to another cluster or node, or was
  // formatted with other first acceptors. kDataLoss: the journal lost entries, so this disk may
  // have voted; the node needs a new disk id. kInvalidArgument.
  Task<Status> Format(ClusterRecord record);

  // Not formatted yet: all zero.
  const ClusterRecord& record() const { return core().record(); }
  const AcceptorCore& core() const;

  // Deletes the registers of logs that nobody created: those that `list`, the directory's logs as
  // it reads them after this call, does not name. Whoever votes on a log's first slot has read the
  // log in the directory, where it stays for good; so what was here before, and has not moved
  // since, is no vote on any log to come. OK; else the error of `list` or of the journal.
  using ListLogs = std::function<Task<StatusOr<std::vector<std::string>>>()>;
  Task<Status> ForgetUncreated(ListLogs list);

  // Takes no more requests and waits for those that run.
  Task<void> Close();

 private:
  Task<StatusOr<rpc::Message>> Vote(rpc::Request request);
  Task<StatusOr<rpc::Message>> Watch(rpc::Request request);
  Task<StatusOr<rpc::Message>> Info(rpc::Request request);
  Task<StatusOr<RegisterReply>> Decide(RegisterRequest request, storage::EntryClass entry_class);
  Task<Status> Persist(std::vector<AcceptorChange> changes, storage::EntryClass entry_class);
  void ShowTo(env::Inspector& inspector, const std::string& log) const;
  Status CheckCluster(ClusterId cluster) const;
  Task<Status> Forget(std::string log);
  struct Decided {
    Version version;
    Bytes value;
  };
  Decided Newest(const std::string& log) const;
  void Tell(const std::string& log);
  Task<Status> AwaitNews(std::string log, Instant deadline);

  env::Env& env_;
  storage::Journal& journal_;
  rpc::Dispatcher& dispatcher_;
  const AcceptorServerOptions options_;
  storage::StreamId stream_;
  std::set<std::string> busy_;              // logs whose state is being written
  std::map<std::string, Decided> decided_;  // of those: what was announced
  std::set<std::string> created_;           // the directory named them
  // A write of the log ended: what waits looks again. Only of logs that somebody waits for.
  std::map<std::string, std::shared_ptr<async::Event>> news_;
  async::Event stopped_;  // a request ended while closing
  size_t running_ = 0;
  bool closing_ = false;
};

}  // namespace vlog::metastore

#endif  // VLOG_METASTORE_PAXOS_ACCEPTOR_SERVER_H_

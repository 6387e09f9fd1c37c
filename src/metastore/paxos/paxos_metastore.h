// The replicated metastore, as a client or a node uses it: registers that nodes of the cluster vote
// on (protocols 3). No node is special and no service is needed beside them.
#ifndef VLOG_METASTORE_PAXOS_PAXOS_METASTORE_H_
#define VLOG_METASTORE_PAXOS_PAXOS_METASTORE_H_

#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "async/event.h"
#include "async/task_group.h"
#include "metastore/paxos/cluster_metastore.h"
#include "metastore/paxos/register_client.h"

namespace vlog::metastore {

struct PaxosMetastoreOptions {
  // 0: of whichever seed answers first. Another cluster's nodes are refused.
  ClusterId cluster;
  // Nodes to ask first, with addresses in the Peers; any one that lives will do, it tells the
  // rest. None: the members that the Peers know at the time.
  std::vector<NodeId> seeds;
  // This process' node, for ballots in messages; 0 for a client.
  NodeId node;
  // How long a call tries before it ends in kUnavailable or kUnknown. A write that may have been
  // proposed goes on in the background until its slot is decided.
  Duration patience = std::chrono::seconds(10);
  // How long one watch of AwaitChange() stays at the acceptors.
  Duration watch = std::chrono::minutes(1);
  size_t max_value_bytes = 2'000'000;  // a vote carries two values, a frame 4 MiB
  // A node that votes because clients ask it to: they may want to make room on full disks.
  bool for_clients = false;
  RegisterTiming timing;
};

// Logs are many, each a register of its own; the directory, one more register, says which there
// are. A log is created by its first Write(): one compare-and-set in the directory, one in its own
// register. A name whose creation did not finish may be in List() while Read() says kNotFound.
//
// Thread rule: the Env's executor. Env and peers outlive it; Close() is awaited before it is
// destroyed (a crash drops all of them).
class PaxosMetastore final : public ClusterMetastore {
 public:
  PaxosMetastore(env::Env& env, rpc::Peers& peers, PaxosMetastoreOptions options);
  ~PaxosMetastore() override;

  Task<StatusOr<Versioned>> Read(std::string log) override;
  Task<StatusOr<Versioned>> ReadKnown(std::string log) override;
  std::optional<Versioned> Cached(const std::string& log) override;
  // Of nodes in service. Who does not answer is known by what the others heard of its disk last.
  Task<Status> CheckProtocol(Protocol protocol) override;
  Task<StatusOr<Version>> Write(std::string log, std::string value, Version expected) override;
  Task<Status> Reserve(std::string log, Version expected) override;
  Task<StatusOr<Version>> AwaitChange(std::string log, Version known, Instant deadline) override;
  // Without another read: the acceptors tell the value with the news.
  Task<StatusOr<Versioned>> AwaitNewer(std::string log, Version known, Instant deadline) override;
  void EndWaits(const std::string& log) override;
  void DropCacheOf(const std::string& log);  // for a log that this process no longer uses
  Task<StatusOr<std::vector<std::string>>> List() override;
  std::string names_log() const override { return kDirectoryLog; }
  size_t max_value_bytes() const override { return options_.max_value_bytes; }
  size_t known_logs() const override { return decoded_ == nullptr ? 0 : decoded_->logs.size(); }
  Task<StatusOr<size_t>> Purge(std::map<std::string, Version> logs, SegmentIndex highest) override;

  Task<StatusOr<Version>> ChangeAcceptors(std::string log, std::vector<Replica> acceptors,
                                          Version expected) override;
  Task<Status> ChangeMembers(MemberChange change) override;
  Task<Status> ChangeAccessIf(AccessChange change, Act act, std::optional<uint64_t> audit) override;
  Task<StatusOr<Directory>> ReadDirectory() override;
  Task<StatusOr<std::shared_ptr<const Directory>>> ReadSharedDirectory() override;
  Task<StatusOr<std::vector<NodeId>>> NodesInService() override;
  Task<StatusOr<Anchor>> ReadAcceptors(std::string log) override;

  // While the directory names an engine, List() and calls for logs that it lacks are Elsewhere().
  // As of the last directory that was read:
  EngineId engine() const { return decoded_ == nullptr ? EngineId() : decoded_->engine; }
  // kFailedPrecondition unless the cluster has no logs, or has this engine already.
  Task<Status> SetEngine(EngineId engine);
  // kUnavailable unless the directory has all of `logs`.
  Task<Status> ClearEngine(EngineId engine, std::vector<std::string> logs);
  // Continues here a register of which the engine has decided the last version, and who votes on
  // the next. Without `last` it creates an empty one. Idempotent.
  Task<Status> Adopt(std::string log, std::optional<Chosen> last);

  // Settles nothing more.
  Task<void> Close() override;

 private:
  // A write that nobody waits for any more, though it may win: its caller was told kUnknown and
  // may come back for it.
  struct Orphan {
    std::string log;
    Version expected;
    std::string user;
    std::shared_ptr<RunningOperation> operation;
  };

  Instant Patience() const {
    return env_.scheduler().Now() + context_->peers.round_trip().Operation(options_.patience);
  }
  Status CheckCall(const std::string& log) const;
  static Status OnEngine();

  // Finding registers; in register_lookup.cc.
  Task<Status> Join(Instant deadline);
  Status TakeInfo(const NodeInfo& info);
  Task<StatusOr<Chosen>> Locate(std::string log, Instant deadline);
  Task<StatusOr<Chosen>> LocateByAnchor(std::string log, Anchor anchor, Instant deadline);
  Task<StatusOr<Chosen>> ReadDirectoryRegister(Instant deadline);
  // Callers that overlap share one read, which begins after each of them has called.
  using SharedDirectory = StatusOr<std::shared_ptr<const Directory>>;
  Task<SharedDirectory> ReadDirectoryBy(Instant deadline);
  // Whether the register that this anchor leads to is known to end in kPurgedValue.
  bool IsPurgedAt(const std::string& log, const Anchor& anchor) const;
  Task<void> Retire(std::string log, Version expected, Status* failure);
  // Decoded once a version: with many logs it is large, and asked for often.
  StatusOr<std::shared_ptr<const Directory>> Decode(const Chosen& chosen);

  // Changing where they are; in register_changes.cc.
  struct DirectoryChange {
    explicit DirectoryChange(async::Scheduler& scheduler) : ended(scheduler) {}
    std::function<bool(Directory&)> apply;  // false: there is nothing to do
    Instant deadline;
    std::optional<Status> result;
    async::Event ended;
  };
  Task<Status> ChangeDirectory(std::function<bool(Directory&)> change, Instant deadline);
  using DirectoryStep = std::function<StatusOr<Directory>(Directory)>;
  Task<Status> ChangeAudited(Condition condition, Act act, DirectoryStep step);
  Task<void> WriteChanges();
  Task<Status> WriteTogether(std::vector<std::shared_ptr<DirectoryChange>> changes,
                             Instant deadline);
  Task<Status> CreateLog(std::string log, Instant deadline);
  Task<Status> MoveAnchor(std::string log, Anchor anchor, Instant deadline);
  Task<Status> CheckReachable(std::vector<Replica> acceptors);
  void Learn(const std::string& log, const Chosen& chosen);
  void Forget(const std::string& log);

  // One register.
  Task<StatusOr<Chosen>> ReadLog(std::string log, Instant deadline);
  Task<StatusOr<Chosen>> ReadRegister(std::string log, Chosen known, Instant deadline);
  Task<StatusOr<Version>> WriteRegister(std::string log, Chosen known, WriteProposal proposal,
                                        Instant deadline);
  Task<StatusOr<Version>> Finish(std::string log, std::string user, Version expected,
                                 std::shared_ptr<RunningOperation> operation, Instant deadline);
  std::shared_ptr<RunningOperation> TakeOrphan(const std::string& log, const std::string& user,
                                               Version expected);
  void TakeReservation(const std::string& log, RunningOperation& operation);
  uint64_t EndsOf(const std::string& log) const;
  Replica Self() const;
  bool VotesHere(const std::vector<Replica>& acceptors) const;
  // EndWaits(waiter) ends it.
  Task<Status> AwaitRegister(std::string waiter, std::string log, Version known, Instant deadline);

  env::Env& env_;
  const PaxosMetastoreOptions options_;
  std::shared_ptr<RegisterContext> context_;
  std::map<std::string, Chosen> known_;       // the newest decided version of each log in use
  std::vector<Replica> first_acceptors_;      // of the directory; empty until joined
  std::shared_ptr<const Directory> decoded_;  // the directory as of `decoded_version_`
  Version decoded_version_;
  bool doubts_directory_ = false;  // an anchor in `decoded_` may have led nowhere
  uint64_t directory_reads_ = 0;   // that have begun
  uint64_t directory_read_ = 0;    // the last that succeeded, and its result
  std::shared_ptr<const Directory> directory_;
  bool reads_directory_ = false;
  async::Event directory_ended_{env_.scheduler()};
  size_t directory_bytes_ = 0;  // of the value that is being changed

  std::vector<std::shared_ptr<DirectoryChange>> changes_;  // that no write has taken yet
  bool is_changing_ = false;
  std::map<std::string, Reservation> reserved_;
  std::map<std::string, std::shared_ptr<RunningOperation>> reserving_;  // under way
  std::list<Orphan> orphans_;                                           // oldest first
  std::multimap<std::string, std::shared_ptr<News>> watches_;           // under way, by waiter
  size_t asking_ = 0;  // watches that other nodes have to answer
  // Reads that are under way, by log; and how often each log's waits were ended.
  std::multimap<std::string, std::shared_ptr<RunningOperation>> reads_;
  std::map<std::string, uint64_t> ends_;
  async::TaskGroup tasks_;
};

}  // namespace vlog::metastore

#endif  // VLOG_METASTORE_PAXOS_PAXOS_METASTORE_H_

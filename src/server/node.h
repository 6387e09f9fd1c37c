// One node of a cluster: the parts that its data directory, its configuration and the kinds that it
// hosts make up (protocols 7). Runs on any Env. On a real one it also applies [tls] and
// serves the HTTP endpoints; tools/vlogd adds only flags, signals and exit codes.
//
//   data directory (identity, lock, boot number) -> journal -> acceptor, kinds -> server -> join
//
// Each part starts when what stands before it works, and stops in the opposite order.
#ifndef VLOG_SERVER_NODE_H_
#define VLOG_SERVER_NODE_H_

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "admin/node_status.h"
#include "async/task_group.h"
#include "config/node_config.h"
#include "engine/access.h"
#include "loglets/host.h"
#include "metastore/paxos/acceptor_server.h"
#include "rpc/peers.h"
#include "rpc/server.h"
#include "server/cluster_join.h"
#include "server/cluster_watch.h"
#include "server/log.h"
#include "server/node_identity.h"
#include "server/node_options.h"
#include "server/own_lives.h"
#include "server/peer_memory.h"

namespace vlog::env {
class HttpServer;
}
namespace vlog::keep {
struct KeepOptions;
}

namespace vlog::server {

class ActServer;
class Audit;
class EngineLink;
class LoadWatch;
class MemberTable;
class MoveTable;
class RecordAges;
class Scrubber;
class TlsWatch;

// The folder of the journal in the data directory.
inline constexpr char kJournalDirectory[] = "journal";

// Checks the files in tls.dir, if it is set, and takes cluster.id from the certificate. An error
// says what is wrong with them.
Status CheckCertificates(NodeConfig* config, std::vector<std::string>* warnings);
// REQUIRES: CheckCertificates() has accepted the configuration.
FormatRequest FormatRequestOf(const NodeConfig& config);
// Initializes the Env's disk for this node. Errors as CheckCertificates() and
// FormatDataDirectory().
Task<StatusOr<NodeIdentity>> FormatNode(env::Env& env, NodeConfig config);

// Thread rule: the Env's executor. The Env, whose disk is the data directory, outlives it. Stop()
// is awaited before it is destroyed (a crash drops both).
class Node {
 public:
  // A node that listens. It goes on to join its cluster by itself, when enough of the others are
  // there, and serves from then on; status() tells.
  //   kNotFound, kAlreadyExists, kInvalidArgument, kDataLoss   as DataDirectory::Open()
  //   kDataLoss         the journal is gone, or damaged beyond what it can settle
  //   kAlreadyExists    another socket listens at network.listen
  //   kInvalidArgument  network.listen is not an address of this machine, or see FindExposure()
  //   others            of disk and network, and as CheckCertificates()
  static Task<StatusOr<std::unique_ptr<Node>>> Start(env::Env& env, NodeOptions options,
                                                     Logger log);
  ~Node();

  // OK: it has joined its cluster. Else as AwaitFailure().
  Task<Status> AwaitJoined();
  // Returns once the node cannot go on: its journal has stopped, or its disk cannot take part in
  // the cluster. Why; the caller calls Stop() then. kCancelled: somebody else called Stop().
  Task<Status> AwaitFailure();

  // Takes nothing more, answers what has arrived, until `deadline`, closes the journal. OK: all of
  // that. Once.
  Task<Status> Stop(Instant deadline);

  // Reads the certificates again and applies tls.mode, monitor.rehome_rate and [stores], as vlogd
  // does on SIGHUP. Logs an error in `fresh`, and the changed settings that need a restart.
  void Reload(const StatusOr<LoadedConfig>& fresh);

  const NodeIdentity& identity() const { return directory_->identity(); }
  // Where it listens, with the port that it got.
  env::Address address() const { return server_->address(); }
  // The same for the HTTP endpoints; "" if there are none.
  std::string http_address() const;
  bool joined() const { return serving_; }
  // `logs`: see AskStatus().
  NodeStatus status(const std::string& logs = "") const;
  // The nodes of the configuration and those that the log catalog names, without removed ones.
  Members members() const;

  // kPermissionDenied: the certificate is revoked.
  Status Admits(const env::Certificate& who) const;
  // Carries out metastore::PlanMemberGrant(). After a transient error, call it again.
  Task<Status> GrantToMember(std::string client);
  // What others may call, and for whom it is.
  std::map<rpc::Method, rpc::Access> methods() const { return dispatcher_.methods(); }

  rpc::Peers& peers() { return *peers_; }
  storage::Journal& journal() { return *journal_; }

 private:
  Node(env::Env& env, NodeOptions options, Logger log);

  // Starting, in this order; in node.cc.
  Task<Status> OpenDirectory();
  Task<Status> OpenJournal();
  Task<Status> OpenPeers();
  Task<Status> StartHosts();
  Task<Status> Listen();
  // In node_services.cc.
  Status ApplySettings();
  Task<Status> LinkEngine();
  Task<Status> ServePages();
  Status ListenForPages(const env::Address& at);
  Task<void> Join();
  void TellJoined();
  void StartWatch();
  void BeginToGuard();
  void BeginToAct();
  keep::KeepOptions MakeKeepOptions();
  Task<void> WatchJournal();
  Task<void> WatchDisk();
  Task<void> LoadScrubber();
  Task<void> WatchComplaints();  // in node_report.cc
  void MakeHosts();
  std::optional<uint64_t> CopyRoom() const;
  void NoteLeadership(const std::string& log, NodeId from, const std::string& reason,
                      bool failover);
  void RegisterMethods();
  rpc::Guard MakeGuard() const;
  rpc::ServerOptions MakeServerOptions() const;
  // What whoever asks may know.
  NodeStatus StatusFor(const rpc::Request& request) const;
  StatusOr<NodeStatus> StatusFor(const env::Certificate& who) const;
  // Why certificates cut this node off from its cluster; "" if they do not.
  std::string CertificateTrouble() const;
  void Fail(Status why);
  static Task<void> StopServer(std::shared_ptr<rpc::Server> server, Instant deadline);

  // What tells this disk from old copies of it; in node_lives.cc.
  void NoteWritten(storage::JournalPosition end);
  Task<Status> BeginToServe();
  Task<void> TellReached();
  Task<void> KeepMemory();
  Task<void> RefuseForGood(Status why);

  // Without the parts whose cost grows with the logs and segments.
  NodeStatus BriefStatus() const;
  std::string Advertised() const;
  std::string Unreached() const;  // NodeStatus::unreached
  std::vector<PeerStatus> PeerStatuses() const;
  Vitals vitals() const;
  void AddLoglets(const std::string& logs, NodeStatus* status) const;

  struct HostedKind {
    std::string name;
    std::unique_ptr<loglets::KindHost> host;
    bool started = false;
  };

  env::Env& env_;
  const NodeConfig given_;
  NodeConfig config_;  // in force
  const std::vector<std::unique_ptr<loglets::HostableKind>> kinds_;
  const decltype(NodeOptions::client_kinds) client_kinds_;
  const std::string version_;
  const std::function<TlsStatus()> tls_;
  const Protocols protocols_;
  const SweepBounds sweep_;
  const bool strict_access_;
  const bool needs_default_http_;
  const engine::Driver engine_driver_;
  const keep::Driver archive_driver_;
  const decltype(NodeOptions::on_stall) on_stall_;
  const decltype(NodeOptions::on_protocol_error) on_protocol_error_;
  Logger log_;
  const Instant started_;
  bool serving_ = false;
  bool stopping_ = false;
  Status failure_;

  std::unique_ptr<DataDirectory> directory_;
  rpc::Dispatcher dispatcher_;
  std::unique_ptr<OwnLives> lives_;
  uint64_t written_ = 1;                     // up to there in the journal, in this life
  const std::shared_ptr<uint64_t> reached_;  // Identity::reached
  async::Event progress_;                    // of the journal
  std::unique_ptr<storage::Journal> journal_;
  std::unique_ptr<Scrubber> scrubber_;
  std::optional<uint64_t> disk_free_;  // bytes, a moment ago
  uint64_t written_by_then_ = 0;       // bytes of the journal
  uint64_t failovers_ = 0;
  PeerMemory memory_;
  std::unique_ptr<rpc::Peers> peers_;
  std::unique_ptr<LoadWatch> load_;
  std::unique_ptr<MoveTable> moves_;
  std::unique_ptr<RecordAges> record_ages_;
  const std::shared_ptr<Histogram> commit_nanos_ = std::make_shared<Histogram>(kNanoseconds);
  std::unique_ptr<metastore::AcceptorServer> acceptor_;
  const std::shared_ptr<uint64_t> cluster_incarnation_ = std::make_shared<uint64_t>(0);
  std::unique_ptr<MemberTable> members_;
  std::unique_ptr<ClusterJoin> join_;
  std::vector<HostedKind> hosts_;
  std::shared_ptr<rpc::Server> server_;
  std::unique_ptr<EngineLink> engine_;  // null without engine.url
  loglets::LogletFactory client_factory_;
  std::unique_ptr<ClusterWatch> watch_;  // once joined
  std::unique_ptr<Audit> audit_;
  std::unique_ptr<ActServer> acts_;
  std::unique_ptr<TlsWatch> tls_watch_;    // null without tls.dir
  std::unique_ptr<env::HttpServer> http_;  // null without network.http
  async::Event changed_;                   // stopping_ or failure_ did
  async::TaskGroup keeping_;               // what the node knows of others, to the last
  async::TaskGroup tasks_;
};

}  // namespace vlog::server

#endif  // VLOG_SERVER_NODE_H_

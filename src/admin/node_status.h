// What a node says about itself: one snapshot, from which the status page, the metrics and the
// answers to the command line are made.
#ifndef VLOG_ADMIN_NODE_STATUS_H_
#define VLOG_ADMIN_NODE_STATUS_H_

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "loglets/host.h"
#include "rpc/server.h"

namespace vlog::server {

struct NodeIdentity {
  ClusterId cluster;
  std::string cluster_name;  // for messages only
  NodeId node;
  DiskId disk;
  Incarnation incarnation;  // 0: formatted and never started
  // A journal lies beside it, and may hold what this replica promised: without it the disk is lost.
  bool has_journal = false;

  Replica replica() const { return Replica{node, disk}; }
  friend bool operator==(const NodeIdentity&, const NodeIdentity&) = default;
};

enum class NodeState {
  kJoining = 1,   // waits for the other nodes; it answers only who asks about the node itself
  kServing = 2,   // all of it works
  kStopping = 3,  // in good order
  kFailed = 4,    // cannot go on; it stops
};
const char* ToString(NodeState state);  // "joining", ...

// Another node, as this one sees it.
struct PeerStatus {
  NodeId node;
  std::string name;
  std::string address;
  Incarnation incarnation;               // of the last handshake; 0: none
  DiskId disk;                           // of the last handshake; 0: none
  std::optional<Duration> silence;       // since it was last heard; none: never heard
  std::string failure;                   // of the last connection, if none worked since; else ""
  std::optional<std::string> zone = {};  // of the last handshake
  // The failure detector's estimate. Only the node's own process has it.
  Duration round_trip{0};
  Duration delay{0};
  Duration suspect_after{0};
  friend bool operator==(const PeerStatus&, const PeerStatus&) = default;
};

// How connections to and from this node are protected.
struct TlsStatus {
  std::string mode;  // "off", "both" or "required"
  struct End {
    std::string name;  // "node/3", "ca"
    WallTime ends;
    friend bool operator==(const End&, const End&) = default;
  };
  std::vector<End> certificates;      // that are in use here
  std::vector<std::string> problems;  // each with what to do about it
  std::vector<std::string> plain;     // processes that are connected without a certificate
  std::string cut_off = {};  // why certificates keep the node from its cluster; one of `problems`
  std::string alarm = {};    // another one, that /readyz reports; not sent to clients
  std::vector<std::string> keys = {};  // env::Certificate::keys
  friend bool operator==(const TlsStatus&, const TlsStatus&) = default;
};

struct LogletStatus {
  std::string kind;
  loglets::HostedLoglet loglet;
};

struct LogSize {
  std::string log;
  uint64_t bytes = 0;  // an estimate, without trimmed records
};

struct ConsumerStatus {
  std::string log;
  std::string name;
  bool readable = false;  // otherwise the rest means nothing
  Lsn cursor;
  uint64_t lag = 0;
  uint32_t tries = 0;
  bool held = false;
};

// A log with retention or an archive.
struct KeptStatus {
  std::string log;
  bool failing = false;
  bool archived = false;  // otherwise the rest means nothing
  uint64_t lag = 0;       // records
  WallTime uploaded_at;
};

// The passes of a node's scrubber over its journal. They are numbered from 1.
struct ScrubStatus {
  uint64_t begun = 0;
  uint64_t finished = 0;
  WallTime finished_at;
  // Of the newest pass.
  uint64_t files = 0;
  uint64_t files_done = 0;
  uint64_t bytes = 0;
  // Since the node started: corrupt ranges and files that the scrubber or a read has found.
  uint64_t found = 0;
  uint64_t corrupt_replicas = 0;  // that are not repaired yet
  std::string problem;            // why the newest pass has left something out; "" if it has not
  std::string beyond_repair;      // why the disk must be replaced; "" if nothing says so
};

struct JournalStatus {
  storage::JournalStats stats;
  uint64_t segments = 0;
  uint64_t damaged = 0;  // stretches that recovery could not replay, plus corrupt replicas
  std::string problem;   // why it stopped for good; "" while it works
  // Set while the disk has no room for records: what to do about it.
  std::string full;
  std::optional<uint64_t> disk_free;  // bytes, as the system tells
  ScrubStatus scrub = {};
  std::optional<uint64_t> copy_room = {};  // as loglets::HostContext's
};

// "the disk is full: ..." and what to do about it.
std::string FullDiskText(std::optional<uint64_t> free_bytes);

// Whether a node keeps up with its work.
struct LoadStatus {
  Duration stalled{0};     // the age of the journal's unfinished write
  Duration disk_delay{0};  // see rpc::NodeLoad
  Duration link_delay{0};
  uint64_t queued_bytes = 0;    // in the journal
  std::vector<NodeId> unheard;  // peers that it neither reaches nor hears
  bool impaired = false;        // its disk hangs, it takes no new connections, or it stays slow
  std::string problem;          // that, or what is slow; "" if nothing is
};

// A status shows at most so many loglets, those that are not sealed first.
inline constexpr size_t kMostLogletsShown = 1000;
inline constexpr size_t kMostPeersShown = 1000;

struct NodeStatus {
  NodeIdentity identity;
  std::string name;     // by the configuration
  std::string zone;     // the same
  std::string process;  // Env::ProcessName()
  std::string version;  // of the program
  NodeState state = NodeState::kJoining;
  std::string problem;    // what it waits for, or why it failed; else ""
  std::string unreached;  // why others do not reach it, as they say; else ""
  Duration uptime{0};
  std::string listen;                    // with the port that it got
  std::string advertise;                 // under which others reach it
  std::vector<Replica> first_acceptors;  // of the cluster's register; empty while joining
  Version directory_version;             // of the cluster's register, as far as it is known here
  std::vector<Replica> voters;           // on the version after that
  bool votes = false;                    // it is one of them, and its acceptor lost nothing
  bool lost_votes = false;               // its acceptor lost entries: it never votes again
  JournalStatus journal;
  rpc::ServerStats rpc;
  TlsStatus tls;
  std::vector<PeerStatus> peers;  // by node
  uint64_t loglet_count = 0;      // all, shown or not
  std::vector<LogletStatus> loglets;
  // By problem, the number of segments that this node repairs. Only for its own metrics page.
  std::map<std::string, uint64_t> segment_problems;
  std::vector<ConsumerStatus> consumers;  // the same
  std::vector<KeptStatus> kept;           // the same
  LoadStatus load = {};
  std::vector<LogSize> largest_logs = {};  // on its disk; at most 20, the largest first
  // The rest is only for the node's own pages.
  uint64_t under_replicated_bytes = 0;  // of the segments that this node repairs
  uint64_t rehome_bytes = 0;            // read and written since the start
  std::shared_ptr<const Histogram> fsync_nanos = {};
  std::shared_ptr<const Histogram> commit_nanos = {};
  std::string catching_up = {};  // what its readiness waits for; "" if nothing
  uint64_t failovers = 0;        // that have made this node a leader, since its start
  double fullest_chain = 0;      // the largest share of its limit that a log's chain uses
};

struct Member {
  std::string name;     // "" if only the cluster's register knows it
  std::string address;  // "HOST:PORT"
  friend bool operator==(const Member&, const Member&) = default;
};

// What a log is like whose maker does not say: the node's [new_logs]. "" and 0: as the client has
// it.
struct NewLogs {
  std::string kind;
  uint32_t replicas = 0;
  uint32_t write_quorum = 0;
  friend bool operator==(const NewLogs&, const NewLogs&) = default;
};

// The nodes that one node knows, itself included.
struct Members {
  ClusterId cluster;
  std::string cluster_name;
  std::map<NodeId, Member> nodes;
  NewLogs new_logs;
  uint64_t cluster_incarnation = 0;  // see rpc::Identity
  std::vector<NodeId> voters = {};
  std::vector<NodeId> removed = {};
  uint64_t max_record_bytes = 0;               // limits.record
  std::optional<Duration> tls_grace = {};      // tls.grace, of a node with certificates
  std::map<std::string, bool> protocols = {};  // that it has registered; true: with Quorum::kAll
  friend bool operator==(const Members&, const Members&) = default;
};

}  // namespace vlog::server

#endif  // VLOG_ADMIN_NODE_STATUS_H_

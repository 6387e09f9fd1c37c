#include "config/keys.h"

#include <chrono>
#include "base/batch.h"

namespace vlog::server {
namespace {

using std::chrono::hours;
using std::chrono::milliseconds;

constexpr uint64_t kKiB = 1 << 10;
constexpr uint64_t kMiB = 1 << 20;
constexpr uint64_t kGiB = 1 << 30;
constexpr uint64_t kMaxNodeId = UINT32_MAX;

uint64_t InNanoseconds(Duration duration) { return static_cast<uint64_t>(duration.count()); }

using Row = ConfigRow<NodeConfig>;

Row Name(std::string key, std::string fallback, std::string help,
         ConfigField (*field)(NodeConfig&)) {
  return {{.key = std::move(key),
           .type = ConfigType::kName,
           .fallback = std::move(fallback),
           .help = std::move(help)},
          field};
}

Row Optional(Row row, ConfigType type) {
  row.key.type = type;
  row.key.optional = true;
  return row;
}

Row Ranged(ConfigType type, uint64_t min, uint64_t max, Row row) {
  row.key.type = type;
  row.key.min = min;
  row.key.max = max;
  return row;
}

Row Choice(std::vector<std::string> choices, Row row) {
  row.key.type = ConfigType::kChoice;
  row.key.choices = std::move(choices);
  return row;
}

Row Time(Duration min, Duration max, Row row) {
  return Ranged(ConfigType::kDuration, InNanoseconds(min), InNanoseconds(max), std::move(row));
}

Row Bytes(uint64_t min, uint64_t max, Row row) {
  return Ranged(ConfigType::kSize, min, max, std::move(row));
}

Row Count(uint64_t min, uint64_t max, Row row) {
  return Ranged(ConfigType::kInteger, min, max, std::move(row));
}

#define VLOG_CONFIG_FIELD(member) [](NodeConfig& config) -> ConfigField { return &config.member; }

std::vector<Row> PlaceRows() {
  Row id = Count(
      1, kMaxNodeId,
      Name("node.id", "",
           "Node ID. It must be unique in the cluster and must never be reused for another node. "
           "If it is not set, it is the ID of the peer whose address is network.advertise.",
           VLOG_CONFIG_FIELD(node.id)));
  id.key.required = true;
  id.key.example = "1";
  Row data_dir = Name("node.data_dir", "/var/lib/vlogd",
                      "Directory for all of the node's data. Initialize it with 'vlogd --init'.",
                      VLOG_CONFIG_FIELD(node.data_dir));
  data_dir.key.type = ConfigType::kPath;
  Row listen = Name("network.listen", "127.0.0.1:7400",
                    "Address to listen on for clients and other nodes. Without tls.dir there is no "
                    "authentication, and anyone who can connect has full access.",
                    VLOG_CONFIG_FIELD(network.listen));
  listen.key.type = ConfigType::kAddress;
  Row advertise = Optional(
      Name("network.advertise", "",
           "Address that clients and other nodes use to reach this node. If "
           "empty, network.listen is used, or, if that is a wildcard such as 0.0.0.0, this "
           "node's address among the peers.",
           VLOG_CONFIG_FIELD(network.advertise)),
      ConfigType::kAddress);
  advertise.key.min = 1;
  return {
      std::move(id),
      Optional(
          Name("node.name", "", "Node name used in messages. If empty, the name is \"node-ID\".",
               VLOG_CONFIG_FIELD(node.name)),
          ConfigType::kName),
      std::move(data_dir),
      Optional(Name("node.zone", "",
                    "Failure domain of this node, such as a rack or an availability zone. The "
                    "replicas of a log are spread over the zones.",
                    VLOG_CONFIG_FIELD(node.zone)),
               ConfigType::kName),
      Name("cluster.name", "vlog", "Cluster name used in messages and metrics.",
           VLOG_CONFIG_FIELD(cluster.name)),
      Optional(
          Name("cluster.id", "",
               "Cluster ID (16 hexadecimal digits). If empty, --init takes the ID from the node's "
               "certificate or generates one, and later starts read it from the data directory. If "
               "set, the node rejects a data directory that belongs to another cluster.",
               VLOG_CONFIG_FIELD(cluster.id)),
          ConfigType::kHexId),
      std::move(listen),
      std::move(advertise),
      Optional(
          Name("network.http", "127.0.0.1:7480",
               "Address of the HTTP endpoints /livez, /readyz, /status and /metrics. An empty "
               "value disables them. If tls.dir is set, a non-loopback address requires HTTPS.",
               VLOG_CONFIG_FIELD(network.http)),
          ConfigType::kAddress),
      Optional(Choice({"/metrics", "/status", "/metrics,/status"},
                      Name("network.http_open", "",
                           "HTTPS endpoints that do not require a client certificate. /livez and "
                           "/readyz never require one.",
                           VLOG_CONFIG_FIELD(network.http_open))),
               ConfigType::kChoice),
  };
}

std::vector<Row> TlsRows() {
  return {
      Optional(
          Name("tls.dir", "",
               "Directory containing ca.crt, node-ID.crt and node-ID.key, as created by 'vlog cert "
               "make', or ca.crt, tls.crt and tls.key, as in a Kubernetes secret. The node reloads "
               "changed files within a minute, or immediately on SIGHUP.",
               VLOG_CONFIG_FIELD(tls.dir)),
          ConfigType::kPath),
      Optional(Choice({"off", "both", "required"},
                      Name("tls.mode", "",
                           "Whether connections require mutual TLS. \"both\" is for migrating a "
                           "cluster to TLS: it also accepts plaintext connections, so it is no "
                           "more secure than \"off\". If empty, the mode is \"required\" when "
                           "tls.dir is set. Without tls.dir, the node listens only on loopback "
                           "addresses unless the mode is set to \"off\". Reloaded on SIGHUP.",
                           VLOG_CONFIG_FIELD(tls.mode))),
               ConfigType::kChoice),
      Time(Duration(0), hours(8760),
           Name("tls.grace", "720h",
                "How long nodes and clients accept a node's certificate after it expires. The "
                "expiry is logged every hour. After this period the node is disconnected. Use the "
                "same value on all nodes.",
                VLOG_CONFIG_FIELD(tls.grace))),
  };
}

std::vector<Row> EngineRows() {
  return {
      Optional(Name("engine.url", "",
                    "URL of the etcd or ZooKeeper whose logs this cluster is to serve, as in "
                    "\"etcd://a:2379,b:2379/vlog\". It has no effect before 'vlog engine attach' "
                    "or after 'vlog engine detach'.",
                    VLOG_CONFIG_FIELD(engine.url)),
               ConfigType::kEngineUrl),
      Optional(Name("engine.config", "", "File with the certificates and the login for engine.url.",
                    VLOG_CONFIG_FIELD(engine.config)),
               ConfigType::kPath),
  };
}

std::vector<Row> SizeRows() {
  return {
      Bytes(4 * kMiB, 4 * kGiB,
            Name("storage.segment_size", "64MiB",
                 "Size of each journal (write-ahead log) file. Must be at least four times "
                 "limits.record.",
                 VLOG_CONFIG_FIELD(storage.segment_size))),
      Choice(
          {"auto", "thread"},
          Name("storage.io", "auto",
               "How the journal is written. With \"auto\", group commits of up to 64KiB are "
               "direct, synced writes through io_uring where the kernel and the file system allow "
               "it. With \"thread\", all of them go through the page cache and fdatasync on a "
               "thread. Both are equally durable and write the same format.",
               VLOG_CONFIG_FIELD(storage.io))),
      Time(Duration(0), hours(8760),
           Name("storage.scrub_every", "24h",
                "How often the node rereads its whole journal to find corruption, from the start "
                "of one pass to the start of the next. With 0s, only 'vlog verify' starts a pass.",
                VLOG_CONFIG_FIELD(storage.scrub_every))),
      Bytes(kMiB, 64 * kGiB,
            Name("storage.scrub_rate", "8MiB", "Maximum bytes per second that a scrub pass reads.",
                 VLOG_CONFIG_FIELD(storage.scrub_rate))),
      Name("new_logs.kind", "sequencer",
           "Default loglet type for new logs: \"sequencer\", \"raft\", \"paxos\", \"ledger\", "
           "\"isr\" or \"striped\". Clients read the new_logs settings from the first node they "
           "contact, so use the same values on all nodes.",
           VLOG_CONFIG_FIELD(new_logs.kind)),
      Count(0, 15,
            Name("new_logs.replicas", "0",
                 "Default replication factor for new logs, capped at the number of nodes in "
                 "service. 0 means up to five of the nodes in service when the log is created, or "
                 "three "
                 "for isr and striped.",
                 VLOG_CONFIG_FIELD(new_logs.replicas))),
      Count(0, 15,
            Name("new_logs.write_quorum", "0",
                 "Default number of replicas that must fsync a record before it is acknowledged. 0 "
                 "means a majority.",
                 VLOG_CONFIG_FIELD(new_logs.write_quorum))),
      Bytes(kKiB, kMostRecordBytes,
            Name("limits.record", "1MiB",
                 "Maximum size of a record. Clients read it from the nodes, so use the same value "
                 "on all of them. State machines need at least 128KiB.",
                 VLOG_CONFIG_FIELD(limits.record))),
      Bytes(
          64 * kKiB, kGiB,
          Name(
              "limits.frame", "8MiB",
              "Maximum size of a network message. Do not lower it while larger records are stored: "
              "they could not be read or copied. Must be at least limits.record plus 64KiB. A "
              "value below 4MiB is raised to that, which replication needs.",
              VLOG_CONFIG_FIELD(limits.frame))),
      Bytes(kMiB, 64 * kGiB,
            Name("limits.in_flight", "256MiB",
                 "Maximum total size of the requests in flight on this node, counting 2KiB of "
                 "overhead for each. Further requests wait. Clients can use at most three quarters "
                 "of it. Must be at least limits.frame.",
                 VLOG_CONFIG_FIELD(limits.in_flight))),
      Count(8, 1'000'000,
            Name("limits.connections", "4096",
                 "Maximum number of connections, some of which are reserved for other nodes. It is "
                 "reduced if the process's open file limit is too low.",
                 VLOG_CONFIG_FIELD(limits.connections))),
      Count(1, 10'000,
            Name("limits.http_connections", "64", "Maximum number of connections to network.http.",
                 VLOG_CONFIG_FIELD(limits.http_connections))),
      Count(1, 1'000'000,
            Name("limits.client_connections", "256",
                 "Maximum number of connections per client certificate name.",
                 VLOG_CONFIG_FIELD(limits.client_connections))),
      Bytes(kMiB, 64 * kGiB,
            Name("limits.client_in_flight", "64MiB",
                 "Maximum total size of the requests in flight per client certificate name.",
                 VLOG_CONFIG_FIELD(limits.client_in_flight))),
  };
}

std::vector<Row> OtherRows() {
  return {
      Time(milliseconds(1), hours(1),
           Name("timeouts.keep_alive", "100ms", "Idle time after which a node sends a heartbeat.",
                VLOG_CONFIG_FIELD(timeouts.keep_alive))),
      Time(milliseconds(2), hours(1),
           Name("timeouts.suspect_min", "300ms",
                "Lower bound of the adaptive timeout after which an unresponsive node is suspected "
                "to have failed. Must be at least twice timeouts.keep_alive.",
                VLOG_CONFIG_FIELD(timeouts.suspect_min))),
      Time(milliseconds(2), hours(1),
           Name("timeouts.suspect_max", "3s",
                "Upper bound of that timeout, apart from two round trips.",
                VLOG_CONFIG_FIELD(timeouts.suspect_max))),
      Time(milliseconds(10), hours(1),
           Name("timeouts.http_idle", "10s",
                "Time an HTTP client has to send a request or read the response before the node "
                "closes the connection.",
                VLOG_CONFIG_FIELD(timeouts.http_idle))),
      Time(milliseconds(100), hours(1000),
           Name("monitor.replace_after", "10s",
                "How long a replica of an open segment may be unreachable before a swap replaces "
                "it with another node in service, if one is available. The delay rises to twice "
                "the replica's longest previous outage, up to six times this value. A low value "
                "replaces failed replicas sooner but causes a swap for every slow restart; a high "
                "value leaves the log one replica short for longer. A log that cannot make "
                "progress is reconfigured at once. Sealed segments are checked for missing "
                "records this long after a node returns.",
                VLOG_CONFIG_FIELD(monitor.replace_after))),
      Time(milliseconds(100), hours(1000),
           Name("monitor.rehome_after", "5min",
                "How long after a node becomes unreachable, or its disk is replaced, its sealed "
                "segments are re-replicated to other nodes in service, if there are any. A segment "
                "with hidden records is repaired without this delay.",
                VLOG_CONFIG_FIELD(monitor.rehome_after))),
      Bytes(64 * kKiB, 64 * kGiB,
            Name("monitor.rehome_rate", "256MiB",
                 "Maximum bytes per second that re-replication reads and writes on this node. A "
                 "new replica counts twice, because it is written and then verified. 64GiB is "
                 "in effect unlimited. SIGHUP applies a change.",
                 VLOG_CONFIG_FIELD(monitor.rehome_rate))),
      Choice({"debug", "info", "warning", "error"},
             Name("logging.level", "info",
                  "Minimum severity of log messages. Audit lines are always written.",
                  VLOG_CONFIG_FIELD(logging.level))),
      Choice({"logfmt", "json"}, Name("logging.format", "logfmt",
                                      "Format of the log messages written to standard error.",
                                      VLOG_CONFIG_FIELD(logging.format))),
  };
}

#undef VLOG_CONFIG_FIELD

std::vector<Row> MakeNodeRows() {
  std::vector<Row> rows = PlaceRows();
  for (std::vector<Row>& more : std::vector{TlsRows(), EngineRows(), SizeRows(), OtherRows()}) {
    rows.insert(rows.end(), more.begin(), more.end());
  }
  return rows;
}

std::vector<ConfigRow<PeerConfig>> MakePeerRows() {
  std::vector<ConfigRow<PeerConfig>> rows(3);
  rows[0].key = {.key = "id",
                 .type = ConfigType::kInteger,
                 .help = "The peer's node.id.",
                 .min = 1,
                 .max = kMaxNodeId,
                 .required = true,
                 .example = "2"};
  rows[0].field = [](PeerConfig& peer) -> ConfigField { return &peer.id; };
  rows[1].key = {.key = "name",
                 .type = ConfigType::kName,
                 .help = "Peer name used in messages. If empty, the name is \"node-ID\".",
                 .optional = true};
  rows[1].field = [](PeerConfig& peer) -> ConfigField { return &peer.name; };
  rows[2].key = {.key = "address",
                 .type = ConfigType::kAddress,
                 .help = "The peer's network.advertise address.",
                 .min = 1,
                 .required = true,
                 .example = "127.0.0.1:7401"};
  rows[2].field = [](PeerConfig& peer) -> ConfigField { return &peer.address; };
  return rows;
}

}  // namespace

const std::vector<ConfigRow<NodeConfig>>& NodeRows() {
  static const auto& rows = *new std::vector(MakeNodeRows());
  return rows;
}

const std::vector<ConfigRow<PeerConfig>>& PeerRows() {
  static const auto& rows = *new std::vector(MakePeerRows());
  return rows;
}

}  // namespace vlog::server

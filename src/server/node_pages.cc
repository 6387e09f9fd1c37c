#include "server/node_pages.h"

#include "admin/new_disk.h"
#include "base/json_text.h"
#include "config/values.h"
#include "env/trust.h"
#include "server/node_figures.h"

namespace vlog::server {
namespace {

double Seconds(Duration duration) { return std::chrono::duration<double>(duration).count(); }

std::string ReplicasJson(const std::vector<Replica>& replicas) {
  JsonArray list;
  for (const Replica& replica : replicas) {
    JsonObject one;
    one.Number("node", replica.node.value()).Text("disk", HexIdText(replica.disk.value()));
    list.Raw(one.Finish());
  }
  return list.Finish();
}

std::string JournalJson(const JournalStatus& journal) {
  JsonObject json;
  json.Number("groups", journal.stats.groups).Number("entries", journal.stats.entries);
  json.Number("bytes", journal.stats.bytes).Number("segments", journal.segments);
  json.Number("damaged", journal.damaged).Text("problem", journal.problem);
  json.Text("full", journal.full);
  if (journal.disk_free) json.Number("disk_free", *journal.disk_free);
  return json.Finish();
}

std::string RpcJson(const rpc::ServerStats& stats) {
  JsonObject json;
  json.Number("connections", stats.connections).Number("bytes", stats.bytes);
  for (const RpcFigure& figure : RpcCounters(stats)) json.Number(figure.field, figure.value);
  return json.Finish();
}

std::string TextsJson(const std::vector<std::string>& texts) {
  JsonArray list;
  for (const std::string& text : texts) list.Raw(JsonString(text));
  return list.Finish();
}

std::string TlsJson(const TlsStatus& tls) {
  JsonArray certificates;
  for (const TlsStatus::End& end : tls.certificates) {
    JsonObject one;
    one.Text("name", end.name).Text("ends", env::DateText(end.ends));
    certificates.Raw(one.Finish());
  }
  JsonObject json;
  json.Text("mode", tls.mode).Raw("certificates", certificates.Finish());
  json.Raw("problems", TextsJson(tls.problems)).Raw("plain", TextsJson(tls.plain));
  return json.Finish();
}

std::string PeersJson(const std::vector<PeerStatus>& peers) {
  JsonArray list;
  for (const PeerStatus& peer : peers) {
    JsonObject json;
    json.Number("id", peer.node.value()).Text("name", peer.name).Text("address", peer.address);
    json.Number("boot", peer.incarnation.value()).Text("disk", HexIdText(peer.disk.value()));
    if (peer.silence) {
      json.Real("silent_seconds", Seconds(*peer.silence));
    } else {
      json.Raw("silent_seconds", "null");
    }
    json.Text("failure", peer.failure);
    list.Raw(json.Finish());
  }
  return list.Finish();
}

std::string LogletsJson(const std::vector<LogletStatus>& loglets) {
  JsonArray list;
  for (const LogletStatus& status : loglets) {
    const loglets::HostedLoglet& loglet = status.loglet;
    JsonObject json;
    json.Text("kind", status.kind).Text("role", loglet.role).Text("log", loglet.id.log);
    json.Number("segment", loglet.id.segment.value());
    json.Text("proposal", HexIdText(loglet.id.proposal.value()));
    json.Number("trim", loglet.trim.value()).Number("tail", loglet.tail.value());
    json.Number("known_tail", loglet.known_tail.value()).Bool("sealed", loglet.sealed);
    if (!loglet.no_vote.empty()) json.Text("no_vote", loglet.no_vote);
    list.Raw(json.Finish());
  }
  return list.Finish();
}

}  // namespace

std::string StatusJson(const NodeStatus& status) {
  JsonObject cluster;
  cluster.Text("id", HexIdText(status.identity.cluster.value()));
  cluster.Text("name", status.identity.cluster_name);
  JsonObject node;
  node.Number("id", status.identity.node.value()).Text("name", status.name);
  node.Text("zone", status.zone).Text("disk", HexIdText(status.identity.disk.value()));
  node.Number("boot", status.identity.incarnation.value());
  node.Text("process", status.process).Text("version", status.version);
  node.Text("listen", status.listen).Text("advertise", status.advertise);
  JsonObject metastore;
  metastore.Bool("votes", status.votes);
  metastore.Raw("first_acceptors", ReplicasJson(status.first_acceptors));
  metastore.Number("directory_version", status.directory_version.value());
  metastore.Raw("voters", ReplicasJson(status.voters));
  JsonObject json;
  json.Raw("cluster", cluster.Finish()).Raw("node", node.Finish());
  json.Text("state", ToString(status.state)).Text("problem", status.problem);
  json.Text("unreached", status.unreached);
  json.Bool("impaired", status.load.impaired).Text("load_problem", status.load.problem);
  json.Real("uptime_seconds", Seconds(status.uptime));
  json.Raw("metastore", metastore.Finish()).Raw("journal", JournalJson(status.journal));
  json.Raw("tls", TlsJson(status.tls));
  json.Raw("rpc", RpcJson(status.rpc)).Raw("peers", PeersJson(status.peers));
  json.Number("loglet_count", status.loglet_count).Raw("loglets", LogletsJson(status.loglets));
  return json.Finish();
}

Health HealthOf(const NodeStatus& status) {
  Health health;
  health.healthy = status.state == NodeState::kServing;
  health.text = health.healthy ? "ok" : ToString(status.state);
  if (!health.healthy && !status.problem.empty()) health.text += ": " + status.problem;
  if (health.healthy && !status.tls.cut_off.empty()) health = {false, status.tls.cut_off};
  const std::string impairment = status.load.impaired ? status.load.problem : "";
  const Replica self = status.identity.replica();
  const std::string new_disk =
      HasNewDisk(self, status.voters) ? "this node " + NewDiskText(self.node) : "";
  const char* joint = ", but ";
  // It still reads and trims, and starting it again makes no room. Nor does that make others reach
  // it; and whoever gives out the addresses of healthy nodes only would never give it out again.
  // Certificates that expire together must not take all nodes out of service.
  for (const std::string* trouble :
       {&status.journal.full, &status.unreached, &status.tls.alarm, &impairment, &new_disk}) {
    if (!health.healthy || trouble->empty()) continue;
    health.text += joint + *trouble;
    joint = "; and ";
  }
  health.text += "\n";
  return health;
}

Health Readiness::Plain(const NodeStatus& status) {
  Health health = HealthOf(status);
  if (!health.healthy) return health;
  // A log server's tail includes the committed records that still wait for its disk.
  constexpr uint64_t kUsualQueue = 256 << 10;
  const uint64_t written = status.journal.stats.bytes;
  const bool received = status.catching_up.empty();
  if (received) backlog_end_ = std::min(backlog_end_, written + status.load.queued_bytes);
  passed_ = passed_ || written + kUsualQueue >= backlog_end_ || !status.journal.full.empty() ||
            !status.unreached.empty() || HasNewDisk(status.identity.replica(), status.voters);
  if (passed_) return health;
  return {false,
          "catching up: " + (received ? "records wait for the disk" : status.catching_up) + "\n"};
}

Health Readiness::Strict(const NodeStatus& status) {
  Health health = Plain(status);
  const Replica self = status.identity.replica();
  if (health.healthy && HasNewDisk(self, status.voters))
    return {false, "this node " + NewDiskText(self.node) + "\n"};
  if (health.healthy && status.lost_votes)
    return {false, "this node's journal has lost entries; replace its disk\n"};
  return health;
}

}  // namespace vlog::server

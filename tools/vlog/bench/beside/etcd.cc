// etcd: puts over gRPC, to its leader.
#include "vlog/bench/beside/etcd_dialog.h"
#include "vlog/bench/beside/peer.h"

namespace vlog::cli::bench::beside {
namespace {

class EtcdPeer final : public Peer {
 public:
  std::string name() const override { return "etcd"; }
  std::string program() const override { return "etcd"; }
  std::string installed_by() const override { return "apt-get install etcd-server"; }

  std::vector<Server> Servers(const Place& place) const override {
    auto url = [&place](size_t server, size_t which) {
      return "http://" + place.AddressOf(server, which);
    };
    std::string members;
    for (size_t i = 0; i < kServers; ++i) {
      absl::StrAppend(&members, i == 0 ? "" : ",", "e", i, "=", url(i, 1));
    }
    std::vector<Server> servers;
    for (size_t i = 0; i < kServers; ++i) {
      servers.push_back(
          {{place.program, absl::StrCat("--name=e", i), "--data-dir=" + place.FolderOf(i) + "/data",
            "--listen-client-urls=" + url(i, 0), "--advertise-client-urls=" + url(i, 0),
            "--listen-peer-urls=" + url(i, 1), "--initial-advertise-peer-urls=" + url(i, 1),
            "--initial-cluster=" + members, "--logger=zap", "--log-outputs=stderr",
            "--log-level=warn", "--auto-compaction-retention=1m"}});
    }
    return servers;
  }

  // The same that gRPC calls Maintenance.Status, as JSON.
  std::string HealthQuestion() const override {
    return "POST /v3/maintenance/status HTTP/1.1\r\nHost: loopback\r\nConnection: close\r\n"
           "Content-Length: 2\r\n\r\n{}";
  }
  Health ReadHealth(std::string_view answer) const override {
    std::string_view self = Between(answer, "\"member_id\":\"", "\"");
    std::string_view leader = Between(answer, "\"leader\":\"", "\"");
    Health health;
    health.ready = !leader.empty() && leader != "0";
    health.leads = health.ready && leader == self;
    health.version = Between(answer, "\"version\":\"", "\"");
    return health;
  }

  std::string scheme() const override { return "etcd"; }
#ifdef VLOG_HAS_NGHTTP2
  static constexpr const char* kClient = "libnghttp2";
  bool has_dialog() const override { return true; }
  bool watches() const override { return true; }
  uint32_t ConnectionsFor(uint32_t) const override { return 1; }
  std::unique_ptr<Dialog> NewDialog(const std::string& address, const std::string&,
                                    uint32_t) const override {
    return NewEtcdDialog(address);
  }
#else
  static constexpr const char* kClient = "gRPC's C++ library, which slows etcd down";
#endif
  std::string Terms(const std::string&) const override {
    return absl::StrCat(
        "three members with default settings; a put over gRPC to the leader, fsynced by a "
        "majority; the client is ",
        kClient);
  }
};

}  // namespace

const Peer& Etcd() {
  static const EtcdPeer etcd;
  return etcd;
}

}  // namespace vlog::cli::bench::beside

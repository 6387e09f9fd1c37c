// etcd: puts over gRPC, to its leader.
#include "vlog/bench/beside/grpc_calls.h"
#include "vlog/bench/beside/peer.h"

namespace vlog::cli::bench::beside {
namespace {

constexpr char kPut[] = "/etcdserverpb.KV/Put";

// A field of bytes in the wire format of Protobuf. REQUIRES: number < 16.
void PutBytes(uint32_t number, std::string_view bytes, std::string* out) {
  out->push_back(static_cast<char>(number << 3 | 2));
  size_t length = bytes.size();
  for (; length >= 0x80; length >>= 7) out->push_back(static_cast<char>(length | 0x80));
  out->push_back(static_cast<char>(length));
  out->append(bytes);
}

class EtcdDialog final : public Dialog {
 public:
  explicit EtcdDialog(const std::string& address) : calls_(address, kPut) {}

  void Write(std::string_view record) override {
    std::string put;
    put.reserve(record.size() + 20);
    PutBytes(1, KeyOf(written_++), &put);
    PutBytes(2, record, &put);
    calls_.Call(put);
  }
  StatusOr<size_t> Receive(std::string_view bytes, std::vector<Answer>* answers) override {
    return calls_.Receive(bytes, answers);
  }
  std::string TakeOutput() override { return calls_.TakeOutput(); }

 private:
  GrpcCalls calls_;
  uint64_t written_ = 0;
};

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
            "--log-level=warn"}});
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

  std::unique_ptr<Dialog> NewDialog(const std::string& address, const std::string&,
                                    uint32_t) const override {
    return std::make_unique<EtcdDialog>(address);
  }
  std::string Terms(const std::string&) const override {
    return "three members with default settings; a put over gRPC to the leader, fsynced by a "
           "majority";
  }
};

}  // namespace

const Peer& Etcd() {
  static const EtcdPeer etcd;
  return etcd;
}

}  // namespace vlog::cli::bench::beside

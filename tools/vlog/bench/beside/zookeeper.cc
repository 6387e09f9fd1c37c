// ZooKeeper: setData requests of one session for each writer, to the leader.
#include "vlog/bench/beside/big_endian.h"
#include "vlog/bench/beside/peer.h"

namespace vlog::cli::bench::beside {
namespace {

constexpr uint32_t kSessionMillis = 90'000'000;  // more than a day: no signs of life are needed
constexpr size_t kLargestAnswer = 1 << 20;
constexpr size_t kAnswerHead = 16;  // number, transaction, error

enum Request : uint8_t { kCreate = 1, kSetData = 5 };
constexpr int32_t kNodeExists = -110;
constexpr uint32_t kAllRights = 31;

void PutText(std::string_view text, std::string* out) {
  PutBig(out, text.size(), 4);
  out->append(text);
}

// A message: its length, then its content.
void PutMessage(std::string_view message, std::string* out) { PutText(message, out); }

class ZooKeeperDialog final : public Dialog {
 public:
  explicit ZooKeeperDialog(uint32_t writer) : path_(absl::StrCat("/writer", writer)) {
    std::string hello;
    PutBig(&hello, 0, 4);  // version of the protocol
    PutBig(&hello, 0, 8);  // no transaction was seen
    PutBig(&hello, kSessionMillis, 4);
    PutBig(&hello, 0, 8);  // a new session
    PutText(std::string(16, '\0'), &hello);
    PutBig(&hello, 0, 1);  // not only to read
    PutMessage(hello, &out_);
    PutCreate();
  }

  void Write(std::string_view record) override {
    std::string request;
    request.reserve(record.size() + 40);
    PutBig(&request, ++written_, 4);  // the node was made by request 0
    PutBig(&request, kSetData, 4);
    PutText(path_, &request);
    PutText(record, &request);
    PutBig(&request, ~uint64_t{0}, 4);  // whichever version it has
    PutMessage(request, greeted_ ? &out_ : &later_);
  }

  std::string TakeOutput() override { return std::exchange(out_, {}); }

  StatusOr<size_t> Receive(std::string_view bytes, std::vector<Answer>* answers) override {
    size_t taken = 0;
    while (bytes.size() - taken >= 4) {
      size_t length = GetBig(bytes, taken, 4);
      if (length > kLargestAnswer) return absl::UnavailableError("not ZooKeeper's protocol");
      if (bytes.size() - taken < 4 + length) break;
      std::string_view message = bytes.substr(taken + 4, length);
      taken += 4 + length;
      Status good = greeted_ ? Take(message, answers) : TakeGreeting(message);
      VLOG_RETURN_IF_ERROR(good);
    }
    return taken;
  }

 private:
  // Whoever was here before may have made it.
  void PutCreate() {
    std::string request;
    PutBig(&request, 0, 4);
    PutBig(&request, kCreate, 4);
    PutText(path_, &request);
    PutText("", &request);
    PutBig(&request, 1, 4);  // one rule of access
    PutBig(&request, kAllRights, 4);
    PutText("world", &request);
    PutText("anyone", &request);
    PutBig(&request, 0, 4);  // it outlives the session
    PutMessage(request, &later_);
  }

  Status TakeGreeting(std::string_view message) {
    bool session = message.size() >= 16 && GetBig(message, 8, 8) != 0;
    if (!session) return absl::UnavailableError("ZooKeeper gave no session");
    greeted_ = true;
    out_ += std::exchange(later_, {});
    return absl::OkStatus();
  }

  // They come in the order of the requests.
  Status Take(std::string_view message, std::vector<Answer>* answers) {
    if (message.size() < kAnswerHead) return absl::UnavailableError("not ZooKeeper's answer");
    auto number = static_cast<int32_t>(GetBig(message, 0, 4));
    if (number < 0) return absl::OkStatus();  // nobody has asked for it
    auto error = static_cast<int32_t>(GetBig(message, 12, 4));
    if (number != static_cast<int32_t>(answered_)) {
      return absl::UnavailableError("ZooKeeper's answers are out of order");
    }
    Status status;
    if (error != 0) status = absl::UnknownError(absl::StrCat("ZooKeeper error ", error));
    if (answered_++ > 0) {
      answers->push_back({answered_ - 2, status});
      return absl::OkStatus();
    }
    return error == kNodeExists ? absl::OkStatus() : status;
  }

  const std::string path_;
  bool greeted_ = false;
  std::string out_;
  std::string later_;  // waits for the session
  uint64_t written_ = 0;
  uint64_t answered_ = 0;  // the node that was made counts as one
};

class ZooKeeperPeer final : public Peer {
 public:
  std::string name() const override { return "zookeeper"; }
  std::string program() const override { return "zkServer.sh"; }
  std::string other_folder() const override { return "/usr/share/zookeeper/bin"; }
  std::string installed_by() const override { return "apt-get install zookeeper"; }

  std::vector<Server> Servers(const Place& place) const override {
    std::string all;
    for (size_t i = 0; i < kServers; ++i) {
      absl::StrAppend(&all, "server.", i + 1, "=", place.AddressOf(i, 1), ":", place.PortOf(i, 2),
                      "\n");
    }
    std::vector<Server> servers;
    for (size_t i = 0; i < kServers; ++i) {
      std::string folder = place.FolderOf(i);
      Server server;
      server.files = {
          {"data/myid", std::to_string(i + 1)},
          {"zoo.cfg",
           absl::StrCat("tickTime=2000\ninitLimit=10\nsyncLimit=5\ndataDir=", folder,
                        "/data\nclientPortAddress=127.0.0.1\n", "clientPort=", place.PortOf(i),
                        "\n", "maxClientCnxns=0\nadmin.enableServer=false\n", "maxSessionTimeout=",
                        kSessionMillis, "\n", "4lw.commands.whitelist=srvr\n", all)}};
      // Records of a whole MiB are more than it takes by default.
      server.words = {"/usr/bin/env",
                      "JMXDISABLE=true",
                      "ZOO_LOG_DIR=" + folder,
                      "JVMFLAGS=-Dzookeeper.root.logger=WARN,CONSOLE -Djute.maxbuffer=4194304",
                      place.program,
                      "start-foreground",
                      folder + "/zoo.cfg"};
      servers.push_back(std::move(server));
    }
    return servers;
  }

  std::string HealthQuestion() const override { return "srvr"; }
  Health ReadHealth(std::string_view answer) const override {
    Health health;
    std::string_view mode = Between(answer, "Mode: ", "\n");
    health.leads = mode == "leader";
    health.ready = health.leads || mode == "follower";
    health.version = Between(answer, "Zookeeper version: ", "-,\n");
    return health;
  }

  std::unique_ptr<Dialog> NewDialog(const std::string&, const std::string&,
                                    uint32_t writer) const override {
    return std::make_unique<ZooKeeperDialog>(writer);
  }
  std::string Terms(const std::string&) const override {
    return "an ensemble of three with default settings; setData to the leader, fsynced by a "
           "majority";
  }
};

}  // namespace

const Peer& ZooKeeper() {
  static const ZooKeeperPeer zookeeper;
  return zookeeper;
}

}  // namespace vlog::cli::bench::beside

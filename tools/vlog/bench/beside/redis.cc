// Redis: a primary with two replicas that all sync each write; a pipeline of SET commands at a
// time, and a wait for one replica behind it.
#include <algorithm>
#include <charconv>

#include "vlog/bench/beside/peer.h"

namespace vlog::cli::bench::beside {
namespace {

constexpr std::string_view kLineEnd = "\r\n";
constexpr char kWait[] = "*3\r\n$4\r\nWAIT\r\n$1\r\n1\r\n$1\r\n0\r\n";
constexpr char kWaitForDisk[] = "*4\r\n$7\r\nWAITAOF\r\n$1\r\n1\r\n$1\r\n1\r\n$1\r\n0\r\n";
constexpr double kTellsDiskSince = 7.2;

// WAITAOF came with 7.2.
bool TellsDisk(std::string_view version) {
  double number = 0;  // of "7.0.15": 7.0
  size_t second_dot = version.find('.', std::min(version.find('.'), version.size() - 1) + 1);
  std::string_view major_minor = version.substr(0, second_dot);
  std::from_chars(major_minor.data(), major_minor.data() + major_minor.size(), number);
  return number >= kTellsDiskSince;
}

void PutWord(std::string_view word, std::string* out) {
  absl::StrAppend(out, "$", word.size(), "\r\n");
  out->append(word);
  out->append(kLineEnd);
}

class RedisDialog final : public Dialog {
 public:
  explicit RedisDialog(bool for_disk) : for_disk_(for_disk) {}

  void Write(std::string_view record) override {
    next_ += "*3\r\n";
    PutWord("SET", &next_);
    PutWord(KeyOf(written_++), &next_);
    PutWord(record, &next_);
  }

  // While the server waits for its replica it takes nothing more from this connection. So what
  // comes meanwhile is the next pipeline.
  std::string TakeOutput() override {
    bool waits = answered_ < sent_;
    if (waits || sent_ == written_) return "";
    sent_ = written_;
    stored_ = answered_;
    counts_ = for_disk_ ? 2 : 1;
    next_ += for_disk_ ? kWaitForDisk : kWait;
    return std::exchange(next_, {});
  }

  StatusOr<size_t> Receive(std::string_view bytes, std::vector<Answer>* answers) override {
    size_t taken = 0;
    while (true) {
      size_t end = bytes.find(kLineEnd, taken);
      if (end == std::string_view::npos) return taken;
      std::string_view line = bytes.substr(taken, end - taken);
      taken = end + kLineEnd.size();
      Status good = TakeLine(line, answers);
      VLOG_RETURN_IF_ERROR(good);
    }
  }

 private:
  Status TakeLine(std::string_view line, std::vector<Answer>* answers) {
    if (line.empty() || answered_ == sent_)
      return absl::UnavailableError("the reply does not follow the Redis protocol");
    if (line.front() == '*') return absl::OkStatus();  // its parts are lines as well
    if (line.front() == '-') return absl::UnknownError("Redis: " + std::string(line.substr(1)));
    if (stored_ < sent_) {
      if (line.front() != '+') return absl::UnavailableError("unexpected reply from Redis to SET");
      ++stored_;
      return absl::OkStatus();
    }
    // How many have it: the primary, where it is asked, and replicas.
    if (line == ":0") return absl::UnknownError("Redis: no replica confirmed the write");
    if (--counts_ > 0) return absl::OkStatus();
    for (; answered_ < sent_; ++answered_) answers->push_back({answered_, absl::OkStatus()});
    return absl::OkStatus();
  }

  const bool for_disk_;
  std::string next_;  // commands that were not sent
  uint64_t written_ = 0;
  uint64_t sent_ = 0;
  uint64_t stored_ = 0;    // by the primary
  uint64_t answered_ = 0;  // below `sent_`: a pipeline is under way
  int counts_ = 0;         // that its last command still has to tell
};

class RedisPeer final : public Peer {
 public:
  std::string name() const override { return "redis"; }
  std::string program() const override { return "redis-server"; }
  std::string installed_by() const override { return "apt-get install redis-server"; }

  std::vector<Server> Servers(const Place& place) const override {
    std::vector<Server> servers;
    for (size_t i = 0; i < kServers; ++i) {
      std::string port = std::to_string(place.PortOf(i));
      Server server;
      // No snapshots beside the log, and replicas that join at once.
      server.words = {place.program,
                      "--port",
                      port,
                      "--bind",
                      "127.0.0.1",
                      "--dir",
                      place.FolderOf(i),
                      "--appendonly",
                      "yes",
                      "--appendfsync",
                      "always",
                      "--save",
                      "",
                      "--repl-diskless-sync-delay",
                      "0"};
      if (i > 0) {
        server.words.insert(server.words.end(),
                            {"--replicaof", "127.0.0.1", std::to_string(place.PortOf(0))});
      }
      servers.push_back(std::move(server));
    }
    return servers;
  }

  std::string HealthQuestion() const override { return "INFO\r\nQUIT\r\n"; }
  Health ReadHealth(std::string_view answer) const override {
    Health health;
    health.version = Between(answer, "redis_version:", kLineEnd);
    health.leads = Between(answer, "\nrole:", kLineEnd) == "master";
    health.ready = Between(answer, "\nmaster_link_status:", kLineEnd) == "up";
    if (health.leads) {
      health.ready = answer.find("\nslave0:") != answer.npos &&
                     answer.find("\nslave1:") != answer.npos &&
                     Between(answer, "\nslave0:", kLineEnd).find("state=online") != answer.npos &&
                     Between(answer, "\nslave1:", kLineEnd).find("state=online") != answer.npos;
    }
    return health;
  }

  std::unique_ptr<Dialog> NewDialog(const std::string&, const std::string& version,
                                    uint32_t) const override {
    return std::make_unique<RedisDialog>(TellsDisk(version));
  }
  std::string Terms(const std::string& version) const override {
    std::string terms = "a primary and two replicas, appendfsync always; SET in pipelines, ";
    if (TellsDisk(version)) {
      return terms + "each with WAITAOF 1 1: fsynced by the primary and one replica";
    }
    return terms +
           "each with WAIT 1: fsynced by the primary and received by one replica, whose fsync "
           "this version cannot confirm";
  }
};

}  // namespace

const Peer& Redis() {
  static const RedisPeer redis;
  return redis;
}

}  // namespace vlog::cli::bench::beside

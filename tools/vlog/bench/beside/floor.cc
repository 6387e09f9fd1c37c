// The bare floor: records as bare bytes to three processes, each of which answers how many bytes of
// the connection it has synced.
#include <deque>

#include "vlog/bench/beside/big_endian.h"
#include "vlog/bench/beside/peer.h"

namespace vlog::cli::bench::beside {
namespace {

constexpr size_t kAnswerBytes = 8;

class FloorDialog final : public Dialog {
 public:
  void Write(std::string_view record) override {
    out_ += record;
    written_ += record.size();
    ends_.push_back(written_);
  }
  std::string TakeOutput() override { return std::exchange(out_, {}); }

  // Each answer counts from the beginning, so that the last one says it all.
  StatusOr<size_t> Receive(std::string_view bytes, std::vector<Answer>* answers) override {
    size_t whole = bytes.size() / kAnswerBytes * kAnswerBytes;
    if (whole == 0) return 0;
    uint64_t stored = GetBig(bytes, whole - kAnswerBytes, kAnswerBytes);
    for (; !ends_.empty() && ends_.front() <= stored; ends_.pop_front()) {
      answers->push_back({answered_++, absl::OkStatus()});
    }
    return whole;
  }

 private:
  std::string out_;
  uint64_t written_ = 0;       // bytes
  std::deque<uint64_t> ends_;  // of records that have no answer
  uint64_t answered_ = 0;
};

class FloorPeer final : public Peer {
 public:
  explicit FloorPeer(bool grows) : grows_(grows) {}

  std::string name() const override { return grows_ ? "growing-floor" : "floor"; }
  std::string program() const override { return ""; }
  std::string installed_by() const override { return ""; }

  std::vector<Server> Servers(const Place& place) const override {
    std::vector<Server> servers;
    for (size_t i = 0; i < kServers; ++i) {
      std::string where =
          absl::StrCat(place.PortOf(i), ":", place.FolderOf(i), grows_ ? "/growing" : "/records");
      servers.push_back({{place.program, "bench", "--serve-floor", where}});
    }
    return servers;
  }

  std::string HealthQuestion() const override { return "?"; }
  Health ReadHealth(std::string_view answer) const override {
    Health health;
    health.ready = health.leads = answer.size() >= kAnswerBytes;
    return health;
  }

  bool copies() const override { return false; }
  uint32_t ConnectionsFor(uint32_t) const override { return 1; }
  std::unique_ptr<Dialog> NewDialog(const std::string&, const std::string&,
                                    uint32_t) const override {
    return std::make_unique<FloorDialog>();
  }
  std::string Terms(const std::string&) const override {
    return "baseline without a log; three processes write and fsync the records, and the client "
           "waits for two";
  }

 private:
  const bool grows_;
};

}  // namespace

const Peer& Floor() {
  static const FloorPeer floor(false);
  return floor;
}

const Peer& GrowingFloor() {
  static const FloorPeer floor(true);
  return floor;
}

}  // namespace vlog::cli::bench::beside

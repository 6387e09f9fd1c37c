// A replica in a process of its own, for replicas_test.py: proposes commands "NAME NUMBER" until it
// gets SIGUSR1, and prints for each command and each answer where it was applied and the state
// then; at SIGTERM the last word on the state, behind how often it loaded an image.
//   replica-program NODES NAME
#include <csignal>
#include <cstdio>
#include <map>
#include <string>
#include <thread>

#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "base/crc64.h"
#include "client/open_replica.h"

namespace {

volatile std::sig_atomic_t quiet = 0;
volatile std::sig_atomic_t stopping = 0;

// The sum of all commands in their order, and whether a proposer's numbers ever went back.
class Sums final : public vlog::smr::SmallMachine {
 public:
  std::string name() const override { return "sums"; }
  std::string Apply(const vlog::smr::Entry& entry) override {
    std::vector<std::string> words = absl::StrSplit(std::string(entry.command), ' ');
    uint64_t number = 0;
    bool good = words.size() == 3 && absl::SimpleAtoi(words[1], &number);
    uint64_t& last = last_[words[0]];
    if (!good || number <= last) ++wrong_;
    last = number;
    sum_ = vlog::Crc64(entry.command, sum_);
    std::puts(
        absl::StrCat("applied ", entry.lsn.value(), " ", words[0], " ", number, " ", sum_).c_str());
    return absl::StrCat(entry.lsn.value(), " ", sum_);
  }
  std::string Save() const override {
    std::string saved = absl::StrCat(sum_, " ", wrong_);
    for (const auto& [name, last] : last_) absl::StrAppend(&saved, " ", name, " ", last);
    return saved;
  }
  vlog::Status Restore(std::string_view saved) override {
    std::vector<std::string> words = absl::StrSplit(std::string(saved), ' ');
    bool good = words.size() >= 2 && absl::SimpleAtoi(words[0], &sum_) &&
                absl::SimpleAtoi(words[1], &wrong_);
    last_.clear();
    for (size_t i = 2; good && i + 1 < words.size(); i += 2) {
      good = absl::SimpleAtoi(words[i + 1], &last_[words[i]]);
    }
    ++restored;
    return good ? absl::OkStatus() : vlog::Status(absl::DataLossError("no saved sums"));
  }
  uint64_t restored = 0;

 private:
  uint64_t sum_ = 0;
  uint64_t wrong_ = 0;
  std::map<std::string, uint64_t> last_;
};

int Run(const std::string& nodes, const std::string& name) {
  Sums sums;
  vlog::smr::ReplicaOptions options;
  options.image_every_bytes = 30'000;
  options.image_grace = std::chrono::milliseconds(500);
  auto replica = vlog::client::OpenReplica(nodes, sums, vlog::client::BlockingOptions(), options);
  if (!replica.ok()) {
    std::fprintf(stderr, "%s\n", replica.status().ToString().c_str());
    return 1;
  }
  std::puts("started");
  std::fflush(stdout);
  std::string ballast(200, '.');
  for (uint64_t number = 1; quiet == 0; ++number) {
    std::string command = absl::StrCat(name, " ", number, " ", ballast);
    auto result = (*replica)->Propose(command, std::chrono::seconds(30));
    if (result.ok()) std::printf("%d %s\n", static_cast<int>(number), result->c_str());
    bool unknown = absl::IsUnknown(result.status());
    if (!result.ok() && !unknown) std::fprintf(stderr, "%s\n", result.status().ToString().c_str());
    std::fflush(stdout);
  }
  std::puts("quiet");
  std::fflush(stdout);
  while (stopping == 0) std::this_thread::sleep_for(std::chrono::milliseconds(5));
  auto state = (*replica)->Read([&sums] { return sums.Save(); });
  if (!state.ok()) return 1;
  std::printf("state %d %s\n", static_cast<int>(sums.restored), state->c_str());
  return (*replica)->status().differs ? 4 : 0;
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 3) return 2;
  std::signal(SIGUSR1, [](int) { quiet = 1; });
  std::signal(SIGTERM, [](int) { stopping = 1; });
  return Run(argv[1], argv[2]);
}

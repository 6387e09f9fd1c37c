// A replica for repairs_test.py. It answers each line of standard input with one line.
//   repair-program NODES NAME FAULT
// The command "bad" has the FAULT: none, throw, crash, hang or differ.
#include <cstdlib>
#include <iostream>
#include <stdexcept>
#include <thread>

#include "absl/strings/str_format.h"
#include "client/open_replica.h"

namespace {

class Words final : public vlog::smr::SmallMachine {
 public:
  Words(std::string name, std::string fault) : name_(std::move(name)), fault_(std::move(fault)) {}

  [[nodiscard]] std::string name() const override { return name_; }
  std::string Apply(const vlog::smr::Entry& entry) override {
    if (entry.command == "nested") return replica == nullptr ? "" : Text(replica->Propose("x"));
    if (entry.command == "bad") Misbehave();
    words_ += std::string(entry.command) + ",";
    return std::to_string(entry.lsn.value());
  }
  [[nodiscard]] std::string Save() const override { return words_; }
  vlog::Status Restore(std::string_view saved) override {
    words_ = saved;
    return absl::OkStatus();
  }

  static std::string Text(const vlog::StatusOr<std::string>& result) {
    return result.ok() ? *result : result.status().ToString();
  }

  vlog::smr::BlockingReplica* replica = nullptr;

 private:
  void Misbehave() {
    if (fault_ == "throw") throw std::runtime_error("a bad word");
    if (fault_ == "crash") std::abort();
    if (fault_ == "hang") std::this_thread::sleep_for(std::chrono::hours(1));
    if (fault_ == "differ") words_ += "more,";
  }

  std::string name_;
  std::string fault_;
  std::string words_;
};

std::string Answer(Words& words, const std::string& line) {
  vlog::smr::BlockingReplica& replica = *words.replica;
  if (line == "?state") return Words::Text(replica.Read([&] { return words.Save(); }));
  if (line == "?id") return absl::StrFormat("%016x", replica.status().id);
  if (line == "?image") return replica.MakeImage().ToString();
  if (line != "?nested") return Words::Text(replica.Propose(line));
  return Words::Text(
      replica.Read([&] { return Words::Text(replica.Read([] { return std::string(); })); }));
}

}  // namespace

int main(int argc, char** argv) {
  if (argc != 4) return 2;
  Words words(argv[2], argv[3]);
  vlog::smr::ReplicaOptions options;
  options.image_grace = std::chrono::seconds(3);
  auto replica = vlog::client::OpenReplica(argv[1], words, {}, options);
  std::cout << replica.status().ToString() << '\n' << std::flush;
  if (!replica.ok()) return 1;
  words.replica = replica->get();
  for (std::string line; std::getline(std::cin, line);) {
    std::cout << Answer(words, line) << '\n' << std::flush;
  }
  return 0;
}

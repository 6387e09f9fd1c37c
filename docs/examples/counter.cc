// A replicated state machine: a counter that each command makes larger. Programs that run it on the
// same log of a cluster (client::OpenStore) all have the same count.
#include <cstdio>

#include "absl/strings/numbers.h"
#include "embedded/open_store.h"

class Counter final : public vlog::smr::SmallMachine {
 public:
  std::string name() const override { return "counter"; }
  std::string Apply(const vlog::smr::Entry& entry) override {
    return std::to_string(total += entry.command.size());
  }
  std::string Save() const override { return std::to_string(total); }
  vlog::Status Restore(std::string_view saved) override {
    if (absl::SimpleAtoi(std::string(saved), &total)) return absl::OkStatus();
    return absl::DataLossError("not a number");
  }
  uint64_t total = 0;
};

int Fail(const vlog::Status& why) {
  std::fprintf(stderr, "%s\n", vlog::Message(why).c_str());
  return 1;
}

int main(int argc, char** argv) {
  auto store = vlog::embedded::OpenStore(argc > 1 ? argv[1] : "example-log");
  if (!store.ok()) return Fail(store.status());
  Counter counter;
  auto replica = (*store)->OpenReplica("default", counter);
  if (!replica.ok()) return Fail(replica.status());
  auto result = (*replica)->Propose("hello");  // durable, and applied here, once
  auto total = (*replica)->Read([&counter] { return counter.total; });
  if (!result.ok() || !total.ok()) return 1;
  std::printf("%s %d\n", result->c_str(), static_cast<int>(*total));
}

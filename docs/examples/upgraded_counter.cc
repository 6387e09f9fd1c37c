// The next program of counter.cc: it knows new rules, which one of its kind puts in force, and runs
// on a cluster too.
//   example-upgraded-counter DIRECTORY|NODES [enable|metrics]
//   example-upgraded-counter check
#include <algorithm>
#include <cstdio>
#include <sstream>

#include "client/open_store.h"
#include "embedded/open_store.h"
#include "sim/workloads/check_machine.h"
#include "smr/metrics.h"

class Counter final : public vlog::smr::SmallMachine {
 public:
  std::string name() const override { return "counter"; }
  uint32_t known_version() const override { return 1; }
  // Version 0 counts bytes. Version 1 counts words, and how many commands it has counted.
  std::string Apply(const vlog::smr::Entry& entry) override {
    if (version() == 0) return std::to_string(total += entry.command.size());
    ++commands;
    total += 1 + std::count(entry.command.begin(), entry.command.end(), ' ');
    return std::to_string(total);
  }
  std::string Save() const override {  // in the format of the active version
    if (version() == 0) return std::to_string(total);
    return std::to_string(total) + " " + std::to_string(commands);
  }
  vlog::Status Restore(std::string_view saved) override {
    std::istringstream in{std::string(saved)};
    commands = 0;
    in >> total;
    if (version() >= 1) in >> commands;
    return in ? absl::OkStatus() : absl::DataLossError("not a counter");
  }
  uint64_t total = 0;
  uint64_t commands = 0;
};

vlog::Status Check() {
  auto make = [] { return std::make_unique<Counter>(); };
  auto command = [](uint64_t random) { return std::string(random % 50, 'x'); };
  return vlog::testing::CheckMachine(make, command);
}

vlog::Status Run(const std::string& place, const std::string& what) {
  Counter counter;
  bool cluster = place.find(':') != std::string::npos;  // "127.0.0.1:7401"
  auto store = cluster ? vlog::client::OpenStore(place) : vlog::embedded::OpenStore(place);
  if (!store.ok()) return store.status();
  auto replica = (*store)->OpenReplica("default", counter);
  if (!replica.ok()) return replica.status();
  if (what == "enable") return (*replica)->Enable(1);
  if (what == "metrics") {
    std::string page = vlog::smr::MetricsText({{"counter", (*replica)->status()}});
    std::fputs(page.c_str(), stdout);
    return absl::OkStatus();
  }
  auto result = (*replica)->Propose("hello big world");
  if (result.ok()) std::printf("%s\n", result->c_str());
  return result.status();
}

int main(int argc, char** argv) {
  std::string place = argc > 1 ? argv[1] : "example-log";
  vlog::Status done = place == "check" ? Check() : Run(place, argc > 2 ? argv[2] : "");
  if (!done.ok()) std::fprintf(stderr, "%s\n", done.ToString().c_str());
  return done.ok() ? 0 : 1;
}

// A simulator for a state machine with the bug that the variable BUG names; see machines_test.py.
#include <unistd.h>

#include <chrono>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <ctime>
#include <future>

#include "absl/hash/hash.h"
#include "registry/registry.h"
#include "sim/runner/sim_main.h"
#include "sim/runner/simulate.h"
#include "sim/workloads/workload.h"

namespace {

bool Has(std::string_view bug) {
  const char* chosen = std::getenv("BUG");
  return chosen != nullptr && chosen == bug;
}

// Most bugs need "arm" and then "fire".
struct Trap final : vlog::smr::SmallMachine {
  std::string Apply(const vlog::smr::Entry& entry) override {
    armed = armed || entry.command == "arm";
    if (!armed || entry.command != "fire") return "";
    std::printf("firing\n");
    if (Has("crash")) std::raise(SIGSEGV);
    if (Has("hang")) ::pause();
    if (Has("hash")) return std::to_string(absl::Hash<int>()(1));
    if (Has("pid")) return std::to_string(::getpid());
    if (Has("time")) return std::to_string(std::time(nullptr) / 30'000'000);
    if (Has("chrono"))
      return std::to_string(std::chrono::system_clock::now().time_since_epoch() /
                            std::chrono::years(1));
    static int fired = 0;
    if (Has("global")) return std::to_string(++fired);
    // A sound machine may wait for an absolute time, as stores do.
    std::promise<void> never;
    never.get_future().wait_until(std::chrono::system_clock::now() +
                                  std::chrono::microseconds(100));
    return "fired";
  }
  std::string Save() const override { return armed ? "armed" : "safe"; }
  vlog::Status Restore(std::string_view saved) override {
    armed = saved == "armed" || (armed && Has("merge"));
    return absl::OkStatus();
  }

  bool armed = false;
};

struct Spinner final : vlog::testing::Workload {
  using Workload::Workload;
  vlog::Task<vlog::Status> Run(uint32_t number, vlog::testing::LabClient* process) override {
    const std::chrono::seconds pause(number == 1 ? 0 : 1);
    for (;;) (void)co_await process->env().scheduler().Sleep(pause);
  }
  vlog::Task<vlog::Status> Finish(vlog::testing::LabClient* /*driver*/) override {
    co_return absl::OkStatus();
  }
};

struct Star final : vlog::loglets::Replicator {
  void OnParcel(vlog::loglets::Group& group, size_t /*from*/,
                const vlog::loglets::Parcel& parcel) override {
    if (Has("protocol blocks")) ::pause();
    for (size_t to = 1; group.self() == 0 && to < group.members().size(); ++to)
      group.Send(to, parcel);
  }
  void OnStored(vlog::loglets::Group& group, const vlog::loglets::Parcel& /*parcel*/,
                const vlog::loglets::Ack& ack) override {
    group.Send(0, ack);
    if (Has("protocol reads a clock"))
      group.SetTimer(std::chrono::steady_clock::now().time_since_epoch() %
                     std::chrono::milliseconds(5));
  }
};

}  // namespace

int main(int argc, char** argv) {
  if (Has("protocol blocks") || Has("protocol reads a clock")) {
    const vlog::Status added = vlog::registry::RegisterProtocol(
        "star", vlog::loglets::Quorum::kMajority, [] { return std::make_unique<Star>(); });
    return added.ok() ? vlog::testing::SimMain(argc, argv, {}) : 2;
  }
  if (Has("spin")) {
    vlog::testing::LabKinds kinds;
    kinds.workloads["machine"] = [](auto context) {
      return std::make_unique<Spinner>(std::move(context));
    };
    return vlog::testing::SimMain(argc, argv, kinds);
  }
  vlog::testing::SimMachine machine;
  machine.make = [] { return std::make_unique<Trap>(); };
  machine.command = [](uint64_t random) {
    return random % 20 == 0 ? "arm" : random % 20 == 1 ? "fire" : "wait";
  };
  machine.query = [](vlog::smr::Machine& any, uint64_t /*random*/) {
    if (Has("query")) dynamic_cast<Trap&>(any).armed = false;
  };
  return vlog::testing::SimulateMachine(argc, argv, machine);
}

// Clients that append, read, trim and swap at random, judged by the history checker.
#include "sim/workloads/log_workload.h"
#include "sim/workloads/workload.h"

namespace vlog::testing {
namespace {

class MixedWorkload final : public Workload {
 public:
  MixedWorkload(WorkloadContext context, bool rivals)
      : Workload(std::move(context)), rivals_(rivals) {}

  Task<Status> Begin(LabClient* driver) override {
    if (Swaps()) StartTask(driver->env(), Compete(driver));
    co_return absl::OkStatus();
  }

  Task<Status> Run(uint32_t number, LabClient* process) override {
    if (!over_) (clients_[number] = NewClient(process)).lock()->Start();
    co_return absl::OkStatus();
  }

  void AfterStep() override {
    if (!healing()) {
      acked_before_ = counts_.acked;
      late_ = world().now() + 2 * kRecoveryTime;
    } else if (!over_ && counts_.acked > acked_before_) {
      over_ = true;
      RestartClients();
    } else if (!over_ && world().now() > late_) {
      Fail("no append succeeds although all faults were healed");
    }
    for (; counts_.conflicts > 0; --counts_.conflicts) world().TellFault("conflict");
    for (; counts_.take_overs > 0; --counts_.take_overs) world().TellFault("take-over");
  }

  Task<Status> Finish(LabClient* driver) override {
    while (!over_) (void)co_await Nap(driver, 20);
    (void)co_await driver->env().scheduler().Sleep(kRecoveryTime);
    LogWorkload* last = NewClient(driver).lock().get();
    co_return co_await last->FinalCheck();
  }

 private:
  bool Swaps() const { return !context().kinds.empty() && context().run.swap_percent > 0; }
  // Stretches the time between two swaps.
  int Rarer(int usual) const {
    return usual * 100 / static_cast<int>(std::max(context().run.swap_percent, 1U));
  }

  std::weak_ptr<LogWorkload> NewClient(LabClient* process) {
    const scenario::Scenario& scenario = context().scenario;
    WorkloadOptions options;
    options.writers = rivals_ ? 0 : 2;
    options.rivals = rivals_ ? 2 : 0;
    options.readers = 1;
    options.max_outstanding = 15;
    options.max_burst = 5;
    options.pauses_between_swaps = Rarer(10);
    options.pause = std::chrono::milliseconds(20);
    options.load_percent = context().run.load_percent;
    options.kinds = context().kinds;
    options.swaps = Swaps();
    // An operator's procedure never ends while the log is swapped all the time.
    if (scenario.Has<scenario::Admin>()) {
      options.swaps = false;
    } else if (scenario.nodes >= 3) {
      options.nodes = scenario.nodes;
    }
    options.any_nodes = !scenario.HarmsDisks();
    options.any_quorum =
        options.any_nodes || options.kinds == std::vector<std::string>{"sequencer"};
    options.begin = [this, host = process->env().ProcessName()] { return context().begin(host); };
    return process->Keep<LogWorkload>(process->env(), world(), process->log(), context().history,
                                      NewLifeName(process), options, counts_);
  }

  // All clients want another leader, other nodes or another quorum at once.
  Task<Status> Compete(LabClient* driver) {
    constexpr int kSwapsAtOnce = 3;
    for (;;) {
      (void)co_await Nap(driver, Rarer(1500));
      if (!Happens("competing swaps", 1)) co_return absl::OkStatus();
      for (const auto& [number, client] : clients_) {
        if (auto alive = client.lock()) alive->SwapAtOnce(kSwapsAtOnce);
      }
    }
  }

  const bool rivals_;
  WorkloadCounts counts_;
  std::map<uint32_t, std::weak_ptr<LogWorkload>> clients_;
  uint64_t acked_before_ = 0;  // the healing, after which an append is due by `late_`
  Instant late_;
  bool over_ = false;
};

}  // namespace

std::unique_ptr<Workload> NewMixedWorkload(WorkloadContext context) {
  return std::make_unique<MixedWorkload>(std::move(context), /*rivals=*/false);
}

std::unique_ptr<Workload> NewRivalsWorkload(WorkloadContext context) {
  return std::make_unique<MixedWorkload>(std::move(context), /*rivals=*/true);
}

}  // namespace vlog::testing

#include "testing/kv_sim.h"

#include <array>
#include <memory>

#include "harness/run_task.h"
#include "kv/server/server.h"
#include "testing/cluster_faults.h"
#include "testing/kv_users.h"
#include "testing/log_process.h"

namespace vlog::testing {
namespace {

constexpr uint64_t kKvNodes = 3;
constexpr size_t kServers = 2;
constexpr int kKvClients = 6;
constexpr uint16_t kPort = 6379;
constexpr Duration kKvLimit = std::chrono::minutes(2);
constexpr Duration kKvRecovery = std::chrono::seconds(10);

// One vlog-kv: it serves once it has the log, and nobody else listens on its host.
class KvProcess : public LogProcess {
 public:
  KvProcess(NodeWorld& nodes, const std::string& host) : LogProcess(nodes, host, kKvNodes, "kv") {}
  ~KvProcess() {
    Crash();
    server_.reset();
  }

  // Whether it serves; an error: it has ended.
  StatusOr<bool> Advance() {
    if (serving_ == nullptr) {
      if (!opened->has_value()) return false;
      VLOG_RETURN_IF_ERROR(**opened);
      serving_ = StartTask(*env, Serve());
    }
    if (!serving_->has_value()) return false;
    VLOG_RETURN_IF_ERROR(**serving_);
    Status health = server_->health();
    VLOG_RETURN_IF_ERROR(health);
    return true;
  }

 private:
  Task<Status> Serve() {
    kv::ServerOptions options;
    options.replica.max_clock_skew = Duration(0);  // most node clocks may be wrong
    options.listen = {"127.0.0.1", kPort};
    StatusOr<std::unique_ptr<kv::Server>> server =
        co_await kv::Server::Listen(*env, std::move(options));
    VLOG_CO_RETURN_IF_ERROR(server);
    server_ = *std::move(server);
    co_return co_await server_->Load(log);
  }

  Outcome<Status> serving_;
  std::unique_ptr<kv::Server> server_;
};

class KvSim {
 public:
  KvSim(const SimScenario& scenario, uint64_t seed)
      : scenario_(scenario),
        nodes_(seed, kKvNodes),
        faults_(nodes_, scenario_, verdict_.faults),
        users_(nodes_.world, nodes_.fabric) {}

  SimVerdict Run() {
    nodes_.StartAll();
    if (!nodes_.AwaitJoined()) verdict_.Fail("the nodes do not find together");
    for (size_t i = 0; i < kServers; ++i) Start(i);
    users_.Start(kKvClients);
    uint64_t steps = scenario_.steps_a_life * static_cast<uint64_t>(scenario_.lives);
    for (uint64_t step = 0; Fine(); ++step) {
      bool proven = swaps_.all >= kLeastSwaps || step >= 3 * steps;
      if (step >= steps && proven) break;
      if (step % 1000 == 0) TurnKnobs();
      for (size_t i = 0; i < kServers; ++i) Advance(i);
      faults_.Watch();
      if (!world().Step()) verdict_.Fail("nothing moves any more");
    }
    if (Fine()) Heal();
    if (!users_.odd().empty()) verdict_.Fail(users_.odd());
    std::string wrong = JudgeKeys(users_.calls());
    if (!wrong.empty()) verdict_.Fail(wrong);
    for (auto& process : processes_) process.reset();
    Count();
    return std::move(verdict_);
  }

 private:
  env::SimWorld& world() { return nodes_.world; }
  bool Fine() { return verdict_.ok && users_.odd().empty() && faults_.violation().ok(); }

  void Count() {
    if (!faults_.violation().ok()) verdict_.Fail(Message(faults_.violation()));
    for (const auto& [fault, count] : nodes_.fabric.fault_counts()) {
      if (count > 0) verdict_.faults[fault] += count;
    }
    verdict_.trace_hash = world().trace_hash();
    verdict_.steps = world().steps();
    verdict_.acked = users_.answered();
    verdict_.swaps_under_load = swaps_.all;
    verdict_.swaps_by_kinds = swaps_.by_kinds;
  }

  void Start(size_t number) {
    std::string host = absl::StrCat("kv", number, ".", generation_++);
    processes_[number].reset();
    swapping_[number] = false;
    processes_[number] = std::make_unique<KvProcess>(nodes_, host);
    hosts_[number] = {host, kPort};
    users_.SetServers({hosts_.begin(), hosts_.end()});
  }

  void Advance(size_t number) {
    KvProcess& process = *processes_[number];
    StatusOr<bool> serves = process.Advance();
    if (!serves.ok()) {
      bool passes = absl::IsUnavailable(serves.status()) || absl::IsUnknown(serves.status()) ||
                    absl::IsDeadlineExceeded(serves.status());
      if (passes) return Start(number);
      verdict_.Fail("a server ends: " + serves.status().ToString());
    } else if (*serves && !swapping_[number]) {
      swapping_[number] = true;
      StartTask(*process.env, process.SwapNowAndThen(scenario_.kinds, swaps_));
    }
  }

  void TurnKnobs() {
    faults_.Turn();
    if (!world().Chance(0.05)) return;
    ++verdict_.faults["server crash"];
    Start(world().RandomBelow(kServers));
  }

  void Heal() {
    faults_.Heal();
    users_.Stop();
    if (!nodes_.AwaitJoined()) {
      verdict_.Fail("the nodes do not find together after healing");
      return;
    }
    for (size_t i = 0; i < kServers; ++i) Start(i);
    nodes_.RunFor(kKvRecovery);
    auto serve = [this] {
      bool all = true;
      for (auto& process : processes_) {
        StatusOr<bool> serves = process->Advance();
        all = all && serves.ok() && *serves;
      }
      return all;
    };
    world().RunUntil(serve, world().now() + kKvLimit);
    if (!serve()) {
      verdict_.Fail("a server does not start after healing");
      return;
    }
    std::optional<Status> read = RunTask(world(), users_.env(), users_.ReadAll(), kKvLimit);
    if (!read || !read->ok()) {
      verdict_.Fail("the last reads fail: " + (read ? read->ToString() : "they do not end"));
    }
  }

  SimScenario scenario_;
  SimVerdict verdict_;
  NodeWorld nodes_;
  ClusterFaults faults_;
  KvUsers users_;
  SwapCounts swaps_;
  std::array<env::Address, kServers> hosts_;
  std::array<bool, kServers> swapping_ = {};
  std::array<std::unique_ptr<KvProcess>, kServers> processes_;
  uint64_t generation_ = 0;
};

}  // namespace

// Its operations are no operations on the log: there is no history to keep.
SimVerdict RunKvSim(const SimScenario& scenario, uint64_t seed, bool keep_history) {
  (void)keep_history;
  return KvSim(scenario, seed).Run();
}

}  // namespace vlog::testing

#include "testing/replica_process.h"

#include <utility>

#include "base/coding.h"
#include "env/sim/sim_blocking_file.h"
#include "harness/run_task.h"

namespace vlog::testing {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr int kWorkers = 3;
constexpr size_t kCommandBytes = 60;

smr::ReplicaOptions Options(bool checks_clock) {
  smr::ReplicaOptions options;
  if (!checks_clock) options.max_clock_skew = Duration(0);
  options.image_every_bytes = 3000;  // and as many as the last image was long
  options.image_grace = milliseconds(300);
  return options;
}

std::unique_ptr<JudgedMachine> NewMachine(MachineJudge& judge, ReplicaProgram program) {
  if (program.store == nullptr) return std::make_unique<MachineInMemory>(judge, program.knows);
  auto file = std::make_unique<env::SimBlockingFile>(*program.store, "map");
  return std::make_unique<MachineWithStore>(judge, program.knows, std::move(file));
}

}  // namespace

ReplicaProcess::ReplicaProcess(NodeWorld& nodes, const std::string& host, uint64_t seeds,
                               MachineJudge& judge, ReplicaCounts& counts, ReplicaProgram program)
    : LogProcess(nodes, host, seeds, kMachineLog),
      host_(host),
      checks_clock_(program.checks_clock),
      judge_(judge),
      counts_(counts),
      machine_(NewMachine(judge, program)) {
  machine_->set_quirks(program.quirks);
}

ReplicaProcess::~ReplicaProcess() {
  Crash();
  replica_.reset();
}

StatusOr<bool> ReplicaProcess::Advance() {
  if (replica_ != nullptr) return true;
  if (starting_ == nullptr) {
    if (!opened->has_value()) return false;
    VLOG_RETURN_IF_ERROR(**opened);
    starting_ =
        StartTask(*env, smr::Replica::Start(*log, machine_->machine(), Options(checks_clock_)));
  }
  if (!starting_->has_value()) return false;
  VLOG_RETURN_IF_ERROR(**starting_);
  replica_ = std::move(***starting_);
  return true;
}

void ReplicaProcess::Work(const std::vector<std::string>& kinds) {
  for (int i = 0; i < kWorkers; ++i) StartTask(*env, Run());
  StartTask(*env, SwapNowAndThen(kinds, counts_.swaps));
}

Task<Status> ReplicaProcess::Propose(std::string command, Duration patience) {
  Lsn began = judge_.Began();
  StatusOr<std::string> result =
      co_await replica_->Propose(command, env->scheduler().Now() + patience);
  if (result.ok()) {
    ++counts_.acked;
    Decoder in(*result);
    Lsn at(in.Fixed<uint64_t>());
    judge_.Wrote(began, command, at, in.Fixed<uint64_t>());
  } else if (!absl::IsUnknown(result.status())) {
    judge_.Refused(command);
  }
  co_return result.status();
}

Task<Status> ReplicaProcess::Read(Duration patience) {
  Lsn began = judge_.Began();
  auto look = [this] { return machine_->state(); };
  StatusOr<JudgedState> seen = co_await replica_->Read(look, env->scheduler().Now() + patience);
  if (seen.ok()) judge_.Read(began, seen->end, seen->sum);
  co_return seen.status();
}

Task<Status> ReplicaProcess::Run() {
  for (;;) {
    auto pause = milliseconds(world.RandomBelow(30));
    Status slept = co_await env->scheduler().Sleep(pause);
    VLOG_CO_RETURN_IF_ERROR(slept);
    auto patience = seconds(1 + world.RandomBelow(30));
    if (world.Chance(0.3)) {
      Status read = co_await Read(patience);
      (void)read;
      continue;
    }
    std::string command = host_ + "#" + std::to_string(commands_++);
    command.resize(kCommandBytes + world.RandomBelow(300), '.');
    Status proposed = co_await Propose(std::move(command), patience);
    (void)proposed;
  }
}

Task<Status> ReplicaProcess::FinalCheck() {
  Status proposed = co_await Propose(host_ + " the last", seconds(60));
  VLOG_CO_RETURN_IF_ERROR(proposed);
  co_return co_await Read(seconds(60));
}

}  // namespace vlog::testing

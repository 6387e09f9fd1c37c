#include "sim/workloads/replica_process.h"

#include <utility>

#include "base/coding.h"
#include "sim/world/run_task.h"

namespace vlog::testing {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr int kWorkers = 3;

smr::ReplicaOptions Options(const ReplicaProgram& program) {
  smr::ReplicaOptions options;
  options.sessions = program.sessions;
  if (!program.checks_clock) options.max_clock_skew = Duration(0);
  options.image_every_bytes = 3000;  // and as many as the last image was long
  options.image_grace = milliseconds(300);
  return options;
}

}  // namespace

Task<Status> ReplicaProcess::Start() {
  auto started =
      co_await smr::Replica::Start(client_.log(), program_.machine->machine(), Options(program_));
  VLOG_CO_RETURN_IF_ERROR(started);
  replica_ = *std::move(started);
  co_return absl::OkStatus();
}

void ReplicaProcess::Work() {
  for (int i = 0; i < kWorkers; ++i) StartTask(env(), Run());
}

Task<Status> ReplicaProcess::Propose(Duration patience) {
  const std::string command = absl::StrCat(program_.life, "#", commands_++, " ",
                                           program_.command(workload_.world().Random()));
  const Served served = workload_.context().begin(env().ProcessName());
  Lsn began = judge_.Began();
  const Instant deadline = env().scheduler().Now() + patience;
  auto call = program_.sessions ? ProposeInSession(command, deadline)
                                : replica_->Propose(command, deadline);
  StatusOr<std::string> result = co_await std::move(call);
  if (result.ok()) {
    Decoder in(*result);
    Lsn at(in.Fixed<uint64_t>());
    served(at);
    judge_.Wrote(began, command, at, in.Fixed<uint64_t>());
  } else if (!absl::IsUnknown(result.status())) {
    judge_.Refused(command);
  }
  if (!result.ok()) served(std::nullopt);
  co_return result.status();
}

Task<StatusOr<std::string>> ReplicaProcess::ProposeInSession(std::string command,
                                                             Instant deadline) {
  if (idle_sessions_.empty()) {
    const StatusOr<smr::SessionId> opened = co_await replica_->OpenSession(deadline);
    VLOG_CO_RETURN_IF_ERROR(opened);
    idle_sessions_.emplace_back(*opened, 0);
  }
  const smr::SessionId session = idle_sessions_.back().first;
  const uint64_t number = idle_sessions_.back().second + 1;
  idle_sessions_.pop_back();
  if (workload_.Happens("hasty retry", 0.3)) {
    const Instant soon = env().scheduler().Now() + milliseconds(workload_.world().RandomBelow(5));
    (void)co_await replica_->ProposeOnce(session, number, command, soon);
  }
  const StatusOr<smr::Proposed> done =
      co_await replica_->ProposeOnce(session, number, command, deadline);
  // The error speaks only of this attempt.
  if (!done.ok()) co_return absl::UnknownError(Message(done.status()));
  idle_sessions_.emplace_back(session, number);
  co_return done->result;
}

Task<Status> ReplicaProcess::Read(Duration patience) {
  Lsn began = judge_.Began();
  const Lsn ticks = judge_.ticks_end();
  auto look = [this] { return machine().state(); };
  StatusOr<JudgedState> seen = co_await replica_->Read(look, env().scheduler().Now() + patience);
  if (seen.ok()) judge_.Read(began, seen->end, seen->sum);
  if (seen.ok()) judge_.SawTicks(ticks, seen->ticks_end);
  co_return seen.status();
}

Task<Status> ReplicaProcess::Run() {
  env::SimWorld& world = workload_.world();
  while (!rests_) {
    auto pause = milliseconds(world.RandomBelow(workload_.steady() ? 1000 : 30));
    Status slept = co_await env().scheduler().Sleep(pause);
    VLOG_CO_RETURN_IF_ERROR(slept);
    auto patience = seconds(1 + world.RandomBelow(30)) + workload_.slowness();
    if (world.Chance(0.3)) {
      Status read = co_await Read(patience);
      (void)read;
      continue;
    }
    Status proposed = co_await Propose(patience);
    (void)proposed;
  }
  co_return absl::OkStatus();
}

Task<Status> ReplicaProcess::FinalCheck() {
  Status proposed = co_await Propose(seconds(60));
  VLOG_CO_RETURN_IF_ERROR(proposed);
  co_return co_await Read(seconds(60));
}

}  // namespace vlog::testing

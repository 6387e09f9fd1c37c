#include "vlog/bench/operator.h"

#include <filesystem>

#include "absl/strings/str_cat.h"
#include "local_cluster/child_process.h"
#include "sim/scenario/parse.h"
#include "vlog/exit_code.h"

namespace vlog::cli::bench {
namespace {

constexpr char kThisProgram[] = "/proc/self/exe";
constexpr Duration kExitPoll = std::chrono::milliseconds(1);

}  // namespace

Task<Status> Operator::Swap(scenario::Swap swap) {
  const scenario::TimedEvent event{scenario::At(), std::move(swap)};
  std::vector<std::string> words = {"--log", log_, "bench", "--run-swap", scenario::Print(event)};
  return Run("", std::move(words), [this, kills = kills_] { return kills != kills_; });
}

Task<Status> Operator::Run(std::string cluster, std::vector<std::string> words,
                           std::function<bool()> killed) {
  local_cluster::Command command;
  command.words = {kThisProgram, "--cluster", cluster.empty() ? cluster_ : cluster};
  command.words.insert(command.words.end(), words.begin(), words.end());
  command.errors = absl::StrCat(folder_, "/operator", ++commands_, ".log");
  command.output = folder_ + "/operator.out";
  StatusOr<local_cluster::ChildProcess> process = local_cluster::ChildProcess::Start(command);
  VLOG_CO_RETURN_IF_ERROR(process);
  while (process->Running()) {
    if (killed()) co_return absl::CancelledError("the operator's process was killed");
    const Status waited = co_await killed_.Wait(scheduler_.Now() + kExitPoll);
    if (absl::IsCancelled(waited)) co_return waited;
  }
  const std::string said = local_cluster::LastLines(command.errors);
  std::error_code ignored;
  std::filesystem::remove(command.errors, ignored);
  if (process->end_code() == kDone) co_return absl::OkStatus();
  const std::string why = said.substr(0, said.find('\n'));
  if (process->end_code() == kNotDone) co_return absl::UnavailableError(why);
  co_return absl::UnknownError(why + " (the command " + process->end() + ")");
}

void Operator::KillSwaps() {
  ++kills_;
  killed_.NotifyAll();
}

}  // namespace vlog::cli::bench

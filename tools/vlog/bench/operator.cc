#include "vlog/bench/operator.h"

#include <filesystem>

#include "absl/strings/str_join.h"
#include "local_cluster/child_process.h"
#include "sim/scenario/parse.h"
#include "sim/trace/placement.h"
#include "vlog/exit_code.h"

namespace vlog::cli::bench {
namespace {

constexpr char kThisProgram[] = "/proc/self/exe";
constexpr Duration kExitPoll = std::chrono::milliseconds(1);

}  // namespace

Task<Status> Operator::Swap(scenario::Swap swap) {
  std::vector<std::string> words = {"--log", log_, "reconfigure", "--to", swap.kinds.front()};
  auto add = [&words](bool given, const char* flag, std::string value) {
    if (given) words.insert(words.end(), {flag, std::move(value)});
  };
  auto number = [](std::string* out, NodeId node) { absl::StrAppend(out, node.value()); };
  add(true, "--reason", "bench: " + scenario::Print(scenario::Event(swap)));
  add(!swap.place.on.empty(), "--nodes", absl::StrJoin(swap.place.on, ",", number));
  add(swap.place.led_by != NodeId(), "--sequencer", absl::StrCat(swap.place.led_by.value()));
  const scenario::Place& place = swap.place;
  std::string options = trace::PlacementOf(place).options;
  add(place.replicas > 0, "--replication", absl::StrCat(place.write_quorum, "/", place.replicas));
  add(place.least_copies > 0, "--least-copies", absl::StrCat(place.least_copies));
  add(!options.empty(), "--roles", options);
  add(place.strict_zones, "--zones", "strict");
  if (place.replicas > 0) words.emplace_back("--allow-fewer-copies");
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

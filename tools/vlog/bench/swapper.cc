#include "vlog/bench/swapper.h"

#include <filesystem>

#include "absl/strings/str_join.h"
#include "sim/scenario/parse.h"
#include "sim/trace/placement.h"
#include "vlog/exit_code.h"

namespace vlog::cli::bench {
namespace {

constexpr char kThisProgram[] = "/proc/self/exe";
constexpr Duration kExitPoll = std::chrono::milliseconds(1);

}  // namespace

Task<Status> Swapper::Swap(scenario::Swap swap) {
  local_cluster::Command command;
  command.words = {kThisProgram, "--cluster",
                   nodes_,       "--log",
                   log_,         "reconfigure",
                   "--to",       swap.kinds.front(),
                   "--reason",   "bench: " + scenario::Print(scenario::Event(swap))};
  if (!swap.place.on.empty()) {
    auto number = [](std::string* out, NodeId node) { absl::StrAppend(out, node.value()); };
    command.words.insert(command.words.end(),
                         {"--nodes", absl::StrJoin(swap.place.on, ",", number)});
  }
  if (swap.place.led_by != NodeId()) {
    command.words.insert(command.words.end(),
                         {"--sequencer", absl::StrCat(swap.place.led_by.value())});
  }
  auto add = [&command](bool given, const char* flag, std::string value) {
    if (given) command.words.insert(command.words.end(), {flag, std::move(value)});
  };
  const scenario::Place& place = swap.place;
  std::string options = trace::PlacementOf(place).options;
  add(place.replicas > 0, "--replication", absl::StrCat(place.write_quorum, "/", place.replicas));
  add(place.least_copies > 0, "--least-copies", absl::StrCat(place.least_copies));
  add(!options.empty(), "--roles", options);
  add(place.strict_zones, "--zones", "strict");
  if (place.replicas > 0) command.words.emplace_back("--allow-fewer-copies");
  command.errors = errors_;
  std::error_code ignored;
  std::filesystem::remove(errors_, ignored);  // of the swap before this one
  killed_ = false;
  StatusOr<local_cluster::ChildProcess> started = local_cluster::ChildProcess::Start(command);
  VLOG_CO_RETURN_IF_ERROR(started);
  process_ = *std::move(started);
  while (process_.Running()) {
    Status slept = co_await scheduler_.Sleep(kExitPoll);
    VLOG_CO_RETURN_IF_ERROR(slept);
  }
  if (killed_) co_return absl::CancelledError("the process that ran the swap was killed");
  if (process_.end_code() == kDone) co_return absl::OkStatus();
  std::string said = local_cluster::LastLines(errors_);
  std::string why = said.substr(0, said.find('\n'));
  if (process_.end_code() == kNotDone) co_return absl::UnavailableError(why);
  co_return absl::UnknownError(why + " ('vlog reconfigure' " + process_.end() + ")");
}

void Swapper::Kill() {
  if (!process_.Running()) return;
  killed_ = true;
  process_.Kill();
}

}  // namespace vlog::cli::bench

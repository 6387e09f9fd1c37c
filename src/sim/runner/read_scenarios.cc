// Reads a scenario file with the vocabulary of this program; see play.h.
#include <algorithm>

#include "sim/runner/play.h"
#include "sim/runner/service_run.h"
#include "sim/scenario/draw.h"
#include "sim/scenario/parse.h"
#include "sim/trace/messages.h"

namespace vlog::testing {

StatusOr<std::vector<scenario::Scenario>> ReadScenarios(std::string_view text,
                                                        const std::string& file,
                                                        const std::vector<std::string>& set,
                                                        const LabKinds& kinds) {
  scenario::Vocabulary known{server::NamesOf(kinds.hosted()), trace::MessageWords(kinds.messages)};
  for (const auto& [name, make] : kinds.workloads) known.workloads.push_back(name);
  const bool has_machine = kinds.workloads.contains(kMachineWorkload);
  const bool built_in = FindSimScenario(file) != nullptr;
  // The workloads of a built-in file are replaced below.
  if (has_machine && built_in) known.workloads.clear();
  if (kinds.service != nullptr) known.service = Declared(*kinds.service);
  auto all = scenario::ParseScenarios(text, file, set, known);
  // This fails if the file has that line already.
  if (has_machine && !built_in) {
    auto extended =
        scenario::ParseScenarios(std::string(text) + "\nrun machine\n", file, set, known);
    if (extended.ok()) all = std::move(extended);
  }
  VLOG_RETURN_IF_ERROR(all);
  for (scenario::Scenario& each : *all) {
    if (each.archive_every > Duration(0) && !kinds.archiver)
      return absl::InvalidArgumentError(
          file + ": this program has no archives; link VirtualLog::sim and use WithArchives()");
    if (!kinds.loglet.empty()) scenario::Prefer(kinds.loglet, &each);
    bool named = std::ranges::count(each.runs, kMachineWorkload, &scenario::Run::name) > 0;
    if (named || !has_machine) continue;
    if (built_in) each.runs.clear();
    each.runs.push_back({kMachineWorkload});
  }
  return all;
}

}  // namespace vlog::testing

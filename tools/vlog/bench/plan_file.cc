#include "vlog/bench/plan_file.h"

#include <algorithm>

#include "sim/scenario/check.h"
#include "sim/scenario/parse.h"
#include "vlog/bench/judge.h"
#include "vlog/bench/plan.h"

namespace vlog::cli::bench {
namespace {

Status CheckOne(const std::vector<scenario::Scenario>& all, const std::string& name) {
  if (all.size() == 1) return absl::OkStatus();
  std::string choices;
  for (const scenario::Choice& choice : all.front().choices) {
    absl::StrAppend(&choices, " --set ", choice.name, "=", choice.value);
  }
  return absl::InvalidArgumentError(
      absl::StrCat(name, " has ", all.size(), " scenarios; choose one, for example with", choices));
}

void TakeLoad(const scenario::Scenario& plan, Setup* setup) {
  setup->writers = plan.write.writers;
  setup->readers = std::max<uint32_t>(plan.readers, 1);  // one verifies
  setup->record_bytes = std::max<uint64_t>(plan.write.bytes.most, RecordHead::kBytes);
  setup->time = plan.end;
  setup->planned = true;
  setup->rate = 0;
  setup->outstanding = 0;
  if (const auto* rate = std::get_if<scenario::Writers::Rate>(&plan.write.load)) {
    setup->rate = rate->a_second.value();
  } else {
    setup->outstanding = std::get<scenario::Writers::Outstanding>(plan.write.load).records;
  }
}

// False if the expectation counts events of which the plan has some that only the simulator runs.
bool Counts(const scenario::Expectation& expectation, const scenario::Scenario& plan) {
  const auto* count = std::get_if<scenario::CountAtLeast>(&expectation);
  if (count == nullptr) return true;
  return std::none_of(plan.events.begin(), plan.events.end(), [count](const auto& event) {
    return IsForSimulator(event.event) && scenario::Print(event.event).starts_with(count->event);
  });
}

}  // namespace

Status TakePlan(std::string_view text, const std::string& name, Arguments* arguments) {
  StatusOr<std::vector<scenario::Scenario>> all =
      scenario::ParseScenarios(text, name, arguments->set);
  VLOG_RETURN_IF_ERROR(all);
  Status one = CheckOne(*all, name);
  VLOG_RETURN_IF_ERROR(one);
  const scenario::Scenario& plan = all->front();
  Status size = scenario::CheckSize(plan);
  if (!size.ok()) return Annotate(size, name);
  TakeLoad(plan, &arguments->setup);
  arguments->nodes = plan.nodes;
  arguments->log = plan.log;
  arguments->delay = plan.delay;
  arguments->calm = plan.events.empty();
  for (auto [given, setting] :
       {std::pair(!plan.zones.empty(), "zones and the delay between them"),
        std::pair(plan.link_bytes_per_second > 0, "links"),
        std::pair(plan.disks != scenario::Disks(), "disks"),
        std::pair(plan.batch_bytes > 0, "batches"), std::pair(!plan.runs.empty(), "run"),
        std::pair(plan.logs > 1, "logs"), std::pair(plan.cpu > Duration(0), "cpu"),
        std::pair(plan.certificates != scenario::Certificates::kNone, "certificates"),
        std::pair(plan.archive_every > Duration(0), "archive"),
        std::pair(plan.rehome_after > Duration(0), "rehome"),
        std::pair(plan.draw.thousandths > 0, "draw"),
        std::pair(plan.warmup > Duration(0), "warmup")}) {
    if (given) arguments->left_out.emplace_back(setting);
  }
  if (!arguments->beside.empty() && plan.delay != scenario::Scenario().delay)
    arguments->left_out.emplace_back("delay, for the systems of --beside");
  for (const scenario::TimedEvent& event : plan.events) {
    bool possible = !IsForSimulator(event.event);
    if (possible) arguments->events.push_back(event);
    if (!possible) arguments->left_out.push_back(scenario::Print(event));
  }
  for (const scenario::Expectation& expectation : plan.expect) {
    bool possible = CheckExpectation(expectation).ok() && Counts(expectation, plan);
    if (possible) arguments->expect.push_back(expectation);
    if (!possible) arguments->left_out.push_back("expect " + scenario::Print(expectation));
  }
  if (arguments->events.empty()) arguments->calm = true;
  return absl::OkStatus();
}

}  // namespace vlog::cli::bench

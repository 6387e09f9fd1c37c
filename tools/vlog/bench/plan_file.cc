#include "vlog/bench/plan_file.h"

#include <algorithm>

#include "sim/scenario/check.h"
#include "sim/scenario/parse.h"
#include "vlog/bench/plan.h"
#include "vlog/bench/verdict.h"

namespace vlog::cli::bench {
namespace {

void TakeLoad(const scenario::Scenario& plan, Setup* setup) {
  setup->writers = plan.write.writers;
  setup->checks_history = !plan.Measures();
  // A measurement is verified afterwards, unless it trims. A reader would also take bandwidth.
  setup->readers =
      std::max<uint32_t>(plan.readers, (!plan.Measures() && !plan.Has<scenario::Throttle>()) ||
                                           plan.Has<scenario::Trim>());
  setup->least_record_bytes = plan.write.bytes.least;
  setup->batch_bytes = plan.batch_bytes;
  setup->warmup = plan.warmup;
  setup->read_percent = plan.read_percent;
  setup->target = plan.target;
  setup->own_connections |= plan.own_connections || plan.link_bytes_per_second > 0 ||
                            plan.target == scenario::Target::kMachine ||
                            !plan.client_zones.empty() || !plan.reader_zones.empty();
  setup->record_bytes = std::max<uint64_t>(plan.write.bytes.most, RecordHead::kBytes);
  setup->time = plan.end;
  setup->planned = true;
  setup->scenario = scenario::Print(plan);
  setup->poisson = plan.poisson;
  setup->rate = 0;
  setup->outstanding = 0;
  if (const auto* rate = std::get_if<scenario::Writers::Rate>(&plan.write.load)) {
    setup->rate = rate->a_second.value();
  } else {
    setup->outstanding = std::get<scenario::Writers::Outstanding>(plan.write.load).records;
  }
}

// False if the expectation is about events that only the simulator runs.
bool Counts(const scenario::Expectation& expectation, const scenario::Scenario& plan) {
  const auto* count = std::get_if<scenario::CountAtLeast>(&expectation);
  if (count == nullptr && !std::holds_alternative<scenario::AppendsWithin>(expectation))
    return true;
  return std::none_of(plan.events.begin(), plan.events.end(), [count](const auto& event) {
    return IsForSimulator(event.event) &&
           (count == nullptr || scenario::Print(event.event).starts_with(count->event));
  });
}

void TakePlan(const scenario::Scenario& plan, bool own_nodes, Arguments* arguments) {
  TakeLoad(plan, &arguments->setup);
  arguments->scenario = plan;
  const bool delays = plan.zone_delay ||
                      (plan.delay != scenario::Scenario().delay && plan.delay.most > Duration(0));
  const bool beside = !arguments->beside.empty();
  for (auto [given, setting] :
       {std::pair(!own_nodes && !plan.zones.empty(), "zones, on an existing cluster"),
        std::pair(!own_nodes && delays, "delay, on an existing cluster"),
        std::pair(beside && delays, "delay, for the systems of --beside"),
        std::pair(beside && plan.Has<scenario::Load>(), "load, for the systems of --beside"),
        std::pair(!own_nodes && plan.link_bytes_per_second > 0, "links, on an existing cluster"),
        std::pair(beside && plan.link_bytes_per_second > 0, "links, for the systems of --beside"),
        std::pair(plan.disks != scenario::Disks(), "disks"), std::pair(!plan.runs.empty(), "run"),
        std::pair(plan.logs > 1, "logs"), std::pair(plan.cpu > Duration(0), "cpu"),
        std::pair(plan.certificates != scenario::Certificates::kNone, "certificates"),
        std::pair(plan.archive_every > Duration(0), "archive"),
        std::pair(!own_nodes && plan.rehome_after > Duration(0), "rehome, on an existing cluster"),
        std::pair(plan.lasting > Duration(0), "lasting"), std::pair(!plan.vary.empty(), "vary"),
        std::pair(plan.limits != ProtocolLimits(), "limits"),
        std::pair(plan.draw.thousandths > 0, "draw")}) {
    if (given) arguments->left_out.emplace_back(setting);
  }
  for (const scenario::TimedEvent& event : plan.events) {
    // On an existing cluster, PlanActions() refuses every fault.
    bool kept = !IsForSimulator(event.event) || (!own_nodes && IsFault(event.event));
    if (kept) arguments->events.push_back(event);
    if (!kept) arguments->left_out.push_back(scenario::Print(event));
  }
  for (const scenario::Expectation& expectation : plan.expect) {
    bool possible = CheckExpectation(expectation, own_nodes).ok() && Counts(expectation, plan);
    if (possible) arguments->expect.push_back(expectation);
    if (!possible) arguments->not_checked.push_back("expect " + scenario::Print(expectation));
  }
  arguments->calm = arguments->events.empty();
}

}  // namespace

StatusOr<std::vector<Arguments>> ReadPlan(std::string_view text, const Arguments& given,
                                          bool own_nodes) {
  StatusOr<std::vector<scenario::Scenario>> all =
      scenario::ParseScenarios(text, given.plan, given.set);
  VLOG_RETURN_IF_ERROR(all);
  std::vector<Arguments> variants;
  for (const scenario::Scenario& plan : *all) {
    Status size = scenario::CheckSize(plan);
    if (!size.ok()) return Annotate(size, given.plan);
    TakePlan(plan, own_nodes, &variants.emplace_back(given));
  }
  return variants;
}

}  // namespace vlog::cli::bench

#include "vlog/bench/plan_file.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "sim/measure/comparison.h"
#include "sim/scenario/check.h"
#include "sim/scenario/line_reader.h"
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

// Returns the plan without what the benchmark cannot apply, and names that in `left_out`.
scenario::Scenario Applied(scenario::Scenario plan, bool own_nodes, bool beside,
                           std::vector<std::string>* left_out) {
  const scenario::Scenario usual;
  const bool measures = plan.Measures();
  const auto drop = [&](auto scenario::Scenario::*setting, const char* name) {
    if (std::exchange(plan.*setting, usual.*setting) != usual.*setting && name != nullptr)
      left_out->emplace_back(name);
  };
  using scenario::Scenario;
  const bool delays =
      plan.zone_delay || (plan.delay != usual.delay && plan.delay.most > Duration(0));
  if (!own_nodes) {
    drop(&Scenario::nodes, "nodes, on an existing cluster");
    drop(&Scenario::zones, "zones, on an existing cluster");
    drop(&Scenario::client_zones, nullptr);
    drop(&Scenario::reader_zones, nullptr);
    if (delays) left_out->emplace_back("delay, on an existing cluster");
    plan.delay = {};
    plan.zone_delay.reset();
    drop(&Scenario::link_bytes_per_second, "links, on an existing cluster");
    drop(&Scenario::rehome_after, "rehome, on an existing cluster");
  }
  for (auto [given, setting] : {std::pair(delays, "delay"),
                                {plan.Has<scenario::Load>(), "load"},
                                {plan.link_bytes_per_second > 0, "links"}}) {
    if (beside && given)
      left_out->push_back(absl::StrCat(setting, ", for the systems of --beside"));
  }
  drop(&Scenario::disks, "disks");
  drop(&Scenario::runs, "run");
  drop(&Scenario::logs, "logs");
  drop(&Scenario::cpu, "cpu");
  drop(&Scenario::certificates, "certificates");
  drop(&Scenario::archive_every, "archive");
  drop(&Scenario::lasting, "lasting");
  drop(&Scenario::lasting_disk, nullptr);
  drop(&Scenario::resting, nullptr);
  drop(&Scenario::vary, "vary");
  drop(&Scenario::limits, "limits");
  drop(&Scenario::draw, "draw");
  std::erase_if(plan.events, [&](const scenario::TimedEvent& event) {
    // On an existing cluster, PlanActions() refuses every fault.
    const bool kept = !IsForSimulator(event.event) || (!own_nodes && IsFault(event.event));
    if (!kept) left_out->push_back(scenario::Print(event));
    return !kept;
  });
  if (plan.Measures() != measures) plan.mode = scenario::Mode::kMeasuring;
  return plan;
}

// What decides the figures of a variant.
std::string Essence(scenario::Scenario plan) {
  plan.choices.clear();
  plan.expect.clear();
  plan.mode = scenario::Mode::kInferred;
  return scenario::Print(plan);
}

std::string LabelOf(const scenario::Scenario& plan) {
  return measure::Variant{plan.choices}.Label();
}

void TakePlan(const scenario::Scenario& plan, scenario::Scenario applied, bool own_nodes,
              Arguments* arguments) {
  TakeLoad(plan, &arguments->setup);
  arguments->scenario = plan;
  arguments->events.insert(arguments->events.end(), applied.events.begin(), applied.events.end());
  applied.expect.clear();
  for (const scenario::Expectation& expectation : plan.expect) {
    bool possible = CheckExpectation(expectation, own_nodes).ok() && Counts(expectation, plan);
    if (possible) arguments->expect.push_back(expectation);
    if (possible) applied.expect.push_back(expectation);
    if (!possible) arguments->not_checked.push_back("expect " + scenario::Print(expectation));
  }
  arguments->setup.scenario = scenario::Print(applied);
  arguments->calm = arguments->events.empty();
}

}  // namespace

StatusOr<std::vector<Arguments>> ReadPlan(std::string_view text, const Arguments& given,
                                          bool own_nodes) {
  StatusOr<std::vector<scenario::Scenario>> all =
      scenario::ParseScenarios(text, given.plan, given.set);
  VLOG_RETURN_IF_ERROR(all);
  std::vector<Arguments> variants;
  std::map<std::string, const scenario::Scenario*> by_essence;
  for (const scenario::Scenario& plan : *all) {
    Status size = scenario::CheckSize(plan);
    if (!size.ok()) return Annotate(size, given.plan);
    Arguments& variant = variants.emplace_back(given);
    const scenario::Scenario applied =
        Applied(plan, own_nodes, !given.beside.empty(), &variant.left_out);
    const scenario::Scenario& twin = *by_essence.try_emplace(Essence(applied), &plan).first->second;
    if (Essence(twin) != Essence(plan)) {
      std::vector<std::string> lines = variant.left_out;
      if (lines.empty()) Applied(twin, own_nodes, /*beside=*/false, &lines);
      return absl::InvalidArgumentError(absl::StrCat(
          given.plan, ": the variants ", scenario::Quoted(LabelOf(twin)), " and ",
          scenario::Quoted(LabelOf(plan)), " would run alike, because the benchmark leaves out ",
          scenario::Quoted(absl::StrJoin(lines, "; ")),
          "; compare them with vlog-sim, or choose one with --set"));
    }
    TakePlan(plan, applied, own_nodes, &variant);
  }
  return variants;
}

}  // namespace vlog::cli::bench

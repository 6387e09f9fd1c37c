#include "sim/runner/progress_watch.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "env/real/child_runs.h"

namespace vlog::testing {

ProgressWatch::ProgressWatch(const scenario::Scenario& scenario, NodeWorld& nodes,
                             const std::set<uint64_t>& members, RunReport& report)
    : nodes_(nodes),
      members_(members),
      report_(report),
      most_steps_(1'000'000 + uint64_t{100} * scenario.logs) {
  if (const auto* window = std::get_if<scenario::Outstanding>(&scenario.write.load))
    most_steps_ += uint64_t{20} * window->records;
  nodes.world.SetStepHook([this](env::LifeId life) { OnStep(life); });
}

void ProgressWatch::Stop() {
  nodes_.world.SetStepHook(nullptr);
  env::ChildRuns::Beat(0, "");
}

NodeId ProgressWatch::RunningNode() const {
  for (const uint64_t node : members_) {
    if (nodes_.IsUp(node) && nodes_.env(node).life() == running_) return NodeId(node);
  }
  return {};
}

void ProgressWatch::OnStep(env::LifeId life) {
  running_ = life;
  const int64_t moment = nodes_.world.now().since_start() / std::chrono::milliseconds(1);
  if (std::exchange(moment_, moment) != moment) steps_ = 0;
  env::ChildRuns::Beat(static_cast<uint64_t>(moment), NameOf(life));
  if (++steps_ != most_steps_) return;
  report_.Fail(kNoProgress, absl::StrCat("simulated time has stopped: ", NameOf(life),
                                         " keeps running after ", steps_,
                                         " steps in one millisecond; look for a loop that never "
                                         "sleeps, or a closed loop with 'delay 0ms'"));
}

const std::string& ProgressWatch::NameOf(env::LifeId life) {
  auto [name, unknown] = names_.try_emplace(life, "the simulated network or a workload's helper");
  if (const NodeId node = unknown ? RunningNode() : NodeId(); node != NodeId())
    name->second = absl::StrCat("node ", node.value());
  return name->second;
}

}  // namespace vlog::testing

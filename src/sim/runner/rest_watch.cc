#include "sim/runner/rest_watch.h"

#include <algorithm>
#include <vector>

#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"

namespace vlog::testing {
namespace {

double RateOf(uint64_t Activity::*counter, const Activity& before, const Activity& after) {
  return static_cast<double>(after.*counter - before.*counter) /
         std::chrono::duration<double>(after.at - before.at).count();
}

}  // namespace

Activity Activity::Of(NodeWorld& nodes, const std::set<uint64_t>& members) {
  Activity now;
  now.at = nodes.world.now();
  for (const uint64_t node : members) {
    now.sent += nodes.fabric.TrafficOf(NodeWorld::Host(node)).sent;
    now.written += nodes.image(node).bytes_written();
    now.used[node] = nodes.image(node).used();
    if (!nodes.IsUp(node) || nodes.node(node) == nullptr) continue;
    for (const server::LogletStatus& row : nodes.node(node)->status().loglets)
      now.records += row.loglet.tail.value();
  }
  return now;
}

void RestWatch::Calibrate(const Activity& before, const Activity& after) {
  idle_sent_ = RateOf(&Activity::sent, before, after);
  idle_written_ = std::max(RateOf(&Activity::written, before, after), kLeastIdleWrites);
}

std::string RestWatch::FindUnrest(const Activity& before, const Activity& after) const {
  std::vector<std::string> found;
  const auto judge = [&](const char* verb, uint64_t Activity::*counter, double idle) {
    const double rate = RateOf(counter, before, after);
    if (rate > kMultiple * idle) {
      found.push_back(
          absl::StrFormat("the nodes %s %.0f B/s, against %.0f B/s when idle", verb, rate, idle));
    }
  };
  judge("send", &Activity::sent, idle_sent_);
  judge("write", &Activity::written, idle_written_);
  for (const auto& [node, bytes] : after.used) {
    if (bytes > before.used.at(node)) found.push_back(absl::StrCat("disk ", node, " grows"));
  }
  for (const auto& [log, version] : after.chains) {
    if (version != before.chains.at(log)) found.push_back("the chain of " + log + " changes");
  }
  return absl::StrJoin(found, "; ");
}

}  // namespace vlog::testing

#include "client/rehome.h"

#include <set>

#include "client/log_health.h"

#include <algorithm>

namespace vlog::client {
namespace {

// Another move, or a node that deletes a surplus replica, may come in between.
constexpr int kAttempts = 5;

std::string WhyMisplaced(const ClusterView& view, const LogView& log, const SegmentView& segment) {
  for (const virtuallog::Problem& problem : VerdictOf(view, log, segment).problems) {
    if (problem.fault != virtuallog::Fault::kUnknown) return problem.text;
  }
  return "";
}

std::string NameOf(const Misplaced& each) {
  return absl::StrCat("log ", each.log, "  segment ", each.index.value(), "  [", each.base.value(),
                      ", ", each.end.value(), ")  ");
}

// What came of it, for people.
std::string Told(const virtuallog::RehomeReport& report, const Misplaced& each, bool dry_run) {
  if (!report.changed && report.bytes == 0) {
    if (each.corrupt) {
      return "stays: " + each.why +
             "; either no replica can read them ('vlog read' reports the range), or that disk "
             "cannot be repaired ('vlog status' shows why)";
    }
    return "stays: " +
           (each.why.empty()
                ? "all replicas are correctly placed"
                : each.why +
                      ", and no other node can take a replica (it must be in service and "
                      "reachable" +
                      (each.policy.strict_zones ? ", and allowed by strict zones)" : ")"));
  }
  std::string text = dry_run ? "would move: " : "moved: ";
  absl::StrAppend(&text, report.what.empty() ? "missing records were copied" : report.what);
  if (!dry_run) absl::StrAppend(&text, ", ", report.bytes, " bytes copied");
  if (report.least_copies > 0 && !dry_run) {
    absl::StrAppend(&text, "; still on ", report.least_copies, " nodes only");
  }
  return text;
}

size_t TellCorruptOpenSegments(const ClusterView& view, const Progress& tell) {
  size_t count = 0;
  auto corrupt = [](const loglets::Inventory& each) { return each.corrupt_at.has_value(); };
  for (const LogView& log : view.logs) {
    const SegmentView* open = log.open_segment();
    if (open == nullptr || std::ranges::none_of(open->inventories, corrupt)) continue;
    tell(absl::StrCat("log ", log.name, "  segment ", open->index.value(),
                      "  stays: it has a corrupt replica and is still open; the nodes seal and "
                      "repair it after monitor.replace_after"));
    ++count;
  }
  return count;
}

Task<StatusOr<virtuallog::RehomeReport>> Move(Cluster& cluster, Misplaced each,
                                              RehomeOptions options) {
  StatusOr<virtuallog::SharedLog*> log = co_await cluster.OpenLog(each.log);
  VLOG_CO_RETURN_IF_ERROR(log);
  virtuallog::RehomeOrder order;
  order.segment = each.index;
  order.reason = "vlog rehome";
  order.only_plan = options.dry_run;
  order.grow = true;
  order.fewest_replicas =
      static_cast<uint32_t>(virtuallog::FewestReplicas(each.policy, options.allow_fewer_copies));
  StatusOr<virtuallog::RehomeReport> report = co_await (*log)->Rehome(order);
  for (int i = 1; i < kAttempts && absl::IsAborted(report.status()); ++i) {
    report = co_await (*log)->Rehome(order);
  }
  co_return report;
}

}  // namespace

std::vector<Misplaced> FindMisplaced(const ClusterView& view, const RehomeOptions& options) {
  std::vector<Misplaced> found;
  for (const LogView& log : view.logs) {
    if (!options.only.empty() && log.name != options.only) continue;
    for (const SegmentView& segment : log.segments) {
      if (!segment.end || (options.segment && *options.segment != segment.index)) continue;
      std::string why = WhyMisplaced(view, log, segment);
      if (options.node != NodeId()) {
        std::vector<NodeId> nodes = NodesWithCopies(segment.needs);
        if (std::find(nodes.begin(), nodes.end(), options.node) == nodes.end()) continue;
        why = absl::StrCat("node ", options.node.value(), " is being removed");
      }
      if (why.empty() && !options.segment) continue;
      found.push_back({log.name, segment.index, segment.base, *segment.end, why, log.policy});
      auto corrupt = [&](const loglets::Inventory& each) {
        return each.corrupt_at && segment.base + each.corrupt_at->value() < *segment.end;
      };
      found.back().corrupt = options.node == NodeId() && !why.empty() &&
                             std::ranges::any_of(segment.inventories, corrupt);
    }
  }
  return found;
}

Task<StatusOr<RehomeResult>> Rehome(Cluster& cluster, RehomeOptions options, Progress tell) {
  LookOptions look;
  look.only = options.only;
  look.survey = true;
  ClusterView view = co_await Look(cluster, look);
  if (!view.metastore.ok()) co_return view.metastore;
  if (!view.whole.ok()) co_return view.whole;
  for (const UnreadableLog& log : view.unreadable) {
    co_return Annotate(log.why, "log " + log.name + " cannot be read");
  }
  bool exists = options.only.empty() || !view.logs.empty();
  if (!exists) co_return absl::InvalidArgumentError("there is no log '" + options.only + "'");
  std::vector<Misplaced> misplaced = FindMisplaced(view, options);
  if (options.segment && misplaced.empty()) {
    co_return absl::InvalidArgumentError(
        absl::StrCat("log ", options.only, " has no sealed segment ", options.segment->value()));
  }
  RehomeResult result;
  if (!options.segment && options.node == NodeId())
    result.stayed = TellCorruptOpenSegments(view, tell);
  std::set<std::pair<std::string, SegmentIndex>> unchanged;
  for (const Misplaced& each : misplaced) {
    StatusOr<virtuallog::RehomeReport> report = co_await Move(cluster, each, options);
    bool idle = report.ok() && !report->changed && report->bytes == 0;
    if (idle && !each.why.empty()) {
      unchanged.emplace(each.log, each.index);
      continue;
    }
    if (!report.ok()) {
      tell(NameOf(each) + "stays: " + (each.why.empty() ? "" : each.why + "; ") +
           Message(report.status()));
    } else {
      tell(NameOf(each) + Told(*report, each, options.dry_run));
    }
    bool stays = !report.ok() || (report->least_copies > 0 && !options.dry_run);
    if (stays) ++result.stayed;
    if (report.ok() && !idle) ++result.moved;
  }
  if (unchanged.empty()) co_return result;
  // Either nothing can be done, or a monitor was quicker.
  view = co_await Look(cluster, look);
  if (view.metastore.ok() && view.unreadable.empty()) misplaced = FindMisplaced(view, options);
  for (const Misplaced& each : misplaced) {
    if (each.why.empty() || !unchanged.contains({each.log, each.index})) continue;
    tell(NameOf(each) + Told(virtuallog::RehomeReport(), each, options.dry_run));
    ++result.stayed;
  }
  co_return result;
}

}  // namespace vlog::client

#include "client/rehome.h"

#include <algorithm>
#include <map>
#include <set>

#include "async/for_each.h"
#include "client/log_health.h"
#include "client/move_meter.h"
#include "loglets/move_session.h"

namespace vlog::client {
namespace {

// Another move, or a node that deletes a surplus replica, may come in between. The connection to a
// node that moves the segment for this client may break.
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
                      (each.policy.strict_zones ? ", and allowed by strict zones)" : ")") +
                      (each.why.find("lacks records") == std::string::npos
                           ? ""
                           : ", or no replica has them; 'vlog read' then reports the lost range, "
                             "which counts as lacking until a trim passes it"));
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

// The size is 0 if no replica has told it.
bool IsSmall(const Misplaced& each) {
  return each.bytes == 0 ? each.base == each.end : each.bytes <= loglets::kSmallMoveBytes;
}

// The moves of one command that may still take effect, by log and segment. A later move of the same
// segment settles one by writing the chain.
using MovesInDoubt = std::map<std::pair<std::string, SegmentIndex>, Status>;

Task<StatusOr<virtuallog::RehomeReport>> Move(Cluster& cluster, Misplaced each,
                                              RehomeOptions options, MovesInDoubt* doubts) {
  const StatusOr<virtuallog::HeldLog> log = co_await cluster.HoldLog(each.log, nullptr);
  VLOG_CO_RETURN_IF_ERROR(log);
  virtuallog::RehomeOrder order;
  order.segment = each.index;
  order.reason = "vlog rehome";
  order.only_plan = options.dry_run;
  order.grow = true;
  order.small = IsSmall(each);
  order.condition.gate = options.gate;
  order.fewest_replicas =
      static_cast<uint32_t>(virtuallog::FewestReplicas(each.policy, options.allow_fewer_copies));
  const std::pair key(each.log, each.index);
  StatusOr<virtuallog::RehomeReport> report;
  for (int i = 0; i < kAttempts; ++i) {
    order.condition.repeated = doubts->contains(key);
    if (order.condition.repeated && HasCause(doubts->at(key), kCauseUnrepeatable))
      co_return doubts->at(key);
    report = co_await (*log)->Rehome(order);
    if (report.ok()) doubts->erase(key);
    if (absl::IsUnknown(report.status()) && !options.dry_run) (*doubts)[key] = report.status();
    if (!absl::IsAborted(report.status()) && !absl::IsUnknown(report.status())) break;
  }
  co_return report;
}

// What the moves of one command share.
struct MoveBatch {
  Cluster& cluster;
  const RehomeOptions& options;
  const Progress& tell;
  const Progress& tell_stay;
  RehomeResult& result;
  std::shared_ptr<MoveMeter> meter;
  MovesInDoubt* doubts;
  std::set<std::pair<std::string, SegmentIndex>> unchanged = {};
};

Task<void> MoveAndTell(MoveBatch* batch, Misplaced each) {
  const LogletId id{each.log, each.index, ProposalId()};
  const bool dry_run = batch->options.dry_run;
  batch->meter->Begin(id, each.bytes);
  StatusOr<virtuallog::RehomeReport> report =
      co_await Move(batch->cluster, each, batch->options, batch->doubts);
  batch->meter->End(id, report.ok());
  bool idle = report.ok() && !report->changed && report->bytes == 0;
  if (idle && !each.why.empty()) {
    batch->unchanged.emplace(each.log, each.index);
    co_return;
  }
  if (!report.ok()) {
    batch->tell_stay(NameOf(each) + "stays: " + (each.why.empty() ? "" : each.why + "; ") +
                     Message(report.status()));
  } else {
    batch->tell(NameOf(each) + Told(*report, each, dry_run));
  }
  if (!report.ok() || (report->least_copies > 0 && !dry_run)) ++batch->result.stayed;
  if (report.ok() && !idle) ++batch->result.moved;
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
      found.back().bytes = VerdictOf(view, log, segment).bytes;
      auto corrupt = [&](const loglets::Inventory& each) {
        return each.corrupt_at && segment.base + each.corrupt_at->value() < *segment.end;
      };
      found.back().corrupt = options.node == NodeId() && !why.empty() &&
                             std::ranges::any_of(segment.inventories, corrupt);
    }
  }
  return found;
}

namespace {

struct PassNotes {
  std::vector<std::string> stays;  // a line for each segment that was not moved
  bool repeatable = false;         // a moved segment would not be selected again
};

Task<StatusOr<RehomeResult>> RehomeOnce(Cluster& cluster, RehomeOptions options, Progress tell,
                                        PassNotes* notes, MovesInDoubt* doubts) {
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
  notes->repeatable = !options.dry_run && !options.segment &&
                      std::ranges::count(view.InService(), options.node) == 0;
  RehomeResult result;
  const Progress tell_stay = [notes](const std::string& line) { notes->stays.push_back(line); };
  if (!options.segment && options.node == NodeId())
    result.stayed = TellCorruptOpenSegments(view, tell_stay);
  uint64_t bytes = 0;
  for (const Misplaced& each : misplaced) bytes += each.bytes;
  MoveBatch batch{cluster,   options, tell,
                  tell_stay, result,  std::make_shared<MoveMeter>(cluster, bytes, options.progress),
                  doubts};
  if (!options.dry_run) batch.meter->Tick();
  // Many small segments go first, and together. A few keep their order.
  size_t first = 0;
  const auto small = static_cast<size_t>(std::ranges::count_if(misplaced, IsSmall));
  const async::IndexedWork move = [&](size_t i) {
    return MoveAndTell(&batch, misplaced[first + i]);
  };
  async::Scheduler* const scheduler = &cluster.env().scheduler();
  if (small > loglets::kSmallMovesAtOnce && !options.dry_run) {
    std::stable_partition(misplaced.begin(), misplaced.end(), IsSmall);
    co_await async::ForEach(scheduler, small, loglets::kSmallMovesAtOnce, move);
    first = small;
  }
  const size_t width = options.dry_run ? 1 : loglets::kMovesAtOnce;
  co_await async::ForEach(scheduler, misplaced.size() - first, width, move);
  batch.meter = nullptr;
  if (batch.unchanged.empty()) co_return result;
  // Either nothing can be done, or a monitor was quicker.
  view = co_await Look(cluster, look);
  if (view.metastore.ok() && view.unreadable.empty()) misplaced = FindMisplaced(view, options);
  for (const Misplaced& each : misplaced) {
    if (each.why.empty() || !batch.unchanged.contains({each.log, each.index})) continue;
    tell_stay(NameOf(each) + Told(virtuallog::RehomeReport(), each, options.dry_run));
    ++result.stayed;
  }
  co_return result;
}

}  // namespace

// Among many moves, a few meet a moment in which a node does not answer. They fail, or give the
// only spare to that node's replica. So passes follow each other for as long as they find less to
// do.
Task<StatusOr<RehomeResult>> Rehome(Cluster& cluster, RehomeOptions options, Progress tell) {
  RehomeResult all;
  MovesInDoubt doubts;
  auto check_settled = [&doubts] {
    if (doubts.empty()) return absl::OkStatus();
    const auto& [segment, why] = *doubts.begin();
    return Unrepeatable(
        Annotate(why, absl::StrCat("log ", segment.first, ", segment ", segment.second.value())));
  };
  for (size_t found = SIZE_MAX;;) {
    PassNotes notes;
    StatusOr<RehomeResult> pass = co_await RehomeOnce(cluster, options, tell, &notes, &doubts);
    if (!pass.ok()) co_return doubts.empty() ? pass.status() : check_settled();
    const size_t before = std::exchange(found, pass->moved + pass->stayed);
    all.stayed = pass->stayed;
    all.moved += pass->moved;
    if (pass->moved == 0 || found >= before || !notes.repeatable) {
      for (const std::string& line : notes.stays) tell(line);
      if (!doubts.empty()) co_return check_settled();
      co_return all;
    }
    if (!notes.stays.empty()) tell("trying again after this result: " + notes.stays.front());
  }
}

}  // namespace vlog::client

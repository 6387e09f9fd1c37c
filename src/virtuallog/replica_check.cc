#include "virtuallog/replica_check.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "async/for_each.h"
#include "loglets/stall_watch.h"

namespace vlog::virtuallog {
namespace {

// Each I/O error costs a timeout or a round trip, and advances by only one record.
constexpr int kMostReadErrors = 16;

// The replicas are read at the same time, each at the rate of its node.
class ReplicaChecker {
 public:
  ReplicaChecker(async::Scheduler& scheduler, loglets::LogletKind& kind, ReplicaCheck check)
      : scheduler_(scheduler), kind_(kind), check_(std::move(check)), session_(*check_.session) {}

  Task<Status> Run() {
    async::IndexedWork work = [this](size_t i) { return CheckNode(check_.nodes[i]); };
    co_await async::ForEach(&scheduler_, check_.nodes.size(), check_.nodes.size(), std::move(work));
    co_return failed_.ok() ? corrupt_ : failed_;
  }

 private:
  using State = loglets::Inventory::State;

  Task<bool> Retry(loglets::StallWatch* watch, Status why) {
    watch->Note(why);
    if (!failed_.ok() || !session_.may_retry()) co_return false;
    co_return co_await watch->Retry();
  }

  Task<void> CheckNode(NodeId node) {
    const std::vector<NodeId> only(1, node);
    Status outcome =
        absl::UnavailableError(absl::StrCat("node ", node.value(), " does not serve its replica"));
    loglets::StallWatch watch(scheduler_);
    for (bool again = true; again;) {
      const auto held = co_await kind_.Survey(check_.id, check_.params, only);
      const auto own = std::ranges::find(held, check_.part, &loglets::Inventory::part);
      if (own == held.end() || own->state == State::kOnlyVotes) co_return;
      if (own->state == State::kServes) outcome = co_await ReadWhole(*own);
      if (own->state != State::kSilent) break;
      again = co_await Retry(&watch, outcome);
    }
    (absl::IsDataLoss(outcome) ? corrupt_ : failed_).Update(outcome);
  }

  Task<Status> ReadWhole(loglets::Inventory held) {
    const std::string node = absl::StrCat("node ", held.node.value());
    const Offset end = check_.part == 0 ? check_.end : held.tail;
    loglets::ReplicaRead read{check_.id, check_.params, check_.part, held.node, held.trim, end};
    if (read.from >= end) co_return absl::OkStatus();
    const Offset verified = co_await session_.ResumeCheck(held.node, check_.key);
    const bool whole = !held.corrupt_at && held.holds_from <= held.trim;
    if (whole && verified < end) read.from = std::max(read.from, verified);
    loglets::StallWatch watch(scheduler_);
    bool intact = true;
    for (int errors = 0; read.from < end && errors < kMostReadErrors;) {
      failed_.Update(session_.Check());
      VLOG_CO_RETURN_IF_ERROR(failed_);
      read.timeout = watch.Timeout();
      StatusOr<loglets::ReplicaRange> range = co_await kind_.ReadReplica(read);
      if (absl::IsUnimplemented(range.status())) break;
      if (absl::IsDataLoss(range.status())) {
        ++errors;
        range = loglets::ReplicaRange{.bytes = 0};
      }
      if (!range.ok()) {
        const bool again = co_await Retry(&watch, range.status());
        if (again || !session_.Check().ok()) continue;
        co_return absl::UnavailableError("cannot verify the replica on " + node + ": " +
                                         Message(range.status()));
      }
      intact = intact && range->intact;
      read.from = std::max(range->end, read.from + 1);
      session_.Count(held.node, range->bytes);
      const Offset proven = intact && read.from < end ? read.from : Offset();
      Status paced = co_await session_.PaceCheck(held.node, proven,
                                                 loglets::ShareOf(held.trim, read.from, end));
      VLOG_CO_RETURN_IF_ERROR(paced);
      watch.Advanced();
    }
    if (intact) co_return absl::OkStatus();
    co_return absl::DataLossError(
        node + " cannot read all of its records, so no other replica of the segment is dropped");
  }

  async::Scheduler& scheduler_;
  loglets::LogletKind& kind_;
  const ReplicaCheck check_;
  loglets::MoveSession& session_;
  Status corrupt_;
  Status failed_;  // it ends the reads of the other replicas
};

}  // namespace

Task<Status> CheckReplicas(async::Scheduler* scheduler, loglets::LogletKind* kind,
                           ReplicaCheck check) {
  ReplicaChecker checker(*scheduler, *kind, std::move(check));
  co_return co_await checker.Run();
}

}  // namespace vlog::virtuallog

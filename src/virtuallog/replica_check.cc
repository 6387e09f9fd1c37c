#include "virtuallog/replica_check.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"

namespace vlog::virtuallog {
namespace {

// Each I/O error costs a timeout or a round trip, and advances by only one record.
constexpr int kMostReadErrors = 16;
// After each read, which leaves disks and links to others.
constexpr Duration kCheckPace = std::chrono::milliseconds(5);

Task<Status> ReadWholeReplica(async::Scheduler* scheduler, loglets::LogletKind* kind,
                              loglets::ReplicaRead read, std::function<bool()> give_up) {
  std::string node = absl::StrCat("node ", read.node.value());
  bool intact = true;
  for (int errors = 0; read.from < read.to && errors < kMostReadErrors;) {
    if (give_up && give_up())
      co_return absl::CancelledError("the replica's verification was cancelled");
    StatusOr<loglets::ReplicaRange> range = co_await kind->ReadReplica(read);
    if (absl::IsUnimplemented(range.status())) break;
    if (absl::IsDataLoss(range.status())) {
      ++errors;
      range = loglets::ReplicaRange();
    }
    if (!range.ok()) {
      co_return absl::UnavailableError("cannot verify the replica on " + node + ": " +
                                       Message(range.status()));
    }
    intact = intact && range->intact;
    read.from = std::max(range->end, read.from + 1);
    Status slept;
    if (read.from < read.to) slept = co_await scheduler->Sleep(kCheckPace);
    VLOG_CO_RETURN_IF_ERROR(slept);
  }
  if (intact) co_return absl::OkStatus();
  co_return absl::DataLossError(
      node + " cannot read all of its records, so no other replica of the segment is dropped");
}

}  // namespace

Task<Status> CheckReplicas(async::Scheduler* scheduler, loglets::LogletKind* kind,
                           ReplicaCheck check) {
  using State = loglets::Inventory::State;
  if (check.nodes.empty()) co_return absl::OkStatus();
  std::vector<loglets::Inventory> held = co_await kind->Survey(check.id, check.params, check.nodes);
  Status checked;
  for (const loglets::Inventory& each : held) {
    if (each.part != check.part || each.state == State::kOnlyVotes) continue;
    if (each.state != State::kServes) {
      co_return absl::UnavailableError(
          absl::StrCat("node ", each.node.value(), " does not serve its replica"));
    }
    Offset end = check.part == 0 ? check.end : each.tail;
    loglets::ReplicaRead read{check.id, check.params, check.part, each.node, each.trim, end};
    Status own = co_await ReadWholeReplica(scheduler, kind, std::move(read), check.give_up);
    if (!own.ok() && !absl::IsDataLoss(own)) co_return own;
    checked.Update(own);
  }
  co_return checked;
}

}  // namespace vlog::virtuallog

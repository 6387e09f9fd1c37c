// Snapshots of the workflow state machine, and what reads its state.
#include <algorithm>

#include "absl/strings/str_cat.h"
#include "base/fields.h"
#include "flow/machine.h"

namespace vlog::flow {
namespace {

constexpr uint8_t kSnapshotFormat = 1;
constexpr size_t kPieceBytes = 64 << 10;

// A snapshot is this, and then each run in the order of the IDs. Each has its length before it.
struct SnapshotHead {
  uint8_t format = kSnapshotFormat;
  uint64_t last_epoch = 0;
  uint64_t runs = 0;
  std::vector<Machine::WorkerState> workers;
  static auto Fields(auto& self) {
    return std::tie(self.format, self.last_epoch, self.runs, self.workers);
  }
};

template <typename T>
void PutItem(std::string* out, const T& item) {
  std::string bytes;
  PutField(&bytes, item);
  PutString(out, bytes);
}

class RunsImage final : public smr::Image {
 public:
  RunsImage(const SnapshotHead& head, const Machine::Runs& runs) {
    PutItem(&piece_, head);
    runs_.reserve(runs.size());
    for (const auto& [id, run] : runs) runs_.push_back(run);
  }

  StatusOr<std::string> Next() override {
    for (; next_ < runs_.size() && piece_.size() < kPieceBytes; ++next_) {
      PutItem(&piece_, *runs_[next_]);
      runs_[next_].reset();
    }
    return std::exchange(piece_, std::string());
  }

 private:
  std::string piece_;
  std::vector<std::shared_ptr<const RunState>> runs_;
  size_t next_ = 0;
};

Status NoSnapshot() {
  return absl::DataLossError("the snapshot is corrupt or is not a workflow snapshot");
}

// Takes the items of a snapshot from pieces of any size.
class ItemReader {
 public:
  explicit ItemReader(smr::Image& image) : image_(image) {}

  template <typename T>
  Status Read(T& item) {
    for (;;) {
      Decoder framed(std::string_view(held_).substr(at_));
      Decoder in(framed.String());
      if (framed.ok()) {
        at_ = held_.size() - framed.remaining();
        GetField(in, item);
        return in.done() ? absl::OkStatus() : NoSnapshot();
      }
      StatusOr<std::string> piece = image_.Next();
      VLOG_RETURN_IF_ERROR(piece);
      if (piece->empty()) return NoSnapshot();
      held_.erase(0, std::exchange(at_, 0));
      held_ += *piece;
    }
  }

  Status End() {
    StatusOr<std::string> piece = image_.Next();
    VLOG_RETURN_IF_ERROR(piece);
    return piece->empty() && at_ == held_.size() ? absl::OkStatus() : NoSnapshot();
  }

 private:
  smr::Image& image_;
  std::string held_;
  size_t at_ = 0;
};

// Whether something will move the run on, or an operator can see why nothing does.
bool HasWayOn(const RunState& run) {
  if ((run.status == RunStatus::kRunning) != (run.owner != 0)) return false;
  if (run.cancel_wanted && run.status != RunStatus::kRunning) return false;
  auto awaited = [&run](const Signal& signal) { return signal.name == run.open.name; };
  switch (run.status) {
    case RunStatus::kRetrying:
      return run.wake != kNever;
    case RunStatus::kWaiting:
      return std::none_of(run.inbox.begin(), run.inbox.end(), awaited);
    case RunStatus::kParked:
      return !run.open.error.empty();
    default:
      return true;
  }
}

}  // namespace

std::unique_ptr<smr::Image> Machine::Freeze() {
  SnapshotHead head{.last_epoch = last_epoch_, .runs = runs_.size()};
  for (const auto& [id, worker] : workers_) head.workers.push_back({worker.last, worker.expiry});
  return std::make_unique<RunsImage>(head, runs_);
}

Status Machine::Load(smr::Image& image) {
  runs_.clear();
  workers_.clear();
  ready_.clear();
  timers_.clear();
  bytes_ = 0;
  ItemReader reader(image);
  SnapshotHead head;
  Status read = reader.Read(head);
  if (head.format > kSnapshotFormat) {
    return absl::FailedPreconditionError(
        absl::StrCat("the snapshot of the workflows has format ", head.format,
                     ", which requires a newer program; upgrade this one"));
  }
  VLOG_RETURN_IF_ERROR(read);
  last_epoch_ = head.last_epoch;
  for (const WorkerState& worker : head.workers) workers_[worker.last.worker] = worker;
  for (uint64_t i = 0; i < head.runs; ++i) {
    auto run = std::make_shared<RunState>();
    read = reader.Read(*run);
    VLOG_RETURN_IF_ERROR(read);
    if (run->owner != 0 && !workers_.contains(run->owner)) return NoSnapshot();
    Index(*run);
    bytes_ += run->bytes;
    runs_.emplace_hint(runs_.end(), run->id, run);
  }
  on_change(nullptr);
  return reader.End();
}

const RunState* Machine::Find(std::string_view id) const {
  auto it = runs_.find(id);
  return it == runs_.end() ? nullptr : it->second.get();
}

const Machine::WorkerState* Machine::FindWorker(uint64_t worker) const {
  auto it = workers_.find(worker);
  return it == workers_.end() ? nullptr : &it->second;
}

RunInfo Machine::Describe(const RunState& run, bool details) const {
  RunInfo info{.reason = run.open.error};
  if (details) {
    info.state = run;
  } else {
    info.state = {.id = run.id,
                  .workflow = run.workflow,
                  .start = run.start,
                  .nonce = run.nonce,
                  .started = run.started,
                  .status = run.status,
                  .wake = run.wake,
                  .open = run.open,
                  .ends_as = run.ends_as};
  }
  if (run.owner != 0) info.worker = workers_.at(run.owner).last.process;
  if (run.status == RunStatus::kReady) {
    bool served = false, has_threads = false;
    for (const auto& [id, worker] : workers_) {
      const std::vector<std::string>& names = worker.last.workflows;
      bool serves = std::find(names.begin(), names.end(), run.workflow) != names.end();
      served = served || serves;
      has_threads = has_threads || (serves && worker.last.slots > 0);
    }
    if (!has_threads) info.reason = "its workers are stopping, or all their threads hang in steps";
    if (!served) info.reason = "no worker serves the workflow '" + run.workflow + "'";
  }
  if (run.cancel_wanted) info.reason = "it will be cancelled when its current step ends";
  bool failed = run.finished() ? run.status != RunStatus::kDone : run.compensates();
  if (failed && info.reason.empty()) info.reason = run.result;
  return info;
}

Status Machine::CheckInvariants() const {
  size_t ready = 0, leased = 0, timed = 0;
  uint64_t bytes = 0;
  for (const auto& [id, run] : runs_) {
    const WorkerState* owner = FindWorker(run->owner);
    auto queue = ready_.find(run->workflow);
    bool queued = queue != ready_.end() && queue->second.contains(run->start);
    bool indexed = queued == (run->status == RunStatus::kReady) &&
                   (run->owner == 0 || (owner != nullptr && owner->runs.contains(run->epoch))) &&
                   (run->wake == kNever || timers_.contains({run->wake, id}));
    if (!indexed || !HasWayOn(*run)) {
      return absl::InternalError(absl::StrCat("W3 no worker or timer will advance the ",
                                              NameOf(run->status), " run ", id));
    }
    ready += queued;
    leased += run->owner != 0;
    timed += run->wake != kNever;
    bytes += run->bytes;
  }
  for (const auto& [workflow, queue] : ready_) ready -= queue.size();
  for (const auto& [id, worker] : workers_) {
    leased -= worker.runs.size();
    if (worker.runs.size() < worker.last.slots && OldestReady(worker) != nullptr) {
      return absl::InternalError(
          "W3 a run is ready while a worker has a free slot, so the workflow scheduler missed an "
          "assignment");
    }
  }
  bool agree = ready == 0 && leased == 0 && timed == timers_.size() && bytes == bytes_;
  return agree ? absl::OkStatus()
               : absl::InternalError("the workflow scheduler's indexes do not match its runs");
}

}  // namespace vlog::flow

#include "vlog/bench/faults.h"

#include <algorithm>

namespace vlog::cli::bench {

Faults::Faults(OwnNodes& own, Wires* wires, Tell tell)
    : own_(own),
      env_(own.cluster().env()),
      wires_(wires),
      tell_(std::move(tell)),
      members_(own.processes().nodes()),
      returning_(env_.scheduler()) {}

Faults::~Faults() {
  for (const auto& [number, undo] : undos_) {
    if (undo.timer != 0) env_.scheduler().CancelTimer(undo.timer);
  }
}

void Faults::UndoAfter(const Lasts& lasts, std::function<void()> undo, NodeId node) {
  const uint64_t number = next_undo_++;
  async::Scheduler& scheduler = env_.scheduler();
  undos_[number] = {std::move(undo), node};
  if (lasts)
    undos_[number].timer =
        scheduler.StartTimer(scheduler.Now() + lasts->least, [this, number] { Undo(number); });
}

void Faults::Undo(uint64_t number) {
  const auto undo = undos_.extract(number);
  env_.scheduler().CancelTimer(undo.mapped().timer);
  undo.mapped().undo();
}

void Faults::Heal() {
  while (!undos_.empty()) Undo(undos_.begin()->first);
}

Status Faults::Release(NodeId node) {
  std::vector<uint64_t> numbers;
  for (const auto& [number, pending] : undos_) {
    if (pending.node == node) numbers.push_back(number);
  }
  if (numbers.empty()) return absl::FailedPreconditionError("no fault of the run holds the node");
  released_.insert(node);
  for (const uint64_t number : numbers) Undo(number);
  return absl::OkStatus();
}

bool Faults::IsUp(NodeId node) const { return CheckUp(node).ok(); }

Status Faults::CheckUp(NodeId node) const {
  if (std::ranges::count(members_, node) == 0)
    return absl::FailedPreconditionError("the node is not in the cluster at this time");
  return down_.contains(node) ? absl::FailedPreconditionError("the node is already killed")
                              : absl::OkStatus();
}

Status Faults::Kill(NodeId node, const Lasts& lasts) {
  if (!IsUp(node)) return CheckUp(node);
  Stop(node);
  UndoAfter(
      lasts,
      [this, node, kill = ++kills_[node]] {
        if (kill == kills_[node]) Start(node);  // else another fault has started it meanwhile
      },
      node);
  return absl::OkStatus();
}

Status Faults::Pause(NodeId node, const Lasts& lasts) {
  if (!IsUp(node)) return CheckUp(node);
  const pid_t pid = own_.processes().pid(node);
  if (pauses_[pid]++ == 0) own_.processes().Pause(node);
  UndoAfter(
      lasts,
      [this, node, pid] {
        if (--pauses_[pid] > 0) return;
        pauses_.erase(pid);
        if (own_.processes().pid(node) != pid) return;
        own_.processes().Resume(node);
        TellOf("resume", node);
      },
      node);
  return absl::OkStatus();
}

Status Faults::Restart(NodeId node, bool wiped) {
  if (!IsUp(node) && !(wiped && down_.contains(node))) return CheckUp(node);
  Stop(node);
  if (wiped) ExpectServing(node, false);
  Status done = wiped ? own_.processes().Wipe(node) : Status();
  Start(node);
  return done;
}

void Faults::ExpectServing(NodeId node, bool expected) {
  unexpected_.insert(node);
  if (expected) unexpected_.erase(node);
}

void Faults::Retire(NodeId node) {
  Stop(node);
  down_.erase(node);
  std::erase(members_, node);
}

void Faults::Stop(NodeId node) {
  down_.insert(node);
  released_.erase(node);
  own_.processes().Kill(node);
  if (wires_ != nullptr) (void)wires_->Close(node);
}

void Faults::Start(NodeId node) {
  if (down_.erase(node) == 0) return;
  Status started = wires_ == nullptr ? Status() : wires_->Open(node);
  if (started.ok()) started = own_.processes().Restart(node);
  if (!started.ok() || unexpected_.contains(node)) return TellOf("return", node, started);
  returning_.Spawn(AwaitReturn(node));
}

Task<void> Faults::AwaitReturn(NodeId node) {
  StatusOr<Duration> served = co_await own_.AwaitServing(node);
  // Other faults may keep it from serving for any length of time.
  for (bool faulty = true;
       absl::IsUnavailable(served.status()) && faulty && own_.processes().pid(node) != 0;) {
    faulty = !undos_.empty();
    served = co_await own_.AwaitServing(node);
  }
  if (!absl::IsAborted(served.status()) && !unexpected_.contains(node))
    TellOf("return", node, served.status());
}

void Faults::TellOf(const char* kind, NodeId node, const Status& status) {
  DoneEvent event{kind, "", env_.scheduler().Now(), status, node};
  if (released_.erase(node) > 0) event.source = trace::RunEvent::Source::kConsole;
  tell_(std::move(event));
}

Status Faults::Impair(const scenario::Event& fault, const Lasts& lasts,
                      const std::function<void()>& ended) {
  const auto throttles = [](const scenario::Event& each) {
    return std::holds_alternative<scenario::Throttle>(each);
  };
  if (throttles(fault) && std::ranges::any_of(link_faults_, throttles))
    return absl::FailedPreconditionError("the links are throttled already");
  link_faults_.push_back(fault);
  wires_->SetFaults(link_faults_);
  UndoAfter(lasts, [this, fault, ended] {
    link_faults_.erase(std::ranges::find(link_faults_, fault));
    wires_->SetFaults(link_faults_);
    ended();
    tell_({"heal", "", env_.scheduler().Now(), Status(), NodeId(), fault});
  });
  return absl::OkStatus();
}

}  // namespace vlog::cli::bench

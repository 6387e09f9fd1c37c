#include "sim/runner/service_run.h"

#include <algorithm>
#include <stdexcept>
#include <utility>

#include "absl/strings/match.h"
#include "env/real/child_runs.h"
#include "sim/runner/run_report.h"
#include "sim/runner/timeline.h"

namespace vlog::testing {
namespace {

// What ends sooner after the healing may have begun before it.
constexpr Duration kServiceSettles = std::chrono::seconds(2);
constexpr Duration kProgressLimit = std::chrono::minutes(1);
constexpr Duration kStopLimit = std::chrono::minutes(2);
// The pause before a restart doubles while a process keeps failing at once.
constexpr Duration kRestartPause = std::chrono::milliseconds(100);
constexpr Duration kLongestRestartPause = std::chrono::seconds(5);
constexpr int kMostFailedStops = 3;
constexpr size_t kNotesBeforeAViolation = 20;
constexpr Duration kUpgradePoll = std::chrono::milliseconds(10);
constexpr size_t kMostNoteBytes = 256 << 20;

constexpr const char* kProcessFails = "a process fails";

}  // namespace

std::string NotedEvent::ToString() const {
  return absl::StrCat(MomentText(time), " ", process, ": ", text);
}

scenario::Service Declared(const SimService& service) {
  scenario::Service declared{{}, service.logs, service.newest_version};
  for (const SimKind& kind : service.kinds) declared.kinds.push_back({kind.name, kind.count});
  return declared;
}

// ---- what a process calls ----

SimProcess::SimProcess(std::shared_ptr<env::Env> env, ServiceRun& run, uint32_t index)
    : Process(std::move(env)),
      run_(run),
      name_(run.all_.at(index).who.name()),
      number_(run.all_.at(index).who.number),
      version_(run.all_.at(index).version) {}

std::vector<std::string> SimProcess::Addresses(const std::string& kind, uint16_t port) const {
  std::vector<std::string> addresses;
  for (const ServiceRun::Member& member : run_.all_) {
    if (member.who.kind == kind) addresses.push_back(absl::StrCat(member.who.name(), ":", port));
  }
  if (addresses.empty()) throw std::invalid_argument("the service has no kind '" + kind + "'");
  return addresses;
}

void SimProcess::Fail(const std::string& why) { run_.FailAt(kProcessFails, name_, why); }

void SimProcess::Progress() {
  ++run_.progress_;
  run_.context().begin(name_)(Lsn());
}

void SimProcess::Note(std::string text) { run_.Note(name_, std::move(text)); }

Task<Status> SimProcess::AwaitUpgrade(uint32_t version) {
  const auto older = [version](const ServiceRun::Member& each) { return each.version < version; };
  while (std::ranges::any_of(run_.all_, older)) {
    if (stop_requested()) co_return absl::CancelledError("the run has ended without that upgrade");
    const Status slept = co_await Sleep(kUpgradePoll);
    VLOG_CO_RETURN_IF_ERROR(slept);
  }
  co_return absl::OkStatus();
}

// ---- the run ----

ServiceRun::ServiceRun(WorkloadContext context, const SimService& service,
                       std::function<Duration()> elapsed)
    : Workload(std::move(context)),
      service_(service),
      elapsed_(std::move(elapsed)),
      threads_(env::Threads()) {
  env::SimFabric& fabric = this->context().nodes.fabric;
  for (const scenario::ServiceProcess& who : this->context().scenario.ServiceProcesses()) {
    all_.push_back({who, &*std::ranges::find(service.kinds, who.kind, &SimKind::name)});
    fabric.NeverDuplicate(who.name());
    if (who.node != 0) fabric.PutOnMachine(who.name(), NodeWorld::Host(who.node));
  }
}

void ServiceRun::FailAt(const std::string& rule, const std::string& process,
                        const std::string& why) const {
  context().fail(rule, absl::StrCat("at ", MomentText(elapsed_()), ", ", process, ": ", why));
}

void ServiceRun::Note(const std::string& process, std::string text) {
  note_bytes_ += sizeof(NotedEvent) + text.size();
  if (note_bytes_ > kMostNoteBytes)
    return FailAt(kProcessFails, process, "the notes exceed 256 MiB; note less, or end sooner");
  world().Trace(text, notes_.size());
  notes_.push_back({notes_.size(), elapsed_(), process, std::move(text)});
  const std::string line = notes_.back().ToString();
  context().history.Note(line);
  AddNoteToTimeline(line);
}

Task<Status> ServiceRun::RunGuarded(const SimKind* kind, SimProcess* process) {
  try {
    co_return co_await kind->run(*process);
  } catch (const std::exception& error) {
    co_return absl::InternalError(absl::StrCat("it throws: ", error.what()));
  } catch (...) {
    co_return absl::InternalError("it throws");
  }
}

Task<Status> ServiceRun::Run(uint32_t number, LabClient* client) {
  Member& member = all_.at(number);
  member.process = client->Keep<SimProcess>(client->NewSecondEnv(), *this, number);
  SimProcess* const process = member.process.lock().get();
  names_[client->env().life()] = process->name();
  process->set_cluster(&client->cluster());
  const Duration pause = std::exchange(member.pause, Duration(0));
  if (pause > Duration(0)) (void)co_await process->Sleep(pause);
  const Instant began = world().now();
  if (member.stopping) process->RequestStop();
  const Status ended = co_await RunGuarded(member.kind, process);
  if (ended.ok() || (absl::IsCancelled(ended) && process->stop_requested())) {
    co_await process->Close();
    member.returned = client->env().life();
  } else if (env::IsRetryable(ended) &&
             (!member.stopping || ++member.failed_stops < kMostFailedStops)) {
    AddNoteToTimeline(
        NotedEvent{0, elapsed_(), process->name(), "restarts after " + ended.ToString()}
            .ToString());
    const bool at_once = world().now() - began < kLongestRestartPause;
    member.pause =
        std::clamp(at_once ? 2 * pause : Duration(0), kRestartPause, kLongestRestartPause);
    RestartClient(number);
  } else {
    FailAt(kProcessFails, process->name(), "it ends with " + ended.ToString());
  }
  co_return absl::OkStatus();
}

void ServiceRun::AfterStep() {
  if (const env::LifeId life = world().life_with_real_io(); life != 0) {
    FailAt(kNotDeterministic, names_[life],
           "it has created a timer, socket or other I/O object of Asio, which the simulator cannot "
           "control; use Sleep(), Listen() and Connect() of its Process");
  }
  if (const env::LifeId life = world().life_with_thread(); life != 0) {
    FailAt(kNotDeterministic, names_[life],
           "another thread has posted to its executor; do that work in a coroutine of the process");
  }
}

Task<Status> ServiceRun::AwaitProgress(LabClient* driver) {
  async::Scheduler& clock = driver->env().scheduler();
  (void)co_await clock.Sleep(kServiceSettles);
  const uint64_t before = progress_;
  const Instant limit = clock.Now() + kProgressLimit;
  while (progress_ == before && clock.Now() < limit) (void)co_await Nap(driver, 50);
  if (progress_ > before) co_return absl::OkStatus();
  co_return absl::DeadlineExceededError(
      "no process has called Progress() for a minute, although all faults were healed; "
      "check the addresses to which the processes connect, and the timeouts of their waits");
}

bool ServiceRun::Lingers(const Member& member) const {
  return member.stopping && !world().IsAlive(member.returned) &&
         (member.who.node == 0 || context().nodes.IsUp(member.who.node));
}

Task<bool> ServiceRun::StopKind(const SimKind* kind, LabClient* driver) {
  for (Member& member : all_) {
    if (member.kind != kind) continue;
    member.stopping = true;
    if (const auto process = member.process.lock()) process->RequestStop();
  }
  const Instant limit = world().now() + kStopLimit;
  for (const Member& member : all_) {
    while (Lingers(member) && world().now() < limit) (void)co_await Nap(driver, 50);
    if (!Lingers(member)) continue;
    FailAt("a process does not stop", member.who.name(),
           "it or one of its tasks still runs two minutes after the stop request; look for a wait "
           "that has no timeout and ignores AwaitStop()");
    co_return false;
  }
  co_return true;
}

// A thread that is slower than the whole run never gets to post.
void ServiceRun::CheckThreads() const {
  if (env::Threads() <= threads_) return;
  context().fail(kNotDeterministic,
                 "a process has started a thread; do that work in a coroutine of the process");
}

void ServiceRun::CheckNotes() const {
  std::string why;
  try {
    const Status checked = service_.check(notes_);
    if (checked.ok()) return;
    why = Message(checked);
  } catch (const std::exception& error) {
    why = absl::StrCat("it throws: ", error.what());
  }
  const auto quoted = std::ranges::find_if(notes_, [&why](const NotedEvent& note) {
    return absl::EndsWith(why, note.text) && absl::EndsWith(why, note.ToString());
  });
  if (quoted != notes_.end() && quoted->order > 0) {
    why += "\n    The notes before it:";
    for (size_t i = quoted->order - std::min(quoted->order, kNotesBeforeAViolation);
         i < quoted->order; ++i)
      why += "\n      " + notes_[i].ToString();
  }
  context().fail("the service's check", why);
}

Task<Status> ServiceRun::Finish(LabClient* driver) {
  CheckThreads();
  const Status moves = co_await AwaitProgress(driver);
  if (!moves.ok()) context().fail("no progress", Message(moves));
  bool fine = moves.ok();
  for (auto kind = service_.kinds.rbegin(); fine && kind != service_.kinds.rend(); ++kind)
    fine = co_await StopKind(&*kind, driver);
  CheckThreads();
  if (fine && service_.check) CheckNotes();
  co_return absl::OkStatus();
}

}  // namespace vlog::testing

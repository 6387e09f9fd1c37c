#include "testing/flow_sim.h"

#include <algorithm>
#include <array>
#include <memory>

#include "flow/worker.h"
#include "harness/run_task.h"
#include "testing/flow_judge.h"
#include "testing/worker_sim.h"

namespace vlog::testing {
namespace {

class FlowSim final : public WorkerSim {
 public:
  using WorkerSim::WorkerSim;

 private:
  using Op = flow::Call::Op;
  using What = flow::Answer::What;
  using Millis = std::chrono::milliseconds;

  static constexpr uint32_t kThreads = 3;
  static constexpr Duration kStepTimeout = Millis(400);

  struct Process : LogProcess {
    using LogProcess::LogProcess;
    ~Process() { Crash(); }
    std::shared_ptr<flow::Client> client;
    std::shared_ptr<flow::Worker> worker;
    Status last_error;  // of opening the client
  };

  [[nodiscard]] Status violation() const override { return judge_.violation(); }

  void Begin() override {
    user_ = std::make_unique<Process>(nodes_, "user", kNodeCount, "shop");
    std::optional<Status> opened = RunTask(world(), *user_->env, Open(user_.get()));
    if (opened != absl::OkStatus()) verdict_.Fail("the workflows cannot be opened");
    if (!Fine()) return;
    StartTask(*user_->env, StartRuns());
    StartTask(*user_->env, user_->SwapNowAndThen(scenario_.kinds, swaps_));
    StartTask(*user_->env, RetryParked());
    for (size_t i = 0; i < workers_.size(); ++i) StartWorker(i);
  }

  void AfterStep() override { verdict_.swaps_under_load = swaps_.all; }

  void End() override {
    for (auto& worker : workers_) worker.reset();
    user_.reset();
    verdict_.swaps_under_load = swaps_.all;
    verdict_.swaps_by_kinds = swaps_.by_kinds;
  }

  void StartWorker(size_t index) {
    workers_[index].reset();
    std::string host = "w" + std::to_string(generation_++);
    workers_[index] = std::make_unique<Process>(nodes_, host, kNodeCount, "shop");
    StartTask(*workers_[index]->env, Work(workers_[index].get()));
  }

  void Disturb() override {
    size_t victim = world().RandomBelow(workers_.size());
    Process& process = *workers_[victim];
    if (process.client != nullptr) Check(process.client->machine().CheckInvariants());
    bool failed = process.opened->has_value() && !(*process.opened)->ok();
    if (failed || Happens("client crash", 0.02)) {
      StartWorker(victim);
    } else if (Happens("client asleep", 0.02)) {
      Pause(&process, 8);
    } else if (process.worker != nullptr && Happens("worker stopped", 0.01)) {
      StartTask(*process.env, Restart(&process));
    }
  }

  Task<Status> Open(Process* process) {
    smr::ReplicaOptions options = flow::Client::DefaultOptions();
    options.image_every_bytes = 8 << 10;
    options.image_grace = Millis(500);
    options.max_clock_skew = Duration(0);  // the nodes' clocks jump
    while (process->client == nullptr) {
      Status slept = co_await Nap(process, 20);
      VLOG_CO_RETURN_IF_ERROR(slept);
      if (process->log == nullptr) continue;
      auto opened = co_await flow::Client::Open(*process->log, options);
      process->last_error = opened.status();
      if (opened.ok()) process->client = *std::move(opened);
    }
    co_return absl::OkStatus();
  }

  Task<Status> Work(Process* process) {
    Status opened = co_await Open(process);
    VLOG_CO_RETURN_IF_ERROR(opened);
    if (process->client->replica()->status().stats.images_loaded > 0) {
      ++verdict_.faults["image loaded"];
    }
    auto worker = flow::Worker::Start(process->client, {"order"}, {kThreads, kLease});
    Check(worker.status());
    VLOG_CO_RETURN_IF_ERROR(worker);
    process->worker = *worker;
    for (uint32_t i = 0; i < kThreads; ++i) StartTask(*process->env, Serve(process, *worker));
    co_return absl::OkStatus();
  }

  // Some steps end before the worker leaves, and some do not.
  Task<Status> Restart(Process* process) {
    std::shared_ptr<flow::Worker> worker = std::move(process->worker);
    if (worker == nullptr) co_return absl::OkStatus();
    worker->Stop();
    (void)co_await Nap(process, 30);
    co_await worker->Close();
    co_return co_await Work(process);
  }

  Task<Status> Serve(Process* process, std::shared_ptr<flow::Worker> worker) {
    for (;;) {
      flow::Wait for_ever;
      StatusOr<flow::Assignment> task = co_await worker->Next(for_ever);
      Check(Annotate(task.status(), "a worker has stopped"));
      if (!task.ok() || task->ticket == 0) co_return task.status();
      flow::Call end = co_await Order(process, worker.get(), *task);
      flow::Answer answer = co_await worker->Ask(task->ticket, std::move(end));
      while (answer.what == What::kUndo) {
        ++verdict_.faults["undo"];
        judge_.Undo(task->id, answer);
        flow::Call ended = co_await TakeTime(process, "");
        answer = co_await worker->Ask(task->ticket, std::move(ended));
      }
    }
  }

  // A step or an undo.
  Task<flow::Call> TakeTime(Process* process, std::string result) {
    (void)co_await Nap(process, 20);
    if (Happens("step hangs", 0.02)) (void)co_await Nap(process, 1200);
    if (Happens("step fails", 0.1)) co_return flow::Call{Op::kStepError, "", "a failure"};
    co_return flow::Call{Op::kStepDone, "", std::move(result)};
  }

  // The workflow function. Returns how it has ended.
  Task<flow::Call> Order(Process* process, flow::Worker* worker, flow::Assignment task) {
    std::string seen;
    for (uint32_t index = 0; index < calls_.size(); ++index) {
      if (Happens("exception", 0.005)) co_return flow::Call{Op::kThrow, "", "an exception"};
      flow::Call call = calls_[index];
      const flow::RunState* run = process->client->machine().Find(task.id);
      bool journaled =
          index < run->journal.size() && run->journal[index].kind != flow::EntryKind::kCancel;
      bool changed = journaled && call.op != Op::kSleep && Happens("changed code", 0.005);
      if (changed) call.name = "renamed";
      judge_.Calls(task.id, index, call);
      flow::Answer answer = co_await worker->Ask(task.ticket, call);
      if (changed && answer.what != What::kUnwind) verdict_.Fail("changed code went on");
      if (answer.what == What::kExecute) {
        bool has_undo = call.op == Op::kStepWithUndo;
        std::string result = judge_.Execute(task.id, task.ticket, answer, has_undo);
        flow::Call ended = co_await TakeTime(process, std::move(result));
        if (call.name == task.input) ended = {Op::kStepError, "", "a lasting failure"};
        answer = co_await worker->Ask(task.ticket, std::move(ended));
      }
      if (answer.what == What::kUnwind) co_return flow::Call{Op::kThrow};
      judge_.Returned(task.id, call, answer);
      verdict_.acked += !journaled;
      if (answer.what == What::kFailed && call.op == Op::kStepWithUndo) {
        co_return flow::Call{Op::kFail, "", answer.text};
      }
      seen += answer.text + ";";
    }
    co_return flow::Call{Op::kReturn, "", seen};
  }

  Task<Status> StartRuns() {
    for (uint64_t number = 0; !healing_; ++number) {
      ++users_;
      StartTask(*user_->env, UseRun("o-" + std::to_string(number)));
      (void)co_await Nap(user_.get(), 200);
    }
    co_return absl::OkStatus();
  }

  // Each command is sent twice.
  Task<Status> UseRun(std::string id) {
    flow::Client& client = *user_->client;
    flow::StartRun start{id, "order", world().Chance(0.2) ? "ship" : "", 0, std::chrono::hours(1)};
    for (bool first : {true, false}) {
      StatusOr<bool> made = co_await client.Start(start, Instant::Max());
      if (!made.ok() || *made != first) verdict_.Fail("a run was not started once: " + id);
      verdict_.acked += made.ok();
    }
    bool cancels = Happens("cancel", 0.25);
    for (int round = 0; round < 2; ++round) {
      (void)co_await Nap(user_.get(), 400);
      flow::SignalRun signal{id, {"go", "yes"}, "click"};
      Status sent = co_await client.Send(signal, Instant::Max());
      if (sent.ok()) judge_.Signalled(id);
      verdict_.acked += sent.ok();
      flow::CancelRun cancel{id};
      if (!cancels) continue;
      Status cancelled = co_await client.Cancel(cancel, Instant::Max());
      if (cancelled.ok()) judge_.Cancelled(id);
    }
    --users_;
    co_return absl::OkStatus();
  }

  Task<Status> RetryParked() {
    for (;;) {
      (void)co_await Nap(user_.get(), 1000);
      auto parked = co_await user_->client->List(flow::RunStatus::kParked, Instant::Max());
      if (!parked.ok()) continue;
      for (const flow::RunInfo& run : *parked) {
        ++verdict_.faults["run parked"];
        (void)co_await user_->client->Retry(run.state.id, Instant::Max());
      }
    }
  }

  Task<Status> Judge() {
    const flow::Machine::Runs& runs = user_->client->machine().runs();
    auto finished = [](const auto& run) { return run.second->finished(); };
    while (users_ > 0 || !std::all_of(runs.begin(), runs.end(), finished)) {
      (void)co_await user_->env->scheduler().Sleep(kLease);
    }
    // A paused worker may still wake up and begin a step.
    (void)co_await user_->env->scheduler().Sleep(5 * kLease);
    for (const auto& [id, run] : runs) judge_.Finished(*run, calls_.size());
    if (user_->client->replica()->status().differs) verdict_.Fail("the replicas have diverged");
    co_return user_->client->machine().CheckInvariants();
  }

  [[nodiscard]] std::string DescribeStall() const {
    std::string text;
    for (const auto& worker : workers_) {
      if (worker->client == nullptr) {
        absl::StrAppend(&text, "\n  a worker has not started: ", worker->last_error.ToString());
        continue;
      }
      smr::ReplicaStatus status = worker->client->replica()->status();
      absl::StrAppend(&text, "\n  a worker is at ", status.position.value(), " with ",
                      status.stats.waiting_commands, " commands: ", status.stopped.ToString());
    }
    const flow::Machine& machine = user_->client->machine();
    for (const auto& [id, run] : machine.runs()) {
      if (!run->finished()) return text + "\n  " + RunJson(machine.Describe(*run, true), true);
    }
    return text;
  }

  void Finish() override {
    StartWorker(world().RandomBelow(workers_.size()));  // one that surely finds the cluster
    std::optional<Status> judged = RunTask(world(), *user_->env, Judge(), std::chrono::minutes(3));
    if (!judged) verdict_.Fail("W3 some runs do not finish after healing" + DescribeStall());
    if (judged) Check(*judged);
  }

  const std::vector<flow::Call> calls_ = {
      {Op::kStepWithUndo, "charge", "", 0, kStepTimeout},
      {Op::kWait, "go", "", 0, Millis(150)},
      {Op::kStep, "mail", "", 1, kStepTimeout},
      {Op::kSleep, "", "", 0, Millis(20)},
      {Op::kStepWithUndo, "reserve", "", 0, kStepTimeout},
      {Op::kWait, "go", "", 0, Millis(1)},
      {Op::kStepWithUndo, "ship", "", 2, kStepTimeout},
  };
  FlowJudge judge_;
  SwapCounts swaps_;
  std::unique_ptr<Process> user_;
  std::array<std::unique_ptr<Process>, 3> workers_;
  uint64_t users_ = 0;  // calls of UseRun() that have not returned
};

}  // namespace

SimVerdict RunFlowSim(const SimScenario& scenario, uint64_t seed) {
  return FlowSim(scenario, seed).Run();
}

}  // namespace vlog::testing

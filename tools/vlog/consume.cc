// vlog consume: runs a command for the records of a log, under a consumer's lease.
#include <poll.h>
#include <unistd.h>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "consumers.h"
#include "env/worker.h"
#include "exit_code.h"
#include "handler_process.h"
#include "stop_signals/stop_signals.h"

namespace vlog::cli {
namespace {

constexpr Duration kConsumeLook = std::chrono::milliseconds(50);  // at the lease, while it runs
constexpr Duration kConsumeIdle = std::chrono::seconds(1);
// For a command that runs when the consumer is told to stop.
constexpr Duration kCommandGrace = std::chrono::seconds(1);

std::vector<std::string> OutputLines(const std::string& output) {
  std::vector<std::string> lines = absl::StrSplit(output, '\n');
  if (lines.back().empty()) lines.pop_back();
  return lines;
}

bool StdoutIsClosed() {
  pollfd out = {STDOUT_FILENO, 0, 0};
  return ::poll(&out, 1, 0) > 0 && (out.revents & (POLLERR | POLLHUP)) != 0;
}

class ConsumeRun {
 public:
  ConsumeRun(Shell& shell, ConsumeArguments arguments, consume::Consumer& consumer,
             size_t most_output)
      : arguments_(std::move(arguments)),
        consumer_(consumer),
        most_output_(most_output),
        scheduler_(shell.scheduler()),
        worker_(shell.store().env().NewWorker()),
        ended_(scheduler_),
        closing_(scheduler_) {}

  void Stop() {
    stop_at_ = scheduler_.Now() + kCommandGrace;
    if (!handling_) closing_.Spawn(consumer_.Close());
  }

  Task<Status> Run() {
    Status result;
    while (result.ok() && !stopping()) {
      StatusOr<consume::Delivery> delivery =
          co_await consumer_.Next(scheduler_.Now() + kConsumeIdle);
      SayRole();
      if (absl::IsDeadlineExceeded(delivery.status()) || stopping()) continue;
      result = delivery.status();
      if (!delivery.ok() || delivery->records.empty()) break;
      result = co_await Handle(*delivery);
    }
    if (closing_.active() == 0) co_await consumer_.Close();
    co_await closing_.Join();
    co_return absl::IsCancelled(result) ? absl::OkStatus() : result;
  }

  bool output_closed() const { return output_closed_; }

 private:
  bool stopping() const { return stop_at_ != Instant::Max(); }

  void SayRole() {
    std::string rival = consumer_.holds_lease() ? "" : consumer_.rival();
    if (stopping() || std::exchange(rival_, rival) == rival) return;
    std::string who = "consumer '" + arguments_.options.name + "': ";
    Say(who + (rival.empty() ? "taking over the lease"
                             : "standing by, because " + rival + " holds the lease"));
  }

  StatusOr<HandlerProcess> Start(const consume::Delivery& delivery) {
    HandlerProcess::Setup setup;
    setup.words = arguments_.command;
    setup.captures = !arguments_.options.to.empty();
    setup.variables = {absl::StrCat("VLOG_LSN=", delivery.first.value()),
                       absl::StrCat("VLOG_TRY=", delivery.attempt), "VLOG_KEY=" + delivery.Key(0)};
    for (size_t i = 0; i < delivery.records.size(); ++i) {
      setup.input += delivery.records[i];
      if (!arguments_.lines) continue;
      setup.input += '\n';
      if (delivery.records[i].find('\n') == std::string_view::npos) continue;
      return absl::FailedPreconditionError(
          absl::StrCat("record ", delivery.first.value() + i,
                       " has a line break, so it cannot be passed as a line; run without --batch"));
    }
    StatusOr<pid_t> group = group_.Id();
    VLOG_RETURN_IF_ERROR(group);
    return HandlerProcess::Start(setup, *group);
  }

  Task<Status> Handle(consume::Delivery delivery) {
    StatusOr<HandlerProcess> process = Start(delivery);
    VLOG_CO_RETURN_IF_ERROR(process);
    handling_ = true;
    std::optional<HandlerProcess::End> end = co_await Await(*process);
    handling_ = false;
    // The command shares this process's output, and fails for every record once that is closed.
    if (end && !end->failure.empty() && arguments_.options.to.empty() && StdoutIsClosed()) {
      output_closed_ = true;
      stop_at_ = scheduler_.Now();
    }
    if (!end || output_closed_) {
      consumer_.Return();
      co_return absl::OkStatus();
    }
    // An answer that the log does not take in time must not keep the process from stopping.
    async::TimerId limit = scheduler_.StartTimer(stop_at_ + kCommandGrace, [this] { Stop(); });
    Status answered;
    if (end->failure.empty()) {
      answered = co_await consumer_.Ack(OutputLines(end->output));
    } else {
      Say(absl::StrCat(Describe(delivery), ", try ", delivery.attempt, ": ", end->failure));
      answered = co_await consumer_.Fail(end->failure);
    }
    scheduler_.CancelTimer(limit);
    if (!absl::IsAborted(answered)) co_return answered;
    Say(Describe(delivery) + " may run again: " + Message(answered));
    co_return absl::OkStatus();
  }

  static std::string Describe(const consume::Delivery& delivery) {
    uint64_t first = delivery.first.value();
    if (delivery.records.size() == 1) return absl::StrCat("record ", first);
    return absl::StrCat("records ", first, " to ", first + delivery.records.size() - 1);
  }

  // None: it was killed for a reason that is not the record's.
  Task<std::optional<HandlerProcess::End>> Await(HandlerProcess process) {
    HandlerProcess::End end;
    bool running = true;
    worker_->Start([&] { end = process.Wait(most_output_); },
                   [&] {
                     running = false;
                     ended_.NotifyAll();
                   });
    Instant deadline = scheduler_.Now() + arguments_.timeout;
    bool late = false;
    bool killed = false;
    while (running) {
      (void)co_await ended_.Wait(scheduler_.Now() + kConsumeLook);
      if (!running || killed) continue;
      late = scheduler_.Now() >= deadline;
      killed = late || scheduler_.Now() >= stop_at_ || !consumer_.holds_lease();
      if (killed && !late && !stopping())
        Say("the consumer's lease was lost, so the command is killed");
      if (killed) group_.Kill();
    }
    if (late) end.failure = "the command was killed after its --timeout";
    if (!end.failure.empty()) group_.Kill();  // with whatever it has left running
    // A supervisor's signal may have reached the command as well.
    if ((killed && !late) || (stopping() && !end.failure.empty())) co_return std::nullopt;
    co_return end;
  }

  const ConsumeArguments arguments_;
  consume::Consumer& consumer_;
  const size_t most_output_;
  async::Scheduler& scheduler_;
  GuardedGroup group_;
  std::unique_ptr<env::Worker> worker_;
  std::string rival_;
  Instant stop_at_ = Instant::Max();
  bool handling_ = false;
  bool output_closed_ = false;
  async::Event ended_;
  async::TaskGroup closing_;
};

}  // namespace

Task<int> Consume(Shell& shell, ConsumeArguments arguments) {
  Status runs = CheckExecutable(arguments.command.front());
  if (!runs.ok()) co_return Fail(runs);
  StatusOr<virtuallog::SharedLog*> log = co_await shell.OpenLog(Shell::Access::kWrite);
  if (!log.ok()) co_return Fail(log.status());
  // Nobody else can append to a directory meanwhile.
  if (!shell.on_cluster()) arguments.options.until_tail = true;
  StatusOr<std::unique_ptr<consume::Consumer>> consumer =
      co_await consume::Consumer::Open(shell.store(), (*log)->name(), arguments.options);
  if (absl::IsFailedPrecondition(consumer.status())) {
    co_return Fail(consumer.status(), "'vlog delete LOG' deletes a log");
  }
  if (!consumer.ok()) co_return Fail(consumer.status());
  ConsumeRun run(shell, std::move(arguments), **consumer, 2 * (*log)->max_record_bytes());
  tools::GracefulStop stop(shell.executor(), [&run] { run.Stop(); });
  Status ran = co_await run.Run();
  if (ran.ok()) co_return run.output_closed() ? kOutputClosed : kDone;
  if (absl::IsNotFound(ran))
    co_return Fail(ran, "'vlog consumers' and 'vlog logs' show what is left");
  ExitCode code = Fail(ran, "the cursor stays where it is; 'vlog consumers' shows and moves it");
  co_return absl::IsOutOfRange(ran) ? kDamage : code;
}

}  // namespace vlog::cli

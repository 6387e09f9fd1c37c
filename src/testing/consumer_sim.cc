#include "testing/consumer_sim.h"

#include <array>
#include <memory>

#include "consume/catalog.h"
#include "consume/lease.h"
#include "harness/run_task.h"
#include "testing/consumer_judge.h"
#include "testing/worker_sim.h"

namespace vlog::testing {
namespace {

class ConsumerSim final : public WorkerSim {
 public:
  using WorkerSim::WorkerSim;

 private:
  struct Process : LogProcess {
    using LogProcess::LogProcess;
    ~Process() { Crash(); }
    std::unique_ptr<consume::Consumer> consumer;
  };

  [[nodiscard]] Status violation() const override { return judge_.violation(); }

  void Begin() override {
    producer_ = std::make_unique<Process>(nodes_, "producer", kNodeCount, "in");
    // The consumer holds trims back from its creation on.
    std::optional<Status> created = RunTask(world(), *producer_->env, Open(producer_.get()));
    if (created != absl::OkStatus()) verdict_.Fail("the consumer cannot be created");
    if (!Fine()) return;
    StartTask(*producer_->env, Produce());
    StartTask(*producer_->env, Operate());
    for (size_t i = 0; i < holders_.size(); ++i) StartHolder(i);
  }

  void End() override {
    for (auto& holder : holders_) holder.reset();
    producer_.reset();
    verdict_.acked = judge_.acknowledged();
  }

  void StartHolder(size_t index) {
    holders_[index].reset();
    std::string host = "h" + std::to_string(generation_++);
    holders_[index] = std::make_unique<Process>(nodes_, host, kNodeCount, "in");
    StartTask(*holders_[index]->env, Hold(holders_[index].get()));
  }

  // Mostly the holder, wherever it is in its work.
  void Disturb() override {
    for (size_t i = 0; i < holders_.size(); ++i) {
      const Outcome<Status>& opened = holders_[i]->opened;
      if (opened->has_value() && !(*opened)->ok()) StartHolder(i);
    }
    size_t victim = world().Chance(0.8) ? holder_ : world().RandomBelow(holders_.size());
    if (Happens("client crash", 0.02)) {
      StartHolder(victim);
    } else if (Happens("client asleep", 0.02)) {
      Pause(holders_[victim].get(), 5);
    } else if (world().Chance(0.02)) {
      holders_[victim]->env->SetWallClockError(RandomClockError(world()));
    }
  }

  void AfterStep() override {
    int holding = 0;
    for (size_t i = 0; i < holders_.size(); ++i) {
      if (holders_[i]->consumer == nullptr || !holders_[i]->consumer->holds_lease()) continue;
      ++holding;
      if (std::exchange(holder_, i) != i) ++verdict_.faults["holder changed"];
    }
    if (holding > 1) verdict_.Fail("K2 two processes hold the lease at once");
  }

  Task<Status> Open(Process* process) {
    consume::ConsumerOptions options;
    options.name = "copy";
    options.to = "out";
    options.batch = 1 + world().RandomBelow(8);
    options.tries = 3;
    options.lease = kLease;
    options.min_backoff = std::chrono::milliseconds(2);
    for (;;) {
      Status slept = co_await Nap(process, 20);
      VLOG_CO_RETURN_IF_ERROR(slept);
      if (process->log == nullptr) continue;
      auto opened = co_await consume::Consumer::Open(*process->cluster, "in", options);
      if (opened.ok()) {
        process->consumer = *std::move(opened);
        co_return absl::OkStatus();
      }
      if (!consume::IsTransient(opened.status())) co_return opened.status();
    }
  }

  Task<Status> Hold(Process* process) {
    Status status = co_await Open(process);
    while (status.ok() || absl::IsAborted(status)) status = co_await HandleNext(process);
    verdict_.Fail("K4 the consumer stops without a gap: " + status.ToString());
    co_return status;
  }

  Task<Status> HandleNext(Process* process) {
    StatusOr<consume::Delivery> delivery = co_await process->consumer->Next(Instant::Max());
    VLOG_CO_RETURN_IF_ERROR(delivery);
    bool failed = world().Chance(0.02);
    std::vector<std::string> outputs;
    for (size_t i = 0; i < delivery->records.size(); ++i) {
      Lsn lsn = delivery->first + i;
      failed = failed || ConsumerJudge::IsPoison(lsn);
      for (std::string& each : judge_.Handle(lsn, delivery->Key(i), process->env->RandomId())) {
        outputs.push_back(std::move(each));
      }
    }
    (void)co_await Nap(process, 3);
    if (failed) co_return co_await process->consumer->Fail("a simulated failure");
    Status acknowledged = co_await process->consumer->Ack(std::move(outputs));
    if (acknowledged.ok()) judge_.Acknowledged(delivery->first, delivery->records.size());
    co_return acknowledged;
  }

  Task<Status> Produce() {
    std::unique_ptr<virtuallog::Appender> appender = producer_->log->NewAppender();
    while (!healing_) {
      std::vector<std::string> records(1 + world().RandomBelow(6), "record");
      (void)co_await appender->AppendAll(std::move(records));
      (void)co_await Nap(producer_.get(), 80);
    }
    co_await appender->Close();
    produced_ = true;
    co_return absl::OkStatus();
  }

  // Swaps the consumer's logs, and tries to trim all of the source.
  Task<Status> Operate() {
    constexpr std::array kLogs = {"in", "out", "in.consumer.copy", "in.consumer.copy"};
    while (!healing_) {
      (void)co_await Nap(producer_.get(), 400);
      auto log = co_await producer_->cluster->OpenLog(kLogs[world().RandomBelow(kLogs.size())]);
      if (!log.ok()) continue;
      std::string before = (*log)->known_chain()->last().made.kind;
      std::string kind = scenario_.kinds[world().RandomBelow(scenario_.kinds.size())];
      Status swapped = co_await (*log)->Reconfigure(kind, "sim");
      verdict_.swaps_under_load += swapped.ok();
      if (swapped.ok()) ++verdict_.swaps_by_kinds[{before, kind}];
      StatusOr<Lsn> tail = co_await producer_->log->CheckTail();
      StatusOr<Lsn> trimmed = co_await producer_->log->Trim(kMaxLsn);
      if (tail.ok() && trimmed.ok() && *trimmed < *tail) ++verdict_.faults["trim held"];
    }
    co_return absl::OkStatus();
  }

  Task<StatusOr<std::vector<std::string>>> ReadAll(std::string name) {
    auto log = co_await producer_->cluster->OpenOrCreateLog(std::move(name));
    VLOG_CO_RETURN_IF_ERROR(log);
    StatusOr<Lsn> tail = co_await (*log)->CheckTail();
    VLOG_CO_RETURN_IF_ERROR(tail);
    std::vector<std::string> records;
    std::unique_ptr<virtuallog::Reader> reader = (*log)->NewReader(Lsn());
    while (reader->position() < *tail) {
      StatusOr<virtuallog::ReadItem> item = co_await reader->Next();
      VLOG_CO_RETURN_IF_ERROR(item);
      for (const virtuallog::RecordRun& run : item->runs) {
        run.ForEach([&](Lsn, std::string_view record) { records.emplace_back(record); });
      }
    }
    co_return records;
  }

  Task<Status> Judge() {
    consume::ConsumerInfo info;
    virtuallog::ConsumerName name{"in", "copy"};
    do {
      (void)co_await producer_->env->scheduler().Sleep(4 * kLease);
      bool complete = produced_;
      info = co_await consume::Describe(*producer_->cluster, name);
      if (!complete) info.lag = 1;
    } while (!info.problem.ok() || info.lag > 0);
    // The last outputs follow the cursor, and a paused holder may wake up meanwhile.
    (void)co_await producer_->env->scheduler().Sleep(10 * kLease);
    StatusOr<std::vector<std::string>> outputs = co_await ReadAll("out");
    VLOG_CO_RETURN_IF_ERROR(outputs);
    StatusOr<std::vector<std::string>> dead = co_await ReadAll(DeadLetterLogOf(name));
    VLOG_CO_RETURN_IF_ERROR(dead);
    if (!dead->empty()) verdict_.faults["dead letter"] = dead->size();
    judge_.Finish(info.cursor, *outputs, *dead);
    co_return absl::OkStatus();
  }

  void Finish() override {
    StartHolder(world().RandomBelow(holders_.size()));  // one that surely finds the cluster
    std::optional<Status> judged =
        RunTask(world(), *producer_->env, Judge(), std::chrono::minutes(2));
    if (!judged) verdict_.Fail("the consumer does not reach the tail after healing");
    if (judged && !judged->ok()) verdict_.Fail("the final check fails: " + judged->ToString());
  }

  ConsumerJudge judge_;
  std::unique_ptr<Process> producer_;
  std::array<std::unique_ptr<Process>, 3> holders_;
  size_t holder_ = 0;  // that held the lease last
  bool produced_ = false;
};

}  // namespace

SimVerdict RunConsumerSim(const SimScenario& scenario, uint64_t seed) {
  return ConsumerSim(scenario, seed).Run();
}

}  // namespace vlog::testing

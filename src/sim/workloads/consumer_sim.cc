// Competing holders of one consumer that copies a log, judged by K1 to K4.
#include <map>
#include <memory>

#include "consume/catalog.h"
#include "consume/lease.h"
#include "sim/workloads/consumer_judge.h"
#include "sim/workloads/workload.h"
#include "sim/world/run_task.h"

namespace vlog::testing {
namespace {

class ConsumerSim final : public Workload {
 public:
  using Workload::Workload;

 private:
  struct Process {
    explicit Process(LabClient* client) : client(client) {}
    LabClient* client;
    std::unique_ptr<consume::Consumer> consumer;
  };

  static constexpr char kSource[] = "consumers";
  static constexpr char kOutput[] = "consumers-out";

  std::vector<std::string> logs() const override {
    return {kSource, kOutput, virtuallog::StateLogOf({kSource, "copy"})};
  }

  Task<Status> Begin(LabClient* driver) override {
    producer_ = driver;
    // The consumer holds trims back from its creation on.
    Process* creator = driver->Keep<Process>(driver).lock().get();
    Status created = co_await Open(creator);
    StartTask(driver->env(), Produce());
    StartTask(driver->env(), Trim());
    co_return created;
  }

  void AfterStep() override {
    Check(judge_.violation());
    int holding = 0;
    for (const auto& [number, each] : holders_) {
      std::shared_ptr<Process> holder = each.lock();
      if (holder == nullptr || holder->consumer == nullptr || !holder->consumer->holds_lease())
        continue;
      ++holding;
      if (std::exchange(holder_, number) != number) world().TellFault("holder changed");
    }
    if (holding > 1) Fail("K2 two processes hold the lease at once");
  }

  Task<Status> Open(Process* process) {
    consume::ConsumerOptions options;
    options.name = "copy";
    options.to = kOutput;
    options.batch = 1 + world().RandomBelow(8);
    options.tries = 3;
    options.lease = kLease;
    options.min_backoff = std::chrono::milliseconds(2);
    for (;;) {
      Status slept = co_await Nap(process->client, 20);
      VLOG_CO_RETURN_IF_ERROR(slept);

      auto opened = co_await consume::Consumer::Open(process->client->cluster(), kSource, options);
      if (opened.ok()) {
        process->consumer = *std::move(opened);
        co_return absl::OkStatus();
      }
      if (!env::IsRetryable(opened.status())) co_return opened.status();
    }
  }

  Task<Status> Run(uint32_t number, LabClient* client) override {
    Process* process = (holders_[number] = client->Keep<Process>(client)).lock().get();
    Status status = co_await Open(process);
    while (status.ok() || absl::IsAborted(status)) status = co_await HandleNext(process);
    Fail("K4 the consumer stops without a gap in its log to justify it: " + status.ToString());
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
      for (std::string& each :
           judge_.Handle(lsn, delivery->Key(i), process->client->env().RandomId())) {
        outputs.push_back(std::move(each));
      }
    }
    (void)co_await Nap(process->client, 3);
    if (failed) co_return co_await process->consumer->Fail("a simulated failure");
    const Served served = context().begin(process->client->env().ProcessName());
    Status acknowledged = co_await process->consumer->Ack(std::move(outputs));
    if (acknowledged.ok()) judge_.Acknowledged(delivery->first, delivery->records.size());
    served(acknowledged.ok() ? std::optional(delivery->first) : std::nullopt);
    co_return acknowledged;
  }

  Task<Status> Produce() {
    std::unique_ptr<virtuallog::Appender> appender = producer_->log().NewAppender();
    while (!healing()) {
      std::vector<std::string> records(1 + world().RandomBelow(6), "record");
      (void)co_await appender->AppendAll(std::move(records));
      (void)co_await Nap(producer_, 80);
    }
    co_await appender->Close();
    produced_ = true;
    co_return absl::OkStatus();
  }

  // Tries to trim all of the source.
  Task<Status> Trim() {
    while (!healing()) {
      (void)co_await Nap(producer_, 400);
      StatusOr<Lsn> tail = co_await producer_->log().CheckTail();
      StatusOr<Lsn> trimmed = co_await producer_->log().Trim(kMaxLsn);
      if (tail.ok() && trimmed.ok() && *trimmed < *tail) world().TellFault("trim held");
    }
    co_return absl::OkStatus();
  }

  Task<StatusOr<std::vector<std::string>>> ReadAll(std::string name) {
    auto log = co_await producer_->cluster().OpenOrCreateLog(std::move(name));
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

  Task<Status> Finish(LabClient* /*driver*/) override {
    consume::ConsumerInfo info;
    virtuallog::ConsumerName name{kSource, "copy"};
    do {
      (void)co_await producer_->env().scheduler().Sleep(4 * kLease);
      bool complete = produced_;
      info = co_await consume::Describe(producer_->cluster(), name);
      if (!complete) info.lag = 1;
    } while (!info.problem.ok() || info.lag > 0);
    // The last outputs follow the cursor, and a paused holder may wake up meanwhile.
    (void)co_await producer_->env().scheduler().Sleep(kRecoveryTime);
    StatusOr<std::vector<std::string>> outputs = co_await ReadAll(kOutput);
    VLOG_CO_RETURN_IF_ERROR(outputs);
    StatusOr<std::vector<std::string>> dead = co_await ReadAll(DeadLetterLogOf(name));
    VLOG_CO_RETURN_IF_ERROR(dead);
    if (!dead->empty()) world().TellFault("dead letter");
    judge_.Finish(info.cursor, *outputs, *dead);
    co_return judge_.violation();
  }

  ConsumerJudge judge_;
  LabClient* producer_ = nullptr;
  std::map<uint32_t, std::weak_ptr<Process>> holders_;
  size_t holder_ = 0;  // that held the lease last
  bool produced_ = false;
};

}  // namespace

std::unique_ptr<Workload> NewConsumerWorkload(WorkloadContext context) {
  return std::make_unique<ConsumerSim>(std::move(context));
}

}  // namespace vlog::testing

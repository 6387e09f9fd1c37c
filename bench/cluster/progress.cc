// Conditional appends against plain ones, and consumers against a reader and a writer.
#include "absl/strings/str_format.h"
#include "clock.h"
#include "cluster/groups.h"
#include "cluster/opened_cluster.h"
#include "consume/consumer.h"
#include "report.h"

namespace vlog::bench {
namespace {

constexpr size_t kConsumerBatch = 1000;

// Appends per second for `time`, with a fixed number in flight.
Task<StatusOr<double>> AppendRate(OpenedCluster* cluster, bool conditional, size_t in_flight,
                                  Duration time) {
  StatusOr<Lsn> tail = co_await cluster->log->CheckTail();
  VLOG_CO_RETURN_IF_ERROR(tail);
  std::unique_ptr<virtuallog::Appender> appender =
      conditional ? cluster->log->NewAppenderAt(*tail) : cluster->log->NewAppender();
  std::string record(kPayload, 'x');
  uint64_t acked = 0;
  bool over = false;
  Status failure;
  std::function<void()> next = [&] {
    appender->Append(std::string_view(record), [&](const StatusOr<Lsn>& lsn) {
      if (!lsn.ok()) return failure.Update(lsn.status());
      ++acked;
      if (!over) next();
    });
  };
  StopWatch watch;
  for (size_t i = 0; i < in_flight; ++i) next();
  co_await cluster->Sleep(time);
  over = true;
  co_await appender->Close();
  VLOG_CO_RETURN_IF_ERROR(failure);
  co_return static_cast<double>(acked) / watch.Seconds();
}

void PrintRates(std::string name, std::string reference, const Rounds& rounds) {
  Row row;
  row.name = std::move(name);
  row.unit = "/s";
  row.reference_name = std::move(reference);
  row.Take(rounds);
  Print(row);
}

Task<Status> MeasureConditional(OpenedCluster* cluster, std::string kind, int rounds) {
  constexpr Duration kRound = std::chrono::milliseconds(150);
  for (size_t in_flight : {1, 1024}) {
    Rounds speed;
    for (int round = 0; round < rounds; ++round) {
      // In turns, so that neither always follows the other.
      bool first = round % 2 == 0;
      StatusOr<double> one = co_await AppendRate(cluster, first, in_flight, kRound);
      VLOG_CO_RETURN_IF_ERROR(one);
      StatusOr<double> other = co_await AppendRate(cluster, !first, in_flight, kRound);
      VLOG_CO_RETURN_IF_ERROR(other);
      speed.Add(first ? *one : *other, first ? *other : *one);
    }
    PrintRates(absl::StrFormat("%s, conditional, %d in flight", kind, in_flight), "plain", speed);
  }
  co_return absl::OkStatus();
}

// Records per second from `from` to the tail; with an output log, each is copied there.
Task<StatusOr<double>> ConsumeRate(OpenedCluster* cluster, consume::ConsumerOptions options) {
  options.batch = kConsumerBatch;
  options.until_tail = true;
  auto consumer = co_await consume::Consumer::Open(*cluster->client, kLogName, options);
  VLOG_CO_RETURN_IF_ERROR(consumer);
  StopWatch watch;
  uint64_t records = 0;
  Status result;
  while (result.ok()) {
    StatusOr<consume::Delivery> delivery = co_await (*consumer)->Next(Instant::Max());
    result = delivery.status();
    if (!delivery.ok() || delivery->records.empty()) break;
    records += delivery->records.size();
    std::vector<std::string> outputs;
    if (!options.to.empty()) outputs.assign(delivery->records.begin(), delivery->records.end());
    result = co_await (*consumer)->Ack(std::move(outputs));
  }
  double seconds = watch.Seconds();
  co_await (*consumer)->Close();
  VLOG_CO_RETURN_IF_ERROR(result);
  co_return static_cast<double>(records) / seconds;
}

Task<StatusOr<double>> ReadRate(virtuallog::SharedLog* log, Lsn from) {
  StatusOr<Lsn> tail = co_await log->CheckTail();
  VLOG_CO_RETURN_IF_ERROR(tail);
  StopWatch watch;
  uint64_t bytes = 0;
  Status read = co_await ReadRange(log, from, *tail, &bytes);
  VLOG_CO_RETURN_IF_ERROR(read);
  co_return static_cast<double>(*tail - from) / watch.Seconds();
}

Task<Status> MeasureConsumers(OpenedCluster* cluster, int rounds) {
  Rounds plain;
  Rounds copying;
  for (int round = 0; round < rounds; ++round) {
    StatusOr<Lsn> from = co_await cluster->log->CheckTail();
    VLOG_CO_RETURN_IF_ERROR(from);
    StatusOr<double> appends =
        co_await AppendRate(cluster, false, 1024, std::chrono::milliseconds(500));
    VLOG_CO_RETURN_IF_ERROR(appends);
    StatusOr<double> reads = co_await ReadRate(cluster->log, *from);
    VLOG_CO_RETURN_IF_ERROR(reads);
    consume::ConsumerOptions options;
    options.name = "plain";
    StatusOr<double> consumed = co_await ConsumeRate(cluster, options);
    VLOG_CO_RETURN_IF_ERROR(consumed);
    options.name = options.to = "copy";
    StatusOr<double> copied = co_await ConsumeRate(cluster, options);
    VLOG_CO_RETURN_IF_ERROR(copied);
    plain.Add(*consumed, *reads);
    copying.Add(*copied, *appends);
  }
  PrintRates("consumer, batches of 1,000", "a reader", plain);
  PrintRates("consumer, log to log, batches of 1,000", "appends", copying);
  co_return absl::OkStatus();
}

}  // namespace

Status RunClusterConditional(const Settings& settings) {
  for (const char* kind : kLogletTypes) {
    auto measure = [kind](OpenedCluster& cluster, const Settings& given) {
      return MeasureConditional(&cluster, kind, given.quick ? 10 : 30);
    };
    Trial trial;
    trial.kind = kind;
    Status measured = MeasureCluster(settings, measure, trial);
    VLOG_RETURN_IF_ERROR(measured);
  }
  return absl::OkStatus();
}

Status RunClusterConsumers(const Settings& settings) {
  return MeasureCluster(settings, [](OpenedCluster& cluster, const Settings& given) {
    return MeasureConsumers(&cluster, given.quick ? 5 : 9);
  });
}

}  // namespace vlog::bench

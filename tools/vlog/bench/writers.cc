#include "vlog/bench/writers.h"

#include <algorithm>
#include <utility>

namespace vlog::cli::bench {

Writers::Writers(async::Scheduler& scheduler, measure::Outlets outlets, Result* result,
                 measure::Deliveries* deliveries)
    : scheduler_(scheduler),
      result_(result),
      written_(outlets.size()),
      load_(scheduler, std::move(outlets), &schedule_, OptionsWith(deliveries)) {}

measure::LoadOptions Writers::OptionsWith(measure::Deliveries* deliveries) {
  const Setup& setup = result_->setup;
  measure::LoadOptions options{
      .bytes = {std::min(setup.least_record_bytes, setup.record_bytes), setup.record_bytes},
      .read_percent = setup.read_percent,
      .run = kRunNumber,
      .records = setup.records,
      .tick = kLoadTick,
      .meter = setup.timed ? &result_->meter : nullptr,
      .deliveries = deliveries,
      .readers = deliveries == nullptr ? 0 : setup.readers};
  options.on_failure = [this](const RecordHead* record, const Status& why) {
    if (record == nullptr) return;
    if (result_->failed++ == 0) result_->failure = why;
    if (absl::IsUnknown(why)) ++result_->unknown;
    written_[record->writer].refused.Add(record->number, record->number + 1);
    if (!result_->setup.planned) Stop();
  };
  if (deliveries != nullptr) options.on_stale_read = [this] { ++result_->low_tails; };
  return options;
}

void Writers::Start(Instant now, Instant end) {
  const Setup& setup = result_->setup;
  result_->meter.Start(now, end, setup.warmup, WritesOf(setup.target));
  result_->meter.ExcludeIdleTime();
  if (setup.poisson) schedule_.UsePoissonArrivals(static_cast<uint64_t>(now.since_start().count()));
  schedule_.Set(now, setup.rate, setup.outstanding);
}

Task<void> Writers::Run() {
  std::optional<std::pair<Instant, double>> warm;
  const async::TimerId timer = scheduler_.StartTimer(result_->meter.times().warm, [this, &warm] {
    if (cpu_seconds_) warm.emplace(scheduler_.Now(), cpu_seconds_());
  });
  co_await load_.Run(result_->meter.times().end);
  scheduler_.CancelTimer(timer);
  if (warm)
    result_->server_cores =
        1000 * (cpu_seconds_() - warm->second) / Millis(scheduler_.Now() - warm->first);
  result_->meter.End(scheduler_.Now());
}

Task<void> Writers::Drain() {
  co_await load_.Drain();
  result_->meter.Close(scheduler_.Now());
}

void Writers::SetLoad(const scenario::Load& load) {
  schedule_.Set(scheduler_.Now(), load);
  load_.Wake();
}

Task<void> Writers::Finish() {
  Meter& meter = result_->meter;
  meter.End(scheduler_.Now());
  const bool complete = co_await load_.Finish();
  meter.Close(scheduler_.Now());
  meter.Finish(complete ? meter.times().end : scheduler_.Now());
  result_->figures = meter.Summarize();
  result_->late = load_.lateness();
  result_->figures.generator_late = result_->late.Quantile(0.99);
  result_->ran = meter.times().end - meter.started();
  result_->took = std::max(meter.last_ack() - meter.started(), result_->ran);
  for (size_t i = 0; i < written_.size(); ++i) written_[i].records = load_.RecordsOf(i);
}

}  // namespace vlog::cli::bench

#include "vlog/bench/run.h"

#include <algorithm>

#include "local_cluster/process.h"

namespace vlog::cli::bench {
namespace {

constexpr Duration kLookEvery = std::chrono::milliseconds(250);  // at the chain

std::unique_ptr<trace::HistoryRecorder> NewHistory(async::Scheduler& scheduler) {
  return std::make_unique<trace::HistoryRecorder>([&scheduler] { return scheduler.Now(); },
                                                  checker::Options());
}

}  // namespace

BenchRun::BenchRun(virtuallog::SharedLog& log, Clients clients, Means means, Result* result)
    : log_(log),
      scheduler_(log.env().scheduler()),
      result_(result),
      meter_(&result->meter),
      history_(result->setup.checks_history ? NewHistory(scheduler_) : nullptr),
      wires_(means.wires),
      deliveries_(meter_),
      load_(scheduler_, Record(std::move(clients.writers)), result, &deliveries_),
      director_(log, WithClients(std::move(means)), meter_),
      live_(scheduler_, result, [this] { return LastPause(); }),
      ended_(scheduler_),
      reading_(scheduler_),
      looking_(scheduler_),
      acting_(scheduler_) {
  if (clients.readers.empty()) clients.readers.push_back(&log);  // it reads after the run
  for (virtuallog::SharedLog* own : clients.readers) {
    measure::FollowerOptions options{Lsn(), result->setup.target == scenario::Target::kMachine,
                                     readers_.empty() ? history_.get() : nullptr, log.name(),
                                     "reader"};
    Reader* reader =
        readers_.emplace_back(new Reader{{*own, options}, {kRunNumber, result->setup.writers}})
            .get();
    reader->follower.PassTo([this, reader](std::string_view record, Instant now) {
      reader->verifier.See(record);
      if (result_->setup.readers > 0) deliveries_.Receive(record, now);
    });
  }
}

measure::Outlets BenchRun::Record(measure::Outlets outlets) {
  auto keep = [this]() -> virtuallog::RecordDone {
    result_->appends.push_back({scheduler_.Now()});
    return [this, place = result_->appends.size() - 1](const StatusOr<Lsn>& at) {
      result_->appends[place].ended = scheduler_.Now();
      if (at.ok()) result_->appends[place].at = *at;
    };
  };
  for (size_t i = 0; i < outlets.size(); ++i) {
    measure::Recording recording{history_.get(), log_.name(), absl::StrCat("writer", i + 1)};
    if (result_->setup.keeps_appends) recording.watch = keep;
    outlets[i] = Recorded(std::move(outlets[i]), std::move(recording));
  }
  return outlets;
}

Means BenchRun::WithClients(Means means) {
  if (means.own != nullptr) {
    load_.MeasureCpu([own = means.own, nodes = result_->setup.nodes] {
      std::vector<pid_t> pids;
      for (uint32_t node = 1; node <= nodes; ++node)
        pids.push_back(own->processes().pid(NodeId(node)));
      return local_cluster::CpuSecondsOf(pids);
    });
  }
  means.set_load = [this](const scenario::Load& load) { load_.SetLoad(load); };
  means.verified_end = [this] {
    Lsn end = kMaxLsn;
    for (const auto& reader : readers_) end = std::min(end, reader->follower.position());
    return end;
  };
  return means;
}

void BenchRun::Stop() {
  load_.Stop();
  director_.Interrupt();
}

Task<void> BenchRun::Run(std::vector<Action> actions) {
  co_await onlooker_.LookAtLeader(looking_);
  Instant start = scheduler_.Now();
  Instant end = start + result_->setup.time;
  load_.Start(start, end);
  // The CPU time of a node ends with its process.
  if (std::ranges::any_of(actions, IsFault, &Action::event)) load_.MeasureCpu(nullptr);
  meter_->NoteChain(*log_.known_chain(), start);
  onlooker_.Look();
  looking_.Spawn(WatchChain());
  looking_.Spawn(WatchLeader());
  looking_.Spawn(live_.Run());
  if (wires_ != nullptr) looking_.Spawn(AwaitWarmUp());
  if (result_->setup.tails > 0) looking_.Spawn(CheckTails(end));
  for (uint32_t i = 0; i < result_->setup.readers; ++i) reading_.Spawn(Read(readers_[i].get()));
  acting_.Spawn(director_.Run(std::move(actions), start));
  co_await load_.Run();
  const measure::Traffic traffic = wires_ == nullptr ? cold_ : wires_->CountTraffic().Since(cold_);
  if (tails_ != nullptr) tails_->Stop();
  director_.Stop();
  co_await acting_.Join();
  co_await load_.Drain();
  onlooker_.Look();
  onlooker_.BeginHealing();
  // Without a majority nothing that is under way would ever end.
  co_await director_.Finish();
  co_await load_.Finish();
  result_->figures.traffic = traffic;
  over_ = true;
  live_.End();
  ended_.NotifyAll();
  co_await ReadBack();
  co_await looking_.Join();
  Conclude();
}

Task<void> BenchRun::AwaitWarmUp() {
  (void)co_await ended_.Wait(meter_->times().warm);
  cold_ = wires_->CountTraffic();
}

Task<void> BenchRun::Read(Reader* reader) {
  Status read = co_await reader->follower.Run();
  result_->read_back.Update(read);
}

Task<void> BenchRun::ReadBack() {
  StatusOr<Lsn> tail = co_await log_.CheckTail();
  const Lsn end = std::max(meter_->acked_end(), tail.value_or(Lsn()));
  for (const auto& reader : readers_) reader->follower.EndAt(end);
  if (result_->setup.readers == 0) reading_.Spawn(Read(readers_.front().get()));
  co_await reading_.Join();
  for (const auto& reader : readers_) {
    // Of several readers the one that saw something wrong.
    if (result_->findings.clean())
      result_->findings = reader->verifier.Judge(load_.written(), reader->follower.done());
  }
}

Task<void> BenchRun::WatchChain() {
  while (!over_) {
    Status changed =
        co_await log_.AwaitChainChange(log_.chain_version(), scheduler_.Now() + kLookEvery);
    meter_->NoteChain(*log_.known_chain(), scheduler_.Now());
    onlooker_.Look();
    if (absl::IsCancelled(changed)) break;
  }
}

Task<void> BenchRun::WatchLeader() {
  for (Status waited; !over_ && !absl::IsCancelled(waited);) {
    co_await onlooker_.LookAtLeader(looking_);
    if (!over_) waited = co_await ended_.Wait(scheduler_.Now() + Onlooker::kLeaderTick);
  }
}

Task<void> BenchRun::CheckTails(Instant end) {
  measure::LoadOptions options{.read_percent = {100'000}, .tick = kLoadTick, .meter = meter_};
  options.on_stale_read = [this] { ++result_->low_tails; };
  measure::Schedule schedule;
  measure::Load tails(scheduler_, measure::OutletsOf(log_, 1), &schedule, options);
  schedule.Set(meter_->started(), result_->setup.tails, 0);
  tails_ = &tails;
  co_await tails.Run(end);
  co_await tails.Finish();
  tails_ = nullptr;
}

std::optional<double> BenchRun::LastPause() const {
  std::optional<double> last;
  for (const DoneEvent& event : director_.done()) {
    bool counts = event.swap() && event.status.ok();
    if (!counts) continue;
    std::optional<Pause> pause = PauseOf(*result_, event);
    if (pause) last = Millis(pause->length);
  }
  return last;
}

void BenchRun::Conclude() {
  if (history_ != nullptr && result_->read_back.ok()) {
    const checker::Report& judged = history_->Finish();
    if (!judged.ok) result_->violation = judged.violation + ": " + judged.explanation;
  }
  onlooker_.Look();
  std::vector<DoneEvent> events = director_.done();
  for (DoneEvent& event : onlooker_.Events()) events.push_back(std::move(event));
  result_->segments = onlooker_.segments();
  TakeEvents(std::move(events), result_);
  const Setup& setup = result_->setup;
  result_->figures.replication = {setup.nodes, setup.replicas, setup.copies_before_ack};
}

}  // namespace vlog::cli::bench

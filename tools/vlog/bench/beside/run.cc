#include "vlog/bench/beside/run.h"

#include <unistd.h>
#include <algorithm>
#include <utility>

#include "env/real/real_env.h"
#include "local_cluster/process.h"
#include "vlog/bench/beside/engine_writer.h"
#include "vlog/bench/beside/watchers.h"
#include "vlog/bench/beside/writer.h"
#include "vlog/bench/live.h"

namespace vlog::cli::bench::beside {
namespace {

constexpr char kNoDisk[] = "/nonexistent";
constexpr Duration kConnect = std::chrono::seconds(5);
// Before anything counts: programs in Java or Go are at their best only after a while.
constexpr Duration kWarmUp = std::chrono::seconds(5);
constexpr size_t kMajority = kServers / 2 + 1;

}  // namespace

PeerRun::PeerRun(boost::asio::any_io_executor executor, const Peer& peer, Setup setup,
                 std::string folder)
    : env_(env::NewRealEnv(std::move(executor), kNoDisk)),
      peer_(peer),
      setup_(std::move(setup)),
      processes_(*env_, peer, std::move(folder)) {}

void PeerRun::Stop() {
  stopped_ = true;
  processes_.Stop();
  if (load_ != nullptr) load_->Stop();
}

Task<PeerResult> PeerRun::Run() {
  PeerResult result;
  result.name = peer_.name();
  result.status = co_await Measure(&result);
  co_return result;
}

Task<Status> PeerRun::Measure(PeerResult* result) {
  if (setup_.read_percent != scenario::Decimal() && peer_.scheme().empty())
    co_return absl::UnimplementedError("it has no linearizable reads; remove the line 'mix'");
  Status started = co_await processes_.Start();
  VLOG_CO_RETURN_IF_ERROR(started);
  result->version = processes_.version();
  result->terms = peer_.Terms(result->version);
  Result warm_up;
  Status written = co_await Write(std::min(kWarmUp, setup_.time), &warm_up);
  VLOG_CO_RETURN_IF_ERROR(written);
  Result run;
  auto cpu_now = [this] {
    return processes_.CpuSeconds() + local_cluster::CpuSecondsOf({::getpid()});
  };
  double cpu = cpu_now();
  written = co_await Write(setup_.time, &run);
  VLOG_CO_RETURN_IF_ERROR(written);
  result->cpu_micros = (cpu_now() - cpu) * 1e6 / run.meter.acked();
  result->per_second = GotPerSecond(run);
  result->rate_reached = RateReached(run);
  result->figures = run.figures;
  result->server_cores = run.server_cores;
  result->latency = run.meter.latency();
  co_return absl::OkStatus();
}

Task<Status> PeerRun::Write(Duration time, Result* result) {
  result->setup = setup_;
  result->setup.time = time;
  const bool watches =
      setup_.readers > 0 && peer_.watches() && setup_.read_percent == scenario::Decimal();
  measure::Deliveries deliveries(&result->meter);
  Watchers watchers(*env_, deliveries);
  Status done;
  if (watches) done = co_await watchers.Start(&peer_, &processes_, setup_);
  measure::Deliveries* watched = watches ? &deliveries : nullptr;
  if (done.ok()) done = co_await Load(result, watched);
  Status closed = co_await watchers.Close();
  co_return done.ok() ? closed : done;
}

Task<Status> PeerRun::Load(Result* result, measure::Deliveries* deliveries) {
  StatusOr<measure::Outlets> outlets = co_await Connect();
  VLOG_CO_RETURN_IF_ERROR(outlets);
  async::Scheduler& scheduler = env_->scheduler();
  Writers load(scheduler, *std::move(outlets), result, deliveries);
  load_ = &load;
  Instant start = scheduler.Now();
  load.Start(start, start + result->setup.time);
  load.MeasureCpu([this] { return processes_.CpuSeconds(); });
  result->meter.NoteSegment(SegmentIndex(0), Lsn(0), peer_.name(), start);
  Live live(scheduler, result);
  async::TaskGroup looking(scheduler);
  looking.Spawn(live.Run());
  co_await load.Run();
  co_await load.Drain();
  live.End();
  co_await looking.Join();
  co_await load.Finish();
  load_ = nullptr;
  if (stopped_) co_return absl::CancelledError("interrupted");
  co_return result->failure;
}

Task<StatusOr<measure::Outlets>> PeerRun::Connect() {
  if (!peer_.has_dialog() || setup_.read_percent != scenario::Decimal()) {
    co_return co_await EngineWriter::Connect(env_.get(), processes_.url(), setup_.writers);
  }
  async::Scheduler& scheduler = env_->scheduler();
  size_t needed = peer_.copies() ? 1 : kMajority;
  measure::Outlets outlets;
  for (uint32_t i = 0;
       i < (setup_.own_connections ? setup_.writers : peer_.ConnectionsFor(setup_.writers)); ++i) {
    std::vector<Link> links;
    for (const env::Address& address : processes_.targets()) {
      StatusOr<std::shared_ptr<env::Connection>> connection =
          co_await env_->network().Connect(address, scheduler.Now() + kConnect);
      VLOG_CO_RETURN_IF_ERROR(connection);
      links.push_back(
          {*std::move(connection), peer_.NewDialog(address.ToString(), processes_.version(), i)});
    }
    outlets.push_back(std::make_unique<PeerWriter>(scheduler, std::move(links), needed));
  }
  co_return outlets;
}

}  // namespace vlog::cli::bench::beside

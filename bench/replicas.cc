// What a state machine on a log costs: commands against bare appends of the same bytes, and how
// many callers a fresh read serves.
#include "clock.h"
#include "env/real/temp_directory.h"
#include "groups.h"
#include "load.h"
#include "report.h"

namespace vlog::bench {
namespace {

constexpr size_t kReaders = 1000;

struct ReplicaPlan {
  int latency_rounds;
  size_t samples;
  int rounds;
  Duration duration;
};

ReplicaPlan ReplicaPlanOf(const Settings& settings) {
  using std::chrono::milliseconds;
  if (settings.quick) return {15, 300, 15, milliseconds(100)};
  return {31, 1000, 31, milliseconds(200)};
}

class Adder final : public smr::SmallMachine {
 public:
  std::string name() const override { return "adder"; }
  std::string Apply(const smr::Entry& entry) override {
    return std::to_string(total_ += entry.command.size());
  }
  std::string Save() const override { return std::to_string(total_); }
  Status Restore(std::string_view saved) override {
    total_ = std::stoull(std::string(saved));
    return absl::OkStatus();
  }

 private:
  uint64_t total_ = 0;
};

Task<Status> CompareLatency(OpenedLog* log, smr::Replica* replica, ReplicaPlan plan) {
  Progress("one outstanding command");
  Rounds medians;
  for (int round = 0; round <= plan.latency_rounds; ++round) {
    StatusOr<std::vector<double>> ours = co_await SampleCommands(replica, kPayload, plan.samples);
    VLOG_CO_RETURN_IF_ERROR(ours);
    StatusOr<std::vector<double>> bare = co_await SampleAppends(log, kPayload, plan.samples);
    VLOG_CO_RETURN_IF_ERROR(bare);
    if (round > 0) medians.Add(Median(*ours), Median(*bare));  // the first one warms up
  }
  Row row;
  row.name = "one command outstanding, 100 B, p50";
  row.unit = "us";
  row.reference_name = "bare append";
  row.Take(medians);
  Print(row);
  co_return absl::OkStatus();
}

Task<Status> CompareThroughput(OpenedLog* log, smr::Replica* replica, ReplicaPlan plan) {
  Progress("1,024 outstanding commands");
  Load load;
  load.payload_bytes = kPayload;
  load.outstanding = 1024;
  load.duration = plan.duration;
  Rounds rounds;
  std::vector<double> our_nanos;
  std::vector<double> bare_nanos;
  for (int round = 0; round <= plan.rounds; ++round) {
    StatusOr<LoadResult> ours = co_await RunCommands(log, replica, load);
    VLOG_CO_RETURN_IF_ERROR(ours);
    StatusOr<LoadResult> bare = co_await RunLoad(log, Style::kCallbacks, load);
    VLOG_CO_RETURN_IF_ERROR(bare);
    if (round == 0) continue;
    rounds.Add(ours->RecordsPerSecond(), bare->RecordsPerSecond());
    our_nanos.push_back(ours->CpuNanosPerRecord());
    bare_nanos.push_back(bare->CpuNanosPerRecord());
  }
  Row row;
  row.name = "1,024 commands outstanding, 100 B";
  row.unit = "/s";
  row.reference_name = "bare appends";
  row.Take(rounds);
  row.note = absl::StrFormat("CPU %.2f us a command, %.2f us an append", Median(our_nanos) / 1000,
                             Median(bare_nanos) / 1000);
  Print(row);
  co_return absl::OkStatus();
}

struct Reads {
  double seconds;
  StopWatch watch = StopWatch();
  uint64_t done = 0;
  Status error = absl::OkStatus();
  bool Over() const { return !error.ok() || watch.Seconds() >= seconds; }
  double PerSecond() const { return static_cast<double>(done) / watch.Seconds(); }
};

Task<void> SyncInLoop(smr::Replica* replica, Reads* reads) {
  while (!reads->Over()) {
    Status fresh = co_await replica->Sync();
    ++reads->done;
    if (!fresh.ok()) reads->error = fresh;
  }
}

Task<Status> CompareReads(OpenedLog* log, smr::Replica* replica, ReplicaPlan plan) {
  Progress("fresh reads");
  double seconds = std::chrono::duration<double>(plan.duration).count();
  Rounds rounds;
  for (int round = 0; round <= plan.rounds; ++round) {
    Reads ours{seconds};
    async::TaskGroup readers(log->scheduler());
    for (size_t i = 0; i < kReaders; ++i) readers.Spawn(SyncInLoop(replica, &ours));
    co_await readers.Join();
    double our_rate = ours.PerSecond();
    Reads one{seconds};
    co_await SyncInLoop(replica, &one);
    double one_rate = one.PerSecond();
    VLOG_CO_RETURN_IF_ERROR(ours.error);
    VLOG_CO_RETURN_IF_ERROR(one.error);
    if (round > 0) rounds.Add(our_rate, one_rate);
  }
  Row row;
  row.name = "Sync() of 1,000 callers";
  row.unit = "/s";
  row.reference_name = "one caller";
  row.Take(rounds);
  Print(row);
  co_return absl::OkStatus();
}

Task<Status> Compare(boost::asio::any_io_executor executor, std::string path, ReplicaPlan plan) {
  StatusOr<OpenedLog> log = co_await OpenLog(std::move(executor), std::move(path));
  VLOG_CO_RETURN_IF_ERROR(log);
  // A log of its own, in the same journal.
  StatusOr<virtuallog::SharedLog*> commands = co_await log->directory->OpenLog("machine", true);
  VLOG_CO_RETURN_IF_ERROR(commands);
  Adder adder;
  StatusOr<std::unique_ptr<smr::Replica>> replica = co_await smr::Replica::Start(**commands, adder);
  VLOG_CO_RETURN_IF_ERROR(replica);
  Status compared = co_await CompareLatency(&*log, replica->get(), plan);
  VLOG_CO_RETURN_IF_ERROR(compared);
  compared = co_await CompareThroughput(&*log, replica->get(), plan);
  VLOG_CO_RETURN_IF_ERROR(compared);
  compared = co_await CompareReads(&*log, replica->get(), plan);
  VLOG_CO_RETURN_IF_ERROR(compared);
  replica->reset();
  co_return co_await log->Close();
}

}  // namespace

Status RunReplicas(const Settings& settings) {
  auto scratch = env::TempDirectory::Make(settings.directory);
  VLOG_RETURN_IF_ERROR(scratch);
  boost::asio::io_context context(1);
  return RunOn(context,
               Compare(context.get_executor(), (*scratch)->Path("log"), ReplicaPlanOf(settings)));
}

}  // namespace vlog::bench

// Images of a large state: what commands notice while one is made, and what a start costs after a
// log that was long.
#include <unistd.h>

#include <cstdio>

#include "base/crc64.h"
#include "clock.h"
#include "env/real/temp_directory.h"
#include "fresh_process.h"
#include "groups.h"
#include "load.h"
#include "report.h"

namespace vlog::bench {
namespace {

constexpr size_t kImageOutstanding = 16;
constexpr uint64_t kMebibyte = 1 << 20;

// A state of equal blocks. Who freezes it shares them; a command replaces one.
class Blocks final : public smr::Machine {
 public:
  std::string name() const override { return "blocks"; }
  explicit Blocks(uint64_t bytes) {
    for (uint64_t i = 0; i < bytes / kBlockBytes; ++i) {
      blocks_.push_back(std::make_shared<std::string>(kBlockBytes, static_cast<char>(i)));
    }
  }
  std::string Apply(const smr::Entry& entry) override {
    uint64_t sum = Crc64(entry.command, ++applied_);
    std::shared_ptr<std::string>& block = blocks_[sum % blocks_.size()];
    if (block.use_count() > 1) block = std::make_shared<std::string>(*block);
    std::copy(entry.command.begin(), entry.command.end(), block->begin());
    return std::to_string(sum);
  }
  std::unique_ptr<smr::Image> Freeze() override { return std::make_unique<Frozen>(blocks_); }
  Status Load(smr::Image& image) override {
    for (auto& block : blocks_) {
      block = std::make_shared<std::string>();
      while (block->size() < kBlockBytes) {
        Status filled = Fill(image, block.get());
        VLOG_RETURN_IF_ERROR(filled);
      }
    }
    return absl::OkStatus();
  }

 private:
  static constexpr size_t kBlockBytes = 16 << 10;
  using All = std::vector<std::shared_ptr<std::string>>;

  class Frozen final : public smr::Image {
   public:
    explicit Frozen(All blocks) : blocks_(std::move(blocks)) {}
    StatusOr<std::string> Next() override {
      if (next_ == blocks_.size()) return std::string();
      return *std::exchange(blocks_[next_++], nullptr);
    }

   private:
    All blocks_;
    size_t next_ = 0;
  };

  Status Fill(smr::Image& image, std::string* block) {
    if (rest_.empty()) {
      StatusOr<std::string> piece = image.Next();
      VLOG_RETURN_IF_ERROR(piece);
      if (piece->empty()) return absl::DataLossError("the image is cut");
      rest_ = *std::move(piece);
    }
    size_t taken = std::min(rest_.size(), kBlockBytes - block->size());
    block->append(rest_, 0, taken);
    rest_.erase(0, taken);
    return absl::OkStatus();
  }

  All blocks_;
  uint64_t applied_ = 0;
  std::string rest_;  // of the piece that is being loaded
};

smr::ReplicaOptions Alone() {
  smr::ReplicaOptions options;
  options.image_every_bytes = 64 * kMebibyte;
  options.image_grace = std::chrono::milliseconds(1);  // nobody else compares images here
  return options;
}

// ---- commands while an image is made ----

struct Samples {
  bool over = false;
  std::vector<double> micros;
  Status error = absl::OkStatus();
};

Task<void> SampleInLoop(smr::Replica* replica, Samples* samples) {
  while (!samples->over && samples->error.ok()) {
    StopWatch watch;
    std::string payload(kPayload, 'r');
    StatusOr<std::string> result = co_await replica->Propose(std::move(payload));
    samples->micros.push_back(watch.Micros());
    if (!result.ok()) samples->error = result.status();
  }
}

// The commands' times while `meanwhile` goes on.
Task<StatusOr<std::vector<double>>> SampleWhile(async::Scheduler* scheduler, smr::Replica* replica,
                                                Task<Status> meanwhile) {
  Samples samples;
  async::TaskGroup callers(*scheduler);
  for (size_t i = 0; i < kImageOutstanding; ++i) callers.Spawn(SampleInLoop(replica, &samples));
  Status done = co_await std::move(meanwhile);
  samples.over = true;
  co_await callers.Join();
  VLOG_CO_RETURN_IF_ERROR(done);
  VLOG_CO_RETURN_IF_ERROR(samples.error);
  co_return std::move(samples.micros);
}

Task<Status> CompareWithImages(boost::asio::any_io_executor executor, std::string path,
                               uint64_t bytes, int rounds) {
  Progress(absl::StrFormat("commands while an image of %d MiB is made", bytes / kMebibyte));
  StatusOr<OpenedLog> log = co_await OpenLog(std::move(executor), std::move(path));
  VLOG_CO_RETURN_IF_ERROR(log);
  Blocks blocks(bytes);
  smr::ReplicaOptions options = Alone();
  options.image_every_bytes = 1ULL << 40;  // only when asked
  StatusOr<std::unique_ptr<smr::Replica>> replica =
      co_await smr::Replica::Start(*log->log, blocks, options);
  VLOG_CO_RETURN_IF_ERROR(replica);
  Rounds p99;
  Rounds p50;
  std::vector<double> seconds;
  for (int round = 0; round <= rounds; ++round) {
    StopWatch watch;
    Task<Status> making = (*replica)->MakeImage();
    StatusOr<std::vector<double>> ours =
        co_await SampleWhile(&log->scheduler(), replica->get(), std::move(making));
    VLOG_CO_RETURN_IF_ERROR(ours);
    double took = watch.Seconds();
    auto as_long = std::chrono::duration_cast<Duration>(std::chrono::duration<double>(took));
    Task<Status> waiting = log->scheduler().Sleep(as_long);
    StatusOr<std::vector<double>> quiet =
        co_await SampleWhile(&log->scheduler(), replica->get(), std::move(waiting));
    VLOG_CO_RETURN_IF_ERROR(quiet);
    if (round == 0) continue;  // warms up
    seconds.push_back(took);
    p99.Add(Quantile(*ours, 0.99), Quantile(*quiet, 0.99));
    p50.Add(Median(*ours), Median(*quiet));
  }
  Row row;
  row.name =
      absl::StrFormat("p99 of 16 outstanding while an image of %d MiB is made", bytes / kMebibyte);
  row.unit = "us";
  row.reference_name = "without";
  row.Take(p99);
  row.note = absl::StrFormat("p50 %.0f us against %.0f us; an image took %.1f s", Median(p50.ours),
                             Median(p50.reference), Median(seconds));
  Print(row);
  replica->reset();
  co_return co_await log->Close();
}

// ---- a start after a long log ----

constexpr uint64_t kStateBytes = 16 * kMebibyte;
constexpr uint64_t kBehindImage = 100'000;  // commands

Task<Status> Fill(boost::asio::any_io_executor executor, std::string path, uint64_t commands) {
  StatusOr<OpenedLog> log = co_await OpenLog(std::move(executor), std::move(path));
  VLOG_CO_RETURN_IF_ERROR(log);
  Blocks blocks(kStateBytes);
  StatusOr<std::unique_ptr<smr::Replica>> replica =
      co_await smr::Replica::Start(*log->log, blocks, Alone());
  VLOG_CO_RETURN_IF_ERROR(replica);
  Load load;
  load.payload_bytes = kPayload;
  load.outstanding = 1024;
  load.records = commands;
  StatusOr<LoadResult> filled = co_await RunCommands(&*log, replica->get(), load);
  VLOG_CO_RETURN_IF_ERROR(filled);
  Status made = co_await (*replica)->MakeImage();
  VLOG_CO_RETURN_IF_ERROR(made);
  load.records = kBehindImage;
  filled = co_await RunCommands(&*log, replica->get(), load);
  VLOG_CO_RETURN_IF_ERROR(filled);
  replica->reset();
  co_return co_await log->Close();
}

Task<Status> StartAndReport(boost::asio::any_io_executor executor, std::string path) {
  Blocks blocks(kStateBytes);
  StopWatch watch;
  double cpu_before = CpuSeconds();
  StatusOr<OpenedLog> log = co_await OpenLog(std::move(executor), std::move(path));
  VLOG_CO_RETURN_IF_ERROR(log);
  smr::ReplicaOptions options = Alone();
  options.only_reads = true;
  StatusOr<std::unique_ptr<smr::Replica>> replica =
      co_await smr::Replica::Start(*log->log, blocks, options);
  VLOG_CO_RETURN_IF_ERROR(replica);
  std::printf("%.3f %.3f %.3f\n", watch.Micros() / 1000, ResidentMebibytes(),
              (CpuSeconds() - cpu_before) * 1000);
  std::fflush(stdout);
  ::_exit(0);  // the next probe finds the log as this one did
}

Status FillIn(const std::string& path, uint64_t commands) {
  StatusOr<FreshProcess> child =
      FreshProcess::Start({"replica-fill", path, std::to_string(commands)});
  VLOG_RETURN_IF_ERROR(child);
  return child->Wait() == 0 ? absl::OkStatus() : absl::UnavailableError("could not fill " + path);
}

Status CompareStarts(const env::TempDirectory& scratch, uint64_t commands, int rounds) {
  constexpr uint64_t kFew = 100'000;
  Progress(absl::StrFormat("the start of a replica after %d and %d commands", kFew, commands));
  std::string few = scratch.Path("few");
  std::string many = scratch.Path("many");
  Status filled = FillIn(few, kFew);
  if (filled.ok()) filled = FillIn(many, commands);
  VLOG_RETURN_IF_ERROR(filled);
  Rounds millis;
  Rounds mebibytes;
  for (int round = 0; round <= rounds; ++round) {
    StatusOr<Opened> old = ProbeOpening(many, "replica-probe");
    VLOG_RETURN_IF_ERROR(old);
    StatusOr<Opened> young = ProbeOpening(few, "replica-probe");
    VLOG_RETURN_IF_ERROR(young);
    if (round == 0) continue;
    millis.Add(old->millis, young->millis);
    mebibytes.Add(old->mebibytes, young->mebibytes);
  }
  for (bool time : {true, false}) {
    Row row;
    row.name = absl::StrFormat("%s of a replica after %d commands, state of 16 MiB",
                               time ? "start" : "memory", commands);
    row.unit = time ? "ms" : "MiB";
    row.reference_name = "after 100,000";
    row.Take(time ? millis : mebibytes);
    Print(row);
  }
  return absl::OkStatus();
}

int ReportImageProbe(const Status& status) {
  if (status.ok()) return 0;
  std::fprintf(stderr, "vlog-bench: %s\n", Message(status).c_str());
  return 1;
}

}  // namespace

int FillReplica(const std::string& directory, uint64_t commands) {
  boost::asio::io_context context(1);
  return ReportImageProbe(RunOn(context, Fill(context.get_executor(), directory, commands)));
}

int ProbeReplica(const std::string& directory) {
  boost::asio::io_context context(1);
  return ReportImageProbe(RunOn(context, StartAndReport(context.get_executor(), directory)));
}

Status RunImages(const Settings& settings) {
  auto scratch = env::TempDirectory::Make(settings.directory);
  VLOG_RETURN_IF_ERROR(scratch);
  Status compared =
      CompareStarts(**scratch, settings.quick ? 2'000'000 : 50'000'000, settings.quick ? 5 : 15);
  VLOG_RETURN_IF_ERROR(compared);
  boost::asio::io_context context(1);
  uint64_t bytes = settings.quick ? 64 * kMebibyte : 1024 * kMebibyte;
  return RunOn(context, CompareWithImages(context.get_executor(), (*scratch)->Path("log"), bytes,
                                          settings.quick ? 3 : 2));
}

}  // namespace vlog::bench

// What a log costs that was swapped again and again and never trimmed: each segment stays, with a
// record or two. All of it is to grow with the swaps, none of it with their square.
#include <cstdio>

#include "clock.h"
#include "env/real/temp_directory.h"
#include "fresh_process.h"
#include "groups.h"
#include "opened_log.h"
#include "report.h"
#include "swap_costs.h"

namespace vlog::bench {
namespace {

constexpr int kProbes = 5;

struct Cost {
  double disk = 0;      // MiB
  double memory = 0;    // MiB that the swaps added to the process that made them
  double millis = 0;    // a swap, in the mean
  double start_up = 0;  // ms
};

StatusOr<Cost> Measure(const std::string& path, uint64_t swaps) {
  StatusOr<FreshProcess> child = FreshProcess::Start({"swaps-fill", path, std::to_string(swaps)});
  VLOG_RETURN_IF_ERROR(child);
  std::string line = child->ReadLine();
  Cost cost;
  int read = std::sscanf(line.c_str(), "%lf %lf", &cost.memory, &cost.millis);
  if (child->Wait() != 0 || read != 2) return absl::UnavailableError("could not swap in " + path);
  cost.disk = DiskMebibytes(path);
  std::vector<double> millis;
  for (int i = 0; i <= kProbes; ++i) {
    StatusOr<Opened> opened = ProbeOpening(path);
    VLOG_RETURN_IF_ERROR(opened);
    if (i > 0) millis.push_back(opened->millis);  // the first one warms up
  }
  cost.start_up = Median(std::move(millis));
  return cost;
}

Task<Status> Swap(boost::asio::any_io_executor executor, std::string path, uint64_t swaps) {
  StatusOr<OpenedLog> opened = co_await OpenLog(std::move(executor), std::move(path));
  VLOG_CO_RETURN_IF_ERROR(opened);
  double before = ResidentMebibytes();
  StopWatch watch;
  for (uint64_t i = 0; i < swaps; ++i) {
    StatusOr<Lsn> appended = co_await opened->appender->Append(std::string("a record"));
    VLOG_CO_RETURN_IF_ERROR(appended);
    virtuallog::ReconfigureRequest request;
    request.reason = "vlog-bench";
    Status swapped = co_await opened->log->Reconfigure(std::move(request));
    VLOG_CO_RETURN_IF_ERROR(swapped);
  }
  double millis = watch.Micros() / 1000 / static_cast<double>(swaps);
  std::printf("%.3f %.3f\n", ResidentMebibytes() - before, millis);
  std::fflush(stdout);
  co_return co_await opened->Close();
}

}  // namespace

int FillWithSwaps(const std::string& directory, uint64_t swaps) {
  boost::asio::io_context context(1);
  Status filled = RunOn(context, Swap(context.get_executor(), directory, swaps));
  if (filled.ok()) return 0;
  std::fprintf(stderr, "vlog-bench: %s\n", Message(filled).c_str());
  return 1;
}

Status RunSwaps(const Settings& settings) {
  auto scratch = env::TempDirectory::Make(settings.directory);
  VLOG_RETURN_IF_ERROR(scratch);
  uint64_t swaps = settings.quick ? 2000 : 10000;
  Progress(absl::StrFormat("%d swaps without a trim", swaps));
  StatusOr<Cost> few = Measure((*scratch)->Path("few"), swaps / kTimes);
  VLOG_RETURN_IF_ERROR(few);
  StatusOr<Cost> many = Measure((*scratch)->Path("many"), swaps);
  VLOG_RETURN_IF_ERROR(many);
  PrintCost("disk", "MiB", swaps, many->disk, few->disk);
  PrintCost("memory", "MiB", swaps, many->memory, few->memory);
  PrintCost("start-up", "ms", swaps, many->start_up, few->start_up);
  PrintCost("a swap", "ms", swaps, many->millis, few->millis);
  return absl::OkStatus();
}

}  // namespace vlog::bench

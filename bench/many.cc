// Many outstanding appends of 100 B, in both ways of awaiting them, against bare writes of the same
// bytes a sync, and against RocksDB.
#include "db_bench.h"
#include "env/real/temp_directory.h"
#include "floor.h"
#include "groups.h"
#include "load.h"
#include "report.h"

namespace vlog::bench {
namespace {

constexpr size_t kMost = 16384;
constexpr size_t kRocksThreads = 64;
// RocksDB with 64 threads on a quiet machine with two cores; less than 0.8x of that
// is no fair reference.
constexpr double kRocksKnown = 22600;
constexpr double kRocksShare = 0.8;

struct ManyPlan {
  int rounds;
  Duration ours;
  Duration floor;
  uint64_t rocks_writes;  // a thread
};

ManyPlan ManyPlanOf(const Settings& settings) {
  using std::chrono::milliseconds;
  if (settings.quick) return {13, milliseconds(100), milliseconds(60), 1000};
  return {31, milliseconds(500), milliseconds(250), 8000};
}

std::string StyleName(Style style) {
  return style == Style::kCallbacks ? "callbacks" : "coroutines";
}

std::string Numerals(size_t outstanding) {
  return outstanding < 1000 ? std::to_string(outstanding)
                            : absl::StrFormat("%d,%03d", outstanding / 1000, outstanding % 1000);
}

void TakeSyncs(const std::vector<LoadResult>& results, Row* row) {
  std::vector<double> syncs;
  std::vector<double> bytes;
  std::vector<double> nanos;
  for (const LoadResult& result : results) {
    syncs.push_back(result.SyncsPerSecond());
    bytes.push_back(result.BytesPerSync());
    nanos.push_back(result.CpuNanosPerRecord());
  }
  row->syncs_per_second = Median(syncs);
  row->bytes_per_sync = Median(bytes);
  row->note = absl::StrFormat("CPU %.2f us a record", Median(nanos) / 1000);
}

Task<Status> MeasureLoad(boost::asio::any_io_executor executor, std::string path, FloorFile* floor,
                         Style style, size_t outstanding, ManyPlan plan) {
  StatusOr<OpenedLog> opened = co_await OpenLog(std::move(executor), std::move(path));
  VLOG_CO_RETURN_IF_ERROR(opened);
  Load load;
  load.payload_bytes = kPayload;
  load.outstanding = outstanding;
  load.duration = plan.ours;
  StatusOr<LoadResult> ours = co_await RunLoad(&*opened, style, load);  // warms up
  VLOG_CO_RETURN_IF_ERROR(ours);
  load.duration = plan.ours;
  Rounds rounds;
  std::vector<LoadResult> results;
  for (int round = 0; round < plan.rounds; ++round) {
    ours = co_await RunLoad(&*opened, style, load);
    VLOG_CO_RETURN_IF_ERROR(ours);
    co_await opened->Settle();
    StatusOr<FloorResult> theirs =
        floor->RunFor(static_cast<size_t>(ours->BytesPerSync()), plan.floor);
    VLOG_CO_RETURN_IF_ERROR(theirs);
    double records_per_sync = static_cast<double>(ours->records) / static_cast<double>(ours->syncs);
    rounds.Add(ours->RecordsPerSecond(), theirs->SyncsPerSecond() * records_per_sync);
    results.push_back(*ours);
  }
  Row row;
  row.name = Numerals(outstanding) + " outstanding, 100 B, " + StyleName(style);
  row.unit = "/s";
  row.reference_name = "same bytes/sync";
  row.Take(rounds);
  TakeSyncs(results, &row);
  Print(row);
  co_return co_await opened->Close();
}

Task<Status> MeasureOnce(boost::asio::any_io_executor executor, std::string path, Load load,
                         LoadResult* result) {
  StatusOr<OpenedLog> opened = co_await OpenLog(std::move(executor), std::move(path));
  VLOG_CO_RETURN_IF_ERROR(opened);
  StatusOr<LoadResult> ours = co_await RunLoad(&*opened, Style::kCoroutines, load);
  VLOG_CO_RETURN_IF_ERROR(ours);
  *result = *ours;
  co_return co_await opened->Close();
}

}  // namespace

Status RunMany(const Settings& settings) {
  auto scratch = env::TempDirectory::Make(settings.directory);
  VLOG_RETURN_IF_ERROR(scratch);
  StatusOr<std::unique_ptr<FloorFile>> floor =
      FloorFile::Make((*scratch)->Path("floor"), FloorFile::Kind::kWrittenBefore);
  VLOG_RETURN_IF_ERROR(floor);
  for (size_t outstanding : {size_t{1}, size_t{64}, size_t{1024}, kMost}) {
    for (Style style : {Style::kCallbacks, Style::kCoroutines}) {
      Progress(Numerals(outstanding) + " outstanding appends, " + StyleName(style));
      boost::asio::io_context context(1);
      Status measured =
          RunOn(context, MeasureLoad(context.get_executor(), (*scratch)->Path("log"), floor->get(),
                                     style, outstanding, ManyPlanOf(settings)));
      (*scratch)->Remove("log");
      VLOG_RETURN_IF_ERROR(measured);
    }
  }
  return absl::OkStatus();
}

Status RunRocks(const Settings& settings) {
  auto scratch = env::TempDirectory::Make(settings.directory);
  VLOG_RETURN_IF_ERROR(scratch);
  ManyPlan plan = ManyPlanOf(settings);
  for (size_t outstanding : {kRocksThreads, kMost}) {
    Progress("db_bench and " + Numerals(outstanding) + " outstanding appends, in turns");
    Rounds rounds;
    std::vector<LoadResult> results;
    for (int round = 0; round < 3; ++round) {
      Load load;
      load.payload_bytes = kPayload;
      load.outstanding = outstanding;
      load.duration = 8 * plan.ours;
      boost::asio::io_context context(1);
      LoadResult ours;
      Status measured =
          RunOn(context, MeasureOnce(context.get_executor(), (*scratch)->Path("log"), load, &ours));
      VLOG_RETURN_IF_ERROR(measured);
      (*scratch)->Remove("log");
      StatusOr<double> theirs =
          RunDbBench((*scratch)->Path("rocksdb"), kRocksThreads, kPayload, plan.rocks_writes);
      VLOG_RETURN_IF_ERROR(theirs);
      (*scratch)->Remove("rocksdb");
      rounds.Add(ours.RecordsPerSecond(), *theirs);
      results.push_back(ours);
    }
    Row row;
    row.name = Numerals(outstanding) + " outstanding, 100 B, against RocksDB's WAL";
    row.unit = "/s";
    row.reference_name = "64 threads";
    row.Take(rounds);
    TakeSyncs(results, &row);
    if (row.reference < kRocksShare * kRocksKnown) {
      row.note += absl::StrFormat("; INVALID: RocksDB is below %.1f k/s here",
                                  kRocksShare * kRocksKnown / 1e3);
    }
    Print(row);
  }
  return absl::OkStatus();
}

}  // namespace vlog::bench

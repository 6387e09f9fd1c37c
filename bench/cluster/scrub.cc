// What the scrubber costs: append throughput at its default rate, and memory.
#include <string>

#include "admin/node_wire.h"
#include "cluster/groups.h"
#include "local_cluster/process.h"
#include "report.h"

namespace vlog::bench {
namespace {

constexpr uint64_t kScrubMiB = 1 << 20;
constexpr Duration kScrubTrial = std::chrono::seconds(2);

// Old data for the scrubber, in a log of its own.
Task<Status> WriteOldLog(OpenedCluster* cluster, uint64_t mebibytes) {
  StatusOr<virtuallog::SharedLog*> log = co_await cluster->client->OpenLog("old", true);
  VLOG_CO_RETURN_IF_ERROR(log);
  std::unique_ptr<virtuallog::Appender> appender = (*log)->NewAppender();
  const std::string record(kScrubMiB / 8, 'o');
  Status written;
  for (uint64_t i = 0; i < 8 * mebibytes && written.ok(); ++i) {
    StatusOr<Lsn> appended = co_await appender->Append(record);
    written = appended.status();
  }
  co_await appender->Close();
  co_return written;
}

// Starts the first pass of every node, unless it runs already. Returns the last node's progress.
Task<StatusOr<server::ScrubStatus>> AskForFirstPass(OpenedCluster* cluster, uint64_t rate) {
  const server::ScrubCall request{1, rate, {}};
  StatusOr<server::ScrubCall> answer;
  for (NodeId node : cluster->client->nodes().peers().Nodes()) {
    rpc::Call call(server::kScrubMethod, server::EncodeScrub(request), rpc::Payload(),
                   cluster->scheduler().Now() + kScrubTrial);
    std::shared_ptr<rpc::Channel> channel = cluster->client->nodes().peers().To(node);
    StatusOr<rpc::Reply> reply = co_await channel->Run(std::move(call));
    VLOG_CO_RETURN_IF_ERROR(reply);
    answer = server::DecodeScrub(reply->header);
    VLOG_CO_RETURN_IF_ERROR(answer);
  }
  co_return answer->status;
}

Task<Status> MeasureBesideScrub(OpenedCluster* cluster, bool scrubs, double* per_second) {
  Status done = co_await WriteOldLog(cluster, 48);
  VLOG_CO_RETURN_IF_ERROR(done);
  StatusOr<server::ScrubStatus> pass = server::ScrubStatus();
  if (scrubs) pass = co_await AskForFirstPass(cluster, 0);
  VLOG_CO_RETURN_IF_ERROR(pass);
  Trial trial{.time = kScrubTrial};
  TrialResult result;
  done = co_await cluster->RunUnread(trial, &result);
  VLOG_CO_RETURN_IF_ERROR(done);
  StatusOr<Lsn> tail = co_await cluster->log->CheckTail();
  VLOG_CO_RETURN_IF_ERROR(tail);
  *per_second =
      static_cast<double>(tail->value()) / std::chrono::duration<double>(kScrubTrial).count();
  if (scrubs) pass = co_await AskForFirstPass(cluster, 0);
  VLOG_CO_RETURN_IF_ERROR(pass);
  bool throughout = !scrubs || (pass->bytes > 8 * kScrubMiB && pass->finished == 0);
  co_return throughout ? absl::OkStatus() : absl::InternalError("the pass did not span the trial");
}

Task<Status> MeasureScrubMemory(OpenedCluster* cluster, uint64_t mebibytes) {
  Status written = co_await WriteOldLog(cluster, mebibytes);
  VLOG_CO_RETURN_IF_ERROR(written);
  co_await cluster->Sleep(kScrubTrial);
  const std::vector<pid_t> node(1, cluster->Processes().back());
  const uint64_t before = local_cluster::ResidentBytes(node[0]);
  const double cpu = local_cluster::CpuSecondsOf(node);
  uint64_t most = before;
  for (bool finished = false; !finished;) {
    StatusOr<server::ScrubStatus> pass = co_await AskForFirstPass(cluster, 128 * kScrubMiB);
    VLOG_CO_RETURN_IF_ERROR(pass);
    finished = pass->finished > 0;
    most = std::max(most, local_cluster::ResidentBytes(node[0]));
    co_await cluster->Sleep(std::chrono::milliseconds(50));
  }
  Row row;
  row.name = absl::StrCat("cluster, memory that a scrub of ", mebibytes, " MiB adds to a node");
  row.unit = "MiB";
  row.ours = static_cast<double>(most - before) / kScrubMiB;
  row.note = absl::StrFormat("%.2f s of CPU", local_cluster::CpuSecondsOf(node) - cpu);
  Print(row);
  co_return absl::OkStatus();
}

}  // namespace

Status RunClusterScrub(const Settings& settings) {
  Rounds rounds;
  for (int round = 0; round < (settings.quick ? 3 : 21); ++round) {
    double with = 0;
    double without = 0;
    for (bool scrubs : {round % 2 == 0, round % 2 != 0}) {
      Status ran = MeasureCluster(settings, [&](OpenedCluster& cluster, Settings) {
        return MeasureBesideScrub(&cluster, scrubs, scrubs ? &with : &without);
      });
      VLOG_RETURN_IF_ERROR(ran);
    }
    rounds.Add(with, without);
  }
  Row row;
  row.name = "cluster, appends while all nodes scrub";
  row.unit = "records/s";
  row.reference_name = "no scrub";
  row.Take(rounds);
  Print(row);
  for (uint64_t mebibytes : {100, 1000}) {
    Status ran = MeasureCluster(settings, [mebibytes](OpenedCluster& cluster, Settings) {
      return MeasureScrubMemory(&cluster, mebibytes);
    });
    VLOG_RETURN_IF_ERROR(ran);
  }
  return absl::OkStatus();
}

}  // namespace vlog::bench

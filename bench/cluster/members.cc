// Proposals and linearizable reads of a state machine on three embedded nodes.
#include <algorithm>
#include <future>

#include "cluster/groups.h"
#include "env/real/temp_directory.h"
#include "local_cluster/loopback.h"
#include "member/member.h"
#include "report.h"

namespace vlog::bench {
namespace {

struct CommandCounter final : smr::SmallMachine {
  std::string name() const override { return "counter"; }
  std::string Apply(const smr::Entry&) override { return std::to_string(++total); }
  std::string Save() const override { return std::to_string(total); }
  Status Restore(std::string_view saved) override {
    total = std::stoull(std::string(saved));
    return absl::OkStatus();
  }
  uint64_t total = 0;
};

struct Application {
  CommandCounter counter;
  std::unique_ptr<Member> member;
  std::unique_ptr<smr::BlockingReplica> replica;
};

// The microseconds of each call, for one second.
StatusOr<std::vector<double>> CallForASecond(Application* app, bool read) {
  using Clock = std::chrono::steady_clock;
  const std::string command(kPayload, 'x');
  std::vector<double> times;
  for (auto began = Clock::now(), end = began + std::chrono::seconds(1); began < end;
       began = Clock::now()) {
    Status done = read ? app->replica->Read([app] { return app->counter.total; }).status()
                       : app->replica->Propose(command).status();
    VLOG_RETURN_IF_ERROR(done);
    times.push_back(std::chrono::duration<double, std::micro>(Clock::now() - began).count());
  }
  return times;
}

// The median latency of one thread, or the rate of many.
StatusOr<double> MeasureCalls(Application* app, bool read, size_t threads) {
  std::vector<std::future<StatusOr<std::vector<double>>>> callers(threads);
  for (auto& each : callers) each = std::async(std::launch::async, CallForASecond, app, read);
  size_t calls = 0;
  for (auto& each : callers) {
    StatusOr<std::vector<double>> times = each.get();
    VLOG_RETURN_IF_ERROR(times);
    if (threads == 1) return Median(*times);
    calls += times->size();
  }
  return static_cast<double>(calls);
}

Status StartApplications(const std::string& directory, std::span<Application> apps) {
  auto ports = local_cluster::FreePorts(apps.size());
  VLOG_RETURN_IF_ERROR(ports);
  MemberOptions options{.init = true, .patience = std::chrono::minutes(1)};
  for (size_t i = 0; i < apps.size(); ++i)
    absl::StrAppend(&options.peers, i == 0 ? "" : ",", i + 1, "=127.0.0.1:", (*ports)[i]);
  std::vector<std::future<StatusOr<std::unique_ptr<Member>>>> starts;
  for (options.id = 1; options.id <= apps.size(); ++options.id) {
    options.directory = absl::StrCat(directory, "/", options.id);
    starts.push_back(std::async(std::launch::async, Member::Start, options));
  }
  for (size_t i = 0; i < apps.size(); ++i) {
    auto member = starts[i].get();
    VLOG_RETURN_IF_ERROR(member);
    apps[i].member = *std::move(member);
    auto replica = apps[i].member->OpenReplica("counter", apps[i].counter);
    VLOG_RETURN_IF_ERROR(replica);
    apps[i].replica = *std::move(replica);
  }
  return absl::OkStatus();
}

}  // namespace

Status RunClusterMembers(const Settings& settings) {
  auto scratch = env::TempDirectory::Make(settings.directory);
  VLOG_RETURN_IF_ERROR(scratch);
  std::array<Application, 3> apps;  // node 1 leads the first log of a cluster
  Status started = StartApplications((*scratch)->path(), apps);
  VLOG_RETURN_IF_ERROR(started);
  for (auto [read, threads] : {std::pair(false, 1), {true, 1}, {false, 64}, {true, 64}}) {
    Rounds rounds;
    for (int round = 0; round < (settings.quick ? 1 : 5); ++round) {
      StatusOr<double> leader = MeasureCalls(&apps.front(), read, threads);
      StatusOr<double> follower = MeasureCalls(&apps.back(), read, threads);
      VLOG_RETURN_IF_ERROR(leader);
      VLOG_RETURN_IF_ERROR(follower);
      rounds.Add(*leader, *follower);
    }
    Row row;
    row.name = absl::StrCat(read ? "reads" : "proposals", " on the leader, ",
                            threads == 1 ? "1 thread, p50" : "64 threads");
    row.unit = threads == 1 ? "us" : "/s";
    row.reference_name = "follower";
    row.Take(rounds);
    Print(row);
  }
  // While a quorum is still up.
  for (Application& app : apps) app.replica.reset();
  return absl::OkStatus();
}

}  // namespace vlog::bench

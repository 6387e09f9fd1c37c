// What certificates and encryption cost: one cluster with them and one without, in turns on the
// same disk; and many clients that connect to one node at once.
#include <sys/resource.h>

#include <fstream>
#include <future>

#include "async/task_group.h"
#include "cluster/groups.h"
#include "cluster/sides.h"
#include "env/real/real_env.h"
#include "env/real/tls/tls_folder.h"
#include "admin/node_wire.h"

namespace vlog::bench {
namespace {

struct Case {
  Load load;
  double least_speed = 0;  // of a plain connection; 0: no aim
};
constexpr Case kCases[] = {{{100, 1}}, {{100, 1024}, 0.8}, {{1024, 1024}, 0.6}};
constexpr double kMostMicros = 30;  // more, for one append

constexpr size_t kCrowd = 1000;
constexpr size_t kStrangers = 100;
constexpr Duration kCrowdStays = std::chrono::seconds(3);
constexpr char kOperator[] = "operator/bench";

StatusOr<ClusterId> MakeCertificates(const std::string& path, std::optional<ClusterId> cluster) {
  StatusOr<env::CertificateFolder> folder = env::CertificateFolder::OpenOrMake(path, cluster);
  VLOG_RETURN_IF_ERROR(folder);
  for (const char* name : {"node/1", "node/2", "node/3", kOperator}) {
    Status made = folder->Provide(name).status();
    VLOG_RETURN_IF_ERROR(made);
  }
  return folder->cluster();
}

Row RowOf(const Case& what, const Results& results) {
  Row row;
  row.name = "cluster, certificates, " + what.load.Name();
  row.reference_name = "plain";
  if (what.least_speed > 0) {
    row.unit = "/s";
    row.Take(results.speed);
    row.aim = absl::StrFormat(">= %.1fx", what.least_speed);
    row.verdict = MetIf(row.ratio >= what.least_speed);
    AddNote(&row, absl::StrFormat("CPU %.1f us a record, plain %.1f", Median(results.cpu.ours),
                                  Median(results.cpu.reference)));
    return row;
  }
  row.name += ", p50";
  row.unit = "us";
  row.Take(results.p50);
  row.aim = absl::StrFormat("<= %.0f us more", kMostMicros);
  row.verdict = MetIf(row.ours - row.reference <= kMostMicros);
  return row;
}

// ---- the crowd ----

struct Crowd {
  SteadyTime began = SteadyNow();
  SteadyTime last_answer;
  size_t connected = 0;
  Status first_failure;    // of those that the node knows
  size_t turned_away = 0;  // of the others, by the node
  std::vector<std::shared_ptr<rpc::Channel>> connections;
};

// With all that a client does until it has its first answer.
Task<void> ConnectOne(env::Env* env, bool known, env::Address to, Crowd* crowd) {
  rpc::Identity identity;
  identity.instance = env->RandomId();
  rpc::ChannelOptions options;
  options.address = std::move(to);
  std::shared_ptr<rpc::Channel> channel = rpc::NewChannel(*env, identity, options, nullptr);
  crowd->connections.push_back(channel);
  Instant deadline = env->scheduler().Now() + 10 * kCrowdStays;
  StatusOr<rpc::Reply> answer;
  for (;;) {
    rpc::Call call(server::kMembersMethod, "", rpc::Payload(), deadline);
    answer = co_await channel->Run(std::move(call));
    bool told = answer.ok() || rpc::RefusalOf(answer.status()) != rpc::Refusal::kNone;
    if (told || env->scheduler().Now() >= deadline) break;
    (void)co_await env->scheduler().Sleep(std::chrono::milliseconds(100));
  }
  crowd->last_answer = SteadyNow();
  crowd->connected += answer.ok();
  crowd->turned_away += Message(answer.status()).find(kOperator) != std::string::npos;
  if (known) crowd->first_failure.Update(answer.status());
}

Task<Status> ConnectAll(env::Env* known, env::Env* strangers, env::Address to, Crowd* crowd) {
  async::TaskGroup connecting(known->scheduler());
  for (size_t i = 0; i < kCrowd; ++i) {
    bool strange = i % (kCrowd / kStrangers) == 0;
    connecting.Spawn(ConnectOne(strange ? strangers : known, !strange, to, crowd));
  }
  co_await connecting.Join();
  Status stayed = co_await known->scheduler().Sleep(kCrowdStays);
  crowd->connections.clear();
  co_return stayed;
}

StatusOr<Crowd> RunCrowd(const std::string& certificates, const std::string& others,
                         const env::Address& to) {
  boost::asio::io_context context(1);
  std::vector<std::unique_ptr<env::Env>> envs;
  for (const std::string& folder : {certificates, others}) {
    StatusOr<std::shared_ptr<env::Security>> security = client::SecurityOf({folder, ""});
    VLOG_RETURN_IF_ERROR(security);
    envs.push_back(env::NewRealEnv(context.get_executor(), folder, *std::move(security)));
  }
  Crowd crowd;
  Status ran = RunOn(context, ConnectAll(envs[0].get(), envs[1].get(), to, &crowd));
  VLOG_RETURN_IF_ERROR(ran);
  return crowd;
}

Task<Status> MeasureCrowd(OpenedCluster* cluster, std::string certificates, std::string others) {
  rlimit files{};
  if (::getrlimit(RLIMIT_NOFILE, &files) == 0) {
    files.rlim_cur = files.rlim_max;
    (void)::setrlimit(RLIMIT_NOFILE, &files);
  }
  StatusOr<NodeId> sequencer = cluster->Sequencer();
  VLOG_CO_RETURN_IF_ERROR(sequencer);
  env::Address to = cluster->nodes->addresses()[sequencer->value() - 1];
  SegmentIndex before = cluster->log->known_chain()->last().index;
  std::future<StatusOr<Crowd>> crowd =
      std::async(std::launch::async, RunCrowd, std::move(certificates), std::move(others), to);
  // Appends go on meanwhile.
  Load load{kFaultPayload, 1};
  StatusOr<Measured> ours = co_await RunOurs(cluster, load, 2 * kCrowdStays);
  VLOG_CO_RETURN_IF_ERROR(ours);
  StatusOr<Crowd> came = crowd.get();
  VLOG_CO_RETURN_IF_ERROR(came);
  auto chain = co_await cluster->log->ReadChain();
  VLOG_CO_RETURN_IF_ERROR(chain);
  Row row;
  row.name = "cluster, 1,000 clients connect to one node, fail-overs";
  row.ours = static_cast<double>((*chain)->last().index.value() - before.value());
  row.aim = "0";
  row.verdict = MetIf(row.ours == 0 && came->connected == kCrowd - kStrangers);
  row.note = absl::StrFormat(
      "%d of another authority refused; %d answered in %.1f s; longest gap %.0f ms",
      came->turned_away, came->connected, MillisBetween(came->began, came->last_answer) / 1000,
      ours->acks.longest_gap_millis);
  if (!came->first_failure.ok()) AddNote(&row, "FAILED: " + Message(came->first_failure));
  Print(row);
  co_return absl::OkStatus();
}

// ---- the group ----

Task<Status> MeasureBoth(OpenedCluster* plain, OpenedCluster* secured, bool quick) {
  Duration duration = std::chrono::milliseconds(quick ? 1000 : 3000);
  for (const Case& what : kCases) {
    Progress("with certificates and without, in turns: " + what.load.Name());
    Results results;
    for (int round = 0; round < (quick ? 5 : 11); ++round) {
      StatusOr<Measured> ours = co_await RunOurs(secured, what.load, duration);
      VLOG_CO_RETURN_IF_ERROR(ours);
      StatusOr<Measured> theirs = co_await RunOurs(plain, what.load, duration);
      VLOG_CO_RETURN_IF_ERROR(theirs);
      results.Add(*ours, *theirs);
    }
    Print(RowOf(what, results));
  }
  co_return absl::OkStatus();
}

Task<Status> Measure(OpenedCluster& plain, Settings settings) {
  StatusOr<std::unique_ptr<Scratch>> scratch = Scratch::Make(settings.directory);
  VLOG_CO_RETURN_IF_ERROR(scratch);
  OpenedCluster::Certificates certificates;
  certificates.folder = (*scratch)->Path("certificates");
  std::string others = (*scratch)->Path("others");
  StatusOr<ClusterId> cluster = MakeCertificates(certificates.folder, std::nullopt);
  VLOG_CO_RETURN_IF_ERROR(cluster);
  certificates.cluster = *cluster;
  StatusOr<ClusterId> other = MakeCertificates(others, *cluster);
  VLOG_CO_RETURN_IF_ERROR(other);
  // They believe the nodes, or they would never show what they have.
  std::ofstream(others + "/ca.crt", std::ios::app)
      << std::ifstream(certificates.folder + "/ca.crt").rdbuf();
  std::string crowds = certificates.folder;
  StatusOr<OpenedCluster> secured = co_await OpenCluster(
      plain.scheduler().executor(), (*scratch)->Path("nodes"), std::move(certificates));
  VLOG_CO_RETURN_IF_ERROR(secured);
  Status measured = co_await MeasureBoth(&plain, &*secured, settings.quick);
  if (measured.ok()) {
    Progress("1,000 clients connect to the sequencer's node");
    measured = co_await MeasureCrowd(&*secured, std::move(crowds), std::move(others));
  }
  Status closed = co_await secured->Close();
  VLOG_CO_RETURN_IF_ERROR(measured);
  co_return closed;
}

}  // namespace

Status RunClusterTls(const Settings& settings) { return MeasureCluster(settings, Measure); }

}  // namespace vlog::bench

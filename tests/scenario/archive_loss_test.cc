// The loss of a store or of a cluster, and the ways in which records come back:
//   1. Nodes evict only what the store returns at that moment.
//   2. A repair, a recall, a restore and a recovery keep the LSN of every record.
#include "backup/recover.h"
#include "scenario/archive_world.h"
#include "virtuallog/consumer_log.h"

namespace vlog::testing::archive_loss_test {
namespace {

using Catch::Contains;
using What = KeepRequest::What;

void AppendAndArchive(ArchiveWorld& world, int count) {
  world.Append(count);
  world.ArchiveNow();
  world.nodes.RunFor(seconds(3));
}

// Evicts [0, 8), and keeps later records on the nodes.
void EvictEight(ArchiveWorld& world) {
  world.TurnOn();
  AppendAndArchive(world, 4);
  AppendAndArchive(world, 4);
  REQUIRE(world.Kept().evicted == Lsn(8));
  world.TurnOn(virtuallog::kForever, /*local_for=*/hours(1));
}

void EraseNamed(Bucket& bucket, const std::string& part) {
  for (const std::string& name : bucket.Named(part)) bucket.objects.erase(name);
}

Contents WithLoss(Contents contents, uint64_t begin, uint64_t end) {
  for (uint64_t lsn = begin; lsn < end; ++lsn) contents[lsn] = "lost";
  return contents;
}

// The nodes alone have all records, also without any one of them.
void CheckHome(ArchiveWorld& world, uint64_t trim_point) {
  REQUIRE_FALSE(world.Kept().archive.has_value());
  world.bucket->objects.clear();
  world.nodes.RunFor(seconds(40));
  for (uint64_t node : {1, 2, 3}) {
    world.nodes.Crash(node);
    world.CheckReads(trim_point);
    world.nodes.Start(node);
    REQUIRE(world.nodes.AwaitJoined());
  }
}

TEST_CASE("Store loss: the nodes keep what the store lacks, and a repair uploads it again") {
  std::string loss = GENERATE("all", "rollback", "file", "empty", "bit", "commit");
  CAPTURE(loss);
  ArchiveWorld world(1);
  world.TurnOn(virtuallog::kForever, /*local_for=*/minutes(5));
  Bucket& bucket = *world.bucket;
  const std::map<std::string, Bytes> earlier = bucket.objects;
  AppendAndArchive(world, 8);
  if (loss == "all") bucket.objects.clear();
  if (loss == "rollback") bucket.objects = earlier;
  if (loss == "file") EraseNamed(bucket, "/data/");
  if (loss == "empty") bucket.objects.at(bucket.Named("/data/").at(0)) = Bytes();
  if (loss == "bit") FlipByte(&bucket.objects.at(bucket.Named("/data/").at(0)), 50);
  if (loss == "commit") bucket.objects.erase(bucket.Named(".json").at(0));
  if (loss != "bit") CHECK_FALSE(world.user.Run(world.log->ArchiveNow()).ok());
  world.MoveClocks(minutes(10));
  world.nodes.RunFor(minutes(1));
  CHECK(world.Kept().evicted == Lsn(0));
  CHECK_THAT(world.Kept().fault.error, Contains("vlog archive repair"));
  world.CheckReads(0);

  REQUIRE(Message(world.user.Run(world.Transfer(What::kRepair))).empty());
  AppendAndArchive(world, 0);
  CHECK(world.Kept().fault == virtuallog::KeeperFault());
  CHECK(world.Kept().evicted == Lsn(8));
  CHECK(world.Verify().empty());
  world.CheckStore(0);
}

TEST_CASE("Store loss: a repair keeps the evicted records, and gives none up unasked") {
  bool gone = GENERATE(false, true);
  ArchiveWorld world(2);
  EvictEight(world);
  AppendAndArchive(world, 4);
  EraseNamed(*world.bucket, gone ? "/" : "/_delta_log/");
  Status repaired = world.user.Run(world.Transfer(What::kRepair));
  CHECK(repaired.ok() == !gone);
  if (gone) {
    CHECK_THAT(Message(repaired), Contains("[0, 8)") && Contains("--accept-gaps"));
    REQUIRE(world.user.Run(world.Transfer(What::kRepair, /*force=*/true)).ok());
  }
  AppendAndArchive(world, 1);
  KeepRequest restore = world.FromTable();
  restore.force = gone;
  Contents expected = WithLoss(world.written, 0, gone ? 8 : 0);
  CHECK(world.Restore(restore).value() == expected);
  CHECK(world.user.Run(ContentsOf(world.log)).value() == expected);
}

TEST_CASE(
    "Store loss: the data files alone restore a log, also beside the files that they merged") {
  ArchiveWorld world(3);
  world.TurnOn();
  for (int round = 0; round < 8; ++round) AppendAndArchive(world, 3);
  KeepRequest restore = world.FromTable();
  world.bucket->objects.erase(world.bucket->Named(".json").back());
  CHECK(world.Restore(restore).value() == world.written);
  EraseNamed(*world.bucket, "/_");
  CHECK_THAT(Message(world.Restore(restore).status()), Contains("data files alone"));
  restore.force = true;
  for (What what : {What::kRestore, What::kRestoreReadOnly}) {
    restore.what = what;
    CHECK(world.Restore(restore).value() == world.written);
  }
}

TEST_CASE("Recall: evicted records come home, for each type and each state of the first segment") {
  std::string kind = GENERATE("sequencer", "raft", "paxos", "ledger", "isr", "striped");
  std::string first = GENERATE("open", "empty", "ended");
  CAPTURE(kind, first);
  ArchiveWorld world(4);
  world.Swap(kind);
  EvictEight(world);
  world.Trim(3);
  if (first == "open") world.Append(2);
  if (first == "empty") world.Swap(kind);
  if (first == "ended") REQUIRE(world.user.Run(world.log->SealLog("over")).ok());
  world.nodes.RunFor(seconds(3));
  REQUIRE(Message(world.user.Run(world.Transfer(What::kRecall))).empty());
  if (first != "ended") {
    world.Append(2);
    CHECK(world.log->known_chain()->last().made.kind == kind);
  }
  CheckHome(world, 3);
  CHECK(world.log->known_chain()->ended() == (first == "ended"));
}

TEST_CASE("Recall: a delayed request does not turn off a later archive") {
  ArchiveWorld world(4);
  world.TurnOn();
  KeepRequest late =
      RequestTo(GENERATE(What::kRecall, What::kArchiveOff), world.Kept().archive->table);
  late.force = true;
  REQUIRE(world.user.Run(world.log->AskKeeper(late)).ok());
  GENERATE(false, true) ? (void)EvictEight(world) : world.TurnOn();
  CHECK(absl::IsInvalidArgument(world.user.Run(world.log->AskKeeper(late)).status()));
  CHECK(world.Kept().archive.value().options.local_for != virtuallog::kForever);
  world.CheckReads(0);
}

TEST_CASE("Recall: writers go on, and it can be repeated after a crash at any moment") {
  for (uint64_t seed = 1; seed <= 60; ++seed) {
    CAPTURE(seed);
    ArchiveWorld world(seed);
    EvictEight(world);
    if (seed % 2 == 0) world.Swap("raft");
    Outcome<Status> recall = StartTask(*world.user.env, world.Transfer(What::kRecall));
    world.nodes.RunFor(milliseconds(seed));
    uint64_t victim = 1 + seed % 3;
    world.nodes.Crash(victim);
    world.Append(3);
    world.nodes.Start(victim);
    REQUIRE(world.nodes.RunUntil([&] { return recall->has_value(); }));
    world.CheckReads(0);
    (void)world.Retry([&] { return world.Transfer(What::kRecall); });
    world.Append(1);
    CheckHome(world, 0);
  }
}

TEST_CASE("Recall: a corrupt file leaves the archive on") {
  ArchiveWorld world(5);
  EvictEight(world);
  Bytes& file = world.bucket->objects.at(world.bucket->Named("/data/").at(1));
  const size_t payload = file.view().find("record");
  FlipByte(&file, payload);
  CHECK(absl::IsDataLoss(world.user.Run(world.Transfer(What::kRecall))));
  CHECK(world.Kept().archive.has_value());
  FlipByte(&file, payload);
  REQUIRE(world.user.Run(world.Transfer(What::kRecall)).ok());
  CheckHome(world, 0);
}

TEST_CASE("Restore: with read-only keys it fills the nodes, and goes on where it was stopped") {
  ArchiveWorld world(6);
  world.TurnOn();
  world.Append(40, 40'000);
  world.Trim(2);
  AppendAndArchive(world, 0);
  KeepRequest request = world.FromTable();
  request.log = "a";
  request.more.reads_notes = true;
  REQUIRE(world.user.Run(world.user.cluster->DeleteLog("a")).ok());
  world.bucket->read_only = true;
  const std::map<std::string, Bytes> before = world.bucket->objects;
  std::set<std::string> files;
  world.bucket->hook = [&files](const std::string&, const std::string& object) {
    if (object.ends_with(".parquet")) files.insert(object);
    return milliseconds(100);
  };
  virtuallog::KeepService* service = world.user.cluster->keep_service();
  for (KeepRequest step = request; files.size() < 25;) {
    KeepReply reply = world.user.Run(service->Serve(step)).value();
    step.from = reply.ranges.at(0).begin;
    step.until = reply.ranges.at(0).end;
  }
  for (uint64_t node : {1, 2, 3}) world.nodes.Crash(node);
  world.nodes.StartAll();
  world.nodes.RunFor(minutes(2));
  files.clear();
  (void)world.Retry([&] { return RunRestore(service, request); });
  CHECK(files.size() < 20);
  CHECK((world.bucket->objects == before));
  world.log = world.user.Run(world.user.cluster->OpenLog("a")).value();
  CheckHome(world, 2);
}

TEST_CASE("Restore: a restored cursor waits for a seek, whichever log gets its name") {
  // So many steps of the log's own restore precede the cursor's.
  const int steps = GENERATE(0, 1, 2);
  CAPTURE(steps);
  ArchiveWorld world(6);
  world.TurnOn();
  virtuallog::ConsumerState state;
  state.source_born = SegmentIndex(7);
  world.written[0] = EncodeState(state);
  REQUIRE(world.user.Run(world.appender->Append(world.written[0])).ok());
  AppendAndArchive(world, 5);
  virtuallog::KeepService* service = world.user.cluster->keep_service();
  KeepRequest source = world.FromTable();
  source.what = What::kRestoreReadOnly;
  source.log = "b";
  for (int step = 0; step < steps; ++step) {
    const KeepReply reply = world.user.Run(service->Serve(source)).value();
    REQUIRE_FALSE(reply.done);
    source.from = reply.ranges.at(0).begin;
    source.until = reply.ranges.at(0).end;
  }
  KeepRequest cursor = source;
  cursor.log = "b.consumer.mail";
  REQUIRE(Message(world.user.Run(RunRestore(service, cursor))).empty());
  world.nodes.RunFor(minutes(1));
  if (steps > 0) REQUIRE(Message(world.user.Run(RunRestore(service, source))).empty());
  virtuallog::SharedLog* log = world.user.Run(world.user.cluster->OpenOrCreateLog("b")).value();
  virtuallog::SharedLog* states = world.user.Run(world.user.cluster->OpenLog(cursor.log)).value();
  const virtuallog::LastState last = world.user.Run(virtuallog::ReadLastState(*states)).value();
  CHECK(last.at == Lsn(world.written.size()));
  CHECK(AwaitsSeek(last.state.value_or(state)));
  CHECK(world.user.Run(ContentsOf(log)).value() == (steps > 0 ? world.written : Contents()));
}

TEST_CASE("Restore: the copies of many logs spread evenly") {
  constexpr size_t kLogs = 300;
  ArchiveWorld world(6, SmallLimits(), 7);
  REQUIRE(world.user.Run(world.user.cluster->DeleteLog("a")).ok());
  const client::NewLog three{"sequencer", {}, loglets::Policy{"sequencer", 3}};
  REQUIRE(world.user.Run(world.user.cluster->CreateLog("a", three)).ok());
  world.Create();
  world.TurnOn();
  AppendAndArchive(world, 1);
  KeepRequest request = world.FromTable();
  request.what = What::kRestoreReadOnly;
  for (size_t i = 1; i < kLogs; ++i) {
    request.log = absl::StrCat("log", i);
    REQUIRE(world.user.Run(RunRestore(world.user.cluster->keep_service(), request)).ok());
  }
  std::map<NodeId, size_t> replicas;
  const client::ClusterView view = world.user.Run(client::Look(*world.user.cluster, {}));
  for (const client::LogView& log : view.logs) {
    for (NodeId node : client::NodesWithCopies(log.segments.front().needs)) ++replicas[node];
  }
  CHECK(replicas.size() == 7);
  for (const auto& [node, count] : replicas) CHECK(count <= 3 * kLogs * 3 / 2 / 7);
}

TEST_CASE("Restore: onto the nodes, a missing file is refused or becomes an exact gap") {
  uint64_t missing = GENERATE(0, 1, 2);
  CAPTURE(missing);
  ArchiveWorld world(7, archive::Limits());
  world.TurnOn();
  for (int round = 0; round < 3; ++round) AppendAndArchive(world, 4);
  world.bucket->objects.erase(world.bucket->Named("/data/").at(missing));
  KeepRequest request = world.FromTable();
  request.what = What::kRestoreReadOnly;
  request.log = "b";
  virtuallog::KeepService* service = world.user.cluster->keep_service();
  CHECK(absl::IsDataLoss(world.user.Run(RunRestore(service, request))));
  request.force = true;
  Contents expected = WithLoss(world.written, 4 * missing, 4 * missing + 4);
  CHECK(world.Restore(request).value() == expected);
  REQUIRE(Message(world.user.Run(RunRestore(service, request))).empty());
  virtuallog::SharedLog* log = world.user.Run(world.user.cluster->OpenLog("b")).value();
  CHECK(world.user.Run(ContentsOf(log)).value() == expected);
}

TEST_CASE("Recovery: one disk and the archive fill each other's gaps") {
  std::string kind = GENERATE("sequencer", "raft", "paxos", "ledger", "isr", "striped");
  std::string state = GENERATE("current", "stale disk", "no commits", "no store", "newer table");
  CAPTURE(kind, state);
  ArchiveWorld world(8);
  world.Swap(kind);
  EvictEight(world);
  world.Trim(2);
  world.nodes.RunFor(seconds(3));
  bool stale = state == "stale disk" || state == "newer table";
  if (stale) world.nodes.Crash(3);
  AppendAndArchive(world, 4);
  const uint64_t known = state == "newer table" ? world.written.size() : UINT64_MAX;
  if (state == "newer table") {
    REQUIRE(world.user.Run(world.Transfer(What::kRepair)).ok());
    AppendAndArchive(world, 1);
  }
  world.bucket->refused = {"n1", "n2", "n3"};
  if (!stale) world.Append(4);
  world.nodes.RunFor(seconds(3));
  for (uint64_t node : {1, 2, 3}) world.nodes.Crash(node);
  if (state == "no commits") EraseNamed(*world.bucket, "/_delta_log/");
  world.bucket->read_only = true;

  Person rescuer(world.nodes, "rescuer");
  env::SimEnv disk(world.nodes.world, world.nodes.image(3), "rescuer");
  std::shared_ptr<keep::Archiver> archiver;
  if (state != "no store") archiver = DriverOf(*world.bucket, SmallLimits())(*rescuer.env, nullptr);
  backup::Archives archives;
  if (archiver != nullptr) archives = {archiver.get(), {"cold"}};
  auto ignore = [](const auto&) {};
  StatusOr<bool> complete =
      rescuer.Run(backup::Recover(rescuer.env.get(), {&disk}, ignore, ignore, archives));
  CHECK(complete.value() == (archiver != nullptr && state != "newer table"));
  auto directory = rescuer.Run(embedded::Directory::OpenOn(rescuer.env, {})).value();
  virtuallog::SharedLog* log = rescuer.Run(directory->OpenLog("a", false)).value();
  CHECK(rescuer.Run(ContentsOf(log)).value() ==
        WithLoss(world.Written(2, known), 2, archiver ? 2 : 8));
  rescuer.env->Crash();
}

}  // namespace
}  // namespace vlog::testing::archive_loss_test

// Overload slows a log down and never stops it. All times are simulated.
#include <catch2/catch.hpp>
#include <list>

#include "base/backoff.h"
#include "scenario/loaded_world.h"

namespace vlog::testing::overload_test {
namespace {

using namespace lifecycle;  // NOLINT(google-build-using-namespace)
using namespace loaded;     // NOLINT(google-build-using-namespace)
using std::chrono::milliseconds;
using std::chrono::seconds;

TEST_CASE("Overload: ten times the load keeps the goodput, without resending or a failover") {
  const std::string kind = GENERATE(Kinds());
  const auto [hardware, capacity] = GENERATE(
      table<std::string, int>({{"links 2 MB/s\nbatches 64 KiB\nwrite 6 writers, 20000 B, ", 90},
                               {"disks 1 MB/s\nbatches 64 KiB\nwrite 6 writers, 20000 B, ", 50},
                               {"cpu 2ms\nbatches 1 KiB\nwrite 6 writers, 500 B, ", 400}}));
  const std::string rest =
      "/s\nwarmup 3s\n9s end\nexpect segments <= 1\nexpect resent <= 1 %\nexpect queued <= 8 "
      "MiB\nexpect no failed appends\n";
  const double peak =
      Passes(kind, absl::StrCat(hardware, capacity, rest)).figures.writes().all.rate();
  const double overloaded =
      Passes(kind, absl::StrCat(hardware, 10 * capacity, rest)).figures.writes().all.rate();
  CAPTURE(kind, hardware);
  CHECK(overloaded >= 0.8 * peak);
  CHECK(overloaded < 1.5 * capacity);
}

TEST_CASE(
    "Overload: a light writer passes a backlog, and its latency is normal once that has drained") {
  const std::string kind = GENERATE(Kinds());
  const bool links = GENERATE(true, false);
  CAPTURE(kind, links);
  OperatorWorld world(1, 3, OfKind(kind));
  if (links) world.nodes.fabric.SetBandwidth(12'000'000);
  if (!links) world.nodes.TuneDisks([](env::SimDiskImage& disk) { disk.SetBandwidth(6'000'000); });
  std::list<Writer> heavy;
  for (int i = 0; i < 16; ++i) heavy.emplace_back(world.nodes, absl::StrCat("heavy", i));
  for (Writer& each : heavy) {
    each.goes_on = false;
    each.Keep(20, 100'000);
  }
  auto drained = [&heavy] {
    return std::ranges::all_of(heavy, [](const Writer& each) { return each.open == 0; });
  };
  Duration longest(0);
  while (!drained()) longest = std::max(longest, TimeToAppend(world));
  // The backlog takes over five seconds. Each stripe has a queue of its own.
  CHECK(longest < (kind == "striped" ? seconds(4) : seconds(2)));
  for (const Writer& each : heavy) CHECK(each.acked == 2'000'000);
  CHECK(OnlyLog(world).open_segment()->index == SegmentIndex(0));
  world.nodes.RunFor(seconds(2));
  CHECK(TimeToAppend(world) < milliseconds(20));
}

TEST_CASE("Overload: appends, large reads, swaps and snapshots finish on slow links and disks") {
  const std::string kind = GENERATE(Kinds());
  const std::string swap = "8s swap to " + kind + ", led by 2\nexpect swaps >= 1\n";
  const std::string slow_disks =
      "9ms disk 1 slow by 1s\n9ms disk 2 slow by 1s\n9ms disk 3 slow by 1s\n";
  CHECK(Passes(kind, swap + "links 0.25 MB/s\nwrite 1 writer, 1048576 B, 1 outstanding\n45s "
                            "end\nexpect no failed appends")
            .acked >= 2);
  Passes(kind, swap + slow_disks +
                   "write 2 writers, 1048576 B, 0.1/s\nwarmup 1s\n130s end\nexpect no failed "
                   "appends\nexpect segments <= " +
                   (kind == "ledger" ? "3" : "2"));  // a writer claims a ledger
  for (const std::string& lines : {std::string("links 0.25 MB/s\n4s kill client 1 for 3s\n10s end"),
                                   slow_disks + "0s kill client 1 for 60s\n120s end"}) {
    CAPTURE(kind, lines);
    // With odd seeds the replicas have stores, and with others a restart may precede the snapshot.
    uint64_t loaded = 0;
    for (uint64_t seed = 2; seed <= 32 && loaded == 0; seed += 2)
      loaded = Passes(kind, "run replicas, 2 clients\n" + lines, seed).faults["image loaded"].fired;
    CHECK(loaded > 0);
  }
}

TEST_CASE("Overload: a node that has not seen a seal does not vouch for the segment's replicas") {
  OperatorWorld world(1);
  REQUIRE(world.user.Run(world.appender->Append("a")).ok());
  const SegmentIndex open = world.log->known_chain()->last().index;
  CHECK_FALSE(world.user.Run(world.log->AwaitCopies(open)));
  REQUIRE(world.user.Run(world.log->Reconfigure(virtuallog::ReconfigureRequest())).ok());
  CHECK(world.user.Run(world.log->AwaitCopies(open)));
}

TEST_CASE("Overload: a reader's own deadline holds, and its next call continues the transfer") {
  OperatorWorld world(1);
  REQUIRE(world.user.Run(world.appender->Append(std::string(1 << 20, 'x'))).ok());
  world.nodes.RunFor(seconds(1));
  world.nodes.fabric.SetBandwidth(250'000);
  std::unique_ptr<virtuallog::Reader> reader = world.log->NewReader(Lsn());
  const Instant began = world.nodes.world.now();
  CHECK(absl::IsUnavailable(world.user.Run(reader->Next(began + seconds(3))).status()));
  CHECK(world.nodes.world.now() == began + seconds(3));
  CHECK(world.user.Run(reader->Next(began + seconds(5))).ok());
}

Task<Status> ReadOverAndOver(virtuallog::SharedLog* log, int* reads) {
  for (;; ++*reads) {
    std::unique_ptr<virtuallog::Reader> reader = log->NewReader(Lsn());
    StatusOr<virtuallog::ReadItem> item = co_await reader->Next();
    VLOG_CO_RETURN_IF_ERROR(item);
  }
}

TEST_CASE("Overload: readers that catch up yield to appends, and do not fail") {
  OperatorWorld world(1);
  world.nodes.fabric.SetBandwidth(4'000'000);
  std::list<Writer> readers;
  for (int i = 0; i < 24; ++i) readers.emplace_back(world.nodes, absl::StrCat("reader", i));
  Writer writer(world.nodes, "writer");
  writer.Keep(20, 100'000);
  world.nodes.RunFor(seconds(15));  // for the failover that the overload may cost
  writer.acked = 0;
  world.nodes.RunFor(seconds(6));
  const uint64_t alone = writer.acked;
  int reads = 0;
  std::list<Outcome<Status>> ends;
  for (Writer& each : readers)
    ends.push_back(StartTask(*each.person.env, ReadOverAndOver(each.log, &reads)));
  world.nodes.RunFor(seconds(6));
  CHECK(writer.acked - alone > alone * 6 / 10);
  CHECK(reads > 0);
  for (const Outcome<Status>& each : ends) CHECK_FALSE(each->has_value());
}

TEST_CASE("Overload: a hung disk holds bounded memory, and the status names it with its lag") {
  const std::string kind = GENERATE(Kinds());
  const uint64_t hung = GENERATE(1, 3);
  CAPTURE(kind, hung);
  OperatorWorld world(1, 3, OfKind(kind));
  world.nodes.SetSetting("limits-in-flight", "16MiB");
  REQUIRE(world.nodes.Stop(3).ok());
  world.nodes.Start(3);
  world.nodes.RunFor(seconds(15));
  world.Append();
  world.nodes.image(hung).SetHung(true);
  const int records = hung == 3 ? 120 : 2;
  for (int i = 0; i < records; ++i)
    REQUIRE(world.user.Run(world.appender->Append(std::string(200'000, 'x'))).ok());
  CHECK(world.nodes.node(hung)->journal().QueuedBytes() < (8U << 20));
  client::ClusterView view = View(world);
  for (const client::CopyHealth& copy : client::HealthOf(view, view.logs[0]).copies) {
    if (copy.replica.node == NodeId(3) && hung == 3) CHECK(copy.lag >= 100);
  }
  world.nodes.RunFor(seconds(7));
  view = View(world);
  CHECK_THAT(client::ImpairmentOf(view, NodeId(hung)), Catch::Contains("finished no write"));
  CHECK(client::ImpairmentOf(view, NodeId(2)).empty());
  const client::LogHealth health = client::HealthOf(view, view.logs[0]);
  CHECK(health.leader != NodeId(hung));
  for (const loglets::NodeLife& sequencer : health.sequencers)
    CHECK(sequencer.node != NodeId(hung));
  CHECK(TimeToAppend(world) < seconds(1));
}

TEST_CASE("Overload: the status names a node that reaches none of its peers") {
  OperatorWorld world(1);
  for (const char* peer : {"n1", "n2"}) {
    world.nodes.fabric.Cut("n3", peer);
    world.nodes.fabric.Cut(peer, "n3");
  }
  world.nodes.RunFor(seconds(6));
  CHECK(client::ImpairmentOf(View(world), NodeId(3)) == "it cannot reach nodes 1, 2");
}

TEST_CASE("Overload: a look may skip a node that the others report as silent, and no other") {
  const auto [frozen, skips] =
      GENERATE(table<bool, bool>({{true, true}, {true, false}, {false, true}}));
  OperatorWorld world(1);
  if (frozen) {
    world.nodes.world.Pause(world.nodes.env(3).life(), Instant::Max());
  } else {
    world.nodes.fabric.Cut("n3", "n1");
  }
  world.nodes.RunFor(seconds(5));
  client::LookOptions options;
  options.skip_silent = skips;
  const Instant began = world.nodes.world.now();
  const client::ClusterView view = world.user.Run(client::Look(*world.user.cluster, options));
  CHECK(view.metastore.ok());
  CHECK(view.nodes.at(NodeId(3)).answer.ok() == !frozen);
  CHECK((world.nodes.world.now() - began < seconds(1)) == skips);
}

TEST_CASE("Overload: a leader that drops new connections is replaced within ten seconds") {
  const std::string kind = GENERATE(Kinds());
  Passes(kind,
         "write 1 writer, 20000 B, 2/s\n600ms firewall leader\n700ms kill client 1 for 10ms\n40s "
         "end\nexpect pause < 10s\nexpect segments <= 3");
}

TEST_CASE("Overload: one client's complaint moves nothing, and a majority is never impaired") {
  OperatorWorld world(1);
  Writer writer(world.nodes, "cut");
  const bool majority = GENERATE(false, true);
  for (const char* node : {"n1", "n2"}) {
    world.nodes.fabric.Cut("cut", node);
    if (majority) world.nodes.fabric.DropConnects(node, true);
  }
  writer.Keep(1, 10);
  world.nodes.RunFor(seconds(30));
  CHECK(writer.acked == 0);
  CHECK_FALSE(world.nodes.node(1)->status().load.impaired);
  if (!majority) CHECK(world.OpenNeeds().all_of[0].node == NodeId(1));
}

TEST_CASE("Overload: a killed or frozen leader is replaced as fast as ever") {
  const std::string kind = GENERATE(Kinds());
  Passes(kind, "1s kill leader\n2s end\nexpect pause < 40ms");
  Passes(kind, "1s pause leader\n2s end\nexpect pause < " +
                   std::string(kind == "isr" ? "470ms" : "370ms"));
}

TEST_CASE("Overload: a hung disk that every write needs is replaced") {
  const std::string kind = GENERATE("isr, least copies 2", "sequencer");
  Passes(kind + ", on 1 2, 2/2",
         "write 2 writers, 100 B, 50/s\n2s disk 2 hangs\n20s end\nexpect pause < 12s");
}

TEST_CASE("Overload: elections follow the load of the log's own voters") {
  const std::string kind = GENERATE("raft", "paxos");
  Passes(kind + ", on 1 2 3",
         "nodes 7\nwrite 2 writers, 100 B, 10/s\n2s disk 1 slow by 1s\n2s disk 2 slow by 1s\n2s "
         "disk 3 slow by 1s\n10s kill 1\n60s end\nexpect pause < 45s");
  Passes(kind,
         "nodes 5\nwrite 2 writers, 100 B, 50/s\n2s slow 5 by 900ms\n6s pause leader\n12s "
         "end\nexpect pause < 1s");
}

TEST_CASE("Overload: a failover on full links sends no backlog twice") {
  Passes("sequencer",
         "links 2 MB/s\nwrite 4 writers, 100000 B, 80 outstanding\nwarmup 1s\n8s pause leader\n30s "
         "end\nexpect resent <= 25 %");
}

TEST_CASE("Overload: a hung disk stays impaired beside slow ones") {
  Passes(GENERATE("isr", "raft"),
         "write 2 writers, 100 B, 10/s\n2s disk 2 slow by 200ms\n2s disk 3 slow by 200ms\n8s disk "
         "1 hangs\n90s end\nexpect no failed appends\nexpect segments <= 2");
}

TEST_CASE("Overload: competing creations finish on disks that have just become slow") {
  OperatorWorld world(1);
  std::list<Writer> clients;
  for (int i = 0; i < 6; ++i) clients.emplace_back(world.nodes, absl::StrCat("creator", i));
  for (uint64_t node = 1; node <= 3; ++node)
    world.nodes.image(node).SetLatency(seconds(1), seconds(1));
  std::list<Outcome<StatusOr<virtuallog::SharedLog*>>> made;
  for (Writer& each : clients)
    made.push_back(StartTask(*each.person.env,
                             each.person.cluster->CreateLog(absl::StrCat("new", made.size()))));
  for (int second = 0;
       second < 400 &&
       !std::ranges::all_of(made, [](const auto& each) { return each->has_value(); });
       ++second)
    world.nodes.RunFor(seconds(1));
  for (const auto& each : made)
    CHECK(each->value_or(absl::UnknownError("unfinished")).status() == absl::OkStatus());
}

TEST_CASE("Overload: a bound doubles once for overlapping expiries, and decays") {
  GrowingBound bound;
  const Instant start(seconds(100));
  bound.Expired(start, start + seconds(1));
  bound.Expired(start, start + seconds(2));
  CHECK(bound.Of(seconds(1), start + seconds(2)) == seconds(2));
  for (int i = 2; i < 10; ++i) bound.Expired(start + seconds(i), start + seconds(i + 1));
  CHECK(bound.Of(seconds(1), start + seconds(10)) == seconds(16));
  CHECK(bound.Of(seconds(1), start + seconds(40)) == seconds(4));
  CHECK(bound.Of(seconds(1), start + seconds(400)) == seconds(1));
}

}  // namespace

}  // namespace vlog::testing::overload_test

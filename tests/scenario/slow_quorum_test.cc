// Waits and windows follow the members that a log needs. All times are simulated.
#include "base/transit_window.h"
#include "loglets/electing/election_backoff.h"
#include "rpc/peers.h"
#include "scenario/loaded_world.h"
#include "server/load_watch.h"
#include "sim/runner/sim.h"

namespace vlog::testing::slow_quorum_test {
namespace {

using loaded::Passes;
using std::chrono::milliseconds;
using std::chrono::seconds;

TEST_CASE("Slow quorum: a member that is of no use to the leader does not shorten its wait") {
  const std::string kind = GENERATE("sequencer", "ledger", "striped", "raft", "paxos");
  const std::string fault = GENERATE("cut 1 | 3", "disk 3 wiped");
  Passes(kind, "write 2 writers, 100 B, 1/s\n2s " + fault +
                   "\n3s disk 2 slow by 1s\nwarmup 10s\n200s end\nexpect pause < 45s");
}

TEST_CASE("Slow quorum: a failover ends although each disk operation of a voter takes 2 s") {
  const std::string kind = GENERATE("sequencer", "ledger", "isr", "striped", "raft", "paxos");
  const std::string fault = GENERATE("cut 1 | 3", "disk 3 wiped");
  Passes(kind, "write 2 writers, 100 B, 1/s\n2s " + fault +
                   "\n3s disk 2 slow by 2s\n60s restart 1\nwarmup 10s\n500s end\n"
                   "expect pause < 240s");
}

TEST_CASE("Slow quorum: a dead node's last report does not shorten the wait for a living one") {
  const auto [placement, faults] = GENERATE(table<std::string, std::string>({
      {"on 1 2, 1/2", "20s disk 1 slow by 1s for 5s"},
      {"on 1 2 3, 1/3", "10s crash 3\n20s disk 1 slow by 1s for 5s"},
      {"on 1 2 3 4 5", "10s crash 3\n12s cut 4 | 5\n20s disk 4 slow by 1s for 10s"},
  }));
  Passes("sequencer, " + placement,
         "nodes 5\nwrite 1 writer, 100 B, 1/s\n2s disk 2 hangs\n10s crash 2\n" + faults +
             "\n120s end\nexpect pause < 40s");
}

TEST_CASE("Slow quorum: a leader gives up if the others have a quorum without the bad disk") {
  const std::string kind = GENERATE("sequencer", "raft", "paxos");
  const std::string faults =
      GENERATE("2s disk 2 slow by 2s\n20s cut 1 | 4 5", "2s cut 1 | 4 5\n20s disk 2 hangs");
  Passes(kind + ", on 1 2 3 4 5", "nodes 5\nwrite 2 writers, 100 B, 2/s\n" + faults +
                                      "\nwarmup 10s\n60s end\nexpect pause < 6s");
}

TEST_CASE("Slow quorum: a slow disk that starts a new file is not taken for a hung one") {
  Passes(GENERATE("sequencer", "striped"),
         "write 2 writers, 100 B, 5/s\n2s disk 1 full\n2s disk 2 slow by 2s\nwarmup 600s\n"
         "900s end\nexpect segments <= 4");
}

TEST_CASE("Slow quorum: an in-sync set does not try to grow onto a node that is starting") {
  Passes("isr",
         "write 1 writer, 100 B, 5/s\n2s kill 2 for 10s\n10s disk 1 full\n10s disk 2 slow by 1s\n"
         "150s end\nexpect segments <= 5");
}

TEST_CASE("Slow quorum: an owner keeps its ledger although a replica reaches no majority") {
  Passes("ledger, on 1 2 3",
         "nodes 5\ncertificates required\nwrite 1 writer, 100 B, 1.666/s\n0s refuse 2 > 3\n"
         "0s refuse 2 > 1\n0s cut 3 | 2\n0s crash 5\n0s disk 3 slow by 300ms\n60s end\n"
         "expect segments <= 2",
         GENERATE(1, 2, 3, 4, 5));
}

TEST_CASE("Slow quorum: an in-sync set replaces a full member with a distant node") {
  const std::string delay = GENERATE("40ms", "190ms");
  Passes("isr", "write 1 writer, 100 B, 5/s\n10s disk 1 full\n10s slow 2 by " + delay +
                    "\n150s end\nexpect segments <= 6");
}

TEST_CASE("Slow quorum: a node that keeps restarting waits longer to rejoin a trimmed set") {
  const RunReport report =
      Passes("isr", "write 1 writer, 100 B, 2/s\nevery 45s kill 2 for 2s\nevery 1s trim\n600s end");
  CHECK(report.figures.totals.failovers >= 2);
  CHECK(report.figures.totals.failovers <= 6);  // for 13 restarts
}

TEST_CASE("Slow quorum: a writer does not claim a ledger") {
  Passes("ledger",
         "write 1 writer, 100 B, 5/s\n0s disk 2 slow by 300ms\n0s disk 3 slow by 300ms\n"
         "warmup 10s\n100s end\nexpect segments <= 1");
}

TEST_CASE("Slow quorum: the lasting seeds that found a fault", "[.][lasting-seeds]") {
  const auto [name, seed] = GENERATE(table<std::string, uint64_t>({
      {"lasting", 67},             // tail checks gave up before the only quorum answered
      {"lasting", 103},            // proposers of the metastore preempted each other forever
      {"lasting", 166},            // a segment was sealed for the repair of a full disk
      {"lasting", 156},            // a writer waited for a node although the chain had moved on
      {"lasting", 264},            // pre-votes ended before a distant voter had answered
      {"lasting", 320},            // a voter that was still starting shortened the clients' pauses
      {"lasting", 36},             // a slow node made the log seal a segment every 30 s
      {"lasting-three", 332},      // a writer claimed a ledger, which stalled it for a minute
      {"lasting", 2700124},        // so did one that had announced its start, but did not serve yet
      {"lasting", 2700054},        // such a voter shortened the pauses of a node
      {"lasting", 2700187},        // the node in charge could not call an incomplete replica
      {"lasting-three", 2700099},  // idle sequencers kept calling a node that could not start
      {"lasting-three", 2700043},  // a client counted a member that was cut off from the others
      {"lasting", 2700008},        // a writer waited for a cut-off node to confirm a repair
      {"lasting", 2800064},        // the quorum needed either a slow disk or a distant node
      {"lasting", 2800098},        // a witness vouched for a replica whose disk hung
      {"lasting", 2800102},        // or for one that reached a majority only with such a disk
      {"lasting-three", 3123699679},  // the draw took the only copy of an unrepaired segment
      {"lasting-three", 31240008},  // a seal copied a whole backlog to the member that it replaced
      {"lasting-three", 31239981},  // failovers kept choosing the impaired leader again
      {"lasting-three", 31239997},  // a slow copy to a faulty node counted as unrest
      {"lasting", 41320114},        // an in-sync set grew again and again onto a starting node
      {"lasting-three", 41320114},  // the same on three nodes
  }));
  CAPTURE(name, seed);
  const RunReport report =
      RunExperiment(scenario::ParseScenario(FindSimScenario(name)->text, name).value(), seed, {});
  INFO(report.rule << ": " << report.why);
  CHECK(report.ok());
}

// Node 1 of three, of which the other two send it these reports.
struct Hearer {
  Hearer(const rpc::NodeLoad& second, const rpc::NodeLoad& third) {
    peers.SetVoters({NodeId(1), NodeId(2), NodeId(3)});
    for (const auto& [node, disk] : replicas) {
      peers.SetAddress(node, env::Address::Parse("127.0.0.1:7400").value());
      if (node == NodeId(1)) continue;
      const Instant now = env.scheduler().Now() + milliseconds(1);
      const rpc::NodeLoad& load = node == NodeId(2) ? second : third;
      peers.health().detector().Heard(node, now);
      peers.health().detector().Reported(node, Incarnation(), 1, load, now);
    }
  }

  env::SimWorld world{1};
  env::SimDiskImage image{world};
  env::SimEnv env{world, image, "node"};
  rpc::Peers peers{env, {.node = NodeId(1)}, nullptr, {}};
  std::vector<Replica> replicas{
      {NodeId(1), DiskId()}, {NodeId(2), DiskId()}, {NodeId(3), DiskId()}};
};

TEST_CASE("Slow quorum: waits do not count a member that is cut off from the others") {
  const bool cut_off = GENERATE(false, true);
  rpc::NodeLoad third;
  if (cut_off) third.unheard = {NodeId(1), NodeId(2)};
  const Hearer one({.disk = seconds(2)}, third);
  CHECK((one.peers.round_trip(one.replicas, 2).load() > seconds(1)) == cut_off);
}

TEST_CASE("Slow quorum: a slow replica is waited for, but a hung one is not") {
  const bool hung = GENERATE(false, true);
  const Hearer one({}, {.disk = seconds(9), .hung = seconds(hung ? 9 : 0)});
  CHECK((one.peers.round_trip(one.replicas, 3).load() > seconds(1)) == !hung);
}

TEST_CASE("Slow quorum: a voter whose disk hangs completes no majority of a cut-off node") {
  const bool hung = GENERATE(false, true);
  Hearer one({}, {.disk = seconds(9), .hung = seconds(hung ? 9 : 0)});
  const std::vector<NodeId> voters{NodeId(1), NodeId(2), NodeId(3), NodeId(4), NodeId(5)};
  one.peers.SetVoters(voters);
  CHECK(server::UnheardToReport(one.peers, voters) ==
        std::vector(voters.begin() + (hung ? 2 : 3), voters.end()));
}

TEST_CASE("Slow quorum: a voter that is starting or abstains does not shorten a swap's waits") {
  env::SimWorld world(1);
  env::SimDiskImage image(world);
  env::SimEnv env(world, image, "client");
  rpc::Peers peers(env, {}, nullptr, {});
  const std::vector<NodeId> voters{NodeId(1), NodeId(2), NodeId(3)};
  const Replica third{NodeId(3), DiskId(3)};
  const std::string state = GENERATE("votes", "is starting", "abstains", "votes again");
  CAPTURE(state);
  peers.SetVoters(voters);
  for (const NodeId node : voters) {
    peers.SetAddress(node, env::Address::Parse("127.0.0.1:7400").value());
    rpc::NodeLoad load;
    if (node == NodeId(2)) load.disk = seconds(2);
    load.starting = node == third.node && state == "is starting";
    const Instant now = env.scheduler().Now() + milliseconds(1);
    peers.health().detector().Heard(node, now);
    peers.health().detector().Reported(node, Incarnation(), 1, load, now);
  }
  if (state == "abstains" || state == "votes again") peers.NoteVoter(third, /*abstains=*/true);
  if (state == "votes again")
    peers.NoteVoter({third.node, DiskId(4)});
  else
    peers.NoteVoter(third);
  CHECK((peers.round_trip().Needed().load() > seconds(1)) == !state.starts_with("votes"));
}

TEST_CASE("Slow quorum: an election backs off up to 20 s, and no longer after a success") {
  loglets::electing::ElectionBackoff backoff;
  CHECK(backoff.Of(milliseconds(300)) == milliseconds(300));
  backoff.TooLate();
  CHECK(backoff.Of(milliseconds(300)) == milliseconds(600));
  for (int late = 0; late < 100; ++late) backoff.TooLate();
  CHECK(backoff.Of(milliseconds(300)) == seconds(20));
  CHECK(backoff.Of(seconds(30)) == seconds(30));
  backoff.Reset();
  CHECK(backoff.Of(milliseconds(300)) == milliseconds(300));
}

TEST_CASE("Transit window: it holds what arrives in 400 ms, two round trips and a write") {
  const auto [round_trip, write] = GENERATE(table<int, int>({{0, 0}, {100, 0}, {20, 1000}}));
  TransitWindow window;
  CHECK(window.HasRoom(1, 1 << 20));
  CHECK_FALSE(window.HasRoom(2, 2));
  Instant now;
  for (int step = 0; step < 2000; ++step) {  // 1 MB/s
    now = now + milliseconds(10);
    window.Arrived(10'000, milliseconds(round_trip), milliseconds(write), now);
  }
  const size_t expected = 1000 * static_cast<size_t>(400 + 2 * round_trip + write);
  CHECK(window.HasRoom(3, expected * 95 / 100));
  CHECK_FALSE(window.HasRoom(3, expected * 105 / 100));
}

}  // namespace
}  // namespace vlog::testing::slow_quorum_test

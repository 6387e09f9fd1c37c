// Old logs: a chain that fills its register, and positions beyond 2^32.
#include "backup/backup.h"
#include "client/rehome.h"
#include "scenario/archive_world.h"
#include "scenario/lifecycle.h"

namespace vlog::testing::long_chain_test {
namespace {

using Catch::Contains;
using virtuallog::Chain;

constexpr size_t kLimit = 2'000'000;

// One long text in the first segment stands for thousands of segments.
void PadChain(ArchiveWorld& world, size_t bytes) {
  const auto stored = world.user.Run(world.user.cluster->metastore().Read("a")).value();
  const Chain chain = Chain::Decode(stored.value).value();
  const virtuallog::Segment& first = chain.segments().front();
  const auto padded = [&](size_t text) {
    const virtuallog::Rehoming rehoming{std::string(text, 'x'), "a test", world.Now()};
    return chain
        .Modify(first.index, first.made.params, first.made.params, 0, rehoming, ProposalId(bytes))
        .value()
        .Encode();
  };
  const std::string value = padded(bytes - padded(0).size());
  REQUIRE(world.user.Run(world.user.cluster->metastore().Write("a", value, stored.version)).ok());
}

void WriteSegments(ArchiveWorld& world, int count) {
  for (int i = 0; i < count; ++i) {
    world.Append(2);
    world.Swap("");
  }
  world.Append(2);
}

TEST_CASE("Long chain: the status warns at half the limit and fails at seven eighths") {
  ArchiveWorld world(1);
  WriteSegments(world, 1);
  if (GENERATE(false, true)) {
    world.nodes.fabric.SetCertificate("operator",
                                      NodeWorld::CertificateOf(env::PeerKind::kOperator, "o"));
    for (const uint64_t node : {1, 2, 3})
      world.nodes.fabric.SetCertificate(
          NodeWorld::Host(node),
          NodeWorld::CertificateOf(env::PeerKind::kNode, std::to_string(node)));
  }
  Person person(world.nodes, "operator");
  person.Connect(1);
  client::LookOptions options;
  options.survey = true;
  for (const size_t percent : {49, 50, 87, 88}) {
    PadChain(world, kLimit * percent / 100);
    const client::ClusterView view = person.Run(client::Look(*person.cluster, options));
    CHECK(view.logs.at(0).room.Text().empty() == (percent < 50));
    CHECK(client::IsReplicated(view) == (percent < 88));
  }
}

TEST_CASE("Long chain: moves omit their texts in the reserve, and leave half of it to failovers") {
  ArchiveWorld world(2);
  WriteSegments(world, 2);
  lifecycle::Add(world.nodes, 4, 1);
  REQUIRE(lifecycle::Operate(world.nodes, 1, client::Drain, 3).ok());
  PadChain(world, kLimit * 90 / 100);
  REQUIRE(world.user.Run(world.log->Rehome({SegmentIndex(1), "a test"})).ok());
  const auto moved = world.log->known_chain()->Find(SegmentIndex(1))->rehomed;
  CHECK((moved && moved->reason.empty() && moved->who.empty()));
  PadChain(world, kLimit * 94 / 100);
  CHECK_THAT(Message(world.user.Run(world.log->Rehome({SegmentIndex(2), "a test"})).status()),
             Contains("reserved for failovers"));
}

TEST_CASE("Long chain: at the limit all records can be read, backed up and evicted") {
  ArchiveWorld world(3);
  WriteSegments(world, 2);
  PadChain(world, kLimit - 1000);
  for (int restart = 0; restart < 12; ++restart) {
    for (const uint64_t node : {1, 2, 3}) world.nodes.Crash(node);
    world.nodes.StartAll();
    REQUIRE(world.nodes.AwaitJoined());
    CHECK_THAT(Message(world.user.Run(world.appender->Append("late")).status()),
               Contains("takes no more appends"));
    world.CheckReads(0);
  }
  Person saver(world.nodes, "operator");
  saver.Connect(1);
  Lsn saved;
  const auto note = [&saved](const backup::SavedLog& log) { saved = log.records.end; };
  CHECK(saver.Run(backup::BackUpCluster(saver.env.get(), saver.cluster.get(), "", note)).ok());
  CHECK(saved == Lsn(6));
  world.TurnOn();
  world.nodes.RunFor(seconds(10));
  world.Append(1);
  CHECK(world.log->known_chain()->segments().size() == 1);
  world.CheckReads(0);
}

TEST_CASE("Long chain: one that an earlier release has filled gives up texts for a failover") {
  ArchiveWorld world(4);
  WriteSegments(world, 1);
  PadChain(world, kLimit);
  for (const uint64_t node : {1, 2, 3}) world.nodes.Crash(node);
  world.nodes.StartAll();
  REQUIRE(world.nodes.AwaitJoined());
  world.nodes.RunFor(seconds(5));
  world.CheckReads(0);
  CHECK(world.log->known_chain()->segments().size() == 3);
}

TEST_CASE(
    "Long chain: offsets and LSNs beyond 2^32 survive swaps, moves, restarts and an archive") {
  constexpr uint64_t kFirst = (uint64_t{1} << 32) - 2;
  ArchiveWorld world(5);
  client::Cluster& cluster = *world.user.cluster;
  loglets::LogletKind* kind = cluster.factory().Find("sequencer").value();
  const std::string params = world.user.Run(kind->ProposeParams({})).value();
  const auto filler = kind->NewFiller({"old", SegmentIndex(), ProposalId(1)}, params);
  REQUIRE(world.user.Run(filler->Begin()).ok());
  Contents written;
  for (uint64_t lsn = kFirst; lsn < kFirst + 5; ++lsn) {
    BatchBuilder batch(WriterId{}, SeqNo(lsn));
    batch.Add(written[lsn] = std::to_string(lsn));
    const loglets::StoredBatch stored{Offset(lsn), std::move(batch).Finish()};
    REQUIRE(world.user.Run(filler->Write({stored})).ok());
  }
  REQUIRE(world.user.Run(filler->Finish(Offset(kFirst + 5))).ok());
  const Chain chain = Chain::Begin({ProposalId(1), "sequencer", params, "", ""}, world.Now())
                          .Extend(SegmentIndex(), Lsn(kFirst + 5),
                                  {ProposalId(2), "sequencer", params, "", ""}, world.Now())
                          .value();
  REQUIRE(world.user.Run(cluster.metastore().Write("old", chain.Encode(), Version())).ok());
  world.log = world.user.Run(cluster.OpenLog("old")).value();
  world.retired.push_back(std::exchange(world.appender, world.log->NewAppender()));
  REQUIRE(world.user.Run(world.log->ForceTrim(Lsn(kFirst))).value() == Lsn(kFirst));
  for (const char* next : {"raft", "paxos", "ledger", "isr", "striped", "sequencer"}) {
    REQUIRE(world.user.Run(world.log->Reconfigure(next, "a test")).ok());
    const uint64_t lsn = kFirst + written.size();
    CHECK(world.user.Run(world.appender->Append(written[lsn] = next)).value() == Lsn(lsn));
  }
  world.written = written;
  for (const uint64_t node : {1, 2, 3}) {
    world.nodes.Crash(node);
    lifecycle::StartEmpty(world.nodes, node, node % 3 + 1);
    REQUIRE(lifecycle::Operate(world.nodes, node, client::ReplaceDisk, node).ok());
    world.nodes.RunFor(seconds(2));
    REQUIRE(world.user.Run(client::Rehome(cluster, {}, Ignore)).value().stayed == 0);
  }
  for (const uint64_t node : {1, 2, 3}) world.nodes.Crash(node);
  world.nodes.StartAll();
  world.CheckReads(kFirst);
  CHECK(world.Trim(kFirst + 3) == Lsn(kFirst + 3));
  world.TurnOn();
  world.ArchiveNow();
  world.nodes.RunFor(seconds(5));
  world.CheckReads(kFirst + 3);
  world.CheckStore(kFirst + 3);
}

}  // namespace
}  // namespace vlog::testing::long_chain_test

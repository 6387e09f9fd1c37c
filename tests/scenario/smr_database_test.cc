// Replicas of a large state on a disk: failing stores, failing and slow snapshots, and downloads.
#include "scenario/database_world.h"

namespace vlog::testing::smr_database_test {
namespace {

TEST_CASE("Databases: each method fails in each phase, by an error and by an exception") {
  const auto row = GENERATE(table<std::string, std::vector<std::string>>(
      {{"opening", {"Open", "Commit", "Persist", "Load", "wakes"}},
       {"applying", {"Open", "Commit"}},
       {"saving", {"Open", "Commit", "Persist", "Freeze", "FreezeDigest", "Next"}},
       {"comparing", {"Open", "Commit", "Persist", "FreezeDigest", "Next"}},
       {"catching up", {"Open", "Commit", "Persist", "Load", "wakes"}},
       {"rebuilding", {"Open", "Commit", "Persist", "Load"}}}));
  const std::string phase = std::get<0>(row);
  const std::string method = GENERATE_COPY(from_range(std::get<1>(row)));
  const bool throws = GENERATE(false, true);
  if (!throws && (method.starts_with("Freeze") || method == "wakes"))
    return;  // they have no status
  const int spared = method == "Commit" || method == "Persist" ? GENERATE(0, 1) : 0;
  CAPTURE(phase, method, throws, spared);
  World world;
  world.model.comparison = Comparison::kDigest;
  Service& healthy = world.Start();
  Service& failing = phase == "opening" ? world.Add() : world.Start();
  if (phase == "rebuilding") ++failing.db.applied;
  REQUIRE(healthy.Propose().ok());
  CHECK(healthy.person.Run(healthy.replica->MakeImage()).ok() == (phase != "rebuilding"));
  world.nodes.RunFor(seconds(2));
  failing.db.fails = method;
  failing.db.throws = throws;
  failing.db.spared = spared;
  if (phase == "catching up") world.nodes.fabric.Isolate({failing.host});
  if (phase == "catching up") world.nodes.RunFor(minutes(1));
  if (phase == "catching up") healthy.Snapshot();
  if (phase == "rebuilding")
    REQUIRE(
        healthy.person.Run(smr::Resolve(*healthy.log, smr::ReplicaId(healthy.replica->status().id)))
            .ok());
  for (int round = 0; round < 2; ++round) {
    if (phase == "saving") StartTask(*failing.person.env, failing.replica->MakeImage());
    if (phase == "comparing" || phase == "catching up") healthy.Snapshot();
    world.nodes.RunFor(seconds(2));
    REQUIRE(healthy.Propose().ok());
  }
  world.nodes.fabric.HealAll();
  if (phase == "opening") failing.warnings = Message(failing.Start());
  world.nodes.RunFor(minutes(1));
  CHECK_THAT(failing.warnings, Catch::Contains("injected"));
  CHECK(failing.db.failures <= 8);

  failing.db.fails.clear();
  if (phase == "opening") REQUIRE(failing.Start() == absl::OkStatus());
  world.nodes.RunFor(seconds(65));
  CHECK(failing.Count() == 3);
  failing.Snapshot();
  CHECK_FALSE(healthy.replica->status().differs);
}

TEST_CASE("Databases: a store that is deleted or exchanged while it fails is not trusted") {
  World world;
  Service& other = world.Add();
  other.log = other.person.Run(other.person.cluster->OpenOrCreateLog("other")).value();
  REQUIRE(other.Start().ok());
  world.model.persisted.count = 100;  // imported
  Service& service = world.Start();
  service.Snapshot();
  service.db.fails = "Commit";
  service.replica->Propose("c", [](const auto&) {});
  world.nodes.RunFor(milliseconds(500));
  service.db.fails.clear();
  service.db.persisted = other.db.committed;
  world.nodes.RunFor(seconds(5));
  CHECK_THAT(Message(service.replica->status().stopped), Catch::Contains("another log"));
  service.db.persisted = {};
  world.nodes.RunFor(seconds(10));
  CHECK(service.Count() == 101);
}

TEST_CASE("Databases: time makes a snapshot due only on request, or without a durable store") {
  World world;
  world.model.durable = GENERATE(false, true);
  world.model.commit_time = milliseconds(500);
  const bool requested = GENERATE(false, true);
  if (requested) world.options.image_every_time = seconds(11);
  Service& service = world.Start();
  for (int i = 0; i < 30; ++i) REQUIRE(service.Propose().ok());
  CHECK(service.db.calls["Freeze"] == (requested || !world.model.durable ? 1 : 0));
}

TEST_CASE("Databases: snapshots that fail do not pile up, even across restarts") {
  World world(4);
  world.model.fails = "Next";
  world.options.image_every_bytes = 1000;
  const bool restarts = GENERATE(false, true);
  Service& service = world.Start();
  REQUIRE(service.Propose(2000).ok());
  for (int minute = 0; minute < 5; ++minute) {
    world.nodes.RunFor(minutes(1));
    if (restarts) service.Stop();
    if (restarts) REQUIRE(service.Start().ok());
  }
  CHECK(service.Tail() < (restarts ? 140 : 70));
  service.db.fails.clear();
  world.nodes.RunFor(seconds(70));
  CHECK(service.replica->status().image.has_value());
}

TEST_CASE("Databases: a slow claimant does not stop a healthy replica") {
  World world(8);
  world.model.comparison = GENERATE(Comparison::kBytes, Comparison::kDigest, Comparison::kNothing);
  world.options.image_every_bytes = 8 * kMegabyte;
  Service& healthy = world.Start();
  Service& slow = world.Start();
  slow.db.piece_time = seconds(15);
  StartTask(*slow.person.env, slow.replica->MakeImage());
  for (int i = 0; i < 75; ++i) {
    world.nodes.RunFor(milliseconds(300));
    REQUIRE(healthy.Propose(kMegabyte) == absl::OkStatus());
  }
}

TEST_CASE("Databases: a snapshot is downloaded once, and its chunks are not committed") {
  World world(30);
  const int later = GENERATE(0, 3000);
  const int missed = GENERATE(1, 2, 3);
  CAPTURE(later, missed);
  Service& stays = world.Start();
  Service& away = world.Start();
  REQUIRE(away.Propose().ok());
  away.Stop();
  away.db.persisted = away.db.committed;
  for (int i = 1; i < missed; ++i) stays.Snapshot();
  CHECK(stays.db.calls["Commit"] < 20);
  for (auto made = StartTask(*stays.person.env, stays.replica->MakeImage()); !made->has_value();) {
    world.nodes.RunFor(milliseconds(20));
    if (later > 0) REQUIRE(stays.Propose().ok());
  }
  for (int i = 0; i < later; ++i)
    stays.replica->Propose(std::string(2000, 'c'), [](const auto&) {});
  REQUIRE(stays.Propose().ok());
  const uint64_t count = stays.Count();
  const double most = 1.3 * 30 + later * 0.002;
  away.Received();
  REQUIRE(away.Start().ok());
  CHECK(away.Count() == count);
  CHECK(away.Received() < most);
  CHECK(away.db.calls["Load"] == (missed > 1 ? 1 : 0));
  Service& fresh = world.Start();
  CHECK(fresh.Count() == count);
  CHECK(fresh.Received() < most);
  CHECK(fresh.Inspect().status.image == stays.replica->status().image);
  CHECK(fresh.Received() < most);
  fresh.Snapshot();
}

TEST_CASE("Databases: a replica catches up over more commands than it keeps in memory") {
  World world(2);
  Service& first = world.Start();
  first.Snapshot();
  for (int i = 0; i < 80; ++i) REQUIRE(first.Propose(kMegabyte).ok());
  CHECK(world.Start().Count() == 80);
  CHECK(world.services.back().Received() < 110);
}

TEST_CASE("Databases: the status reads any amount of commands once") {
  World world(2);
  Service& first = world.Start();
  if (GENERATE(false, true)) first.Snapshot();
  for (int i = 0; i < 30; ++i) REQUIRE(first.Propose(3 * kMegabyte).ok());
  REQUIRE(first.Propose().ok());
  first.Received();
  const smr::ReplicaStatus status = first.Inspect().status;
  CHECK(first.Received() < 96);
  CHECK(status.commands_to_replay == first.replica->status().commands_to_replay);
  CHECK(status.time == first.replica->status().time);
}

TEST_CASE("Databases: a search does not miss a repair between the chunks") {
  World world(12);
  Service& first = world.Start();
  world.Start();
  REQUIRE(first.Propose().ok());
  first.Snapshot();
  const Lsn approved = first.replica->status().image.value();
  const uint64_t before = first.Tail();
  StartTask(*first.person.env, first.replica->MakeImage());
  while (first.Tail() < before + 20) world.nodes.RunFor(milliseconds(1));
  const auto appender = first.log->NewAppender();
  if (GENERATE(false, true)) {
    REQUIRE(first.person.Run(smr::Skip(*first.log, Lsn(1))).ok());
  } else {
    // A chunk out of order cancels the claim, although the other replica agrees with its end.
    const auto seen = first.person.Run(smr::SurveyAll(*first.log, Lsn(before), Lsn(before + 20)));
    const std::string chunk = smr::EncodeChunk({seen->claims.undecided().value(), 0, "x"});
    const std::string record = smr::EncodeRecord(smr::RecordKind::kChunk, WallTime(), chunk);
    REQUIRE(first.person.Run(appender->Append(record)).ok());
  }
  first.db.fails = "Freeze";
  first.db.throws = true;
  world.nodes.RunFor(seconds(5));
  smr::ImageSearch search(*first.log, Lsn(), Lsn(), false);
  REQUIRE(first.person.Run(search.Find(Lsn(first.Tail()))).ok());
  CHECK(search.survey().claims.newest()->at == approved);
}

TEST_CASE("Databases: files are compared by a digest, or not at all") {
  World world(1);
  const Comparison writer = GENERATE(Comparison::kBytes, Comparison::kDigest, Comparison::kNothing);
  const Comparison other = GENERATE(Comparison::kBytes, Comparison::kDigest, Comparison::kNothing);
  CAPTURE(writer, other);
  world.model.comparison = writer;
  Service& first = world.Start();
  world.model.comparison = other;
  Service& second = world.Start();
  REQUIRE(first.Propose().ok());
  first.Snapshot();
  CHECK(second.db.calls["Freeze"] == (other == Comparison::kBytes ? 1 : 0));
  CHECK(first.Inspect().compared == (writer != Comparison::kNothing));
  ++second.db.applied;
  const bool compares = writer == other && writer != Comparison::kNothing;
  CHECK(first.person.Run(first.replica->MakeImage()).ok() == !compares);
  CHECK(first.Inspect().status.differs == compares);
  CHECK(world.Start().Count() == 1);
}

TEST_CASE("Databases: a lack of room is reported, and one snapshot is kept on request") {
  World world(10);
  world.options.keep_one_image = GENERATE(false, true);
  Service& service = world.Start();
  service.Snapshot();
  world.nodes.RunFor(seconds(15));
  CHECK((service.person.Run(service.log->TrimPoint()).value() == service.replica->status().image) ==
        world.options.keep_one_image);
  CHECK(service.Inspect().status.room_error.ok());
  world.nodes.image(2).SetCapacity(world.nodes.image(2).used() + 5 * kMegabyte);
  world.nodes.RunFor(seconds(15));
  CHECK_THAT(service.warnings, Catch::Contains("node 2 has no room"));
  CHECK(absl::IsResourceExhausted(service.Inspect().status.room_error));
}

}  // namespace
}  // namespace vlog::testing::smr_database_test

// Snapshots and loads across restarts, and the operator's request for a snapshot.
#include "scenario/database_world.h"
#include "smr/chunk_cache.h"

namespace vlog::testing::smr_database_test {
namespace {

// Its snapshot holds its rows and its files, and it unpacks them in place, durably.
struct InPlace final : Database {
  static constexpr int kFiles = 4;
  static constexpr int kRowsFile = 1;
  struct Disk {
    State state;
    int files = kFiles;
  };
  struct Bytes final : smr::Image {
    StatusOr<std::string> Next() override { return std::exchange(bytes, ""); }
    std::string bytes;
  };

  InPlace() { comparison = Comparison::kNothing; }
  std::unique_ptr<smr::Image> Freeze() override {
    auto image = std::make_unique<Bytes>();
    PutFixed(&image->bytes, committed.count);
    for (const auto& [name, row] : committed.rows) {
      PutString(&image->bytes, name);
      PutString(&image->bytes, row);
    }
    return image;
  }
  Status Load(smr::Image& image) override {
    std::string bytes;
    for (std::string piece; !(piece = image.Next().value()).empty();) bytes += piece;
    Decoder in(bytes);
    State writers{in.Fixed<uint64_t>(), {}};
    while (!in.done()) {
      const std::string name(in.String());
      writers.rows[name] = in.String();
    }
    persisted = {};
    for (files = 0; files < kFiles; ++files) {
      crashes.push_back({persisted, files});
      if (files == kRowsFile) persisted = writers;
    }
    crashes.push_back({persisted, files});
    committed = persisted;
    applied = committed.count;
    return absl::OkStatus();
  }

  int files = kFiles;
  std::vector<Disk> crashes;  // what a crash after each piece leaves
};

TEST_CASE("Restarts: a store that loads in place is whole after a crash at any piece") {
  const int later_snapshots = GENERATE(0, 1, 2);
  InPlace writers;
  InPlace first;
  std::list<InPlace> restarted;
  World world;
  Service& writer = world.Add();
  REQUIRE(writer.Start(writers).ok());
  for (int i = 0; i < 3; ++i) REQUIRE(writer.Propose().ok());
  writer.Snapshot();
  REQUIRE(world.Add().Start(first).ok());
  REQUIRE(first.crashes.size() == InPlace::kFiles + 1);
  REQUIRE(writer.Propose().ok());
  for (int i = 0; i < later_snapshots; ++i) writer.Snapshot();
  world.nodes.RunFor(seconds(15));
  for (const InPlace::Disk& disk : first.crashes) {
    CAPTURE(later_snapshots, disk.files);
    InPlace& store = restarted.emplace_back();
    store.persisted = disk.state;
    store.files = disk.files;
    Service& service = world.Add();
    REQUIRE(service.Start(store) == absl::OkStatus());
    CHECK(store.files == InPlace::kFiles);
    CHECK(store.committed.count == 4);
    service.Stop();
    store.crashes.clear();
    REQUIRE(service.Start(store) == absl::OkStatus());
    CHECK(store.crashes.empty());
  }
}

// Kills the process, and starts another one on its store.
Service& Restart(World& world, Service& service) {
  service.person.env->Crash();
  Service& next = world.Add();
  next.db.persisted = service.db.committed;
  REQUIRE(next.Start() == absl::OkStatus());
  return next;
}

TEST_CASE("Restarts: a bystander does not cancel a slow snapshot") {
  constexpr int kMegabytes = 8;
  World world(kMegabytes);
  world.model.comparison = GENERATE(Comparison::kBytes, Comparison::kDigest, Comparison::kNothing);
  const Duration between = GENERATE(seconds(3), seconds(25));
  const bool busy = GENERATE(false, true);
  CAPTURE(world.model.comparison, between.count(), busy);
  world.model.piece_time = seconds(10);
  world.options.image_every_bytes = 1000;
  Service& writer = world.Start();
  REQUIRE(writer.Propose(2000).ok());
  world.nodes.RunFor(seconds(3));
  REQUIRE(writer.db.calls["Freeze"] == 1);
  Service* bystander = &world.Start();
  for (Duration passed{0}; passed < minutes(3); passed += between) {
    if (busy) REQUIRE(bystander->Propose().ok());
    world.nodes.RunFor(between);
    CHECK(bystander->db.calls["Freeze"] == 0);
    bystander = &Restart(world, *bystander);
  }
  CHECK(writer.db.calls["Freeze"] == 1);
  CHECK(writer.replica->status().image.has_value());
  uint64_t bytes = 0;
  const smr::Visit count = [&bytes](Lsn, std::string_view record) { bytes += record.size(); };
  REQUIRE(writer.person.Run(smr::Scan(*writer.log, Lsn(), Lsn(writer.Tail()), &count)).ok());
  CHECK(bytes < kMegabytes * kMegabyte * 11 / 10);
}

TEST_CASE("Restarts: a restarted replica takes over the claim of a dead one") {
  World world(2);
  world.options.image_every_bytes = 1000;
  Service& writer = world.Start();
  writer.db.piece_time = minutes(10);
  REQUIRE(writer.Propose(2000).ok());
  world.nodes.RunFor(seconds(3));
  Service& other = world.Start();
  REQUIRE(other.Propose().ok());
  writer.person.env->Crash();
  Service& restarted = Restart(world, other);
  world.nodes.RunFor(seconds(50));
  CHECK(restarted.replica->status().image.has_value());
}

TEST_CASE("Restarts: an operator replaces a snapshot that cannot be loaded") {
  World world(1);
  Service& healthy = world.Start();
  Service& admin = world.Add();
  const auto request = [&admin] { return admin.person.Run(smr::RequestSnapshot(*admin.log)); };
  REQUIRE(healthy.Propose().ok());
  healthy.Snapshot();
  const std::optional<Lsn> bad = healthy.replica->status().image;
  Service& fresh = world.Add();
  fresh.db.fails = "Load";
  CHECK_THAT(Message(fresh.Start()), Catch::Contains("vlog smr snapshot"));
  const smr::ReplicaId id(healthy.replica->status().id);
  CHECK(absl::IsFailedPrecondition(admin.person.Run(smr::Resolve(*admin.log, id))));
  healthy.db.piece_time = GENERATE(seconds(0), seconds(70));
  REQUIRE(request() == absl::OkStatus());
  CHECK(admin.Inspect().status.image > bad);

  healthy.db.piece_time = seconds(0);
  SECTION("it is compared") {
    ++world.Start().db.applied;
    world.nodes.RunFor(minutes(3));
    CHECK(absl::IsFailedPrecondition(request()));
    const uint64_t tail = admin.Tail();
    CHECK(absl::IsFailedPrecondition(request()));
    CHECK(admin.Tail() == tail);
  }
  SECTION("no replica runs") {
    healthy.Stop();
    CHECK(absl::IsUnknown(request()));
  }
  SECTION("the log has no machine") {
    admin.log = admin.person.Run(admin.person.cluster->OpenOrCreateLog("plain")).value();
    CHECK(absl::IsInvalidArgument(request()));
    CHECK(admin.Tail() == 0);
  }
}

TEST_CASE("Restarts: own chunks that wait behind a backlog are bounded") {
  smr::ChunkCache cache;
  constexpr size_t kRun = 1 << 20;
  uint64_t admitted = 0;
  for (uint64_t end = 1; end <= 100; ++end) admitted += cache.Admit(Lsn(end), kRun, Lsn()) ? 1 : 0;
  CHECK(admitted == 16);
  CHECK(cache.Admit(Lsn(101), kRun, Lsn(1)));
  CHECK_FALSE(cache.Admit(Lsn(102), kRun, Lsn(1)));

  // What it has not kept, the replica reads from the log.
  World world(40);
  Service& writer = world.Start();
  writer.db.commit_time = seconds(2);
  const auto made = StartTask(*writer.person.env, writer.replica->MakeImage());
  for (int i = 0; i < 10; ++i) REQUIRE(writer.Propose().ok());
  world.nodes.RunFor(minutes(3));
  CHECK(writer.replica->status().image.has_value());
  CHECK(world.Start().Count() == 10);
}

}  // namespace
}  // namespace vlog::testing::smr_database_test

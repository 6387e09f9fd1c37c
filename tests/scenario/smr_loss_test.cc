// Replicas and entries that rot in the journal of their directory.
#include <catch2/catch.hpp>

#include "embedded/directory.h"
#include "env/sim/sim_blocking_file.h"
#include "env/sim/sim_env.h"
#include "sim/workloads/stored_map.h"
#include "sim/world/run_task.h"
#include "smr/repairs.h"
#include "smr/replica.h"

namespace vlog::testing::smr_loss_test {
namespace {

using std::chrono::seconds;

// The numbers of all commands.
class Numbers final : public smr::SmallMachine {
 public:
  std::string Apply(const smr::Entry& entry) override {
    all += std::string(entry.command.substr(0, entry.command.find('.'))) + " ";
    return all;
  }
  std::string Save() const override { return all; }
  Status Restore(std::string_view saved) override {
    all = std::string(saved);
    return absl::OkStatus();
  }
  std::string all;
};

// One process after the other on one disk.
struct Rotten {
  void Open() {
    env = std::make_shared<env::SimEnv>(world, disk, "p" + std::to_string(++lives));
    auto opened = Run(embedded::Directory::OpenOn(env, embedded::DirectoryOptions()));
    REQUIRE(opened.ok());
    directory = *std::move(opened);
    auto found = Run(directory->OpenLog("machine", true));
    REQUIRE(found.ok());
    log = *found;
  }
  StatusOr<std::unique_ptr<smr::Replica>> Start(smr::Machine& machine) {
    smr::ReplicaOptions options;
    options.image_grace = seconds(1);
    return Run(smr::Replica::Start(*log, machine, options));
  }
  // Commands from..to.
  void Fill(smr::Replica& replica, int from, int to) {
    for (int i = from; i <= to; ++i) {
      REQUIRE(Run(replica.Propose(std::to_string(i) + "." + std::string(4000, 'x'))).ok());
    }
  }
  void Close() {
    REQUIRE(Run(directory->Close()).ok());
    directory.reset();
  }
  // Somewhere in the records.
  void Rot(uint64_t offset) {
    for (const std::string& name : disk.names()) {
      if (name.ends_with(".seg") && disk.contents(name).size() > offset) {
        return disk.FlipBit(name, offset);
      }
    }
    FAIL("no segment is so long");
  }
  smr::LostRange Hole() {
    for (auto reader = log->NewReader(Lsn());;) {
      StatusOr<virtuallog::ReadItem> item = Run(reader->Next());
      REQUIRE(item.ok());
      if (item->gap) return {item->gap->begin, item->gap->end};
    }
  }
  template <typename T>
  T Run(Task<T> task) {
    std::optional<T> result = RunTask(world, *env, std::move(task));
    REQUIRE(result.has_value());
    return *std::move(result);
  }

  env::SimWorld world{1};
  env::SimDiskImage disk{world};
  std::shared_ptr<env::SimEnv> env;
  std::unique_ptr<embedded::Directory> directory;
  virtuallog::SharedLog* log = nullptr;
  int lives = 0;
};

TEST_CASE("Lost entries: a start names them, and goes on once an operator calls them void") {
  Rotten r;
  r.Open();
  Numbers first;
  auto replica = r.Start(first);
  REQUIRE(replica.ok());
  r.Fill(**replica, 1, 20);
  replica->reset();
  r.Close();
  r.Rot(40'000);
  r.Open();
  Numbers second;
  Status lost = r.Start(second).status();
  INFO(lost.ToString());
  REQUIRE(absl::IsDataLoss(lost));
  uint64_t from = r.Hole().from.value();
  uint64_t to = r.Hole().to.value();
  CHECK(Message(lost) == absl::StrCat("the entries [", from, ", ", to, ") are lost"));
  Status wrong = r.Run(smr::AcceptLoss(*r.log, {Lsn(from - 1), Lsn(to)}));
  CHECK(absl::IsInvalidArgument(wrong));
  REQUIRE(r.Run(smr::AcceptLoss(*r.log, {Lsn(from), Lsn(to)})).ok());
  Numbers third;
  replica = r.Start(third);
  REQUIRE(replica.ok());
  std::string left;
  for (uint64_t number = 1; number <= 20; ++number) {
    if (number < from || number >= to) left += std::to_string(number) + " ";
  }
  CHECK(third.all == left);
  CHECK(r.Run((*replica)->Propose("21.")).ok());
  replica->reset();
  r.Close();
}

TEST_CASE("Lost entries: an image from behind them serves, and no order counts against it") {
  Rotten r;
  r.Open();
  Numbers first;
  auto replica = r.Start(first);
  REQUIRE(replica.ok());
  r.Fill(**replica, 1, 20);
  REQUIRE(r.Run((*replica)->MakeImage()).ok());
  r.Fill(**replica, 21, 25);
  std::string all = first.all;
  replica->reset();
  r.Close();
  r.Rot(40'000);
  r.Open();
  Numbers second;
  replica = r.Start(second);
  INFO(replica.status().ToString());
  REQUIRE(replica.ok());
  CHECK(second.all == all);
  CHECK_THAT(Message(r.Run(smr::AcceptLoss(*r.log, r.Hole()))), Catch::Contains("nothing is lost"));
  replica->reset();
  r.Close();
}

TEST_CASE("Lost entries: a store that passed them remembers it in its next life") {
  Rotten r;
  r.Open();
  Numbers first;
  auto replica = r.Start(first);
  REQUIRE(replica.ok());
  for (int i = 0; i < 40; ++i) {
    REQUIRE(r.Run((*replica)->Propose(absl::StrCat(i, ". ", std::string(4000, 'x')))).ok());
  }
  replica->reset();
  r.Close();
  r.Rot(40'000);
  r.Open();
  REQUIRE(r.Run(smr::AcceptLoss(*r.log, r.Hole())).ok());
  env::SimDiskImage disk(r.world);
  // It is full between the hole and the operator's word.
  for (uint64_t room : {uint64_t{50'000}, UINT64_MAX}) {
    disk.SetCapacity(room);
    StoredMap map(std::make_unique<env::SimBlockingFile>(disk, "map"));
    Status started = r.Start(map).status();
    INFO(started.ToString());
    CHECK(started.ok() == (room == UINT64_MAX));
  }
  r.Close();
}

}  // namespace
}  // namespace vlog::testing::smr_loss_test

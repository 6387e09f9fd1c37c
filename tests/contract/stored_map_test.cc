// The reference of machines with a store of their own, on a simulated disk and on a real one.
#include "sim/workloads/stored_map.h"

#include <catch2/catch.hpp>

#include "contract/machine_suite.h"
#include "contract/map_commands.h"
#include "env/real/real_blocking_file.h"
#include "env/real/temp_directory.h"
#include "env/sim/sim_blocking_file.h"
#include "sim/workloads/check_machine.h"

namespace vlog::testing::stored_map_test {
namespace {

class SimMapStore final : public MachineStore {
 public:
  explicit SimMapStore(uint64_t seed) : world_(seed), image_(world_) { Begin(); }
  smr::StoredMachine& machine() override { return *map_; }
  void Crash() override {
    map_.reset();
    image_.Crash();
    Begin();
  }
  bool FailWrites(bool fail) override {
    image_.SetCapacity(fail ? image_.used() + 100 : UINT64_MAX);
    return true;
  }
  bool has_threads() const override { return false; }

 private:
  void Begin() {
    map_ = std::make_unique<StoredMap>(std::make_unique<env::SimBlockingFile>(image_, "map"));
  }
  env::SimWorld world_;
  env::SimDiskImage image_;
  std::unique_ptr<StoredMap> map_;
};

// What was written outlives this process, as it would outlive one that is killed.
class RealMapStore final : public MachineStore {
 public:
  RealMapStore() { Begin(); }
  smr::StoredMachine& machine() override { return *map_; }
  void Crash() override { Begin(); }

 private:
  void Begin() {
    map_ = std::make_unique<StoredMap>(env::NewRealBlockingFile(folder_.path(), "map"));
  }
  env::TempDirectory folder_;
  std::unique_ptr<StoredMap> map_;
};

TEST_CASE("Stored machines: the reference on a simulated disk") {
  for (uint64_t seed = 1; seed <= 50; ++seed) {
    RunMachineSuite({[seed] { return std::make_unique<SimMapStore>(seed); }, MapCommand, seed});
  }
}

TEST_CASE("Stored machines: the reference on a real disk") {
  RunMachineSuite({[] { return std::make_unique<RealMapStore>(); }, MapCommand, 1});
}

TEST_CASE("Stored machines: a sync that fails is told, and what it lost can be written again") {
  env::SimWorld world(1);
  env::SimDiskImage image(world);
  StoredMap map(std::make_unique<env::SimBlockingFile>(image, "map"));
  REQUIRE(map.Open().ok());
  map.Apply({Lsn(0), WallTime{1}, "a 1"});
  REQUIRE(map.Commit({{"position", "1"}}).ok());
  image.FailNextSync();
  CHECK(absl::IsInternal(map.Persist()));
  auto rows = map.Open();
  REQUIRE(rows.ok());
  CHECK(*rows == smr::Rows{{"position", "1"}});
  image.Crash();
  rows = map.Open();
  REQUIRE(rows.ok());
  CHECK(*rows == smr::Rows{{"position", "1"}});
  CHECK(map.values() == StoredMap::Values{{"a", "1"}});
}

TEST_CASE("Stored machines: CheckMachine opens and commits them") {
  env::SimWorld world(1);
  env::SimDiskImage image(world);
  int maps = 0;
  auto make = [&] {
    std::string name = "map" + std::to_string(++maps);
    return std::make_unique<StoredMap>(std::make_unique<env::SimBlockingFile>(image, name));
  };
  Status checked = CheckMachine(make, MapCommand);
  INFO(checked.ToString());
  CHECK(checked.ok());
  CHECK(maps > 3);
  CHECK(absl::IsInvalidArgument(CheckMachine(make, nullptr)));
  CHECK(absl::IsInvalidArgument(CheckMachine(nullptr, MapCommand)));
  for (const int good : {0, 2}) {
    const int last = maps + good;
    CHECK_THAT(Message(CheckMachine([&] { return maps < last ? make() : nullptr; }, MapCommand)),
               Catch::Contains("returned no machine"));
  }
}

}  // namespace
}  // namespace vlog::testing::stored_map_test

// State machines in RocksDB.
#include "smr/rocks.h"

#include <signal.h>
#include <unistd.h>

#include <catch2/catch.hpp>
#include <cstdio>
#include <random>

#include "contract/machine_suite.h"
#include "contract/rocks_store.h"
#include "env/sim/sim_blocking_file.h"
#include "sim/workloads/stored_map.h"

namespace vlog::testing {
namespace {

TEST_CASE("RocksDB machines: the suite") {
  for (uint64_t seed = 1; seed <= 3; ++seed) RunMachineSuite(RocksSuite(seed));
}

TEST_CASE("RocksDB machines: results and values are those of the reference") {
  env::SimWorld world(1);
  env::SimDiskImage image(world);
  StoredMap map(std::make_unique<env::SimBlockingFile>(image, "map"));
  REQUIRE(map.Open().ok());
  RocksStore store;
  REQUIRE(store.machine().Open().ok());
  std::mt19937_64 dice(1);
  for (uint64_t i = 0; i < 3000; ++i) {
    std::string command = MapCommand(dice());
    smr::Entry entry{Lsn(i), WallTime{1}, command};
    REQUIRE(store.machine().Apply(entry) == map.Apply(entry));
    if (i % 7 == 0) REQUIRE(store.machine().Commit({}).ok());
  }
}

TEST_CASE("RocksDB machines: an image comes in pieces, whatever the length of a value") {
  RocksStore store;
  smr::StoredMachine& machine = store.machine();
  REQUIRE(machine.Open().ok());
  size_t total = 0;
  for (size_t length : {0, 1, 65'523, 65'536, 70'000, 3'000'000, 5}) {
    std::string command = "k" + std::to_string(length) + " " + std::string(length, 'v');
    machine.Apply({Lsn(0), WallTime{1}, command});
    total += length;
  }
  REQUIRE(machine.Commit({{"a row", "is none of it"}}).ok());
  std::unique_ptr<smr::Image> image = machine.Freeze();
  size_t bytes = 0;
  for (;;) {
    auto piece = image->Next();
    REQUIRE(piece.ok());
    if (piece->empty()) break;
    REQUIRE(piece->size() <= 64 << 10);
    bytes += piece->size();
  }
  CHECK(bytes > total);
  CHECK(bytes < total + 300);
  CHECK(image->Next()->empty());
}

TEST_CASE("RocksDB machines: an image takes all keys with its prefix and no other") {
  env::TempDirectory folder;
  std::unique_ptr<rocksdb::DB> db = OpenRocks(folder.path());
  const std::string odd = "p\xFF";  // has no key of its length behind it
  auto put = [&](const std::string& key) {
    REQUIRE(db->Put(rocksdb::WriteOptions(), key, "1").ok());
  };
  auto has = [&](const std::string& key) {
    std::string value;
    return db->Get(rocksdb::ReadOptions(), key, &value).ok();
  };
  for (const char* key : {"o", "p", "p\xFE\xFF", "q"}) put(key);
  put(odd);
  put(odd + "b");
  std::string bytes;
  std::unique_ptr<smr::Image> image = smr::FreezeRocks(db.get(), odd);
  for (auto piece = image->Next(); piece.ok() && !piece->empty(); piece = image->Next()) {
    bytes += *piece;
  }
  put(odd + "\xFF\xFF");
  REQUIRE(smr::LoadRocks(db.get(), odd, *ImageOf(bytes)).ok());
  CHECK_FALSE(has(odd + "\xFF\xFF"));
  for (const char* key : {"o", "p", "p\xFE\xFF", "q"}) CHECK(has(key));
  CHECK(has(odd));
  CHECK(has(odd + "b"));
  image.reset();
  CHECK(absl::IsInvalidArgument(smr::LoadRocks(db.get(), "", *ImageOf(bytes))));
  CHECK(absl::IsInvalidArgument(smr::LoadRocks(db.get(), "\xFF", *ImageOf(bytes))));
}

TEST_CASE("RocksDB machines: errors have our codes") {
  using rocksdb::Status;
  CHECK(smr::FromRocks(Status::OK()).ok());
  CHECK(absl::IsNotFound(smr::FromRocks(Status::NotFound("key"))));
  CHECK(absl::IsDataLoss(smr::FromRocks(Status::Corruption("block"))));
  CHECK(absl::IsResourceExhausted(smr::FromRocks(Status::NoSpace("disk"))));
  CHECK(absl::IsUnavailable(smr::FromRocks(Status::IOError("disk"))));
  CHECK(Message(smr::FromRocks(Status::IOError("a disk"))).find("a disk") != std::string::npos);
}

// A process that changes the store in `folder` and says how far it is.
class Writer {
 public:
  explicit Writer(const std::string& folder) {
    said_ = ::popen(("exec '" ROCKS_WRITER "' '" + folder + "'").c_str(), "r");
    REQUIRE(said_ != nullptr);
    pid_ = static_cast<pid_t>(Next());
  }
  uint64_t Next() {
    char line[32];
    REQUIRE(std::fgets(line, sizeof line, said_) != nullptr);
    return std::stoull(line);
  }
  // kill -9
  ~Writer() {
    ::kill(pid_, SIGKILL);
    ::pclose(said_);
  }

 private:
  std::FILE* said_ = nullptr;
  pid_t pid_ = 0;
};

TEST_CASE("RocksDB machines: a process that is killed leaves whole Commits") {
  env::TempDirectory folder;
  const MachineSuite suite = RocksSuite(1);
  std::mt19937_64 dice(std::random_device{}());
  uint64_t durable = 0;
  int loads = 0;
  for (int round = 0; round < 20; ++round) {
    {
      Writer writer(folder.path());
      for (uint64_t lines = dice() % 5; lines > 0; --lines) durable = writer.Next();
      ::usleep(static_cast<useconds_t>(dice() % 30'000));
    }
    std::unique_ptr<rocksdb::DB> db = OpenRocks(folder.path());
    RocksMap machine(db.get());
    MachineRunner runner(machine, suite);
    REQUIRE(runner.Open().ok());
    REQUIRE(runner.position() >= durable);
    if (runner.loading() > 0) {
      ++loads;  // the state is anything: the next writer loads again
      continue;
    }
    REQUIRE((BytesOf(machine) == BytesAfter(suite, runner.position())));
  }
  std::printf("killed 20 times, %d of them while an image was loaded\n", loads);
}

}  // namespace
}  // namespace vlog::testing

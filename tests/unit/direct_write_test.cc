// The end of a real file, written directly through a ring or on the thread.
#include <fcntl.h>
#include <unistd.h>

#include <atomic>
#include <catch2/catch.hpp>
#include <random>
#include <thread>

#include "env/real/direct_tail.h"
#include "env/real/real_disk.h"
#include "env/real/temp_directory.h"
#include "env/real/uring/uring.h"
#include "sim/world/contract_world.h"

namespace vlog::testing::direct_write_test {
namespace {

using env::OpenMode;

// Writes in place, so that it needs no io_uring, or fails as it is told.
class FakeRing final : public env::WriteRing {
 public:
  explicit FakeRing(async::Scheduler& scheduler) : scheduler_(scheduler) {}
  bool Write(int fd, std::string_view data, uint64_t offset, Done done) override {
    ++writes;
    // Nothing else makes a direct write durable.
    CHECK((::fcntl(fd, F_GETFL) & (O_DSYNC | O_DIRECT)) == (O_DSYNC | O_DIRECT));
    CHECK(offset % env::kBlockBytes == 0);
    CHECK(data.size() % env::kBlockBytes == 0);
    int64_t result = std::exchange(next_result, 0);
    if (result == 0) result = ::pwrite(fd, data.data(), data.size(), static_cast<off_t>(offset));
    scheduler_.Post([done = std::move(done), result]() mutable { done(result); });
    return true;
  }

  size_t writes = 0;
  int64_t next_result = 0;

 private:
  async::Scheduler& scheduler_;
};

struct Log {
  explicit Log(size_t prepared) {
    REQUIRE(world->Run(disk().MakeDirectory(""))->ok());
    file = **world->Run(disk().Open("f", OpenMode::kCreate));
    reader = **world->Run(disk().Open("f", OpenMode::kRead));
    BytesList old(1, Bytes(std::string(prepared, '#')));
    Status written = *world->Run(file->Write(0, std::move(old), env::Durability::kSynced));
    REQUIRE(written.ok());
  }
  env::Disk& disk() { return world->env().disk(); }
  FakeRing* UseFakeRing() {
    auto ring = std::make_unique<FakeRing>(world->env().scheduler());
    FakeRing* kept = ring.get();
    disk().real()->UseRing(std::move(ring));
    return kept;
  }
  bool HasDirectWrites() {
    env::Descriptor fd(::open((disk().RootName() + "/f").c_str(), O_WRONLY | O_DIRECT));
    return fd.get() >= 0;
  }
  Status Append(size_t bytes) {
    std::string data(bytes, 0);
    for (char& each : data) each = static_cast<char>(random());
    BytesList parts = {Bytes::CopyOf(data.substr(0, bytes / 2)),
                       Bytes::CopyOf(data.substr(bytes / 2))};
    Status written = *world->Run(file->WriteTail(expected.size(), std::move(parts)));
    if (written.ok()) expected += data;
    return written;
  }
  bool Holds(env::File& handle, size_t from) {
    StatusOr<Bytes> read = *world->Run(handle.Read(from, expected.size() - from));
    return read.ok() && read->view() == std::string_view(expected).substr(from);
  }
  void CheckAfterKill() {
    world->Kill([this] { file = reader = nullptr; });
    reader = **world->Run(disk().Open("f", OpenMode::kRead));
    REQUIRE(world->Run(reader->Sync())->ok());  // so that the medium is read
    CHECK(Holds(*reader, 0));
  }

  std::unique_ptr<ContractWorld> world = NewRealContractWorld();
  std::shared_ptr<env::File> file;
  std::shared_ptr<env::File> reader;
  std::string expected;
  std::mt19937 random{7};
};

TEST_CASE("Direct writes: each path stores the same bytes, which another handle reads at once") {
  std::string path = GENERATE("thread", "fake ring", "io_uring");
  CAPTURE(path);
  Log log(3 << 20);
  FakeRing* fake = path == "fake ring" ? log.UseFakeRing() : nullptr;
  if (path == "io_uring") {
    auto ring = env::NewUring(log.world->env().scheduler().executor());
    if (!ring.ok()) CHECK(absl::IsUnavailable(ring.status()));  // the thread remains
    if (ring.ok()) log.disk().real()->UseRing(*std::move(ring));
  }
  // Over the end of the kept bytes, with a large write in between, and beyond the prepared blocks.
  for (size_t count = 1; log.expected.size() < (3 << 20) + 100'000; ++count) {
    size_t bytes = count == 100 ? 200'000 : count % 7 == 0 ? 4096 : 1 + log.random() % 40'000;
    REQUIRE(log.Append(bytes).ok());
    size_t back = std::min<size_t>(log.expected.size(), log.random() % 400'000);
    REQUIRE(log.Holds(*log.reader, log.expected.size() - back));
  }
  if (fake != nullptr && log.HasDirectWrites()) CHECK(fake->writes > 100);
  log.CheckAfterKill();
}

TEST_CASE("Direct writes: the thread takes over, except after an error that may be a failed sync") {
  int64_t result = GENERATE(-EINVAL, -ENOSPC, 512, -EIO);
  CAPTURE(result);
  Log log(1 << 20);
  FakeRing* ring = log.UseFakeRing();
  for (int i = 0; i < 3; ++i) REQUIRE(log.Append(1000).ok());
  bool direct = log.HasDirectWrites();
  REQUIRE(ring->writes == (direct ? 2 : 0));
  ring->next_result = result;
  Status written = log.Append(1000);
  CHECK(written.code() ==
        (direct && result == -EIO ? absl::StatusCode::kInternal : absl::StatusCode::kOk));
  for (int i = 0; i < 2 && written.ok(); ++i) REQUIRE(log.Append(1000).ok());
  if (direct) CHECK(ring->writes == (result == -EINVAL || result == -EIO ? 3 : 5));
  log.CheckAfterKill();
}

TEST_CASE("Direct writes: the next owner of a directory waits for those of the last one") {
  Log log(4096);
  std::string path = log.disk().RootName() + "/f";
  env::Descriptor fd(::open(path.c_str(), O_RDONLY));
  auto orphan = env::DirectTail::Open(path, env::FactsOf(fd.get(), path)->id);
  REQUIRE(orphan.ok() == log.HasDirectWrites());
  auto lock = log.world->Run(log.disk().Lock("LOCK"));
  REQUIRE(lock->ok());
  std::atomic<bool> ended = !orphan.ok();
  std::jthread kernel([&] {
    std::this_thread::sleep_for(std::chrono::milliseconds(100));
    ended = true;
    orphan = absl::CancelledError("its write has ended");
  });
  REQUIRE(log.world->Run(log.disk().Open("f", OpenMode::kRead))->ok());
  CHECK(ended);
}

}  // namespace
}  // namespace vlog::testing::direct_write_test

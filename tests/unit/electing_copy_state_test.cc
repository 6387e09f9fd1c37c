// What a node holds of a sealed loglet that was copied to it, by plain calls.
#include <catch2/catch.hpp>

#include "base/crc32c.h"
#include "loglets/electing/copy_state_core.h"

namespace vlog::loglets::electing::electing_copy_state_test {
namespace {

StoredBatch BatchAt(uint64_t first, uint32_t count) {
  StoredBatch stored;
  stored.first = Offset(first);
  stored.batch.header.writer = WriterId(1);
  stored.batch.header.first = SeqNo(first);
  stored.batch.header.count = count;
  stored.batch.body = Bytes(std::string(count, 'x'));
  stored.batch.body_crc = Crc32c(stored.batch.body.view());
  return stored;
}

// Writes what the journal would, and recovers now and then from a checkpoint.
struct Disk {
  void Write(storage::Entry entry) {
    if (entry.count > 0 && entry.first > state.end()) state.SkipTo(entry.first);
    REQUIRE(state.Check(entry).ok());
    state.Apply(entry);
    state.CheckInvariants();
    CopyState again;
    REQUIRE(again.Decode(state.Encode()).ok());
    CHECK(again.Encode() == state.Encode());
  }
  void WriteBatch(uint64_t first, uint32_t count) {
    Write(CopyState::BatchEntry(state.end(), BatchAt(first, count)));
  }
  CopyState state;
};

TEST_CASE("Copy: it is whole when it has all between its begin and the loglet's end") {
  Disk disk;
  CHECK_FALSE(disk.state.whole());
  disk.Write(CopyState::BeginEntry(Offset(4), Offset(10)));
  CHECK(disk.state.tail() == Offset(4));
  disk.WriteBatch(4, 3);
  CHECK_FALSE(disk.state.whole());
  disk.WriteBatch(7, 3);
  CHECK(disk.state.whole());
  CHECK(disk.state.Find(Offset(5), Offset(10)) == std::pair<uint64_t, uint64_t>(1, 6));
  // With nothing to be held it is whole at once.
  Disk trimmed;
  trimmed.Write(CopyState::BeginEntry(Offset(10), Offset(10)));
  CHECK(trimmed.state.whole());
}

TEST_CASE("Copy: two may fill it at once, and what does not follow counts for nothing") {
  Disk disk;
  disk.Write(CopyState::BeginEntry(Offset(0), Offset(6)));
  disk.WriteBatch(0, 2);
  disk.WriteBatch(0, 2);
  disk.Write(CopyState::BeginEntry(Offset(0), Offset(6)));
  disk.WriteBatch(4, 2);
  CHECK(disk.state.tail() == Offset(2));
  disk.WriteBatch(2, 2);
  disk.WriteBatch(4, 2);
  CHECK(disk.state.whole());
  CHECK(disk.state.Find(Offset(2), Offset(4)) == std::pair<uint64_t, uint64_t>(6, 8));
}

TEST_CASE("Copy: after damage it goes on where its journal still has it") {
  Disk disk;
  disk.Write(CopyState::BeginEntry(Offset(0), Offset(6)));
  disk.WriteBatch(0, 2);
  disk.state.Damaged(2);
  CHECK(disk.state.tail() == Offset(2));
  disk.WriteBatch(4, 2);
  CHECK(disk.state.tail() == Offset(2));
  disk.WriteBatch(2, 4);
  CHECK(disk.state.whole());
}

TEST_CASE("Copy: a trim gives up what lies below it, and no more") {
  Disk disk;
  disk.Write(CopyState::BeginEntry(Offset(0), Offset(9)));
  for (uint64_t first : {0, 3, 6}) disk.WriteBatch(first, 3);
  disk.Write(CopyState::TrimEntry(Offset(4)));
  CHECK(disk.state.trim_point() == Offset(4));
  CHECK(disk.state.trim() == 4);
  disk.Write(CopyState::TrimEntry(Offset(2)));
  CHECK(disk.state.trim_point() == Offset(4));
  disk.Write(CopyState::TrimEntry(Offset(20)));
  CHECK(disk.state.trim_point() == Offset(9));
  CHECK(disk.state.trim() == disk.state.end());
  CHECK(disk.state.whole());
}

TEST_CASE("Copy: where all that it has is trimmed elsewhere it begins anew") {
  Disk disk;
  disk.Write(CopyState::BeginEntry(Offset(0), Offset(9)));
  disk.WriteBatch(0, 3);
  disk.Write(CopyState::BeginEntry(Offset(6), Offset(9)));
  CHECK(disk.state.trim_point() == Offset(6));
  disk.WriteBatch(6, 3);
  CHECK(disk.state.whole());
  CHECK(disk.state.trim() == 3);
}

TEST_CASE("Copy: an entry that no version of this program wrote is refused, not believed") {
  storage::Entry entry = CopyState::BatchEntry(0, BatchAt(0, 2));
  entry.count = 3;
  CHECK(absl::IsDataLoss(CopyState().Check(entry)));
  entry.type = 9;
  CHECK(absl::IsInvalidArgument(CopyState().Check(entry)));
}

}  // namespace
}  // namespace vlog::loglets::electing::electing_copy_state_test

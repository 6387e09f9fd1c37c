// What a checkpoint and an index file hold, as bytes, of both formats.
#include "storage/checkpoint.h"

#include <catch2/catch.hpp>

#include "base/crc32c.h"

namespace vlog::storage::checkpoint_test {
namespace {

// A stream that knows its range and nothing else.
class RangeState final : public StreamState {
 public:
  void Apply(const Entry& entry) override { end_ = entry.first + entry.count; }
  void Damaged(uint64_t lost) override { end_ += lost; }
  void SkipTo(uint64_t end) override { end_ = end; }
  uint64_t trim() const override { return 0; }
  uint64_t end() const override { return end_; }
  std::string Encode() const override { return std::to_string(end_); }
  Status Decode(std::string_view data) override {
    end_ = std::stoull(std::string(data));
    return absl::OkStatus();
  }

 private:
  uint64_t end_ = 0;
};

std::unique_ptr<StreamState> NewRangeState(const std::string& kind) {
  return kind == "range" ? std::make_unique<RangeState>() : nullptr;
}

// Streams 1 and 2, which end at 10 and 25.
StreamTable TwoStreams() {
  StreamTable streams(NewRangeState);
  for (auto [id, end] : {std::pair(1, 10), std::pair(2, 25)}) {
    REQUIRE(streams.Apply(StreamTable::CreateEntry(StreamId(id), "range", "s" + std::to_string(id)))
                .ok());
    Entry entry;
    entry.stream = StreamId(id);
    entry.count = static_cast<uint32_t>(end);
    REQUIRE(streams.Apply(entry).ok());
  }
  return streams;
}

std::string BytesOf(const SegmentIndex& index) {
  std::string bytes;
  index.EncodeTo(&bytes);
  return bytes;
}

Checkpoint SomeCheckpoint() {
  Checkpoint checkpoint;
  checkpoint.at = {7, 4096};
  checkpoint.ordinal = 35;
  checkpoint.next_stream = StreamId(3);
  checkpoint.streams = EncodeStreams(TwoStreams());
  checkpoint.index = SegmentIndex(7);
  checkpoint.index.Add(StreamId(2), 25, 27, 88);
  return checkpoint;
}

// The same state as format 1 wrote it, into <segment>.idx.
std::string Format1File(bool closed) {
  std::string streams;
  PutFixed(&streams, uint8_t{0});
  PutFixed(&streams, uint64_t{0});
  for (uint64_t id : {1, 2}) {
    PutFixed(&streams, id);
    PutString(&streams, "range");
    PutString(&streams, "s" + std::to_string(id));
    PutString(&streams, id == 1 ? "10" : "25");
  }
  std::string index;
  PutFixed(&index, uint64_t{7});  // segment
  PutFixed(&index, uint64_t{2});  // streams that lived when it was begun, and where they stood
  for (uint64_t value : {1, 10, 2, 20}) PutFixed(&index, value);
  PutFixed(&index, uint64_t{1});                                      // streams that it holds
  for (uint64_t value : {2, 25, 1, 20, 88}) PutFixed(&index, value);  // id, end, points
  std::string out;
  PutFixed(&out, uint64_t{0x31504b4347'4c56});
  for (uint64_t value : {7, 4096, 35, 3}) PutFixed(&out, value);  // at, ordinal, next stream
  PutFixed(&out, static_cast<uint8_t>(closed));
  PutString(&out, streams);
  PutString(&out, index);
  std::string journal;
  PutFixed(&journal, uint64_t{5});
  PutFixed(&out, Crc32c(out, Crc32c(journal)));
  return out;
}

TEST_CASE("Checkpoint: it comes back from its bytes as it was") {
  Checkpoint checkpoint = SomeCheckpoint();
  StatusOr<Checkpoint> decoded =
      DecodeCheckpoint(JournalId(5), EncodeCheckpoint(JournalId(5), checkpoint));
  REQUIRE(decoded.ok());
  CHECK(decoded->format == 2);
  CHECK(decoded->at == checkpoint.at);
  CHECK(decoded->ordinal == 35);
  CHECK(decoded->next_stream == StreamId(3));
  CHECK(decoded->streams == checkpoint.streams);
  CHECK(BytesOf(decoded->index) == BytesOf(checkpoint.index));
}

TEST_CASE("Checkpoint: one of format 1 is read, and its streams may lie in any segment") {
  for (bool closed : {false, true}) {
    StatusOr<Checkpoint> decoded = DecodeCheckpoint(JournalId(5), Format1File(closed));
    REQUIRE(decoded.ok());
    CHECK(decoded->at == JournalPosition{7, 4096});
    CHECK(decoded->ordinal == 35);
    StreamTable restored(NewRangeState);
    REQUIRE(RestoreStreams(*decoded, 4, &restored).ok());
    CHECK(restored.next_id() == StreamId(3));
    REQUIRE(restored.Find("s2") != nullptr);
    CHECK(restored.Find("s2")->state->end() == 25);
    CHECK(restored.Find("s1")->places.Find(3)->first == 4);
    CHECK(restored.Find("s1")->places.Find(3)->last == 7);
  }
}

TEST_CASE("Index file: one stream can be decoded alone") {
  SegmentIndex index(7);
  for (uint64_t i = 0; i < 30; ++i)
    index.Add(StreamId(1 + i % 3), i / 3, i / 3 + 1, i << 20, 100 + i);
  const std::string file = EncodeIndexFile(JournalId(5), index);
  for (const StreamId stream : {StreamId(1), StreamId(2), StreamId(3)}) {
    const SegmentIndex part = DecodeIndexFile(JournalId(5), file, stream).value();
    CHECK(part.ends().size() == 1);
    CHECK(part.Seek(stream, 4) == index.Seek(stream, 4));
    CHECK(part.BytesFrom(stream, 4) == index.BytesFrom(stream, 4));
  }
  CHECK(DecodeIndexFile(JournalId(5), file, StreamId(4)).value().ends().empty());
}

TEST_CASE("Index file: it comes back, and of format 1 only if the segment was closed") {
  SegmentIndex index = SomeCheckpoint().index;
  StatusOr<SegmentIndex> decoded =
      DecodeIndexFile(JournalId(5), EncodeIndexFile(JournalId(5), index));
  REQUIRE(decoded.ok());
  CHECK(BytesOf(*decoded) == BytesOf(index));
  StatusOr<SegmentIndex> old = DecodeIndexFile(JournalId(5), Format1File(true));
  REQUIRE(old.ok());
  CHECK(old->StartOf(StreamId(1)) == 10);
  CHECK(old->Seek(StreamId(2), 22) == 88);
  CHECK(absl::IsNotFound(DecodeIndexFile(JournalId(5), Format1File(false)).status()));
  // Neither is taken for the other.
  std::string checkpoint = EncodeCheckpoint(JournalId(5), SomeCheckpoint());
  CHECK(absl::IsDataLoss(DecodeIndexFile(JournalId(5), checkpoint).status()));
  std::string file = EncodeIndexFile(JournalId(5), index);
  CHECK(absl::IsDataLoss(DecodeCheckpoint(JournalId(5), file).status()));
}

TEST_CASE("Checkpoint: every flipped bit, missing byte and added byte is data loss") {
  auto whole = [](const std::string& bytes) {
    return DecodeCheckpoint(JournalId(5), bytes).ok() || DecodeIndexFile(JournalId(5), bytes).ok();
  };
  for (std::string bytes : {EncodeCheckpoint(JournalId(5), SomeCheckpoint()), Format1File(true),
                            EncodeIndexFile(JournalId(5), SomeCheckpoint().index)}) {
    REQUIRE(whole(bytes));
    for (size_t bit = 0; bit < bytes.size() * 8; ++bit) {
      std::string damaged = bytes;
      damaged[bit / 8] = static_cast<char>(damaged[bit / 8] ^ (1 << (bit % 8)));
      REQUIRE_FALSE(whole(damaged));
    }
    for (size_t length = 0; length < bytes.size(); ++length) {
      REQUIRE_FALSE(whole(bytes.substr(0, length)));
    }
    CHECK_FALSE(whole(bytes + '\0'));
    CHECK(absl::IsDataLoss(DecodeCheckpoint(JournalId(6), bytes).status()));  // another journal's
    CHECK(absl::IsDataLoss(DecodeIndexFile(JournalId(6), bytes).status()));
  }
}

TEST_CASE("Checkpoint: the streams come back with their state and with the word of a loss") {
  for (bool lost : {false, true}) {
    StreamTable streams = TwoStreams();
    streams.Find("s2")->places.Add(6, 0);
    if (lost) streams.set_lost_bound(12);
    Checkpoint checkpoint = SomeCheckpoint();
    checkpoint.streams = EncodeStreams(streams);
    StreamTable restored(NewRangeState);
    REQUIRE(RestoreStreams(checkpoint, 1, &restored).ok());
    REQUIRE(restored.streams().size() == 2);
    Stream* second = restored.Find("s2");
    REQUIRE(second != nullptr);
    CHECK(second->id == StreamId(2));
    CHECK(second->kind == "range");
    CHECK(second->state->end() == 25);
    CHECK(second->places.Find(0)->last == 6);
    CHECK(restored.Find(StreamId(1))->state->end() == 10);
    CHECK(restored.next_id() == StreamId(3));
    CHECK(restored.lost_bound().has_value() == lost);
    CHECK(restored.lost_bound().value_or(12) == 12);
  }
}

TEST_CASE("Checkpoint: stream states that end early are data loss, and unknown kinds are refused") {
  Checkpoint checkpoint = SomeCheckpoint();
  std::string bytes = checkpoint.streams;
  size_t whole = 0;
  for (size_t length = 0; length < bytes.size(); ++length) {
    StreamTable restored(NewRangeState);
    checkpoint.streams = bytes.substr(0, length);
    Status status = RestoreStreams(checkpoint, 1, &restored);
    whole += status.ok();  // between two streams
    if (!status.ok()) REQUIRE(absl::IsDataLoss(status));
  }
  CHECK(whole == 2);
  StreamTable other([](const std::string&) { return nullptr; });
  CHECK(absl::IsInvalidArgument(RestoreStreams(SomeCheckpoint(), 1, &other)));
}

}  // namespace
}  // namespace vlog::storage::checkpoint_test

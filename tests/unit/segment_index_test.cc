// The sparse index of a segment beside a full list of its groups, and the segments of a stream.
#include "storage/segment_index.h"

#include <algorithm>
#include <catch2/catch.hpp>
#include <random>

#include "storage/stream_places.h"

namespace vlog::storage::segment_index_test {
namespace {

void CheckSame(const SegmentIndex& a, const SegmentIndex& b) {
  std::string of_a;
  std::string of_b;
  a.EncodeTo(&of_a);
  b.EncodeTo(&of_b);
  CHECK(of_a == of_b);
}

TEST_CASE("Segment index: it names the streams that the segment holds, and no others") {
  SegmentIndex index(7);
  CHECK(index.segment() == 7);
  CHECK(index.ends().empty());
  index.Add(StreamId(1), 10, 14, 0);
  index.Add(StreamId(3), 0, 2, 0);
  index.Add(StreamId(1), 14, 15, 200);
  CHECK(index.StartOf(StreamId(1)) == 10);
  CHECK_FALSE(index.StartOf(StreamId(2)).has_value());
  CHECK(index.StartOf(StreamId(3)) == 0);
  CHECK(index.ends() == std::map<StreamId, uint64_t>{{StreamId(1), 15}, {StreamId(3), 2}});
}

TEST_CASE("Segment index: there is nothing to seek of a stream that the segment does not hold") {
  SegmentIndex index(7);
  CHECK_FALSE(index.Seek(StreamId(1), 10).has_value());
  index.Add(StreamId(2), 25, 30, 88);
  CHECK_FALSE(index.Seek(StreamId(1), 10).has_value());
  CHECK(index.Seek(StreamId(2), 25) == 88);
  // Positions before the first one are lost; a scan from there meets what follows them.
  CHECK(index.Seek(StreamId(2), 3) == 88);
}

// One group of one stream in a segment.
struct Placed {
  uint64_t stream;
  uint64_t first;
  uint64_t end;
  uint64_t offset;
};

TEST_CASE("Segment index: a scan from the sought place meets the position and never too late") {
  constexpr uint64_t kFarScan = 64 * 1024;
  for (uint64_t seed = 1; seed <= 30; ++seed) {
    CAPTURE(seed);
    std::mt19937_64 random(seed);
    SegmentIndex index(1);
    std::vector<Placed> groups;
    std::map<uint64_t, uint64_t> next;
    uint64_t offset = 0;
    while (offset < 1'000'000) {
      uint64_t stream = 1 + random() % 3;
      uint64_t first = next[stream] + (random() % 20 == 0 ? 5 : 0);  // some are lost
      uint64_t end = first + 1 + random() % 4;
      index.Add(StreamId(stream), first, end, offset);
      groups.push_back({stream, first, end, offset});
      next[stream] = end;
      offset += 88 + random() % 9000;
    }
    for (const Placed& group : groups) {
      for (uint64_t position = group.first; position < group.end; ++position) {
        std::optional<uint64_t> sought = index.Seek(StreamId(group.stream), position);
        REQUIRE(sought.has_value());
        REQUIRE(*sought <= group.offset);
        REQUIRE(group.offset - *sought < kFarScan);
        auto holds = [&](const Placed& g) {
          return g.stream == group.stream && g.offset == *sought;
        };
        REQUIRE(std::any_of(groups.begin(), groups.end(), holds));
      }
    }
    for (auto [stream, end] : next) REQUIRE(index.ends().at(StreamId(stream)) == end);
    std::string encoded;
    index.EncodeTo(&encoded);
    CHECK(encoded.size() < 2500);  // sparse
    StatusOr<SegmentIndex> decoded = SegmentIndex::Decode(encoded);
    REQUIRE(decoded.ok());
    CheckSame(*decoded, index);
    for (const Placed& group : groups) {
      StreamId stream(group.stream);
      REQUIRE(decoded->Seek(stream, group.first) == index.Seek(stream, group.first));
    }
  }
}

TEST_CASE("Segment index: bytes that end early or late are data loss") {
  SegmentIndex index(7);
  index.Add(StreamId(1), 10, 14, 0);
  index.Add(StreamId(1), 14, 20, 40'000);
  std::string encoded;
  index.EncodeTo(&encoded);
  CHECK(SegmentIndex::Decode(encoded).ok());
  for (size_t length = 0; length < encoded.size(); ++length) {
    bool is_format_2 = length == encoded.size() - 2 * sizeof(uint64_t);  // without byte counts
    REQUIRE(absl::IsDataLoss(SegmentIndex::Decode(encoded.substr(0, length)).status()) !=
            is_format_2);
  }
  CHECK(absl::IsDataLoss(SegmentIndex::Decode(encoded + "x").status()));
}

// For each segment the first position of the stream in it; none if it holds none.
using Holds = std::map<uint64_t, uint64_t>;

TEST_CASE("Stream places: a position lies in the segments that are named, and these are few") {
  for (uint64_t seed = 1; seed <= 200; ++seed) {
    CAPTURE(seed);
    std::mt19937_64 random(seed);
    StreamPlaces places;
    Holds holds;
    uint64_t segment = 1;
    uint64_t position = 0;
    for (int i = 0; i < 100; ++i) {
      segment += random() % 3 == 0 ? random() % 40 : 1;
      holds.emplace(segment, position);
      places.Add(segment, position);
      position += 1 + random() % 50;
    }
    std::string encoded;
    places.EncodeTo(&encoded);
    Decoder in(encoded);
    StreamPlaces decoded = StreamPlaces::Decode(in);
    REQUIRE(in.done());
    for (uint64_t p = 0; p < position; ++p) {
      auto above = std::find_if(holds.begin(), holds.end(), [&](auto& h) { return h.second > p; });
      uint64_t holder = std::prev(above)->first;
      std::optional<StreamPlaces::Range> found = decoded.Find(p);
      REQUIRE(found.has_value());
      REQUIRE(found->first <= holder);
      REQUIRE(found->last >= holder);
      // Of the segments that are named, one in nine at least holds the stream.
      auto held = std::distance(holds.lower_bound(found->first), holds.upper_bound(found->last));
      REQUIRE(found->last - found->first < 9 * static_cast<uint64_t>(held));
    }
  }
}

TEST_CASE("Stream places: a stream in every segment takes no more room than one in a single one") {
  StreamPlaces places;
  places.Add(1, 0);
  std::string one;
  places.EncodeTo(&one);
  for (uint64_t segment = 2; segment < 10'000; ++segment) places.Add(segment, segment * 100);
  std::string many;
  places.EncodeTo(&many);
  CHECK(many.size() == one.size());
}

TEST_CASE("Stream places: segments that are gone are forgotten") {
  StreamPlaces places;
  CHECK_FALSE(places.Find(0).has_value());
  places.Add(3, 0);
  places.Add(50, 100);
  places.DropBelow(4);
  // What was in segment 3 is looked for where the stream goes on.
  CHECK(places.Find(5)->first == 50);
  places.DropBelow(51);
  CHECK_FALSE(places.Find(100).has_value());
}

}  // namespace
}  // namespace vlog::storage::segment_index_test

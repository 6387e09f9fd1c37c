// What images in a log are made of, by plain calls.
#include <catch2/catch.hpp>

#include "base/crc64.h"
#include "smr/applier.h"
#include "smr/image_pieces.h"

namespace vlog::smr::smr_image_records_test {
namespace {

constexpr ReplicaId kA(1);
constexpr ReplicaId kB(2);

ImageClaim Claim(ReplicaId replica, bool asked = false) { return {replica, 1000, asked}; }

// An image of two chunks, written to its end at `at` and later.
void Write(ClaimsCore& claims, Lsn claim, Lsn at) {
  claims.Chunk(at, {claim, 0, "ab"});
  claims.Chunk(at + 1, {claim, 1, "c"});
  claims.End(at + 2, {claim, 2, {3, 7}});
}

TEST_CASE("Crc64: the known check value, and parts add up") {
  CHECK(Crc64("123456789") == 0x995DC9BBDF1939FA);
  CHECK(Crc64("6789", Crc64("12345")) == Crc64("123456789"));
  CHECK(Crc64("") == 0);
}

TEST_CASE("Claims: an image exists once claim, all chunks, end and good are there") {
  ClaimsCore claims;
  CHECK(claims.Claimed(Lsn(5), Claim(kA)));
  Write(claims, Lsn(5), Lsn(10));
  CHECK(claims.newest() == nullptr);
  claims.Judged({Lsn(5), kB}, true);
  REQUIRE(claims.newest() != nullptr);
  CHECK(claims.newest()->first_chunk == Lsn(10));
  CHECK(claims.newest()->end == Lsn(12));
  // One whose chunk is missing never does, and one that differs neither.
  claims.Claimed(Lsn(20), Claim(kA));
  claims.Chunk(Lsn(21), {Lsn(20), 1, "c"});
  claims.End(Lsn(22), {Lsn(20), 2, {3, 7}});
  claims.Judged({Lsn(20), kB}, true);
  claims.Claimed(Lsn(30), Claim(kA));
  Write(claims, Lsn(30), Lsn(31));
  claims.Judged({Lsn(30), kB}, false);
  claims.Judged({Lsn(30), kB}, true);
  CHECK(claims.newest()->at == Lsn(5));
}

TEST_CASE("Claims: the newest image has the highest claim, whoever is called good last") {
  ClaimsCore claims;
  claims.Claimed(Lsn(5), Claim(kA));
  claims.Claimed(Lsn(6), Claim(kB, true));
  Write(claims, Lsn(6), Lsn(10));
  Write(claims, Lsn(5), Lsn(20));  // it slept
  claims.Judged({Lsn(6), kA}, true);
  claims.Judged({Lsn(5), kB}, true);
  CHECK(claims.newest()->at == Lsn(6));
  CHECK(claims.second()->at == Lsn(5));
  claims.Claimed(Lsn(40), Claim(kA));
  Write(claims, Lsn(40), Lsn(41));
  claims.Judged({Lsn(40), kA}, true);
  CHECK(claims.second()->at == Lsn(6));
  CHECK(claims.Find(Lsn(5)) == nullptr);  // below every trim
}

TEST_CASE(
    "Claims: one counts at a time, until it is judged, silent for long, or another is asked") {
  ClaimsCore claims;
  claims.Command(999);
  claims.Command(1);
  CHECK(claims.Claimed(Lsn(5), Claim(kA)));
  CHECK_FALSE(claims.Claimed(Lsn(6), Claim(kB)));
  CHECK(claims.in_force() == Lsn(5));
  claims.Command(900);
  claims.Chunk(Lsn(7), {Lsn(5), 0, "x"});
  claims.Command(900);
  CHECK(claims.in_force() == Lsn(5));
  claims.Command(100);
  CHECK_FALSE(claims.in_force().has_value());
  CHECK(claims.Claimed(Lsn(8), Claim(kB)));
  CHECK(claims.Claimed(Lsn(9), Claim(kA, true)));
  claims.Judged({Lsn(9), kB}, false);
  CHECK_FALSE(claims.in_force().has_value());
}

TEST_CASE("Claims: of lost entries an image from behind them knows better, one in the making not") {
  ClaimsCore claims;
  claims.Claimed(Lsn(10), Claim(kA));
  CHECK(claims.Lost({Lsn(3), Lsn(5)}));
  Write(claims, Lsn(10), Lsn(11));
  claims.Judged({Lsn(10), kB}, true);
  CHECK(claims.newest() == nullptr);
  claims.Claimed(Lsn(30), Claim(kA));
  Write(claims, Lsn(30), Lsn(31));
  claims.Judged({Lsn(30), kB}, true);
  CHECK_FALSE(claims.Lost({Lsn(20), Lsn(25)}));
  CHECK(claims.newest()->at == Lsn(30));
}

class Nothing final : public SmallMachine {
 public:
  std::string Apply(const Entry&) override { return ""; }
  std::string Save() const override { return ""; }
  Status Restore(std::string_view) override {
    ++restored;
    return absl::OkStatus();
  }
  int restored = 0;
};

TEST_CASE("Images: one of a newer program is refused, and nothing has changed") {
  Nothing machine;
  Applier applier(machine);
  Place newer;
  newer.position = Lsn(9);
  newer.version = 5;
  LoadedImage image;
  CHECK(absl::IsFailedPrecondition(applier.Load(newer, image)));
  CHECK(applier.position() == Lsn(0));
  CHECK(machine.restored == 0);
}

TEST_CASE("Claims: a replica counts commands, and no records of images") {
  Nothing machine;
  Applier applier(machine);
  std::string bytes(5000, 'x');
  REQUIRE(applier.Apply(EncodeRecord(RecordKind::kChunk, WallTime{1}, bytes)).ok());
  CHECK(applier.place().claims.commands() == 0);
  REQUIRE(applier.Apply(EncodeRecord(RecordKind::kCommand, WallTime{1}, bytes)).ok());
  CHECK(applier.place().claims.commands() >= 5000);
}

TEST_CASE("Claims: the first verdict decides, and only format 1 revokes an image") {
  ClaimsCore claims;
  claims.Claimed(Lsn(5), Claim(kA));
  Write(claims, Lsn(5), Lsn(10));
  claims.Judged({Lsn(5), kA}, true);
  claims.Mismatch({Lsn(5), kB});
  REQUIRE(claims.newest() != nullptr);
  claims.Claimed(Lsn(20), Claim(kA));
  Write(claims, Lsn(20), Lsn(21));
  claims.Mismatch({Lsn(20), kB});
  claims.Judged({Lsn(20), kA}, true);
  CHECK(claims.newest()->at == Lsn(5));
  claims.Judged({Lsn(5), kB}, false);
  CHECK(claims.newest() == nullptr);
}

TEST_CASE("Claims: a skip cancels unapproved claims, so a late verdict cannot restore the entry") {
  ClaimsCore claims;
  claims.Claimed(Lsn(5), Claim(kA));
  Write(claims, Lsn(5), Lsn(10));
  CHECK(claims.Skip(Lsn(3)));
  claims.Judged({Lsn(5), kB}, true);
  CHECK(claims.newest() == nullptr);
  claims.Claimed(Lsn(20), Claim(kA));
  Write(claims, Lsn(20), Lsn(21));
  claims.Judged({Lsn(20), kB}, true);
  CHECK_FALSE(claims.Skip(Lsn(19)));
  CHECK(claims.Skip(Lsn(25)));
}

TEST_CASE("Claims: they are bounded, and images outlive those that nobody finishes") {
  ClaimsCore claims;
  claims.Claimed(Lsn(1), Claim(kA, true));
  Write(claims, Lsn(1), Lsn(2));
  claims.Judged({Lsn(1), kB}, true);
  for (uint64_t i = 100; i < 1000; ++i) claims.Claimed(Lsn(i), Claim(kA, true));
  CHECK(claims.newest()->at == Lsn(1));
  std::string encoded;
  claims.EncodeTo(&encoded);
  CHECK(encoded.size() < 2000);
}

// Hands out its state in pieces of a size.
class Pieces final : public Image {
 public:
  Pieces(std::string state, size_t size) : rest_(std::move(state)), size_(size) {}
  StatusOr<std::string> Next() override {
    std::string piece = rest_.substr(0, size_);
    rest_.erase(0, piece.size());
    return piece;
  }

 private:
  std::string rest_;
  size_t size_;
};

TEST_CASE("Images: what goes out in chunks comes back, however the machine cuts it") {
  std::string state;
  for (int i = 0; i < 60'000; ++i) state += std::to_string(i);
  Place place;
  place.position = Lsn(77);
  place.time = WallTime{5};
  place.version = 3;
  place.foreign_records = 9;
  place.claims.Claimed(Lsn(76), Claim(kA));
  std::optional<ImageSum> sum;
  for (size_t size : {size_t{1000}, kChunkBytes - 1, kChunkBytes, size_t{1'000'000}}) {
    CAPTURE(size);
    ImageSource source(place, std::make_unique<Pieces>(state, size));
    LoadedImage loaded;
    uint32_t chunks = 0;
    for (;; ++chunks) {
      StatusOr<std::string> chunk = source.NextChunk();
      REQUIRE(chunk.ok());
      if (chunk->empty()) break;
      CHECK(chunk->size() <= kChunkBytes);
      loaded.Add(*std::move(chunk));
    }
    CHECK(source.chunks() == chunks);
    if (!sum) sum = source.sum();
    CHECK(source.sum() == *sum);
    StatusOr<Place> back = loaded.TakePlaceOff();
    REQUIRE(back.ok());
    CHECK(EncodePlace(*back) == EncodePlace(place));
    std::string bytes;
    for (std::string piece = *loaded.Next(); !piece.empty(); piece = *loaded.Next()) bytes += piece;
    CHECK(bytes == state);
  }
}

TEST_CASE("Images: a place that is cut off or of a newer format is refused") {
  std::string whole = EncodePlace(Place());
  for (size_t size = 0; size < whole.size(); ++size) {
    std::string_view cut = std::string_view(whole).substr(0, size);
    CHECK(absl::IsDataLoss(TakePlace(cut).status()));
  }
  whole[4] = 99;
  std::string_view newer = whole;
  CHECK(absl::IsFailedPrecondition(TakePlace(newer).status()));
}

}  // namespace
}  // namespace vlog::smr::smr_image_records_test

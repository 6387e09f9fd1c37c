// An image is a whole state at one position of the log, and lies in the same log:
//
//   claim | (commands of all) | chunk 0 | chunk 1 | ... | end | good
//
// `claim` is the position: the state is the one right behind it. The claimant writes the chunks and
// the end. The other replicas compare them with their own states and say `good` or `mismatch`. In
// format 1 only the first replica to say `here` compares, and says `good` or `differs`. Pure.
#ifndef VLOG_SMR_IMAGE_RECORDS_H_
#define VLOG_SMR_IMAGE_RECORDS_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/ids.h"
#include "smr/record.h"

namespace vlog::smr {

inline constexpr size_t kChunkBytes = 64 << 10;
// An image of up to this many chunks is cheap to read or to repeat.
inline constexpr uint32_t kFewChunks = 16;

// Random, one for each replica that starts.
using ReplicaId = Id<struct ReplicaIdTag>;

struct ImageClaim {
  ReplicaId replica;
  // After so many bytes of commands the claimant finds an image due, at least.
  uint64_t every_bytes = 0;
  bool asked = false;  // somebody wants it now
};
std::string EncodeClaim(const ImageClaim& claim);
std::optional<ImageClaim> DecodeClaim(std::string_view body);

struct ImageChunk {
  Lsn claim;
  uint32_t number = 0;  // from 0
  std::string_view bytes;
};
std::string EncodeChunk(const ImageChunk& chunk);
std::optional<ImageChunk> DecodeChunk(std::string_view body);
inline std::optional<ImageChunk> ChunkOf(const std::optional<Record>& record) {
  if (!record || record->kind != static_cast<uint8_t>(RecordKind::kChunk)) return std::nullopt;
  return DecodeChunk(record->body);
}

// Equal states have equal sums.
struct ImageSum {
  uint64_t bytes = 0;
  uint64_t crc = 0;
  void Add(std::string_view data);
  friend bool operator==(const ImageSum&, const ImageSum&) = default;
};
struct ImageEnd {
  Lsn claim;
  uint32_t chunks = 0;
  ImageSum sum;
};
std::string EncodeEnd(const ImageEnd& end);
std::optional<ImageEnd> DecodeEnd(std::string_view body);

// What replicas compare.
enum class Comparison { kBytes, kDigest, kNothing };
// It precedes the chunks of an image whose bytes are not compared.
struct ImageDigest {
  Lsn claim;
  std::optional<ImageSum> sum;  // none: Comparison::kNothing
};
std::string EncodeDigest(const ImageDigest& digest);
std::optional<ImageDigest> DecodeDigest(std::string_view body);

// `here`, `good`, `differs` and `mismatch`: a replica's word on an image.
//
// A `good` without a timestamp also *vouches* that no record between the claim and the end cancels
// the claim, replaces it or changes the owner. A search can then stop at the end.
struct ImageWord {
  Lsn claim;
  ReplicaId replica;
};
std::string EncodeWord(const ImageWord& word);
std::optional<ImageWord> DecodeWord(std::string_view body);

// Entries [from, to) that nobody can read any more. `wanted`: a replica stands before them and asks
// for an image from behind them. `loss`: an operator says that they are void. `skip`: the same
// for one command that replicas cannot apply.
struct LostRange {
  Lsn from;
  Lsn to;
  friend bool operator==(const LostRange&, const LostRange&) = default;
};
std::string EncodeRange(const LostRange& range);
std::optional<LostRange> DecodeRange(std::string_view body);

// Ranges that neither overlap nor touch, in rising order.
class Ranges {
 public:
  void Add(LostRange range);
  bool Covers(const LostRange& range) const;
  const std::vector<LostRange>& all() const { return all_; }
  friend bool operator==(const Ranges&, const Ranges&) = default;

 private:
  std::vector<LostRange> all_;
};

}  // namespace vlog::smr

#endif  // VLOG_SMR_IMAGE_RECORDS_H_

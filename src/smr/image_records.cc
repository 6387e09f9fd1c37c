#include "smr/image_records.h"

#include <algorithm>

#include "base/coding.h"
#include "base/crc64.h"

namespace vlog::smr {

std::string EncodeClaim(const ImageClaim& claim) {
  std::string body;
  PutFixed(&body, claim.replica.value());
  PutFixed(&body, claim.every_bytes);
  PutFixed(&body, static_cast<uint8_t>(claim.asked));
  return body;
}

std::optional<ImageClaim> DecodeClaim(std::string_view body) {
  Decoder in(body);
  ImageClaim claim;
  claim.replica = ReplicaId(in.Fixed<uint64_t>());
  claim.every_bytes = in.Fixed<uint64_t>();
  claim.asked = in.Fixed<uint8_t>() != 0;
  return in.done() ? std::optional(claim) : std::nullopt;
}

std::string EncodeChunk(const ImageChunk& chunk) {
  std::string body;
  body.reserve(sizeof(uint64_t) + sizeof(uint32_t) + chunk.bytes.size());
  PutFixed(&body, chunk.claim.value());
  PutFixed(&body, chunk.number);
  body += chunk.bytes;
  return body;
}

std::optional<ImageChunk> DecodeChunk(std::string_view body) {
  Decoder in(body);
  ImageChunk chunk;
  chunk.claim = Lsn(in.Fixed<uint64_t>());
  chunk.number = in.Fixed<uint32_t>();
  chunk.bytes = in.Raw(in.remaining());
  return in.done() ? std::optional(chunk) : std::nullopt;
}

void ImageSum::Add(std::string_view data) {
  bytes += data.size();
  crc = Crc64(data, crc);
}

std::string EncodeEnd(const ImageEnd& end) {
  std::string body;
  PutFixed(&body, end.claim.value());
  PutFixed(&body, end.chunks);
  PutFixed(&body, end.sum.bytes);
  PutFixed(&body, end.sum.crc);
  return body;
}

std::optional<ImageEnd> DecodeEnd(std::string_view body) {
  Decoder in(body);
  ImageEnd end;
  end.claim = Lsn(in.Fixed<uint64_t>());
  end.chunks = in.Fixed<uint32_t>();
  end.sum.bytes = in.Fixed<uint64_t>();
  end.sum.crc = in.Fixed<uint64_t>();
  return in.done() ? std::optional(end) : std::nullopt;
}

std::string EncodeDigest(const ImageDigest& digest) {
  std::string body;
  PutFixed(&body, digest.claim.value());
  if (!digest.sum) return body;
  PutFixed(&body, digest.sum->bytes);
  PutFixed(&body, digest.sum->crc);
  return body;
}

std::optional<ImageDigest> DecodeDigest(std::string_view body) {
  Decoder in(body);
  ImageDigest digest;
  digest.claim = Lsn(in.Fixed<uint64_t>());
  if (!in.done()) digest.sum = ImageSum{in.Fixed<uint64_t>(), in.Fixed<uint64_t>()};
  return in.done() ? std::optional(digest) : std::nullopt;
}

std::string EncodeWord(const ImageWord& word) {
  std::string body;
  PutFixed(&body, word.claim.value());
  PutFixed(&body, word.replica.value());
  return body;
}

std::optional<ImageWord> DecodeWord(std::string_view body) {
  Decoder in(body);
  ImageWord word;
  word.claim = Lsn(in.Fixed<uint64_t>());
  word.replica = ReplicaId(in.Fixed<uint64_t>());
  return in.done() ? std::optional(word) : std::nullopt;
}

std::string EncodeRange(const LostRange& range) {
  std::string body;
  PutFixed(&body, range.from.value());
  PutFixed(&body, range.to.value());
  return body;
}

std::optional<LostRange> DecodeRange(std::string_view body) {
  Decoder in(body);
  LostRange range;
  range.from = Lsn(in.Fixed<uint64_t>());
  range.to = Lsn(in.Fixed<uint64_t>());
  return in.done() && range.from < range.to ? std::optional(range) : std::nullopt;
}

void Ranges::Add(LostRange range) {
  std::erase_if(all_, [&range](const LostRange& each) {
    if (each.to < range.from || range.to < each.from) return false;
    range = {std::min(range.from, each.from), std::max(range.to, each.to)};
    return true;
  });
  auto later = [&range](const LostRange& each) { return each.from > range.from; };
  all_.insert(std::find_if(all_.begin(), all_.end(), later), range);
}

bool Ranges::Covers(const LostRange& range) const {
  return std::any_of(all_.begin(), all_.end(), [&range](const LostRange& each) {
    return each.from <= range.from && range.to <= each.to;
  });
}

}  // namespace vlog::smr

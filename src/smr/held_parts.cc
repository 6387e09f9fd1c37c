#include "smr/held_parts.h"

#include <utility>

#include "absl/strings/str_format.h"
#include "base/coding.h"

namespace vlog::smr {
namespace {

constexpr uint64_t kHeldForBytes = 256 << 20;

std::string PartKey(uint64_t id, uint32_t index) {
  return std::string(HeldParts::kKeyPrefix) + absl::StrFormat("%016x/%08x", id, index);
}

}  // namespace

std::string EncodePart(const Part& part) {
  std::string body;
  PutFixed(&body, part.id);
  PutFixed(&body, part.index);
  PutFixed(&body, part.count);
  body += part.bytes;
  return body;
}

std::optional<Part> DecodePart(std::string_view body) {
  Decoder in(body);
  Part part;
  part.id = in.Fixed<uint64_t>();
  part.index = in.Fixed<uint32_t>();
  part.count = in.Fixed<uint32_t>();
  part.bytes = in.Raw(in.remaining());
  return in.done() && part.index < part.count ? std::optional(part) : std::nullopt;
}

std::optional<std::string> HeldParts::Add(const Part& part, uint64_t commands) {
  if (!part.last()) {
    std::string piece;
    PutFixed(&piece, commands);
    piece += part.bytes;
    pieces_[PartKey(part.id, part.index)] = std::make_shared<std::string>(std::move(piece));
    return std::nullopt;
  }
  auto begin = pieces_.lower_bound(PartKey(part.id, 0));
  auto end = pieces_.lower_bound(PartKey(part.id, part.index));
  std::optional<std::string> command;
  if (std::distance(begin, end) == part.index) {
    size_t size = part.bytes.size();
    for (auto at = begin; at != end; ++at) size += at->second->size();
    command.emplace().reserve(size);
    for (auto at = begin; at != end; ++at) command->append(*at->second, sizeof commands);
    command->append(part.bytes);
  }
  pieces_.erase(begin, end);
  return command;
}

void HeldParts::Expire(uint64_t commands) {
  std::erase_if(pieces_, [commands](const auto& entry) {
    return commands - GetFixed<uint64_t>(entry.second->data()) > kHeldForBytes;
  });
}

bool HeldParts::Restore(std::string key, std::string_view piece) {
  if (piece.size() < sizeof(uint64_t)) return false;
  pieces_[std::move(key)] = std::make_shared<std::string>(piece);
  return true;
}

std::string HeldParts::Encode() const {
  std::string encoded;
  for (const auto& [key, piece] : pieces_) {
    PutString(&encoded, key);
    PutString(&encoded, *piece);
  }
  return encoded;
}

bool HeldParts::Decode(std::string_view encoded) {
  for (Decoder in(encoded); !in.done();) {
    std::string key(in.String());
    if (!Restore(std::move(key), in.String())) return false;
  }
  return true;
}

}  // namespace vlog::smr

// What replicas write into their log: four fixed bytes, kind, clock and body. Whatever begins with
// other bytes is somebody else's and changes nothing, for ever. Pure.
#ifndef VLOG_SMR_RECORD_H_
#define VLOG_SMR_RECORD_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/time.h"

namespace vlog::smr {

enum class RecordKind : uint8_t {
  kCommand = 1,
  kTick = 2,    // only tells the time
  kEnable = 3,  // body: the version that is in force from here on, u32
  // Of images of the state, see image_records.h.
  kClaim = 4,
  kChunk = 5,
  kEnd = 6,
  kHere = 7,
  kGood = 8,
  kDiffers = 9,
  // Of entries that are lost, see image_records.h.
  kWanted = 10,
  kLoss = 11,
  // The first of these starts format 2, which programs before 0.1.4 cannot read.
  kOwner = 12,
  kMismatch = 13,  // as kDiffers, but it never revokes an approved image
  kResolve = 14,   // a claim for the replica that an operator trusts
  kSkip = 15,
  kRebase = 16,
  kPart = 17,    // of a large command
  kDigest = 18,  // of a snapshot whose bytes are not compared; programs up to 0.1.6 stop at it
};

// Whether it is part of the snapshot protocol.
constexpr bool IsOfImage(RecordKind kind) {
  return (kind >= RecordKind::kClaim && kind <= RecordKind::kSkip && kind != RecordKind::kOwner) ||
         kind == RecordKind::kDigest;
}
constexpr bool IsKnown(uint8_t kind) {
  return kind >= static_cast<uint8_t>(RecordKind::kCommand) &&
         kind <= static_cast<uint8_t>(RecordKind::kDigest);
}

struct Record {
  // As it is written: one that this program does not know stops a replica, which never skips.
  uint8_t kind = 0;
  WallTime time;
  std::string_view body;
};

inline constexpr size_t kRecordHeaderBytes = 13;

// "command", "claim", ...; for people.
std::string_view NameOf(RecordKind kind);

std::string EncodeRecord(RecordKind kind, WallTime time, std::string_view body);
// None: it is not ours.
std::optional<Record> DecodeRecord(std::string_view record);

}  // namespace vlog::smr

#endif  // VLOG_SMR_RECORD_H_

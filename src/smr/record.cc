#include "smr/record.h"

#include <array>

#include "base/coding.h"
#include "base/state_record.h"

namespace vlog::smr {

static_assert(kRecordHeaderBytes == kMachineHeaderBytes);

std::string_view NameOf(RecordKind kind) {
  constexpr std::array<std::string_view, 19> kNames = {
      "unknown", "command", "tick",    "enable", "claim", "chunk", "end",
      "here",    "good",    "differs", "wanted", "loss",  "owner", "mismatch",
      "resolve", "skip",    "rebase",  "part",   "digest"};
  auto number = static_cast<uint8_t>(kind);
  return kNames[IsKnown(number) ? number : 0];
}

std::string EncodeRecord(RecordKind kind, WallTime time, std::string_view body) {
  std::string record(kMachineMagic);
  record.reserve(kRecordHeaderBytes + body.size());
  PutFixed(&record, static_cast<uint8_t>(kind));
  PutFixed(&record, time.unix_millis);
  record.append(body);
  return record;
}

std::optional<Record> DecodeRecord(std::string_view record) {
  if (!IsMachineRecord(record)) return std::nullopt;
  Decoder in(record.substr(kMachineMagic.size()));
  Record decoded;
  decoded.kind = in.Fixed<uint8_t>();
  decoded.time.unix_millis = in.Fixed<int64_t>();
  decoded.body = in.Raw(in.remaining());
  return decoded;
}

}  // namespace vlog::smr

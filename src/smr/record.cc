#include "smr/record.h"

#include <array>

#include "base/coding.h"

namespace vlog::smr {
namespace {

constexpr std::string_view kOurs("\xC5smr", 4);

}  // namespace

std::string_view NameOf(RecordKind kind) {
  constexpr std::array<std::string_view, 19> kNames = {
      "unknown", "command", "tick",    "enable", "claim", "chunk", "end",
      "here",    "good",    "differs", "wanted", "loss",  "owner", "mismatch",
      "resolve", "skip",    "rebase",  "part",   "digest"};
  auto number = static_cast<uint8_t>(kind);
  return kNames[IsKnown(number) ? number : 0];
}

std::string EncodeRecord(RecordKind kind, WallTime time, std::string_view body) {
  std::string record(kOurs);
  record.reserve(kRecordHeaderBytes + body.size());
  PutFixed(&record, static_cast<uint8_t>(kind));
  PutFixed(&record, time.unix_millis);
  record.append(body);
  return record;
}

std::optional<Record> DecodeRecord(std::string_view record) {
  if (record.size() < kRecordHeaderBytes || !record.starts_with(kOurs)) return std::nullopt;
  Decoder in(record.substr(kOurs.size()));
  Record decoded;
  decoded.kind = in.Fixed<uint8_t>();
  decoded.time.unix_millis = in.Fixed<int64_t>();
  decoded.body = in.Raw(in.remaining());
  return decoded;
}

}  // namespace vlog::smr

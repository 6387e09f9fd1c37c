#include "loglets/striped/pointer_core.h"

#include "base/coding.h"

namespace vlog::loglets::striped {
namespace {

constexpr std::string_view kPointerTag = "\x89stripe\n";
constexpr size_t kPointerBytes = kPointerTag.size() + 3 * sizeof(uint32_t) + sizeof(uint64_t);

}  // namespace

bool IsPointer(const Batch& batch) {
  RecordCursor records(batch.body.view());
  return records.Next() && records.payload().size() == kPointerBytes &&
         records.payload().starts_with(kPointerTag);
}

Batch MakePointer(const Batch& original, uint32_t stripe, Offset offset) {
  std::string record(kPointerTag);
  PutFixed(&record, stripe);
  PutFixed(&record, offset.value());
  PutFixed(&record, static_cast<uint32_t>(original.body.size()));
  PutFixed(&record, original.body_crc);
  BatchBuilder builder(original.header.writer, original.header.first);
  builder.Add(record);
  while (builder.count() < original.header.count) builder.Add("");
  Batch pointer = std::move(builder).Finish();
  pointer.header = original.header;
  pointer.expected = original.expected;
  return pointer;
}

Pointer ReadPointer(const Batch& batch) {
  RecordCursor records(batch.body.view());
  records.Next();
  Decoder in(records.payload().substr(kPointerTag.size()));
  Pointer pointer;
  pointer.stripe = in.Fixed<uint32_t>();
  pointer.offset = Offset(in.Fixed<uint64_t>());
  pointer.bytes = in.Fixed<uint32_t>();
  pointer.crc = in.Fixed<uint32_t>();
  return pointer;
}

std::optional<Batch> Resolve(const Batch& pointer, const Batch& body) {
  Pointer named = ReadPointer(pointer);
  bool same = body.header.count == pointer.header.count && body.body.size() == named.bytes;
  if (!same || body.body_crc != named.crc) return std::nullopt;
  return Batch{pointer.header, body.body, body.body_crc};
}

}  // namespace vlog::loglets::striped

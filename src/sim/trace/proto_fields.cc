#include "sim/trace/proto_fields.h"

#include <google/protobuf/io/coded_stream.h>
#include <google/protobuf/wire_format_lite.h>

namespace vlog::trace {

ProtoFields::ProtoFields(std::string_view data) {
  using Wire = google::protobuf::internal::WireFormatLite;
  google::protobuf::io::CodedInputStream in(reinterpret_cast<const uint8_t*>(data.data()),
                                            static_cast<int>(data.size()));
  while (const uint32_t tag = in.ReadTag()) {
    const auto field = static_cast<uint32_t>(Wire::GetTagFieldNumber(tag));
    if (Wire::GetTagWireType(tag) == Wire::WIRETYPE_VARINT) {
      if (!in.ReadVarint64(&numbers_[field])) return;
    } else if (Wire::GetTagWireType(tag) == Wire::WIRETYPE_LENGTH_DELIMITED) {
      int size = 0;
      if (!in.ReadVarintSizeAsInt(&size) || !in.Skip(size)) return;
      texts_[field] =
          data.substr(static_cast<size_t>(in.CurrentPosition() - size), static_cast<size_t>(size));
    } else if (!Wire::SkipField(&in, tag)) {
      return;
    }
  }
}

uint64_t ProtoFields::Number(uint32_t field) const {
  auto found = numbers_.find(field);
  return found == numbers_.end() ? 0 : found->second;
}

std::string_view ProtoFields::Text(uint32_t field) const {
  auto found = texts_.find(field);
  return found == texts_.end() ? std::string_view() : found->second;
}

}  // namespace vlog::trace

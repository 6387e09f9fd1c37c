#include "sim/trace/proto_fields.h"

#include <optional>

namespace vlog::trace {
namespace {

std::optional<uint64_t> TakeVarint(std::string_view* data) {
  uint64_t value = 0;
  for (int shift = 0; shift < 64 && !data->empty(); shift += 7) {
    auto byte = static_cast<unsigned char>(data->front());
    data->remove_prefix(1);
    value |= static_cast<uint64_t>(byte & 0x7F) << shift;
    if ((byte & 0x80) == 0) return value;
  }
  return std::nullopt;
}

}  // namespace

ProtoFields::ProtoFields(std::string_view data) {
  constexpr uint64_t kVarint = 0;
  constexpr uint64_t kFixed64 = 1;
  constexpr uint64_t kBytes = 2;
  constexpr uint64_t kFixed32 = 5;
  while (!data.empty()) {
    std::optional<uint64_t> tag = TakeVarint(&data);
    if (!tag) return;
    auto field = static_cast<uint32_t>(*tag >> 3);
    uint64_t wire = *tag & 7;
    uint64_t size = wire == kFixed64 ? 8 : wire == kFixed32 ? 4 : 0;
    if (wire == kVarint || wire == kBytes) {
      std::optional<uint64_t> value = TakeVarint(&data);
      if (!value) return;
      if (wire == kVarint) {
        numbers_[field] = *value;
        continue;
      }
      size = *value;
    } else if (size == 0) {
      return;
    }
    if (size > data.size()) return;
    texts_[field] = data.substr(0, size);
    data.remove_prefix(size);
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

// The fields of a protobuf message, without knowing the message. Pure.
#ifndef VLOG_SIM_TRACE_PROTO_FIELDS_H_
#define VLOG_SIM_TRACE_PROTO_FIELDS_H_

#include <cstdint>
#include <map>
#include <string_view>

namespace vlog::trace {

// The first level alone; of repeated fields the last. What is no protobuf message has fewer fields
// or wrong ones, and does no harm.
class ProtoFields {
 public:
  // `data` outlives it.
  explicit ProtoFields(std::string_view data);
  uint64_t Number(uint32_t field) const;
  std::string_view Text(uint32_t field) const;
  bool Has(uint32_t field) const { return numbers_.contains(field) || texts_.contains(field); }

 private:
  std::map<uint32_t, uint64_t> numbers_;
  std::map<uint32_t, std::string_view> texts_;
};

}  // namespace vlog::trace

#endif  // VLOG_SIM_TRACE_PROTO_FIELDS_H_

// What unions, intersections and differences of sets and of sorted sets cost.
#ifndef VLOG_KV_COMMANDS_ALGEBRA_H_
#define VLOG_KV_COMMANDS_ALGEBRA_H_

#include <algorithm>
#include <vector>

#include "kv/call.h"

namespace vlog::kv {

enum class SetOperation { kUnion, kIntersection, kDifference };

struct Operand {
  uint64_t size = 0;
  uint64_t bytes = 0;  // of its members
};

// The most that a collection with these members can count under `key`.
inline uint64_t StoredBytes(std::string_view key, const Operand& members) {
  return Database::kKeyBytes + key.size() + members.bytes + (members.size + 1) * kMostElementBytes;
}

// `stores`: argument 1 gets the result. False: it answered with an error.
inline bool AffordAlgebra(Call& call, SetOperation operation, const std::vector<Operand>& operands,
                          bool stores) {
  Operand most = operands[0];  // of the result
  for (size_t i = 1; i < operands.size(); ++i) {
    if (operation == SetOperation::kUnion) {
      most = {most.size + operands[i].size, most.bytes + operands[i].bytes};
    } else if (operation == SetOperation::kIntersection && operands[i].size < most.size) {
      most = operands[i];
    }
  }
  uint64_t passes = operation == SetOperation::kUnion ? 1 : operands.size();
  if (!call.Afford(passes * (most.size * kElementUnits + most.bytes / kBytesPerUnit))) return false;
  return !stores || most.size == 0 || call.Reserve(StoredBytes(call.arg(1), most));
}

}  // namespace vlog::kv

#endif  // VLOG_KV_COMMANDS_ALGEBRA_H_

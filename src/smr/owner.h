// Which state machine a log belongs to. Pure.
#ifndef VLOG_SMR_OWNER_H_
#define VLOG_SMR_OWNER_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/ids.h"

namespace vlog::smr {

inline constexpr size_t kMaxNameBytes = 100;

// The body of an `owner` record.
struct OwnerRecord {
  std::string name;
  uint64_t log_id = 0;  // random and not 0; it counts only in the first record that counts
  bool adopts = false;  // an operator's order; otherwise the record counts only at LSN 0
};
std::string EncodeOwner(const OwnerRecord& owner);
std::optional<OwnerRecord> DecodeOwner(std::string_view body);

struct Owner {
  std::string name;
  uint64_t log_id = 0;  // 0: the log has no owner
  Lsn since;            // of the first record that counted

  void Take(Lsn at, const OwnerRecord& record);
  friend bool operator==(const Owner&, const Owner&) = default;
  [[nodiscard]] bool Admits(std::string_view machine) const {
    return log_id == 0 || name == machine;
  }
};

// "the state machine 'orders'", or "an unnamed state machine".
std::string DescribeMachine(std::string_view name);

}  // namespace vlog::smr

#endif  // VLOG_SMR_OWNER_H_

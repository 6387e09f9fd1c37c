#include "metastore/metastore.h"

#include "absl/strings/numbers.h"

#include <algorithm>

#include "base/payload.h"

namespace vlog::metastore {

constexpr char kFloorUrl[] = "vlog/floor";

constexpr char kElsewherePayload[] = "vlog/elsewhere";

Status CheckLogName(const std::string& log) {
  auto allowed = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '.' ||
           c == '_' || c == '-';
  };
  if (!log.empty() && log.size() <= 100 && log[0] != '.' &&
      std::all_of(log.begin(), log.end(), allowed)) {
    return absl::OkStatus();
  }
  return absl::InvalidArgumentError(
      "'" + log + "' is not a valid log name; use 1 to 100 letters, digits, '.', '_' or '-'");
}

Status Elsewhere(const std::string& why) {
  return WithPayload(absl::UnavailableError(why), kElsewherePayload);
}

bool IsElsewhere(const Status& status) { return status.GetPayload(kElsewherePayload).has_value(); }

Status PurgedBelow(Status why, Version floor) {
  return WithPayload(Purged(std::move(why)), kFloorUrl, absl::StrCat(floor.value()));
}

Version FloorOf(const Status& status) {
  uint64_t floor = 0;
  return Version(absl::SimpleAtoi(PayloadOf(status, kFloorUrl).value_or(""), &floor) ? floor : 0);
}

}  // namespace vlog::metastore

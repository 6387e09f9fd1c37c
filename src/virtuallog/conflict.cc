#include "virtuallog/conflict.h"

#include "absl/strings/cord.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"

namespace vlog::virtuallog {
namespace {

constexpr char kTailPayload[] = "vlog/conflict-tail";

}  // namespace

Status Conflict(Lsn expected, Lsn tail) {
  Status status =
      absl::AbortedError(absl::StrCat("conflict: the append expected the tail at ",
                                      expected.value(), ", but it is at ", tail.value()));
  status.SetPayload(kTailPayload, absl::Cord(absl::StrCat(tail.value())));
  return status;
}

std::optional<Lsn> TailOfConflict(const Status& status) {
  auto payload = status.GetPayload(kTailPayload);
  uint64_t tail = 0;
  if (!payload || !absl::SimpleAtoi(std::string(*payload), &tail)) return std::nullopt;
  return Lsn(tail);
}

}  // namespace vlog::virtuallog

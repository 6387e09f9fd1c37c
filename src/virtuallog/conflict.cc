#include "virtuallog/conflict.h"

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "base/payload.h"

namespace vlog::virtuallog {
namespace {

constexpr char kTailPayload[] = "vlog/conflict-tail";

}  // namespace

Status Conflict(Lsn expected, Lsn tail) {
  Status status =
      absl::AbortedError(absl::StrCat("conflict: the append expected the tail at ",
                                      expected.value(), ", but it is at ", tail.value()));
  return WithPayload(std::move(status), kTailPayload, absl::StrCat(tail.value()));
}

std::optional<Lsn> TailOfConflict(const Status& status) {
  std::optional<std::string> payload = PayloadOf(status, kTailPayload);
  uint64_t tail = 0;
  if (!payload || !absl::SimpleAtoi(*payload, &tail)) return std::nullopt;
  return Lsn(tail);
}

}  // namespace vlog::virtuallog

#include "base/status.h"

#include "absl/strings/numbers.h"
#include "base/payload.h"

namespace vlog {
namespace {

constexpr const char* kCausesUrl = "vlog/causes";

}  // namespace

Status WithCauses(Status status, uint32_t causes) {
  if (causes == 0) return status;
  causes |= CausesOf(status);
  return WithPayload(std::move(status), kCausesUrl, absl::StrCat(causes));
}

uint32_t CausesOf(const Status& status) {
  uint32_t causes = 0;
  return absl::SimpleAtoi(PayloadOf(status, kCausesUrl).value_or(""), &causes) ? causes : 0;
}

}  // namespace vlog

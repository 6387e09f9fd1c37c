#include "rpc/access.h"

namespace vlog::rpc {

const char* ToString(Right right) {
  switch (right) {
    case Right::kRead:
      return "read";
    case Right::kAppend:
      return "append";
    case Right::kTrim:
      return "trim";
    case Right::kReconfigure:
      return "reconfigure";
    case Right::kOperate:
      return "operate";
    case Right::kOwn:
      return "own";
  }
  return "unknown";
}

Status Inquiry::Check(Right right, const std::string& log) {
  asked_ = true;
  if (who_ == nullptr) return absl::OkStatus();
  if (ask_ != nullptr && *ask_) return (*ask_)(*who_, right, log);
  return absl::PermissionDeniedError(
      "this node has not loaded the ACL yet, so only nodes may make this request");
}

}  // namespace vlog::rpc

// Nodes up to version 0.1.4 send neither causes nor the refused node with an error. Their wording
// cannot change, so it is translated into those payloads here.
#ifndef VLOG_RPC_RELEASED_ERRORS_H_
#define VLOG_RPC_RELEASED_ERRORS_H_

#include "absl/strings/numbers.h"
#include "rpc/message.h"

namespace vlog::rpc {

inline Status WithPayloadsOfReleasedText(Status status) {
  const std::string text = vlog::Message(status);
  auto has = [&text](const char* words) { return text.find(words) != std::string::npos; };
  uint32_t causes = 0;
  uint64_t node = 0;
  if (absl::IsInvalidArgument(status)) {
    if (has("does not serve method")) causes = kCauseUnknownMethod;
    if (text.ends_with("malformed request of a client")) causes = kCauseMalformedRequest;
  } else if (absl::IsDataLoss(status) && has("store '")) {
    causes = kCauseObjectStore;
    if (text.starts_with("records")) causes |= kCauseArchivedRecords;
  } else if (absl::IsAlreadyExists(status) && text.starts_with("there is a log")) {
    causes = kCauseLogExists;
  } else if (absl::IsNotFound(status) && text.starts_with("unfinished; ")) {
    causes = kCauseUnfinishedTable;
  } else if (size_t end = text.find(" says ");
             absl::IsAborted(status) && end != std::string::npos) {
    const std::string subject = text.substr(0, end);
    if (!absl::SimpleAtoi(subject.substr(subject.rfind(' ') + 1), &node)) node = 0;
  }
  return WithRefusedNode(WithCauses(std::move(status), causes), NodeId(node));
}

}  // namespace vlog::rpc

#endif  // VLOG_RPC_RELEASED_ERRORS_H_

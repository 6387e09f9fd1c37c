// Payloads of a status: details for callers that must tell errors of one code apart.
#ifndef VLOG_BASE_PAYLOAD_H_
#define VLOG_BASE_PAYLOAD_H_

#include <optional>
#include <string>

#include "absl/strings/cord.h"
#include "base/status.h"

namespace vlog {

// The value is a const reference because clang and g++ give Cord's constructor for temporaries
// different symbol names, so that it does not link with an Abseil from the other compiler.
inline Status WithPayload(Status status, const char* url, const std::string& value = "") {
  status.SetPayload(url, absl::Cord(value));
  return status;
}

inline std::optional<std::string> PayloadOf(const Status& status, const char* url) {
  auto payload = status.GetPayload(url);
  if (!payload.has_value()) return std::nullopt;
  return std::string(*payload);
}

}  // namespace vlog

#endif  // VLOG_BASE_PAYLOAD_H_

// Errors cross interfaces as absl::Status, and one code means one next action for the caller:
//
//   kFailedPrecondition  sealed, and this call stored nothing      go to the next segment
//   kAborted             fenced, or lost a compare-and-set         refresh, decide again
//   kUnavailable         certainly not done                        retry with backoff
//   kUnknown             outcome unknown                           resolve it; never say "failed"
//   kDeadlineExceeded    a wait without effects ran out of time    decide
//   kOutOfRange          trimmed                                   jump to the trim point
//   kDataLoss            checksum or format broken                 stop using that copy, say so
//   kResourceExhausted   full disk or queue, certainly not done    free space or wait
//   kInvalidArgument, kNotFound, kAlreadyExists                    fix the call
//   kPermissionDenied    certainly not done, no right to it        tell the operator
//   kInternal            a failed sync, a broken invariant         stop the node
//   kCancelled           stopping, certainly not done              return
#ifndef VLOG_BASE_STATUS_H_
#define VLOG_BASE_STATUS_H_

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"

namespace vlog {

using absl::Status;
using absl::StatusOr;

// The message of a status as a std string (Debian's Abseil has a string_view of its own).
inline std::string Message(const Status& status) {
  return std::string(status.message().data(), status.message().size());
}

// A payload that tells errors of one code apart, so that no caller depends on their wording. The
// bits are sent to peers.
enum ErrorCause : uint32_t {
  kCauseUnknownMethod = 1,
  kCauseMalformedRequest = 2,
  kCauseLogExists = 4,
  kCauseObjectStore = 8,
  kCauseArchivedRecords = 16,  // a data file of an archive, as opposed to its metadata
  kCauseUnfinishedTable = 32,
  kCauseOutdated = 64,  // see base/condition.h, also for the next one
  kCauseUnrepeatable = 128,
  kCauseRequestForgotten = 256,  // see smr::Replica::ProposeOnce(), also for the next one
  kCauseResultDropped = 512,
  kCauseImpossibleSwap = 1024,   // kUnavailable, but the request itself has to change
  kCauseSuperseded = 2048,       // see blocking::BlockingLog::Swap()
  kCauseAwaitsQuorum = 4096,     // kResourceExhausted; see virtuallog/restored_quorum.h
  kCauseProgramOutdated = 8192,  // kFailedPrecondition; see smr::Replica::Enable()
};
Status WithCauses(Status status, uint32_t causes);
uint32_t CausesOf(const Status& status);
inline bool HasCause(const Status& status, ErrorCause cause) {
  return (CausesOf(status) & cause) != 0;
}

// `status` with `context: ` put before its message. Of its payloads, only the causes are kept.
inline Status Annotate(const Status& status, const std::string& context) {
  if (status.ok()) return status;
  return WithCauses(Status(status.code(), context + ": " + Message(status)), CausesOf(status));
}

}  // namespace vlog

// Return the error of a status, or of a StatusOr, that already has a name. In coroutines a full
// expression must not hold both a co_await and a temporary, so none of these takes an expression
// that awaits.
#define VLOG_RETURN_IF_ERROR(named)                              \
  do {                                                           \
    if (!(named).ok()) return ::vlog::internal::ToStatus(named); \
  } while (false)
#define VLOG_CO_RETURN_IF_ERROR(named)                              \
  do {                                                              \
    if (!(named).ok()) co_return ::vlog::internal::ToStatus(named); \
  } while (false)

namespace vlog::internal {
inline const Status& ToStatus(const Status& status) { return status; }
template <typename T>
const Status& ToStatus(const StatusOr<T>& result) {
  return result.status();
}
}  // namespace vlog::internal

#endif  // VLOG_BASE_STATUS_H_

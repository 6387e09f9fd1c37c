// The condition under which a change may be sent more than once. Pure.
//
// A request whose answer was lost can still arrive, even after the caller's later calls. All copies
// of a request therefore name the same version of the state that they change. The version never
// recurs, and the compare-and-set that makes the change checks it. After one copy has succeeded,
// the condition is false for all the others.
#ifndef VLOG_BASE_CONDITION_H_
#define VLOG_BASE_CONDITION_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <string>

#include "base/ids.h"
#include "base/status.h"

namespace vlog {

// Ends the attempts of a blocking or cancellable call when it returns. Null for all other callers.
class EffectGate;
using SharedGate = std::shared_ptr<EffectGate>;

struct Condition {
  // Each kind of request says what this is a version of. None: the change is unconditional.
  std::optional<uint64_t> version = {};
  // Identifies the call, for state that remembers its last changes.
  ProposalId call = {};
  // An earlier copy may still arrive. This one must write even if it changes nothing, because only
  // a write makes the condition false.
  bool repeated = false;
  // Of a setting: any later setting makes the condition false.
  bool strict = false;
  SharedGate gate = {};  // stays in the caller's process
  // Of a change to the whole cluster: metastore::AuditVersionOf(). New logs do not change it, so it
  // counts instead of `version`.
  std::optional<uint64_t> audit = {};
};

// The condition is false, so this copy has changed nothing.
inline Status Outdated(const std::string& what) {
  return WithCauses(absl::AbortedError("superseded: " + what + " changed during the request"),
                    kCauseOutdated);
}

// An unknown outcome that no further attempt of the same call can settle.
inline Status Unrepeatable(const Status& why) {
  return WithCauses(absl::UnknownError(why.message()), CausesOf(why) | kCauseUnrepeatable);
}

}  // namespace vlog

#endif  // VLOG_BASE_CONDITION_H_

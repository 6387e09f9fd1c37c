// A log that is restored on too few nodes takes no append until it has the write quorum that it
// had. The reason of its open segment names that quorum, and each successor repeats it until one
// has the quorum or the policy accepts a lower one. Pure.
#ifndef VLOG_VIRTUALLOG_RESTORED_QUORUM_H_
#define VLOG_VIRTUALLOG_RESTORED_QUORUM_H_

#include <cstddef>
#include <string>

#include "loglets/copies.h"
#include "virtuallog/chain.h"

namespace vlog::virtuallog {

// `recorded` is the write quorum in a backup or archive. Older ones have 0 there.
size_t QuorumToRestore(size_t recorded, const loglets::Policy& policy);

// Makes appends to a segment with these needs wait for `quorum`, if it has less.
void AwaitQuorum(size_t quorum, const loglets::Policy& policy, const loglets::Needs& needs,
                 Proposal* made);
// 0: the segment takes appends.
size_t AwaitedQuorum(const Proposal& made, const loglets::Needs& needs);

// The two ways out. `log` may be a placeholder.
std::string AwaitedQuorumAdvice(const std::string& log);

}  // namespace vlog::virtuallog

#endif  // VLOG_VIRTUALLOG_RESTORED_QUORUM_H_
